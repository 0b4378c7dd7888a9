package io.coppice.embedded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.LogFormat;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.Tick;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Utils;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class EmbeddedClusterTest {

  /** The last id of the format before this one. */
  private static final int OLDER_ID = LogFormat.firstId(LogFormat.CURRENT) - 1;

  private static final Sizing SMALL = new Sizing(2, 1, Optional.empty());

  @Test
  void readsATransactionAfterARestart(@TempDir Path directory) {
    Tick tick = new Tick("run", 3);
    try (EmbeddedCluster cluster = EmbeddedCluster.startProtected(directory, SMALL)) {
      ClusterConfig config = cluster.config();
      LogSerdes serdes = new LogSerdes(config.newRegistry());
      try (KafkaProducer<String, Tick> producer =
          new KafkaProducer<>(config.writer("tests"), new StringSerializer(), serdes.ticks)) {
        producer.initTransactions();
        producer.beginTransaction();
        producer.send(new ProducerRecord<>(config.name(Topic.TICKS), "run", tick));
        producer.commitTransaction();
        producer.beginTransaction();
        producer.send(new ProducerRecord<>(config.name(Topic.TICKS), "run", new Tick("run", 4)));
        producer.flush();
        producer.abortTransaction();
      }
    }
    try (EmbeddedCluster cluster = EmbeddedCluster.startProtected(directory, SMALL)) {
      assertThat(cluster.sizing()).isEqualTo(SMALL);
      assertThat(ticks(cluster.config()))
          .singleElement()
          .satisfies(
              record -> {
                assertThat(record.value()).isEqualTo(tick);
                assertThat(record.timestampType()).isEqualTo(TimestampType.LOG_APPEND_TIME);
              });
    }
  }

  @Test
  void refusesAnOlderLogAndLeavesItUntouched(@TempDir Path directory) throws IOException {
    Path runs = write(directory, "runs", OLDER_ID);
    Path ledger = write(directory, "rounds", OLDER_ID);
    byte[] before = Files.readAllBytes(runs);
    assertThatThrownBy(() -> EmbeddedCluster.startProtected(directory, SMALL))
        .isInstanceOf(EmbeddedClusterException.class)
        .hasMessageStartingWith("The log in " + directory + " has format 21, but");
    try (Stream<Path> files = Files.walk(directory)) {
      assertThat(files.filter(Files::isRegularFile)).containsExactlyInAnyOrder(runs, ledger);
    }
    assertThat(runs).hasBinaryContent(before);
  }

  @Test
  void aStrayRecordOfAnOlderFormatCondemnsNoLog(@TempDir Path directory) throws IOException {
    write(directory, "runs", OLDER_ID);
    assertThatCode(() -> EmbeddedCluster.checkVersion(directory)).doesNotThrowAnyException();
    write(directory, "runs", OLDER_ID + 1);
    write(directory, "rounds", OLDER_ID);
    assertThatCode(() -> EmbeddedCluster.checkVersion(directory)).doesNotThrowAnyException();
  }

  /** Appends a record to the first segment of a topic. */
  private static Path write(Path directory, String topic, int schemaId) throws IOException {
    SimpleRecord record = new SimpleRecord(ByteBuffer.allocate(9).putInt(1, schemaId).array());
    Path partition = Files.createDirectories(directory.resolve("broker/coppice." + topic + "-0"));
    return Files.write(
        partition.resolve("00000000000000000000.log"),
        Utils.toArray(MemoryRecords.withRecords(Compression.NONE, record).buffer()),
        StandardOpenOption.CREATE,
        StandardOpenOption.APPEND);
  }

  @Test
  void closingDeletesATemporaryCluster() throws IOException {
    Set<Path> before = temporaryClusters();
    Set<Path> during;
    try (EmbeddedCluster cluster = EmbeddedCluster.startTemporary(SMALL)) {
      during = temporaryClusters();
      during.removeAll(before);
      assertThat(during).hasSize(1);
      assertThat(cluster.sizing()).isEqualTo(SMALL);
    }
    assertThat(during).allSatisfy(directory -> assertThat(directory).doesNotExist());
  }

  @Test
  void aServerThatCannotWriteItsFilesStopsTheBroker(@TempDir Path directory) throws IOException {
    Files.createDirectories(directory.resolve("reader.conf.part/in-the-way"));
    assertThatThrownBy(() -> EmbeddedCluster.startDemo(directory, 0))
        .isInstanceOf(EmbeddedClusterException.class)
        .hasMessageContaining(directory + " cannot be written");
    // Would be refused if the broker still held its directory.
    BrokerDirectory.open(directory.resolve("broker")).close();
  }

  @Test
  void theReadersGetTheirPortEvenIfTheBrokerHadIt() {
    ServerPorts before = ServerPorts.choose(Optional.empty());
    ServerPorts now = ServerPorts.choose(Optional.of(before), before.broker());
    assertThat(now.readers()).isEqualTo(before.broker()).isNotEqualTo(now.broker());
  }

  private static List<ConsumerRecord<String, Tick>> ticks(ClusterConfig config) {
    TopicPartition partition = new TopicPartition(config.name(Topic.TICKS), 0);
    List<ConsumerRecord<String, Tick>> ticks = new ArrayList<>();
    try (KafkaConsumer<String, Tick> consumer =
        new KafkaConsumer<>(
            config.reader(), new StringDeserializer(), new LogSerdes(config.newRegistry()).ticks)) {
      consumer.assign(List.of(partition));
      consumer.seekToBeginning(List.of(partition));
      long end = consumer.endOffsets(List.of(partition)).get(partition);
      while (consumer.position(partition) < end) {
        consumer.poll(Duration.ofMillis(100)).forEach(ticks::add);
      }
    }
    return ticks;
  }

  private static Set<Path> temporaryClusters() throws IOException {
    try (Stream<Path> files = Files.list(Path.of(System.getProperty("java.io.tmpdir")))) {
      return new TreeSet<>(
          files.filter(f -> f.getFileName().toString().startsWith("coppice-cluster-")).toList());
    }
  }
}
