package io.coppice.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.common.HttpPort;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.schemas.TopicCatalogue;
import io.coppice.serving.Stays;
import io.coppice.system.Machine.Command;
import io.coppice.testing.Await;
import io.coppice.testing.FreePorts;
import io.coppice.testing.ShownOutput;
import io.coppice.testing.Tools;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.avro.Schema;
import org.apache.avro.SchemaBuilder;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.generic.GenericRecordBuilder;
import org.apache.avro.io.EncoderFactory;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code coppice predict} answers the topics of a partner's own Kafka. */
@Tag("platform")
class TopicPredictionTest {

  private static final ObjectMapper JSON = new ObjectMapper();
  private static final byte PROTOBUF_ID = 8;
  private static EmbeddedCluster cluster;
  private static String brokers;
  private static Admin admin;
  private static KafkaProducer<String, byte[]> producer;

  @TempDir private Path directory;
  private Machine partner;
  private KafkaConsumer<String, String> consumer;
  private final List<Answer> answers = new ArrayList<>();

  private record Answer(int partition, String key, JsonNode json) {}

  @BeforeAll
  static void startBroker() {
    cluster = EmbeddedCluster.startTemporary(new TopicCatalogue.Sizing(1, 1, Optional.empty()));
    brokers = cluster.config().bootstrapServers();
    admin = Admin.create(cluster.config().kafka());
    producer =
        new KafkaProducer<>(
            cluster.config().kafka(), new StringSerializer(), new ByteArraySerializer());
  }

  @AfterAll
  static void stopBroker() {
    producer.close();
    admin.close();
    cluster.close();
  }

  @BeforeEach
  void openPartner() throws IOException {
    String path = directory + ":" + CoalitionStory.COPPICE.getParent() + ":";
    partner =
        new Machine(
            directory, CoalitionStory.COPPICE, Map.of("PATH", path + System.getenv("PATH")));
    consumer =
        new KafkaConsumer<>(
            cluster.config().reader(), new StringDeserializer(), new StringDeserializer());
  }

  @AfterEach
  void closePartner() {
    consumer.close();
    partner.close();
  }

  private void createTopics(String name, int partitions) throws Exception {
    createTopics(name, partitions, Map.of());
  }

  private void createTopics(String name, int partitions, Map<String, String> ofOutput)
      throws Exception {
    NewTopic input = new NewTopic(name, partitions, (short) 1);
    NewTopic output = new NewTopic(name + "-out", partitions, (short) 1).configs(ofOutput);
    admin.createTopics(List.of(input, output)).all().get();
    consumer.assign(
        IntStream.range(0, partitions)
            .mapToObj(p -> new TopicPartition(name + "-out", p))
            .toList());
    consumer.seekToBeginning(List.of());
  }

  private Command predict(String topic, String options) {
    return partner.type(
        "exec coppice predict --model model.onnx --data kafka://%1$s/%2$s --predictions kafka://%1$s/%2$s-out %3$s"
            .formatted(brokers, topic, options));
  }

  private static void send(String topic, String key, String json) {
    send(topic, key, json.getBytes(UTF_8));
  }

  private static void send(String topic, String key, byte[] value) {
    var _ = producer.send(new ProducerRecord<>(topic, key, value));
  }

  private static void sendStays(int from, int to) {
    for (int i = from; i < to; i++) {
      send("many", "k" + i % 97, "{\"id\":%d,\"crp\":12,\"oxygen\":\"mask\"}".formatted(i));
    }
    producer.flush();
  }

  private void awaitAnswers(int count) {
    Await.until(
        count + " answers are committed",
        () -> {
          while (answers.size() < count && read()) {}
          return answers.size() >= count;
        },
        partner::output);
  }

  private boolean read() {
    var records = consumer.poll(Duration.ofMillis(200));
    try {
      for (var record : records) {
        answers.add(new Answer(record.partition(), record.key(), JSON.readTree(record.value())));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return !records.isEmpty();
  }

  private List<String> column(String title) {
    return answers.stream().map(answer -> answer.json.get(title).asText()).toList();
  }

  private static int members(String group) {
    try {
      var found = admin.describeConsumerGroups(List.of(group)).all().get().get(group);
      return (int)
          found.members().stream().filter(m -> !m.assignment().topicPartitions().isEmpty()).count();
    } catch (Exception e) {
      return 0; // the group does not exist yet
    }
  }

  private static boolean hasOpenTransaction(String prefix) throws Exception {
    return admin.listTransactions().all().get().stream()
        .anyMatch(
            t -> t.transactionalId().startsWith(prefix) && t.state() == TransactionState.ONGOING);
  }

  private static String get(int port, String path) throws IOException {
    try (InputStream in = URI.create("http://127.0.0.1:" + port + path).toURL().openStream()) {
      return new String(in.readAllBytes(), UTF_8);
    }
  }

  @Test
  void everyRecordHasOneAnswerAfterACrashAndANewModel() throws Exception {
    Stays.write(partner.file("model.onnx"), "first", 1, 1);
    createTopics("many", 4);
    // Small batches keep the victim's transactions open for longer.
    Files.writeString(
        partner.file("victim.properties"), "transactional.id=victim\nbatch.size=2000\n");
    int port = FreePorts.next();
    Command victim = predict("many", "--http-port 0 --kafka-config victim.properties");
    Command survivor = predict("many", "--http-port " + port);
    Await.until(
        "both share the work",
        () -> members("coppice-predict.many.many-out") == 2,
        partner::output);
    sendStays(0, 20_000);
    awaitAnswers(20_000);

    int sent = killInTransaction(victim, 20_000);
    Stays.write(partner.file("model.onnx"), "second", 1, -1);
    survivor.await("Switched to the new model second@");
    int total = Math.max(100_000, sent + 1);
    sendStays(sent, total);
    awaitAnswers(total);

    assertThat(get(port, "/health")).contains("\"UP\"", "second@");
    assertThat(get(port, "/prometheus")).contains("coppice_predictions_total{answer=\"plain\"}");
    survivor.signal("TERM");
    survivor.await("Answered: ");
    while (read()) {}
    assertThat(
            answers.stream().mapToInt(answer -> answer.json.get("id").asInt()).sorted().toArray())
        .isEqualTo(IntStream.range(0, total).toArray());
    Map<Integer, Long> offsets = new HashMap<>();
    for (Answer answer : answers) {
      JsonNode json = answer.json;
      assertThat(answer.key).isEqualTo("k" + json.get("id").asInt() % 97);
      assertThat(json.get("offset").asLong() + 1)
          .isEqualTo(offsets.merge(answer.partition, 1L, Long::sum));
      assertThat(json.get("model").asText())
          .startsWith(json.get("predicted").asText().equals("ill") ? "first@" : "second@");
    }
    assertThat(column("predicted")).contains("ill", "well");
  }

  /** Freezes it until that catches it with uncommitted answers. Returns the records sent so far. */
  private static int killInTransaction(Command victim, int sent) throws Exception {
    for (int attempt = 0; ; attempt++) {
      if (attempt % 20 == 0) {
        sendStays(sent, sent += 10_000);
      }
      victim.signal("STOP");
      Await.pause(Duration.ofMillis(50)); // a commit that is under way ends
      if (hasOpenTransaction("victim")) {
        victim.kill();
        return sent;
      }
      victim.signal("CONT");
      assertThat(attempt).as("attempts to catch a transaction").isLessThan(400);
    }
  }

  @Test
  void avroNeedsTheRegistryAndBadRecordsAreMarked() throws Exception {
    Stays.write(partner.file("model.onnx"), "first", 1, 1);
    createTopics("avro", 1);
    Schema schema =
        SchemaBuilder.record("Stay")
            .fields()
            .optionalDouble("crp")
            .requiredString("oxygen")
            .endRecord();
    int id = 7;
    ByteArrayOutputStream value = new ByteArrayOutputStream();
    value.write(ByteBuffer.allocate(5).putInt(1, id).array());
    new GenericDatumWriter<>(schema)
        .write(
            new GenericRecordBuilder(schema).set("crp", 8.0).set("oxygen", "mask").build(),
            EncoderFactory.get().directBinaryEncoder(value, null));
    send("avro", null, value.toByteArray());
    producer.flush();

    Command mistaken = predict("avro", "--http-port 0");
    assertThat(mistaken.exitCode()).isEqualTo(2);
    assertThat(mistaken.output()).contains("needs schema.registry.url", "No record is lost");

    send("avro", null, new byte[] {0, 0, 0, 77, 77, 2});
    send("avro", null, ByteBuffer.allocate(6).putInt(1, id).put(5, (byte) 2).array());
    send("avro", "gone", (byte[]) null);
    send(
        "avro",
        null,
        "{\"crp\":12,\"oxygen\":\"mask\",\"note\":\"%s\"}".formatted("é".repeat(400_000)));
    int port = FreePorts.next();
    Files.writeString(
        partner.file("own.properties"), "schema.registry.url=http://ann:secret@127.0.0.1:" + port);
    predict("avro", "--http-port 0 --kafka-config own.properties").await("Answers are paused");
    try (var _ = registry(port, id, schema)) {
      awaitAnswers(5);
    }

    assertThat(column("predicted"))
        .startsWith("well")
        .endsWith("well", "null", "null", "null", "ill");
    assertThat(partner.output()).doesNotContain("secret");
    assertThat(column("warning").subList(1, 4))
        .containsExactly(
            "is not an Avro record of the registry's schema 19789",
            "is not an Avro record of the registry's schema " + id,
            "has no value");
  }

  @Test
  void noRecordStopsTheAnswers() throws Exception {
    Stays.write(partner.file("model.onnx"), "first", 1, 1);
    createTopics("hostile", 1, Map.of("max.message.bytes", "20000", "cleanup.policy", "compact"));
    String row = "{\"crp\":12,\"oxygen\":\"mask\"}";
    String nested =
        IntStream.range(0, 80_000)
            .mapToObj(i -> "\"" + i + "\":1")
            .collect(Collectors.joining(",", "{\"" + "k".repeat(49_000) + "\":{", "}}"));
    send("hostile", "k", new byte[] {0, 0, 0, 0, PROTOBUF_ID});
    send("hostile", "k", new byte[] {0, 0, 0, 0, 7, -2, -1, -1, -1, 7});
    send("hostile", "k", nested);
    send("hostile", "k".repeat(30_000), row);
    send("hostile", null, row);
    send("hostile", "k", row);
    int port = FreePorts.next();
    Files.writeString(
        partner.file("own.properties"), "schema.registry.url=http://127.0.0.1:" + port);

    try (var _ = registry(port, 7, Schema.createArray(Schema.create(Schema.Type.NULL)))) {
      predict("hostile", "--http-port 0 --kafka-config own.properties").await("Answering again");
      awaitAnswers(6);
    }

    assertThat(column("warning"))
        .containsExactly(
            "is unreadable, because its schema is PROTOBUF, not Avro",
            "is unreadable, because its schema has a list whose elements take no bytes",
            "has too many nested fields with long names",
            "its answer is too large",
            "null",
            "null");
    assertThat(column("offset")).containsExactly("0", "1", "2", "3", "4", "5");
    assertThat(admin.listTransactions().all().get())
        .filteredOn(
            transaction -> transaction.transactionalId().startsWith("coppice-predict.hostile"))
        .hasSize(1);
  }

  @Test
  void lostOffsetsDoNotRepeatAnswers() throws Exception {
    Stays.write(partner.file("model.onnx"), "first", 1, 1);
    createTopics("again", 1);
    String group = "coppice-predict.again.again-out";
    for (int sent = 1; sent <= 3; sent++) {
      if (sent == 2) {
        admin.deleteConsumerGroups(List.of(group)).all().get();
      } else if (sent == 3) {
        var reset = Map.of(new TopicPartition("again", 0), new OffsetAndMetadata(1));
        admin.alterConsumerGroupOffsets(group, reset).all().get();
      }
      send("again", "k", "{\"crp\":12,\"oxygen\":\"mask\"}");
      Command predict = predict("again", "--http-port 0");
      awaitAnswers(sent);
      predict.signal("TERM");
      predict.await("Answered: ");

      assertThat(predict.output().contains("were lost or reset")).isEqualTo(sent > 1);
    }

    while (read()) {}
    assertThat(column("offset")).containsExactly("0", "1", "2");
  }

  /** The embedded registry has only Coppice's own schemas. */
  private static HttpPort registry(int port, int id, Schema schema) throws IOException {
    return new HttpPort(
        "127.0.0.1",
        port,
        request -> {
          String path = request.getRequestURI().getPath();
          if (path.equals("/schemas/ids/" + PROTOBUF_ID)) {
            return HttpPort.Answer.json(
                200, JSON.createObjectNode().put("schemaType", "PROTOBUF").put("schema", ""));
          }
          return path.equals("/schemas/ids/" + id)
              ? HttpPort.Answer.json(200, JSON.createObjectNode().put("schema", schema.toString()))
              : HttpPort.Answer.json(404, JSON.createObjectNode().put("error_code", 40403));
        });
  }

  @Test
  void windowsSurviveARestart() throws Exception {
    Stays.write(partner.file("model.onnx"), "first", 2, -1, 1); // the rise of crp
    createTopics("series", 1);
    String row = "{\"crp\":%d,\"oxygen\":\"mask\"}";
    send("series", "a", row.formatted(10));
    send("series", "b", row.formatted(10));
    send("series", "b", "\0\0\0\0\1" + row.formatted(12)); // JSON Schema needs no registry
    Command first = predict("series", "--http-port 0");
    awaitAnswers(3);
    first.signal("TERM");
    first.await("Answered: 1 of 3");

    send("series", "a", row.formatted(12));
    send("series", "b", row.formatted(10));
    predict("series", "--http-port 0");
    awaitAnswers(5);

    assertThat(column("p_ill")).containsExactly("null", "null", "0.7311", "0.7311", "0.2689");
  }

  @Test
  void theEventsOfAVideoGoToATopic() throws Exception {
    Tools.need(partner.type("ffmpeg -version").exitCode() == 0, "ffmpeg");
    createTopics("camera", 2);
    partner.shell(
        "ffmpeg -v error -f lavfi -i color=gray:s=320x180:r=10:d=4 -f lavfi -i color=white:s=30x30"
            + " -filter_complex 'overlay=x=t*90-120:y=70:shortest=1' yard.mp4");

    partner.shell(
        "coppice predict --video yard.mp4 --objects --predictions kafka://%s/camera-out"
            .formatted(brokers));
    awaitAnswers(2);

    assertThat(column("event")).startsWith("appears", "leaves");
    assertThat(answers).allMatch(answer -> answer.key.equals("yard.mp4"));
  }

  @Test
  void theGuideWorksWithKafkasConsoleTools() throws IOException {
    Path classes =
        Files.writeString(
            partner.file("class-path"), "-cp " + System.getProperty("java.class.path"));
    Map<String, String> tools =
        Map.of(
            "kafka-topics.sh", "TopicCommand",
            "kafka-console-producer.sh", "ConsoleProducer",
            "kafka-console-consumer.sh", "consumer.ConsoleConsumer");
    for (var tool : tools.entrySet()) {
      Files.writeString(
              partner.file(tool.getKey()),
              "#!/bin/sh\nexec %s/bin/java -XX:TieredStopAtLevel=1 @%s org.apache.kafka.tools.%s \"$@\""
                  .formatted(System.getProperty("java.home"), classes, tool.getValue()))
          .toFile()
          .setExecutable(true);
    }
    Stays.write(partner.file("model.onnx"), "first", 1, 1);
    Files.writeString(partner.file("today.csv"), "patient,crp,oxygen\nT1,12,mask\n");
    Files.writeString(
        partner.file("events.jsonl"), "{\"patient\":\"T2\",\"crp\":8,\"oxygen\":null}\n");

    try (Guide guide = new Guide("docs/predict.md")) {
      String answers = partner.shell(guide.next("today.csv"));
      assertThat(answers).contains("T1", "ill");
      ShownOutput.in("docs/predict.md", "T0002")
          .varying("home", "readmitted")
          .assertPrinted(answers);
      assertThat(partner.shell(guide.next("--data -"))).contains("\"patient\":\"T2\"");
      partner.shell(guide.next("localhost:9092", brokers));
      partner
          .type("exec " + guide.next("localhost:9092", brokers))
          .await("Created the topic predictions.");
      partner.shell(guide.next("localhost:9092", brokers));
      partner.type("exec " + guide.next("localhost:9092", brokers)).await("\"predicted\":\"well\"");
    }
  }
}
