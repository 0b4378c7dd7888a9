package io.coppice.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.common.HttpPort;
import io.coppice.consent.PartnerHome;
import io.coppice.console.CommandRun;
import io.coppice.console.data.SnapshotOptions;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.schemas.TopicCatalogue;
import io.coppice.serving.TopicSnapshot;
import io.coppice.system.Machine.Command;
import io.coppice.testing.Await;
import io.coppice.testing.FreePorts;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Stream;
import org.apache.avro.Schema;
import org.apache.avro.SchemaBuilder;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.generic.GenericRecordBuilder;
import org.apache.avro.io.EncoderFactory;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** A partner trains from a topic of its own Kafka. */
@Tag("platform")
class TopicSnapshotTest extends CoalitionStory {

  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Schema KEY =
      SchemaBuilder.record("Key").fields().requiredInt("stay").endRecord();
  private static final Schema ROW =
      SchemaBuilder.record("Row")
          .fields()
          .requiredInt("crp")
          .requiredString("note")
          .name("seen")
          .type()
          .longBuilder()
          .prop("connect.name", "io.debezium.time.MicroTimestamp")
          .endLong()
          .noDefault()
          .endRecord();
  private static final Schema EVENT =
      SchemaBuilder.record("Envelope")
          .fields()
          .name("after")
          .type()
          .optional()
          .type(ROW)
          .requiredString("op")
          .endRecord();

  /** By id. The key's schema has two, as after a move to another registry. */
  private static final List<Schema> SCHEMAS = List.of(EVENT, EVENT, KEY, KEY);

  private static EmbeddedCluster cluster;
  private static Admin admin;
  private static KafkaProducer<byte[], byte[]> producer;

  @BeforeAll
  static void startBroker() {
    cluster = EmbeddedCluster.startTemporary(new TopicCatalogue.Sizing(1, 1, Optional.empty()));
    admin = Admin.create(cluster.config().kafka());
    producer = producer(cluster.config().kafka());
  }

  @AfterAll
  static void stopBroker() {
    producer.close();
    admin.close();
    cluster.close();
  }

  private static KafkaProducer<byte[], byte[]> producer(Map<String, Object> settings) {
    return new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
  }

  private static void create(String topic, Map<String, String> configs) throws Exception {
    admin.createTopics(List.of(new NewTopic(topic, 2, (short) 1).configs(configs))).all().get();
  }

  private static String address(String topic) {
    return "kafka://" + cluster.config().bootstrapServers() + "/" + topic;
  }

  private static void send(String topic, int partition, String key, String json) throws Exception {
    byte[] value = json == null ? null : json.replace('\'', '"').getBytes(UTF_8);
    byte[] name = key == null ? null : key.getBytes(UTF_8);
    producer.send(new ProducerRecord<>(topic, partition, name, value)).get();
  }

  private CommandRun pull(String topic, String... options) {
    Stream<String> words =
        Stream.of("data", "pull", address(topic), "--out", directory + "/rows.jsonl");
    return CommandRun.of(Stream.concat(words, Stream.of(options)).toArray(String[]::new));
  }

  private List<String> rows() throws IOException {
    return Files.readAllLines(directory.resolve("rows.jsonl")).stream()
        .filter(line -> !line.isBlank())
        .map(line -> line.replace('"', '\''))
        .toList();
  }

  private static byte[] avro(int id, GenericRecord record) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    bytes.write(ByteBuffer.allocate(5).putInt(1, id).array());
    new GenericDatumWriter<>(record.getSchema())
        .write(record, EncoderFactory.get().directBinaryEncoder(bytes, null));
    return bytes.toByteArray();
  }

  /** Sends 100 random changes as Debezium does, and applies them to a table. */
  private static void change(
      KafkaProducer<byte[], byte[]> writer, Map<Integer, String> table, Random random)
      throws IOException {
    for (int i = 0; i < 100; i++) {
      int stay = random.nextInt(80);
      int crp = random.nextInt(300);
      byte[] key = avro(2 + i % 2, new GenericRecordBuilder(KEY).set("stay", stay).build());
      GenericRecordBuilder event = new GenericRecordBuilder(EVENT).set("op", "d");
      if (crp >= 60) {
        GenericRecordBuilder row = new GenericRecordBuilder(ROW).set("seen", 1_000_000L);
        event.set("op", "u").set("after", row.set("crp", crp).set("note", "n" + i).build());
        table.put(
            stay,
            "{'crp':%d,'note':'n%d','seen':'1970-01-01T00:00:01Z','stay':%d}"
                .formatted(crp, i, stay));
      } else {
        table.remove(stay);
      }
      byte[] value = crp < 30 ? null : avro(1, event.build());
      var _ = writer.send(new ProducerRecord<>("stays", stay % 2, key, value));
    }
    writer.flush();
  }

  @Test
  void aCompactedLogOfChangesGivesExactlyItsTable() throws Exception {
    var eager = new ConfigEntry("log.cleaner.backoff.ms", "100");
    admin
        .incrementalAlterConfigs(
            Map.of(
                new ConfigResource(ConfigResource.Type.BROKER, ""),
                List.of(new AlterConfigOp(eager, AlterConfigOp.OpType.SET))))
        .all()
        .get();
    create(
        "stays",
        Map.of("cleanup.policy", "compact", "segment.ms", "1", "min.cleanable.dirty.ratio", "0"));
    int registryPort = FreePorts.next();
    Path properties =
        Files.writeString(
            directory.resolve("own.properties"),
            "group.id=shared\nschema.registry.url=http://127.0.0.1:" + registryPort);
    String[] options = {"--rows", "latest", "--kafka-config", properties.toString()};
    Map<Integer, String> table = new HashMap<>();
    Random random = new Random(1);
    try (var writer = producer(cluster.config().writer("database"));
        var _ =
            new HttpPort(
                "127.0.0.1",
                registryPort,
                request -> {
                  String id = request.getRequestURI().getPath().replaceAll("\\D", "");
                  String schema = SCHEMAS.get(Integer.parseInt(id)).toString();
                  return HttpPort.Answer.json(200, JSON.createObjectNode().put("schema", schema));
                })) {
      writer.initTransactions();
      for (int batch = 0; batch < 6; batch++) {
        writer.beginTransaction();
        change(writer, batch % 3 == 2 ? new HashMap<>() : table, random);
        if (batch % 3 == 2) {
          writer.abortTransaction();
        } else {
          writer.commitTransaction();
        }
      }
      writer.beginTransaction(); // stays open
      change(writer, new HashMap<>(), random);
      Await.until(
          "compaction has removed half of the 400 committed records",
          () -> pull("stays", options).out().matches("(?s).* from 1?\\d\\d records .*"),
          () -> pull("stays", options).toString());
      assertThat(pull("stays", options).out()).contains("An open transaction holds back");
    }
    assertThat(rows()).containsExactlyInAnyOrderElementsOf(table.values());
    assertThat(Files.getPosixFilePermissions(directory.resolve("rows.jsonl")))
        .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    assertThat(admin.listGroups().all().get()).isEmpty();

    assertThat(pull("stays", options).err()).contains("schema registry");
    assertThat(pull("stays").err()).contains("needs --rows");
    assertThat(rows()).as("after an outage").containsExactlyInAnyOrderElementsOf(table.values());
    assertThat(pull("stays", "--rows", "latest").err()).contains("needs schema.registry.url");
  }

  @Test
  void oddRecordsAreNamedAndErasedRowsNeverStay() throws Exception {
    create("odd", Map.of());
    send("odd", 0, "old", "{'x':0}");
    send("odd", 0, "a", "{'x':1,'text':'long','__op':'c','__deleted':'false'}");
    send("odd", 0, "a", "{'x':2,'text':'__debezium_unavailable_value','__op':'u'}");
    send("odd", 0, "b", "{'x':3}");
    send("odd", 0, "b", "{'x':");
    for (String key : List.of("c", "d", "e")) {
      send("odd", 1, key, "{'x':4}");
    }
    var first = Map.of(new TopicPartition("odd", 0), RecordsToDelete.beforeOffset(1));
    admin.deleteRecords(first).all().get();
    assertThat(pull("odd", "--rows", "all").out()).contains("Wrote 6 rows", "outdated rows");
    assertThat(pull("odd", "--rows", "latest").out())
        .contains("Wrote 4 rows", "Retention has removed", "offset 4 of odd-0 is not valid JSON");
    String a = "{'x':2,'text':'long','kafka_key':'a'}";
    assertThat(rows()).startsWith(a, "{'x':4,'kafka_key':'c'}");

    send("odd", 1, "c", "{'x':4,'__deleted':'true'}");
    Path obstacle = Files.createDirectories(directory.resolve("rows.jsonl.part/full"));
    CommandRun unwritten = pull("odd", "--rows", "latest");
    assertThat(unwritten.err()).contains("cannot be written");
    assertThat(unwritten.out()).contains("Deleted the previous snapshot");
    assertThat(directory.resolve("rows.jsonl")).doesNotExist();
    Files.delete(obstacle);
    assertThat(pull("odd", "--rows", "all").err()).contains("offset 3 of odd-1 deletes a row");
  }

  @Test
  void everyDroppedMarkerOfADeletionIsObeyed() throws Exception {
    create("marked", Map.of());
    send("marked", 0, "a", "{'x':1,'__deleted':0,'__deleted_at':null,'__operation':'c'}");
    send("marked", 0, "b", "{'x':1,'__deleted':1}");
    send("marked", 0, "c", "{'x':1,'__is_deleted':true}");
    send("marked", 0, "d", "{'x':1,'__deleted_at':'2026-12-01'}");
    send("marked", 0, "e", "{'x':1,'__operation':'d'}");
    assertThat(pull("marked", "--rows", "latest").out()).contains("4 deleted keys");
    assertThat(rows()).containsExactly("{'x':1,'kafka_key':'a'}");
  }

  @Test
  void aSnapshotHasTheAgeOfItsNewestRecordAndGoesWithARefusal() throws Exception {
    create("moved", Map.of());
    long written = daysAgo(200).toMillis();
    producer
        .send(new ProducerRecord<>("moved", 0, written, "a".getBytes(UTF_8), "{}".getBytes(UTF_8)))
        .get();
    pull("moved", "--rows", "latest");
    assertThat(directory.resolve("rows.jsonl").toFile().lastModified()).isEqualTo(written);

    send("moved", 1, "a", "{'x':3}");
    assertThat(pull("moved", "--rows", "latest").err()).contains("also in", "new topic");
    assertThat(directory.resolve("rows.jsonl")).doesNotExist();
  }

  @Test
  void aTypoChangesNeitherTheSnapshotNorItsTopic() throws Exception {
    for (String topic : List.of("first", "second")) {
      create(topic, Map.of());
      send(topic, 0, topic, "{'x':1}");
    }
    PartnerHome home = new PartnerHome("north", Files.createDirectories(directory.resolve("own")));
    SnapshotOptions options = CommandLine.populateCommand(new SnapshotOptions(), "--rows=latest");
    TopicSnapshot first = options.ofPartner(home, address("first")).orElseThrow();
    assertThat(first.renew(_ -> {}).failure()).isEmpty();
    home.remember(first.file());

    assertThatThrownBy(() -> options.ofPartner(home, address("frist")))
        .hasMessageContaining("not available");
    assertThat(first.file()).content().contains("first");
    assertThat(options.isInUse(home, address("first"))).isTrue();
    assertThat(options.isInUse(home, "kafka://other:9092/first")).isFalse();

    assertThat(options.ofPartner(home, address("second"))).isPresent();
    assertThat(first.file()).content().contains("second").doesNotContain("first");
    assertThat(options.isInUse(home, address("second"))).isTrue();
  }

  @Test
  void theNextRunLeavesOutAnErasedPersonAndSurvivesAHugeExport() throws Exception {
    List<String> lines = Files.readAllLines(PATIENTS);
    String[] titles = lines.getFirst().split(",", -1);
    create("patients", Map.of("cleanup.policy", "compact"));
    for (int i = 1; i <= 150; i++) {
      var row = JSON.createObjectNode();
      String[] cells = lines.get(i).split(",", -1);
      for (int c = 0; c < titles.length; c++) {
        row.put(titles[c], cells[c]);
      }
      send("patients", i % 2, "{\"patient\":\"P" + i + "\"}", row.toString());
    }
    startHost();
    operator.run("invite", "north", "east", "south");
    Machine north = hospital("north", Map.of());
    join(north, address("patients"), "--rows", "latest");
    Machine east = hospital("east", Map.of("COPPICE_JAVA_OPTS", "-Xmx96m"));
    write(east.file("patients.csv"), lines.getFirst(), lines.subList(151, 351));
    join(east);
    Machine south = hospital("south", Map.of());
    write(south.file("patients.csv"), lines.getFirst(), lines.subList(351, 551));
    Files.setLastModifiedTime(south.file("patients.csv"), daysAgo(9));
    join(south);
    joins.values().forEach(join -> join.await("Ready."));
    start("--run first --rounds 2 --data " + PATIENTS);
    watch("first");
    joins.get(south).await("Your data are 9 days old.");

    reboot(north); // remembers the topic
    Command running = joins.get(north);
    running.await("Ready.");
    send("patients", 1, "{\"patient\":\"P7\"}", null);
    Path snapshot = homeOf(north).file("snapshot/rows.jsonl");
    assertThat(snapshot).content().contains("\"P7\"");
    Files.setLastModifiedTime(snapshot, daysAgo(1));
    String narrow = lines.get(1).replaceAll("\\d*\\.\\d+|\\d+", "1");
    write(east.file(".part"), lines.getFirst(), Collections.nCopies(300_000, narrow));
    Files.move(east.file(".part"), east.file("patients.csv"), StandardCopyOption.ATOMIC_MOVE);
    running.await("Wrote 149 rows");
    joins.get(east).await("patients.csv needs more than the available memory");

    start("--run second --rounds 2 --from first");
    joins.get(east).await("Run second cannot use the data");
    reboot(east);
    joins.get(east).await("Ready.");
    write(east.file("patients.csv"), lines.getFirst(), lines.subList(151, 351));
    watch("second");
    assertThat(snapshot).content().doesNotContain("\"P7\"");
    // The erased person leaves with 49 others, so that no sum shows who it was.
    assertThat(running.output()).contains("Run second uses 100 of your 149 samples");

    Path options = Files.writeString(snapshot.resolveSibling("data.yaml"), "# the owner's");
    homeOf(north).withdraw();
    reboot(north);
    joins.get(north).await("Ready.");
    assertThat(joins.get(north).output()).contains("You have withdrawn").doesNotContain("Reading");
    assertThat(snapshot).doesNotExist();
    assertThat(options).exists();
  }

  private static FileTime daysAgo(int days) {
    return FileTime.from(Instant.now().minus(Duration.ofDays(days)));
  }
}
