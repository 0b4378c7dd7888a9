package io.coppice.console.tail;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.embedded.EmbeddedCluster;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.RecordSource;
import io.coppice.protocol.log.SharedReader;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Reads the log of a real broker. */
@Tag("slow")
class LogTailTest {

  private static final Duration POLL = Duration.ofMillis(100);
  private static final int PARTITIONS = 3;
  private static final Comparator<Entry> BY_PLACE =
      Comparator.comparing(Entry::topic)
          .thenComparingInt(Entry::partition)
          .thenComparingLong(Entry::offset);

  private static EmbeddedCluster embedded;

  @BeforeAll
  static void start() {
    embedded = EmbeddedCluster.startTemporary(new Sizing(PARTITIONS, 1, Optional.empty()));
  }

  @AfterAll
  static void stop() {
    embedded.close();
  }

  /** Many large records in one partition, few in others, and none in most. */
  @Test
  void readsAllRecordsInOrderOfTime() throws Exception {
    Collection<Topic> topics = EnumSet.of(Topic.UPDATES, Topic.ROUNDS, Topic.AGGREGATES);
    try (KafkaProducer<String, byte[]> producer = newProducer()) {
      for (int i = 0; i < 2000; i++) {
        producer.send(record(Topic.UPDATES, 0, new byte[20_000]));
        if (i % 100 == 0) {
          send(producer, Topic.UPDATES, 2, new byte[1]);
          send(producer, Topic.ROUNDS, 0, new byte[1]);
        }
      }
    }

    List<Entry> read = new ArrayList<>();
    try (LogReader reader = EventLog.of(embedded.config()).reader()) {
      LogTail tail = new LogTail(reader, topics, RecordSource.START);
      while (!tail.hasCaughtUp()) {
        read.addAll(tail.poll(POLL));
      }
    }

    assertThat(read).hasSize(2040).isSortedAccordingTo(Comparator.comparingLong(Entry::timestamp));
    assertThat(count(read, Topic.UPDATES, 0)).isEqualTo(2000);
    assertThat(count(read, Topic.UPDATES, 2)).isEqualTo(20);
    assertThat(count(read, Topic.ROUNDS, 0)).isEqualTo(20);
    read.sort(BY_PLACE); // all different
    assertThat(read).doesNotHaveDuplicates();
  }

  private static long count(List<Entry> read, Topic topic, int partition) {
    return read.stream().filter(e -> e.topic() == topic && e.partition() == partition).count();
  }

  @Test
  void followsOnlyNewRecords() throws Exception {
    Collection<Topic> topics = EnumSet.of(Topic.MASKS, Topic.CHECKPOINTS);
    try (KafkaProducer<String, byte[]> producer = newProducer();
        LogReader reader = EventLog.of(embedded.config()).reader();
        LogReader whole = EventLog.of(embedded.config()).reader()) {
      send(producer, Topic.MASKS, 0, new byte[] {1});
      producer.flush();
      LogTail now = new LogTail(reader, topics, RecordSource.END);
      LogTail all = new LogTail(whole, topics, RecordSource.START);
      assertThat(now.hasCaughtUp()).isTrue();
      assertThat(await(all, 1)).containsExactly(1);

      send(producer, Topic.CHECKPOINTS, 1, new byte[] {2});
      send(producer, Topic.MASKS, 0, new byte[] {3});
      assertThat(await(now, 2)).containsExactlyInAnyOrder(2, 3);
      assertThat(await(all, 2)).containsExactlyInAnyOrder(2, 3);
      send(producer, Topic.CHECKPOINTS, 2, new byte[] {4});
      assertThat(await(now, 1)).containsExactly(4);
      assertThat(await(all, 1)).containsExactly(4);
    }
  }

  @Test
  void readsEachRecordOnceBeforeDuringAndAfterASharedReader() throws Exception {
    try (KafkaProducer<String, byte[]> producer = newProducer()) {
      send(producer, Topic.METRICS, 0, new byte[] {1});
      SharedReader shared = new SharedReader(embedded.config());
      try (LogReader one = EventLog.of(embedded.config()).reader();
          LogReader other = EventLog.of(embedded.config()).reader()) {
        try (shared) {
          for (LogReader reader : List.of(one, other)) {
            reader.followFromStart(Topic.METRICS);
            assertThat(next(reader)).containsExactly(1);
          }
          send(producer, Topic.METRICS, 0, new byte[] {2});
          assertThat(next(one)).containsExactly(2).isSameAs(next(other));
        }
        send(producer, Topic.METRICS, 0, new byte[] {3});
        assertThat(next(one)).containsExactly(3).isNotSameAs(next(other));
      }
    }
  }

  private static byte[] next(LogReader reader) {
    List<Entry> read = List.of();
    while (read.isEmpty()) {
      read = reader.poll(POLL);
    }
    assertThat(read).hasSize(1);
    return read.getFirst().value();
  }

  /** The contents of the next records. */
  private static List<Integer> await(LogTail tail, int count) {
    List<Integer> contents = new ArrayList<>();
    while (contents.size() < count) {
      tail.poll(POLL).forEach(entry -> contents.add((int) entry.value()[0]));
    }
    return contents;
  }

  @Test
  void doesNotCreateMissingTopics() {
    ClusterConfig config = embedded.config();
    ClusterConfig other =
        new ClusterConfig(
            config.bootstrapServers(),
            config.registryUrl(),
            "other.",
            config.clientProperties(),
            config.registryProperties());
    try (LogReader reader = EventLog.of(other).reader()) {
      assertThat(reader.partitions(Topic.ROUNDS)).isZero();
      LogTail tail = new LogTail(reader, List.of(Topic.ROUNDS), RecordSource.START);
      assertThat(tail.hasCaughtUp()).isTrue();
    }
  }

  private static KafkaProducer<String, byte[]> newProducer() {
    return new KafkaProducer<>(
        embedded.config().kafka(), new StringSerializer(), new ByteArraySerializer());
  }

  /** Waits until the record is in the log. */
  private static void send(
      KafkaProducer<String, byte[]> producer, Topic topic, int partition, byte[] value)
      throws InterruptedException, ExecutionException {
    producer.send(record(topic, partition, value)).get();
  }

  private static ProducerRecord<String, byte[]> record(Topic topic, int partition, byte[] value) {
    return new ProducerRecord<>(embedded.config().name(topic), partition, "demo", value);
  }
}
