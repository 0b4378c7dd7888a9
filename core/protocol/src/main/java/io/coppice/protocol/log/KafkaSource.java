package io.coppice.protocol.log;

import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.Topic;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetOutOfRangeException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Reads from Kafka's brokers. It assigns partitions itself, without a consumer group, because every
 * follower needs every record.
 */
final class KafkaSource implements RecordSource {

  private final ClusterConfig cluster;
  private final KafkaConsumer<String, byte[]> consumer;

  /** The assigned partitions. They stay assigned, or the consumer would drop prefetched records. */
  private final Map<TopicPartition, Place> places = new HashMap<>();

  /** The offsets at which the last fetch ended. A fetch from exactly there needs no seek. */
  private Map<Place, Long> next = Map.of();

  /** Serves {@link #fetchOnly}; null until that is first called. */
  private KafkaSource frugal;

  KafkaSource(ClusterConfig cluster) {
    this(cluster, Map.of());
  }

  private KafkaSource(ClusterConfig cluster, Map<String, Object> overrides) {
    this.cluster = cluster;
    Map<String, Object> settings = cluster.reader();
    settings.putAll(overrides);
    settings.putIfAbsent("metric.reporters", ""); // most readers live for a moment only
    settings.putIfAbsent("enable.metrics.push", false);
    this.consumer =
        new KafkaConsumer<>(settings, new StringDeserializer(), new ByteArrayDeserializer());
  }

  @Override
  public int partitions(Topic topic) {
    return consumer.partitionsFor(cluster.name(topic)).size();
  }

  /** Looks up all partitions together, because each request is slow on a busy machine. */
  @Override
  public Map<Place, Long> offsets(Collection<Place> wanted, long since) {
    Collection<TopicPartition> added = assign(wanted);
    List<TopicPartition> partitions = wanted.stream().map(this::partition).toList();
    Map<TopicPartition, Long> found = new HashMap<>();
    if (since == START) {
      found.putAll(consumer.beginningOffsets(partitions));
    } else {
      // Ask for the end offsets first, so that records written between the two requests are not
      // missed.
      found.putAll(consumer.endOffsets(partitions));
      if (since != END) {
        found.putAll(offsetsForTime(partitions, since));
      }
    }
    // Kafka's client cannot poll while a partition has no position.
    added.forEach(partition -> consumer.seek(partition, found.get(partition)));
    if (!added.isEmpty()) {
      next = Map.of(); // makes the next fetch seek, and pause the partitions it does not need
    }
    Map<Place, Long> offsets = new HashMap<>();
    found.forEach((partition, offset) -> offsets.put(places.get(partition), offset));
    return offsets;
  }

  private Map<TopicPartition, Long> offsetsForTime(List<TopicPartition> partitions, long since) {
    Map<TopicPartition, Long> times = new HashMap<>();
    partitions.forEach(partition -> times.put(partition, since));
    Map<TopicPartition, Long> offsets = new HashMap<>();
    for (var found : consumer.offsetsForTimes(times).entrySet()) {
      if (found.getValue() != null) {
        offsets.put(found.getKey(), found.getValue().offset());
      }
    }
    return offsets;
  }

  /**
   * Adds partitions to the consumer's assignment. Call it before asking for offsets, because the
   * client logs errors about unassigned partitions.
   *
   * @return the partitions that were not assigned before
   */
  private Collection<TopicPartition> assign(Collection<Place> wanted) {
    Map<TopicPartition, Place> added = new HashMap<>();
    wanted.forEach(place -> added.put(partition(place), place));
    added.keySet().removeAll(places.keySet());
    if (!added.isEmpty()) {
      places.putAll(added);
      consumer.assign(places.keySet());
    }
    return added.keySet();
  }

  private TopicPartition partition(Place place) {
    return new TopicPartition(cluster.name(place.topic()), place.partition());
  }

  @Override
  public Fetched fetch(Map<Place, Long> from, Duration atMost) {
    if (!from.equals(next)) {
      seek(from);
    }
    List<Entry> entries = new ArrayList<>();
    for (var record : poll(atMost)) {
      Place place = places.get(new TopicPartition(record.topic(), record.partition()));
      entries.add(Entry.of(place.topic(), record));
    }
    Map<Place, Long> reached = new HashMap<>();
    long lag = 0;
    for (Place place : from.keySet()) {
      reached.put(place, consumer.position(partition(place)));
      lag += consumer.currentLag(partition(place)).orElse(0);
    }
    next = reached;
    return new Fetched(entries, reached, lag);
  }

  /**
   * Reads one record batch at a time, so that unwanted records are not downloaded. A poll that
   * stops at the batch's last record leaves the batch in the consumer's buffer, which keeps the
   * consumer from prefetching.
   */
  @Override
  public Fetched fetchOnly(Place place, List<Long> offsets, Duration atMost) {
    if (frugal == null) {
      frugal =
          new KafkaSource(cluster, Map.of("max.partition.fetch.bytes", 1, "max.poll.records", 1));
    }
    return frugal.fetch(Map.of(place, offsets.getFirst()), atMost);
  }

  /** Polls the consumer. Skips the deleted start of a partition, which held only archived runs. */
  private ConsumerRecords<String, byte[]> poll(Duration atMost) {
    try {
      return consumer.poll(atMost);
    } catch (OffsetOutOfRangeException e) {
      for (var start : consumer.beginningOffsets(e.partitions()).entrySet()) {
        if (start.getValue() <= e.offsetOutOfRangePartitions().get(start.getKey())) {
          throw e;
        }
        consumer.seek(start.getKey(), start.getValue());
      }
      return ConsumerRecords.empty();
    }
  }

  private void seek(Map<Place, Long> from) {
    Collection<TopicPartition> added = assign(from.keySet());
    List<TopicPartition> others = new ArrayList<>(places.keySet());
    from.forEach(
        (place, offset) -> {
          TopicPartition partition = partition(place);
          others.remove(partition);
          if (added.contains(partition) || consumer.position(partition) != offset) {
            consumer.seek(partition, offset);
          }
        });
    consumer.pause(others);
    consumer.resume(from.keySet().stream().map(this::partition).toList());
  }

  @Override
  public void close() {
    consumer.close();
    if (frugal != null) {
      frugal.close();
    }
  }
}
