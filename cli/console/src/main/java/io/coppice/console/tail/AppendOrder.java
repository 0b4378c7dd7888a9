package io.coppice.console.tail;

import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.Place;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Set;

/**
 * Merges the records of several partitions by append time. Within a partition, records always keep
 * the order of their offsets.
 *
 * <p>Each partition has a queue. A record is returned when no earlier one can arrive, so the queues
 * of unfinished partitions must not be empty.
 */
final class AppendOrder {

  private static final Comparator<Entry> ORDER =
      Comparator.comparingLong(Entry::timestamp)
          .thenComparing(Entry::topic)
          .thenComparingInt(Entry::partition);

  private final Map<Place, Queue<Entry>> waiting = new HashMap<>();

  /** The first record of each queue. */
  private final PriorityQueue<Entry> heads = new PriorityQueue<>(ORDER);

  /** Adds a record. Records of a partition must come in the order of their offsets. */
  void add(Entry entry) {
    Queue<Entry> queue = waiting.computeIfAbsent(Place.of(entry), p -> new ArrayDeque<>());
    if (queue.isEmpty()) {
      heads.add(entry);
    }
    queue.add(entry);
  }

  /** Whether the queue of a partition has records. */
  boolean holds(Place partition) {
    Queue<Entry> queue = waiting.get(partition);
    return queue != null && !queue.isEmpty();
  }

  /** Whether all queues are empty. */
  boolean isEmpty() {
    return heads.isEmpty();
  }

  /**
   * Returns the records whose order is known.
   *
   * @param unfinished partitions with older records to come
   */
  List<Entry> drain(Set<Place> unfinished) {
    List<Entry> ordered = new ArrayList<>();
    boolean isKnown = unfinished.stream().allMatch(this::holds);
    while (isKnown && !heads.isEmpty()) {
      Entry next = heads.remove();
      Place partition = Place.of(next);
      Queue<Entry> queue = waiting.get(partition);
      queue.remove();
      ordered.add(next);
      if (!queue.isEmpty()) {
        heads.add(queue.element());
      } else {
        isKnown = !unfinished.contains(partition);
      }
    }
    return ordered;
  }
}
