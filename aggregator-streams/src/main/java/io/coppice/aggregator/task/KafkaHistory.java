package io.coppice.aggregator.task;

import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.Topic;
import java.time.Duration;
import java.util.Collection;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListOffsetsOptions;
import org.apache.kafka.clients.admin.ListOffsetsResult;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** Reads the past of the log from the brokers. It connects only when needed. */
public final class KafkaHistory implements History {

  private static final Duration POLL = Duration.ofMillis(20);
  private static final Duration READ_TIMEOUT = Duration.ofSeconds(60);

  /** A fetch that waits at the end of one partition delays the read of the next one. */
  private static final int FETCH_WAIT_MILLIS = 10;

  private final ClusterConfig cluster;
  private final Admin admin;
  private final String applicationId;
  private Consumer<byte[], byte[]> consumer;

  /**
   * Creates a reader for one task. Not thread-safe.
   *
   * @param admin shared with other tasks; {@link #close} leaves it open
   * @param applicationId the consumer group whose offsets it reports
   */
  public KafkaHistory(ClusterConfig cluster, Admin admin, String applicationId) {
    this.cluster = cluster;
    this.admin = admin;
    this.applicationId = applicationId;
  }

  @Override
  public Map<Topic, Offsets> offsets(Collection<Topic> topics, int partition) {
    List<TopicPartition> all = topics.stream().map(topic -> place(topic, partition)).toList();
    var group = admin.listConsumerGroupOffsets(applicationId).partitionsToOffsetAndMetadata();
    var described = admin.describeTopics(topics.stream().map(cluster::name).toList());
    var starts = list(all, OffsetSpec.earliest(), IsolationLevel.READ_UNCOMMITTED);
    var stables = list(all, OffsetSpec.latest(), IsolationLevel.READ_COMMITTED);
    var ends = list(all, OffsetSpec.latest(), IsolationLevel.READ_UNCOMMITTED);
    Map<Topic, Offsets> offsets = new EnumMap<>(Topic.class);
    for (Topic topic : topics) {
      TopicPartition place = place(topic, partition);
      OffsetAndMetadata committed = await(group).get(place);
      offsets.put(
          topic,
          new Offsets(
              await(described.topicNameValues().get(place.topic())).topicId().toString(),
              offset(starts, place),
              offset(stables, place),
              offset(ends, place),
              committed == null ? 0 : committed.offset()));
    }
    return offsets;
  }

  @Override
  public long offsetAt(Topic topic, int partition, long timestamp) {
    TopicPartition place = place(topic, partition);
    OffsetSpec spec = OffsetSpec.forTimestamp(timestamp);
    long offset = offset(list(List.of(place), spec, IsolationLevel.READ_UNCOMMITTED), place);
    return offset < 0 ? Long.MAX_VALUE : offset;
  }

  private ListOffsetsResult list(
      List<TopicPartition> places, OffsetSpec spec, IsolationLevel isolation) {
    return admin.listOffsets(
        places.stream().collect(Collectors.toMap(place -> place, _ -> spec)),
        new ListOffsetsOptions(isolation));
  }

  private static long offset(ListOffsetsResult result, TopicPartition place) {
    return await(result.partitionResult(place)).offset();
  }

  @Override
  public Stream<RawRecord> read(Topic topic, int partition, long from, long to) {
    if (from >= to) {
      return Stream.empty();
    }
    if (consumer == null) {
      Map<String, Object> settings = cluster.withFetchWait(FETCH_WAIT_MILLIS).reader();
      settings.put("auto.offset.reset", "earliest");
      consumer =
          new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }
    Cursor cursor = new Cursor(place(topic, partition), from);
    return Stream.generate(() -> cursor.next < to ? cursor.poll() : null)
        .takeWhile(Objects::nonNull)
        .flatMap(List::stream)
        .filter(record -> record.offset() >= from && record.offset() < to)
        .map(
            r ->
                new RawRecord(
                    topic, partition, r.offset(), r.timestamp(), r.key(), r.value(), r.headers()));
  }

  /** The position of one stream. Another stream may use the consumer between two polls. */
  private final class Cursor {
    private final TopicPartition place;
    private long next;

    Cursor(TopicPartition place, long next) {
      this.place = place;
      this.next = next;
    }

    /** Polls until the position moves. The markers of transactions move it without a record. */
    List<ConsumerRecord<byte[], byte[]>> poll() {
      if (!consumer.assignment().contains(place) || consumer.position(place) != next) {
        consumer.assign(List.of(place));
        consumer.seek(place, next);
      }
      long giveUp = System.nanoTime() + READ_TIMEOUT.toNanos();
      while (System.nanoTime() - giveUp < 0) {
        List<ConsumerRecord<byte[], byte[]>> records = consumer.poll(POLL).records(place);
        if (consumer.position(place) != next) {
          next = consumer.position(place);
          return records;
        }
      }
      throw new TimeoutException(
          "Offset %d of %s did not arrive within %d s."
              .formatted(next, place, READ_TIMEOUT.toSeconds()));
    }
  }

  private TopicPartition place(Topic topic, int partition) {
    return new TopicPartition(cluster.name(topic), partition);
  }

  private static <T> T await(KafkaFuture<T> answer) {
    try {
      return answer.get();
    } catch (ExecutionException e) {
      throw new KafkaException(e.getCause());
    } catch (InterruptedException e) {
      throw new InterruptException(e);
    }
  }

  @Override
  public void close() {
    if (consumer != null) {
      boolean isCancelled = Thread.interrupted(); // otherwise the consumer would log errors
      consumer.close(CloseOptions.timeout(Duration.ZERO)); // as it would if cancelled while waiting
      consumer = null;
      if (isCancelled) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
