package io.coppice.console.tail;

import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.Place;
import io.coppice.protocol.log.RecordSource;
import io.coppice.schemas.Topic;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Reads topics as one stream. Existing records come in the order in which they were appended. New
 * records are only sorted within a poll.
 *
 * <p>While catching up, it reads only partitions whose next record is needed. That limits the
 * memory, even if partitions differ in size.
 */
public final class LogTail {

  private final LogReader reader;
  private final List<Place> partitions = new ArrayList<>();
  private final AppendOrder order = new AppendOrder();
  private boolean caughtUp;

  /**
   * @param since {@link RecordSource#START} for existing and new records, {@link RecordSource#END}
   *     for new ones only
   */
  public LogTail(LogReader reader, Collection<Topic> topics, long since) {
    reader.followSince(topics, since);
    this.reader = reader;
    for (Topic topic : topics) {
      for (int p = 0; p < reader.partitions(topic); p++) {
        partitions.add(new Place(topic, p));
      }
    }
  }

  /** Whether all records from before the start were returned. */
  public boolean hasCaughtUp() {
    return order.isEmpty() && reader.hasReachedEnd();
  }

  /** The next records in order. Empty after the timeout, or while their order is unknown. */
  public List<Entry> poll(Duration atMost) {
    if (!caughtUp) {
      readFromWhereItIsNeeded();
    }
    reader.poll(atMost).forEach(order::add);
    return order.drain(unfinished());
  }

  private void readFromWhereItIsNeeded() {
    Set<Place> unfinished = unfinished();
    caughtUp = unfinished.isEmpty();
    for (Place place : partitions) {
      if (caughtUp || unfinished.contains(place) && !order.holds(place)) {
        reader.resume(place.topic(), place.partition());
      } else {
        reader.pause(place.topic(), place.partition());
      }
    }
  }

  /** Partitions with unread records from before the start. */
  private Set<Place> unfinished() {
    Set<Place> unfinished = new HashSet<>();
    for (Place place : partitions) {
      if (!reader.hasReachedEnd(place.topic(), place.partition())) {
        unfinished.add(place);
      }
    }
    return unfinished;
  }
}
