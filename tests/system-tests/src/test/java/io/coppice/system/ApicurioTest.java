package io.coppice.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.data.source.Split;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.Participation;
import io.coppice.schemas.SchemaRegistry;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.serving.Stays;
import io.coppice.system.Machine.Command;
import io.coppice.testing.Await;
import io.coppice.testing.Definitions;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.apache.avro.Schema;
import org.apache.avro.SchemaBuilder;
import org.apache.avro.generic.GenericRecordBuilder;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.SerializationException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.Deserializer;
import org.apache.kafka.common.serialization.Serializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Coppice with Apicurio Registry, and with Confluent's own Avro serializer and deserializer. */
@Tag("platform")
class ApicurioTest {

  @TempDir private static Path directory;
  @AutoClose private static Machine machine;
  @AutoClose private static LocalCluster cluster;

  @BeforeAll
  static void start() throws Exception {
    machine = new Machine(directory, CoalitionStory.COPPICE, Map.of());
    String registry = Apicurio.start(machine);
    EmbeddedCluster embedded = EmbeddedCluster.startTemporary(TestCluster.SIZING);

    ClusterConfig config =
        new ClusterConfig(
            embedded.config().bootstrapServers(),
            registry,
            ClusterConfig.DEFAULT_TOPIC_PREFIX,
            Map.of(),
            Map.of("http.read.timeout.ms", "30000")); // its first answer is slow on a busy machine
    cluster =
        new LocalCluster(
            SharedCluster.first(100, Split.TRAIN),
            SharedCluster.first(20, Split.TEST),
            directory.resolve("state"),
            embedded,
            config);
  }

  @Test
  void confluentsDeserializerReadsTheRecordsOfARun() throws Exception {
    Participation both = new Participation(2, 2, Definitions.NO_DEADLINE, null);
    TrainingPlan run = cluster.define(TestRuns.tiny("read", 3, both).build());
    cluster.startAgent(run, "agent-0");
    cluster.startAgent(run, "agent-1");

    cluster.finish(run);

    try (Deserializer<?> theirs = (Deserializer<?>) create("KafkaAvroDeserializer")) {
      theirs.configure(
          Map.of(
              "schema.registry.url", cluster.config().registryUrl(), "specific.avro.reader", true),
          false);
      for (Topic topic :
          List.of(
              Topic.AGENTS,
              Topic.UPDATES,
              Topic.SUBMISSIONS,
              Topic.ROUNDS,
              Topic.AGGREGATES,
              Topic.MASKS,
              Topic.CHECKPOINTS,
              Topic.METRICS)) {
        String name = cluster.config().name(topic);
        for (byte[] value : firstValues(name)) {
          assertThat((Object) theirs.deserialize(name, value))
              .isEqualTo(cluster.serdes().of(topic).deserialize(name, value));
        }
      }
    }
  }

  /** After any other failure, the aggregator would retry a record of garbage forever. */
  @Test
  void idsOfGarbageAreUnknown() {
    SchemaRegistry registry = cluster.config().newRegistry();
    for (int id : new int[] {Integer.MIN_VALUE, -1, 0, 987_654, Integer.MAX_VALUE}) {
      assertThatThrownBy(() -> registry.schemaOf(id))
          .isInstanceOf(SchemaRegistry.UnknownSchemaException.class);
    }
  }

  @Test
  void aRecordWithAProtobufSchemaIsUndecodable() throws Exception {
    int id =
        register("foreign", "PROTOBUF", "syntax = \"proto3\"; message Stay { double crp = 1; }");
    byte[] record = ByteBuffer.allocate(5).putInt(1, id).array();

    assertThatThrownBy(() -> cluster.serdes().agents.deserialize("agents", record))
        .isInstanceOf(SerializationException.class)
        .hasMessage("unreadable, because its schema is PROTOBUF, not Avro");
  }

  /** Otherwise a partner could make a rejected record readable later, and so fail the audit. */
  @Test
  void aSubmissionNeedsASchemaOfItsOwnSubject() throws Exception {
    cluster.serdes().registerAll(cluster.config().topicPrefix());
    String lookAlike = UpdateSubmitted.SCHEMA$.toString().replaceFirst("\"doc\":\"", "$0Mine. ");
    int id = register("partner-value", "AVRO", lookAlike);
    byte[] record = ByteBuffer.allocate(5).putInt(1, id).array();

    assertThatThrownBy(() -> cluster.serdes().submissions.deserialize("submissions", record))
        .isInstanceOf(SerializationException.class)
        .hasMessageEndingWith("does not belong to the subject coppice.submissions-value");
  }

  private static int register(String subject, String type, String schema) throws Exception {
    ObjectMapper json = new ObjectMapper();
    String body = json.writeValueAsString(Map.of("schemaType", type, "schema", schema));
    HttpRequest request =
        HttpRequest.newBuilder(
                URI.create(cluster.config().registryUrl() + "/subjects/" + subject + "/versions"))
            .header("Content-Type", "application/json")
            .POST(BodyPublishers.ofString(body))
            .build();
    try (HttpClient http = HttpClient.newHttpClient()) {
      return json.readTree(http.send(request, BodyHandlers.ofString()).body())
          .required("id")
          .asInt();
    }
  }

  @Test
  @SuppressWarnings("unchecked")
  void predictAnswersWhatConfluentsSerializerHasWritten() throws Exception {
    ClusterConfig config = cluster.config();
    Schema schema =
        SchemaBuilder.record("Stay")
            .fields()
            .optionalDouble("crp")
            .requiredString("oxygen")
            .endRecord();
    var theirs = (Serializer<Object>) create("KafkaAvroSerializer");
    theirs.configure(Map.of("schema.registry.url", config.registryUrl()), false);
    try (Admin admin = Admin.create(config.kafka());
        var producer = new KafkaProducer<>(config.kafka(), new StringSerializer(), theirs)) {
      admin
          .createTopics(
              List.of(new NewTopic("stays", 1, (short) 1), new NewTopic("answers", 1, (short) 1)))
          .all()
          .get();
      Object stay = new GenericRecordBuilder(schema).set("crp", 12.0).set("oxygen", "mask").build();
      producer.send(new ProducerRecord<>("stays", stay)).get();
    }
    Stays.write(machine.file("model.onnx"), "first", 1, 1);
    Files.writeString(
        machine.file("own.properties"), "schema.registry.url=" + config.registryUrl());

    Command predict =
        machine.type(
            "exec coppice predict --model model.onnx --data kafka://%1$s/stays --predictions kafka://%1$s/answers --kafka-config own.properties --http-port 0"
                .formatted(config.bootstrapServers()));

    assertThat(new String(firstValues("answers").getFirst(), UTF_8))
        .contains("\"predicted\":\"ill\"", "0.7311"); // the logit is (12 - 10) / 2
    predict.kill();
  }

  private static Object create(String name) throws ReflectiveOperationException {
    return Class.forName("io.confluent.kafka.serializers." + name).getConstructor().newInstance();
  }

  /** Waits for at least one. */
  private static List<byte[]> firstValues(String topic) {
    List<byte[]> values = new ArrayList<>();
    try (var consumer =
        new KafkaConsumer<>(
            cluster.config().reader(), new StringDeserializer(), new ByteArrayDeserializer())) {
      Await.until(
          topic + " exists", () -> !consumer.partitionsFor(topic).isEmpty(), machine::output);
      consumer.assign(
          consumer.partitionsFor(topic).stream()
              .map(p -> new TopicPartition(topic, p.partition()))
              .toList());
      consumer.seekToBeginning(List.of());
      Await.until(
          topic + " has a record",
          () -> {
            consumer.poll(Duration.ofMillis(200)).forEach(record -> values.add(record.value()));
            values.removeIf(Objects::isNull); // tombstones of checkpoints
            return !values.isEmpty();
          },
          machine::output);
    }
    return values;
  }
}
