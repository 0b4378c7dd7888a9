package io.coppice.protocol.log;

import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.schemas.Topic;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Reads committed records of the log, directly or through a relay. Keeps no positions. Used by one
 * thread.
 */
public interface RecordSource extends AutoCloseable {

  /** For {@link #offsets}: where the partitions begin. */
  long START = 0;

  /** For {@link #offsets}: where the partitions end now. */
  long END = Long.MAX_VALUE;

  /**
   * The result of one fetch.
   *
   * @param entries the records, in offset order within each partition
   * @param next for each partition that was asked for, the offset to continue from
   * @param lag the number of records that are still to be read in these partitions
   */
  record Fetched(List<Entry> entries, Map<Place, Long> next, long lag) {

    /** Adds what was fetched from other partitions, or later. */
    public Fetched plus(Fetched more) {
      Map<Place, Long> both = new HashMap<>(next);
      both.putAll(more.next);
      return new Fetched(
          Stream.concat(entries.stream(), more.entries.stream()).toList(), both, lag + more.lag);
    }
  }

  /** Number of partitions of a topic; 0 if the log has no such topic. */
  int partitions(Topic topic);

  /** All partitions of some topics. */
  default List<Place> places(Collection<Topic> topics) {
    return topics.stream()
        .flatMap(topic -> IntStream.range(0, partitions(topic)).mapToObj(p -> new Place(topic, p)))
        .toList();
  }

  /**
   * Offsets of the first records that were stamped at or after a time. Where there are none, the
   * end of the partition.
   *
   * @param since milliseconds since the epoch
   */
  Map<Place, Long> offsets(Collection<Place> places, long since);

  /** Like {@link #offsets}, but may skip all checkpoints of a partition except the last. */
  default Map<Place, Long> newest(Collection<Place> places, long since) {
    return offsets(places, since);
  }

  /** Whether records are on their way, but too slowly for {@link #fetch} to return them yet. */
  default boolean isReceiving() {
    return false;
  }

  /**
   * Waits for the next records; returns none after a timeout.
   *
   * @param from an offset for each partition; not empty
   */
  Fetched fetch(Map<Place, Long> from, Duration atMost);

  /**
   * Like {@link #fetch} from the first of some offsets, but may leave out the records between them.
   *
   * @param offsets in ascending order; not empty
   */
  default Fetched fetchOnly(Place place, List<Long> offsets, Duration atMost) {
    return fetch(Map.of(place, offsets.getFirst()), atMost);
  }

  @Override
  void close();
}
