package io.coppice.protocol.log;

import io.coppice.schemas.Topic;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.apache.kafka.clients.consumer.ConsumerRecord;

/**
 * Reads committed records from chosen partitions of the log, and tracks its offset in each. Not
 * thread-safe.
 */
public final class LogReader implements AutoCloseable {

  /**
   * A record of the log that is not decoded yet.
   *
   * @param value raw bytes; null for a tombstone
   */
  public record Entry(
      Topic topic, int partition, long offset, long timestamp, String key, byte[] value) {

    public static Entry of(Topic topic, ConsumerRecord<String, byte[]> record) {
      return new Entry(
          topic,
          record.partition(),
          record.offset(),
          record.timestamp(),
          record.key(),
          record.value());
    }

    /** The length of the value; 0 if there is none. */
    public int bytes() {
      return value == null ? 0 : value.length;
    }

    /** The length of key and value, which is what reports count as traffic. */
    public int traffic() {
      return bytes() + (key == null ? 0 : key.length());
    }
  }

  private final RecordSource source;
  private final Consumer<Entry> observer;

  /** Offset of the next record of each followed partition. */
  private final Map<Place, Long> positions = new HashMap<>();

  /** End of each partition when it was first followed. */
  private final Map<Place, Long> ends = new HashMap<>();

  private final Set<Place> paused = new HashSet<>();
  private long lag;

  /**
   * Reads from a source, and closes it at the end.
   *
   * @param observer sees every record that {@link #poll} returns
   */
  public LogReader(RecordSource source, Consumer<Entry> observer) {
    this.source = source;
    this.observer = observer;
  }

  /** Number of partitions of a topic; 0 if the log has no such topic. */
  public int partitions(Topic topic) {
    return source.partitions(topic);
  }

  /**
   * Follows all partitions of a topic from given offsets.
   *
   * @param offsets one per partition
   * @param since skips records before this time, in milliseconds since the epoch
   */
  public void followFrom(Topic topic, List<Long> offsets, long since) {
    followSince(List.of(topic), since);
    for (int p = 0; p < offsets.size(); p++) {
      positions.merge(new Place(topic, p), offsets.get(p), Math::max);
    }
  }

  /** Follows a partition from an offset. */
  public void followFrom(Topic topic, int partition, long offset) {
    follow(Map.of(new Place(topic, partition), offset));
  }

  /** Follows every partition of a topic from its beginning. */
  public void followFromStart(Topic topic) {
    followSince(List.of(topic), RecordSource.START);
  }

  /**
   * Follows one partition of each topic from the first record that the broker stamped at or after a
   * time.
   *
   * @param timestamp milliseconds since the epoch
   */
  public void followSince(Collection<Topic> topics, int partition, long timestamp) {
    List<Place> places = topics.stream().map(topic -> new Place(topic, partition)).toList();
    follow(source.offsets(places, timestamp));
  }

  /** Follows every partition of the topics from the first record stamped at or after a time. */
  public void followSince(Collection<Topic> topics, long timestamp) {
    follow(source.offsets(source.places(topics), timestamp));
  }

  /**
   * Follows every partition of the checkpoints from a time, but may skip all except its last one.
   */
  public void followNewest(Topic topic, long timestamp) {
    follow(source.newest(source.places(List.of(topic)), timestamp));
  }

  /**
   * Skips ahead to the last transaction of a followed topic, assuming that it has the expected
   * size.
   *
   * @param records the expected number of records in that transaction, by partition
   * @return whether anything was skipped
   */
  public boolean skipToLast(Topic topic, int[] records) {
    boolean hasSkipped = false;
    for (int p = 0; p < records.length; p++) {
      Place place = new Place(topic, p);
      long start = ends.get(place) - records[p] - 1; // the commit marker takes an offset, too
      hasSkipped |= start > positions.get(place);
      positions.merge(place, start, Math::max);
    }
    return hasSkipped;
  }

  /**
   * Whether a record has the last offset before its partition's known end. Such a record was
   * written outside a transaction, because no commit marker follows it.
   */
  public boolean isLast(Entry entry) {
    return entry.offset() == ends.get(new Place(entry.topic(), entry.partition())) - 1;
  }

  private void follow(Map<Place, Long> from) {
    ends.putAll(source.offsets(from.keySet(), RecordSource.END));
    positions.putAll(from);
  }

  /** Stops following a topic. */
  public void unfollow(Topic topic) {
    positions.keySet().removeIf(place -> place.topic() == topic);
  }

  /** Whether everything has been read that the topic held when it was first followed. */
  public boolean hasReachedEnd(Topic topic) {
    return hasReachedEnd(place -> place.topic() == topic);
  }

  /** Whether everything has been read that the topics held when they were first followed. */
  public boolean hasReachedEnd() {
    return hasReachedEnd(place -> true);
  }

  /** Whether everything has been read that the partition held when it was first followed. */
  public boolean hasReachedEnd(Topic topic, int partition) {
    return hasReachedEnd(new Place(topic, partition)::equals);
  }

  private boolean hasReachedEnd(Predicate<Place> which) {
    return positions.entrySet().stream()
        .filter(position -> which.test(position.getKey()))
        .allMatch(position -> position.getValue() >= ends.get(position.getKey()));
  }

  /** Moves the ends that {@link #hasReachedEnd} compares with to where the log ends now. */
  public void refreshEnds() {
    ends.putAll(source.offsets(positions.keySet(), RecordSource.END));
  }

  /** Pauses a partition: polls return none of its records until it is resumed. */
  public void pause(Topic topic, int partition) {
    paused.add(new Place(topic, partition));
  }

  /** Resumes a paused partition. */
  public void resume(Topic topic, int partition) {
    paused.remove(new Place(topic, partition));
  }

  /** Offset of the next record to read; empty if the partition is not followed. */
  public OptionalLong position(Topic topic, int partition) {
    Long position = positions.get(new Place(topic, partition));
    return position == null ? OptionalLong.empty() : OptionalLong.of(position);
  }

  /** The consumer lag over the followed partitions, as of the last poll. */
  public long lag() {
    return lag;
  }

  /** See {@link RecordSource#isReceiving}. */
  boolean isReceiving() {
    return source.isReceiving();
  }

  /** Waits for the next records; returns none after a timeout. */
  public List<Entry> poll(Duration atMost) {
    Map<Place, Long> from = new HashMap<>(positions);
    from.keySet().removeAll(paused);
    RecordSource.Fetched fetched = source.fetch(from, atMost);
    positions.putAll(fetched.next());
    lag = fetched.lag();
    fetched.entries().forEach(observer);
    return fetched.entries();
  }

  /**
   * Reads the next few of the records at these offsets, and removes from the set the offsets that
   * it has passed. Offsets beyond the end of the log are removed, too.
   */
  List<Entry> pick(Place place, NavigableSet<Long> offsets, Duration atMost) {
    RecordSource.Fetched fetched = source.fetchOnly(place, List.copyOf(offsets), atMost);
    fetched.entries().forEach(observer);
    List<Entry> wanted =
        fetched.entries().stream().filter(entry -> offsets.contains(entry.offset())).toList();
    Set<Long> passed = offsets.headSet(fetched.next().get(place));
    (passed.isEmpty()
            ? offsets.tailSet(source.offsets(List.of(place), RecordSource.END).get(place))
            : passed)
        .clear();
    return wanted;
  }

  @Override
  public void close() {
    source.close();
  }
}
