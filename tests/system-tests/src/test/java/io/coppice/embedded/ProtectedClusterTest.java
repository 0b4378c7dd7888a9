package io.coppice.embedded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.Diagnostic;
import io.coppice.schemas.ClientConfigFile;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.testing.Await;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.GroupAuthorizationException;
import org.apache.kafka.common.errors.SslAuthenticationException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Other accounts of the machine reach a server's ports, but not its directory. */
@Tag("slow")
class ProtectedClusterTest {

  private static final Sizing SMALL = new Sizing(1, 1, Optional.empty());
  private static final String TOPIC = Topic.METRICS.name(ClusterConfig.DEFAULT_TOPIC_PREFIX);

  @TempDir private Path directory;
  private final List<Diagnostic> warnings = new ArrayList<>();

  private EmbeddedCluster start() {
    return EmbeddedCluster.startServer(directory, SMALL, warnings::add);
  }

  private Map<String, Object> reader() {
    return new HashMap<>(ClientConfigFile.read(directory.resolve("reader.properties")).kafka());
  }

  private static void write(Map<String, Object> settings, String value) throws Exception {
    settings.put("enable.idempotence", false); // or the refusal would be about the cluster
    try (var producer =
        new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>(TOPIC, value)).get();
    }
  }

  /** Reads the group's next records, and commits them. */
  private List<String> consume(String group) {
    Map<String, Object> settings = reader();
    settings.putAll(Map.of("group.id", group, "auto.offset.reset", "earliest"));
    try (var consumer =
        new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(TOPIC));
      List<String> values = new ArrayList<>();
      consumer.poll(Await.LIMIT).forEach(record -> values.add(record.value()));
      consumer.commitSync();
      return values;
    }
  }

  @Test
  void strangersGetNothingAndTheReaderOnlyReads() throws Exception {
    try (EmbeddedCluster cluster = start()) {
      ClusterConfig config = cluster.config();
      write(config.kafka(), "a sum");
      assertThat(consume("mine")).containsExactly("a sum");
      assertThatThrownBy(() -> write(reader(), "junk"))
          .hasCauseInstanceOf(TopicAuthorizationException.class);
      for (String group : List.of("coppice-aggregator", "coppice.pruning-service")) {
        assertThatThrownBy(() -> consume(group)).isInstanceOf(GroupAuthorizationException.class);
      }

      Map<String, Object> climbing = config.kafka();
      climbing.put("ssl.keystore.location", directory.resolve("reader.pem").toString());
      assertThatThrownBy(() -> write(climbing, "junk"))
          .hasCauseInstanceOf(SslAuthenticationException.class);
      Map<String, Object> misled = config.kafka(); // to a listener that lacks the owner's key
      misled.put("bootstrap.servers", reader().get("bootstrap.servers"));
      assertThatThrownBy(() -> write(misled, "a sum"))
          .hasCauseInstanceOf(SslAuthenticationException.class);
      Map<String, Object> keyless = reader();
      keyless.keySet().removeIf(key -> key.startsWith("ssl.keystore"));
      assertThatThrownBy(() -> write(keyless, "junk"))
          .hasCauseInstanceOf(SslAuthenticationException.class);
      assertClosed("bootstrap.servers", config.bootstrapServers());
      assertClosed("bootstrap.controllers", "127.0.0.1:" + cluster.controllerPort());

      HttpRequest subjects =
          HttpRequest.newBuilder(URI.create(config.registryUrl() + "/subjects")).build();
      try (HttpClient http = HttpClient.newHttpClient()) {
        assertThat(http.send(subjects, HttpResponse.BodyHandlers.ofString()).statusCode())
            .isEqualTo(401);
      }
      new LogSerdes(config.newRegistry()).registerAll(config.topicPrefix());
    }
    assertThatThrownBy(() -> EmbeddedBroker.start(directory.resolve("broker"), 0))
        .hasMessageContaining("would open to other accounts");
    for (String name :
        List.of(
            "owner.pem",
            "registry-password.txt",
            "reader.pem",
            "reader.properties",
            "reader.conf")) {
      assertThat(
              PosixFilePermissions.toString(Files.getPosixFilePermissions(directory.resolve(name))))
          .isEqualTo("rw-------");
    }
  }

  /** The chart upgrades its broker in this way. */
  @Test
  void anOpenBrokerForOtherMachinesKeepsItsLogWhenItGetsAKey() throws Exception {
    Path log = directory.resolve("broker");
    var name = InetSocketAddress.createUnresolved("localhost", LoopbackPorts.choose(0).broker());
    String address = "localhost:" + name.getPort();
    Map<String, Object> client = new HashMap<>(Map.of("bootstrap.servers", address));
    try (EmbeddedBroker _ = EmbeddedBroker.start(log, name, Optional.empty());
        Admin admin = Admin.create(client)) {
      admin.createTopics(List.of(new NewTopic(TOPIC, 1, (short) 1))).all().get();
      write(new HashMap<>(client), "a sum");
    }

    Path key = ClusterSecrets.key(directory, "reader"); // any subject will do
    client.putAll(new ClusterSecrets(key, "").kafkaProperties());
    try (EmbeddedBroker broker = EmbeddedBroker.start(log, name, Optional.of(key));
        var consumer =
            new KafkaConsumer<>(client, new StringDeserializer(), new StringDeserializer())) {
      consumer.assign(List.of(new TopicPartition(TOPIC, 0)));
      consumer.seekToBeginning(consumer.assignment());
      assertThat(consumer.poll(Await.LIMIT))
          .extracting(ConsumerRecord::value)
          .containsExactly("a sum");

      assertClosed("bootstrap.servers", address);
      assertClosed("bootstrap.servers", broker.bootstrap());
      Map<String, Object> stranger = new HashMap<>(client);
      stranger.put("ssl.keystore.location", ClusterSecrets.key(directory, "owner").toString());
      assertThatThrownBy(() -> write(stranger, "junk"))
          .hasCauseInstanceOf(SslAuthenticationException.class);
    }
    assertThatThrownBy(() -> EmbeddedBroker.start(log, name, Optional.empty()))
        .isInstanceOf(EmbeddedClusterException.class);
  }

  private static void assertClosed(String key, String address) {
    try (Admin stranger =
        Admin.create(
            Map.of(key, address, "default.api.timeout.ms", 3000, "request.timeout.ms", 3000))) {
      assertThatThrownBy(() -> stranger.describeCluster().clusterId().get())
          .hasCauseInstanceOf(TimeoutException.class);
    }
  }

  @Test
  void aReaderContinuesAfterARestartUnlessThePortIsTaken() throws Exception {
    ClusterConfig first;
    try (EmbeddedCluster cluster = start()) {
      first = cluster.config();
      write(first.kafka(), "before");
      assertThat(consume("mine")).containsExactly("before");
    }
    Map<String, Object> files = reader();
    try (EmbeddedCluster cluster = start()) {
      assertThat(cluster.config()).isEqualTo(first);
      assertThat(reader()).isEqualTo(files);
      write(first.kafka(), "after");
      assertThat(consume("mine")).containsExactly("after");
    }
    assertThat(warnings).isEmpty();

    int port = URI.create("//" + reader().get("bootstrap.servers")).getPort();
    try (ServerSocket _ = new ServerSocket(port, 0, InetAddress.getLoopbackAddress());
        EmbeddedCluster cluster = start()) {
      write(cluster.config().kafka(), "moved");
      assertThat(consume("mine")).containsExactly("moved");
      assertThat(warnings).extracting(Diagnostic::code).containsExactly("ports-moved");
    }
  }
}
