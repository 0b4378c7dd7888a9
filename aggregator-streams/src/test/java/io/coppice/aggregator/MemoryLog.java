package io.coppice.aggregator;

import io.coppice.aggregator.task.History;
import io.coppice.aggregator.task.RawRecord;
import io.coppice.protocol.log.Place;
import io.coppice.schemas.Topic;
import java.util.Collection;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.apache.kafka.common.header.Header;

/** The committed records of all topics, and the offsets of the aggregator's consumer group. */
public final class MemoryLog implements History {

  private static final class Partition {
    final NavigableMap<Long, RawRecord> records = new TreeMap<>();
    String topicId = "";
    long start;
    long end;
    long committed;
  }

  private final Map<Place, Partition> partitions = new HashMap<>();

  private Partition at(Topic topic, int partition) {
    return partitions.computeIfAbsent(new Place(topic, partition), _ -> new Partition());
  }

  public RawRecord append(
      Topic topic, int partition, long time, byte[] key, byte[] value, Iterable<Header> headers) {
    long offset = at(topic, partition).end++;
    RawRecord record = new RawRecord(topic, partition, offset, time, key, value, headers);
    at(topic, partition).records.put(offset, record);
    return record;
  }

  /** Uses up an offset, as the marker of a transaction or an aborted record does. */
  public void skipOffset(Topic topic, int partition) {
    at(topic, partition).end++;
  }

  /** Deletes all records, as retention does. */
  public void expire(Topic topic, int partition) {
    at(topic, partition).records.clear();
    at(topic, partition).start = at(topic, partition).end;
  }

  /** Deletes a partition with the group's offset, and creates it again. */
  public void recreate(Topic topic, int partition) {
    String oldId = at(topic, partition).topicId;
    partitions.remove(new Place(topic, partition));
    at(topic, partition).topicId = oldId + "+";
  }

  public void commit(Topic topic, int partition, long offset) {
    at(topic, partition).committed = offset;
  }

  /** The records from an offset on. */
  public Collection<RawRecord> from(Topic topic, int partition, long offset) {
    return at(topic, partition).records.tailMap(offset, true).values();
  }

  @Override
  public Map<Topic, Offsets> offsets(Collection<Topic> topics, int partition) {
    Map<Topic, Offsets> offsets = new EnumMap<>(Topic.class);
    for (Topic topic : topics) {
      Partition one = at(topic, partition);
      offsets.put(topic, new Offsets(one.topicId, one.start, one.end, one.end, one.committed));
    }
    return offsets;
  }

  @Override
  public long offsetAt(Topic topic, int partition, long timestamp) {
    return from(topic, partition, 0).stream()
        .filter(record -> record.timestamp() >= timestamp)
        .mapToLong(RawRecord::offset)
        .findFirst()
        .orElse(Long.MAX_VALUE);
  }

  @Override
  public Stream<RawRecord> read(Topic topic, int partition, long from, long to) {
    List<RawRecord> found =
        from(topic, partition, from).stream().takeWhile(record -> record.offset() < to).toList();
    return found.stream();
  }

  @Override
  public void close() {
    // Nothing is open.
  }
}
