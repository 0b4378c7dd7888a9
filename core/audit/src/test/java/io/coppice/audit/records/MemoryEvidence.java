package io.coppice.audit.records;

import io.coppice.audit.RunVerifier;
import io.coppice.audit.Verification;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.LogRecord;
import io.coppice.protocol.log.RecordCursor;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.apache.avro.specific.SpecificData;
import org.apache.avro.specific.SpecificRecord;

/** A log in memory. Tests write it by hand, or copy another log and tamper with it. */
public final class MemoryEvidence implements EvidenceSource {

  /** Partitions of each topic by shard, in a log written by hand. Topics by run have one. */
  public static final int PARTITIONS = 3;

  private record Place(Topic topic, int partition) {}

  private final Map<Topic, Integer> partitions = new HashMap<>();
  private final Map<Place, NavigableMap<Long, LogRecord>> records = new ConcurrentHashMap<>();

  /** An empty log. */
  public MemoryEvidence() {
    for (Topic topic : Topic.values()) {
      partitions.put(topic, topic.partitioning() == Topic.Partitioning.BY_SHARD ? PARTITIONS : 1);
    }
  }

  /** A copy of what a log holds of a run. */
  public MemoryEvidence(EvidenceSource source, TrainingPlan run) {
    for (Topic topic : Topic.values()) {
      if (!topic.isInternal()) {
        partitions.put(topic, source.partitions(topic));
      }
    }
    partitions.forEach(
        (topic, count) -> {
          for (int p = 0; p < count; p++) {
            try (RecordCursor cursor = source.read(run, topic, p)) {
              for (var next = cursor.next(); next.isPresent(); next = cursor.next()) {
                put(next.get());
              }
            }
          }
        });
  }

  private MemoryEvidence(MemoryEvidence original) {
    this.partitions.putAll(original.partitions);
    original.records.forEach((place, found) -> records.put(place, new TreeMap<>(found)));
  }

  private NavigableMap<Long, LogRecord> in(Topic topic, int partition) {
    return records.computeIfAbsent(new Place(topic, partition), place -> new TreeMap<>());
  }

  /** Appends a record to a partition. Skips some offsets, as transactions do. */
  public void add(Topic topic, int partition, String key, SpecificRecord value) {
    long last = in(topic, partition).isEmpty() ? 6 : in(topic, partition).lastKey();
    long offset = last + 1 + (last % 5 == 0 ? 1 : 0);
    put(new LogRecord(topic, partition, offset, 1_000 + offset, key, value, null, 100, null));
  }

  /** Appends a line of text to the partition of a record, with the run's id as its key. */
  public LogRecord addJunk(LogRecord beside) {
    return addRaw(beside, runs().getFirst().id(), "hello".getBytes(StandardCharsets.UTF_8));
  }

  /**
   * Appends an undecodable value to the partition of a record. Its timestamp is older than the run,
   * and its fault always claims that it is junk, because the audit must trust neither.
   *
   * @param value null for a tombstone
   */
  public LogRecord addRaw(LogRecord beside, String key, byte[] value) {
    NavigableMap<Long, LogRecord> partition = in(beside.topic(), beside.partition());
    LogRecord record =
        new LogRecord(
            beside.topic(),
            beside.partition(),
            partition.isEmpty() ? 0 : partition.lastKey() + 1,
            0,
            key,
            null,
            value == null ? null : "not in Confluent's wire format",
            value == null ? 0 : value.length,
            value == null ? null : ByteBuffer.wrap(value));
    put(record);
    return record;
  }

  /** A copy to tamper with; this log stays as it is. */
  public MemoryEvidence copy() {
    return new MemoryEvidence(this);
  }

  /** All records of a topic, partition by partition. */
  public List<LogRecord> all(Topic topic) {
    List<LogRecord> found = new ArrayList<>();
    for (int p = 0; p < partitions(topic); p++) {
      found.addAll(in(topic, p).values());
    }
    return found;
  }

  /** The first record of a topic whose value has the type and is wanted. */
  public <T> LogRecord first(Topic topic, Class<T> type, Predicate<T> wanted) {
    return all(topic).stream()
        .filter(r -> type.isInstance(r.value()) && wanted.test(type.cast(r.value())))
        .findFirst()
        .orElseThrow();
  }

  /** Replaces a record's value by a changed copy of it. */
  public <T extends SpecificRecord> void change(
      LogRecord record, Class<T> type, UnaryOperator<T> change) {
    T copy = SpecificData.get().deepCopy(record.value().getSchema(), type.cast(record.value()));
    put(record, change.apply(copy));
  }

  /** Writes a value in a record's place. */
  public void put(LogRecord place, SpecificRecord value) {
    put(
        new LogRecord(
            place.topic(),
            place.partition(),
            place.offset(),
            place.timestamp(),
            place.key(),
            value,
            null,
            place.bytes(),
            null));
  }

  public void put(LogRecord record) {
    in(record.topic(), record.partition()).put(record.offset(), record);
  }

  public void remove(LogRecord record) {
    in(record.topic(), record.partition()).remove(record.offset());
  }

  /** Removes a topic, as in a log from before the topic existed. */
  public void removeTopic(Topic topic) {
    partitions.put(topic, 0);
  }

  /** Swaps the values of two records. */
  public void swap(LogRecord one, LogRecord other) {
    put(one, other.value());
    put(other, one.value());
  }

  /** Removes a record and all that follow in its partition. */
  public void truncate(LogRecord from) {
    in(from.topic(), from.partition()).tailMap(from.offset(), true).clear();
  }

  /** The result of the audit. */
  public Verification verify() throws InterruptedException {
    return verify(new RunVerifier.Options(OptionalInt.empty(), Optional.empty(), 1));
  }

  public Verification verify(RunVerifier.Options options) throws InterruptedException {
    return new RunVerifier(this, (TrainingPlan) runs().getFirst(), options, verdict -> {}).verify();
  }

  @Override
  public List<RunDefinition> runs() {
    return all(Topic.RUNS).stream()
        .flatMap(record -> definition(record).stream())
        .sorted(Comparator.comparingLong(TrainingPlan::since))
        .map(RunDefinition.class::cast)
        .toList();
  }

  private static Optional<TrainingPlan> definition(LogRecord record) {
    try {
      return record.value() instanceof TrainingRun defined
          ? Optional.of(TrainingPlan.of(defined, record.timestamp()))
          : Optional.empty();
    } catch (RuntimeException e) {
      return Optional.empty(); // Log.runs skips invalid definitions, too.
    }
  }

  @Override
  public int partitions(Topic topic) {
    return partitions.get(topic);
  }

  @Override
  public RecordCursor read(RunDefinition of, Topic topic, int partition) {
    return readFrom(of, topic, partition, 0);
  }

  @Override
  public RecordCursor readFrom(RunDefinition of, Topic topic, int partition, long offset) {
    Iterator<LogRecord> records =
        in(topic, partition).tailMap(offset, true).values().stream()
            .filter(record -> LogKeys.isOfRun(record.key(), of.id()))
            .toList()
            .iterator();
    return () -> records.hasNext() ? Optional.of(records.next()) : Optional.empty();
  }

  @Override
  public void close() {
    // Nothing is open.
  }
}
