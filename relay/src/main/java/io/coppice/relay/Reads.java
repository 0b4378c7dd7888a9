package io.coppice.relay;

import io.coppice.run.log.LogReader.Entry;
import io.coppice.run.log.Place;
import io.coppice.run.log.RecordSource;
import io.coppice.run.log.RecordSource.Fetched;
import io.coppice.run.log.Transport;
import io.coppice.schemas.Topic;
import io.coppice.service.Supervised;
import io.micrometer.core.instrument.Counter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.function.Function;

/** Reads the log for all partners: the newest records once, older ones through a few readers. */
final class Reads implements AutoCloseable {

  /** Partners that read older records at the same time. The others wait for their turn. */
  private static final int READERS = 4;

  /** An empty answer is right, too: the partner asks again. */
  private static final Duration OLD_RECORDS = Duration.ofSeconds(2);

  private final Transport kafka;
  private final Map<Topic, Integer> partitions = new EnumMap<>(Topic.class);
  private final BlockingQueue<Optional<RecordSource>> readers = new ArrayBlockingQueue<>(READERS);
  private final LogTail tail;
  private final Supervised<Follower> follower;

  Reads(Transport kafka, Counter failures) {
    this.kafka = kafka;
    for (int r = 0; r < READERS; r++) {
      readers.add(Optional.empty());
    }
    List<Place> places = new ArrayList<>();
    this.tail =
        new LogTail(
            borrow(
                reader -> {
                  for (Topic topic : Topic.values()) {
                    int count = topic.isInternal() ? 0 : reader.partitions(topic);
                    partitions.put(topic, count);
                    // Only audits read updates, and these are most of the log.
                    for (int p = 0; p < count && topic != Topic.UPDATES; p++) {
                      places.add(new Place(topic, p));
                    }
                  }
                  return reader.offsets(places, RecordSource.END);
                }));
    this.follower = new Supervised<>("relay-tail", () -> null, Follower::new, failures);
    follower.start();
  }

  /** Follows the log from where the last attempt has stopped. */
  private final class Follower extends Supervised.Work {

    @Override
    public void run() {
      try (RecordSource source = kafka.source()) {
        tail.follow(source, () -> stopped);
      }
    }
  }

  /** Number of partitions of a topic; 0 if partners cannot read it. */
  int partitions(Topic topic) {
    return partitions.get(topic);
  }

  Optional<String> fault() {
    return follower.fault();
  }

  /** As {@link RecordSource#offsets}. */
  Map<Place, Long> offsets(Collection<Place> places, long since) {
    places.forEach(this::check);
    return borrow(reader -> reader.offsets(places, since));
  }

  private void check(Place place) {
    if (place.partition() >= partitions(place.topic())) {
      throw Refusal.of(422, "The log has no partition %s.", place);
    }
  }

  /** As {@link RecordSource#fetch}. */
  Fetched fetch(Map<Place, Long> from, Duration atMost) throws InterruptedException {
    from.keySet().forEach(this::check);
    Optional<Fetched> newest = tail.read(from, atMost);
    return newest.isPresent() ? newest.get() : older(from);
  }

  /**
   * Adds what is in memory: updates never are, and other partitions would wait for them forever.
   */
  private Fetched older(Map<Place, Long> from) throws InterruptedException {
    Map<Place, Long> old = new HashMap<>(from);
    old.entrySet().removeIf(at -> tail.holds(at.getKey(), at.getValue()));
    if (old.isEmpty()) {
      return new Fetched(List.of(), from, 0); // the tail has moved meanwhile
    }
    Map<Place, Long> held = new HashMap<>(from);
    held.keySet().removeAll(old.keySet());
    Fetched fetched = borrow(reader -> reader.fetch(old, OLD_RECORDS));
    Fetched newest =
        tail.read(held, Duration.ZERO).orElseGet(() -> new Fetched(List.of(), held, 0));
    List<Entry> entries = new ArrayList<>(fetched.entries());
    entries.addAll(newest.entries());
    Map<Place, Long> next = new HashMap<>(fetched.next());
    next.putAll(newest.next());
    return new Fetched(entries, next, fetched.lag() + newest.lag());
  }

  private <V> V borrow(Function<RecordSource, V> action) {
    Optional<RecordSource> lent = Optional.empty();
    try {
      lent = readers.take();
      if (lent.isEmpty()) {
        lent = Optional.of(kafka.source());
      }
      V result = action.apply(lent.get());
      readers.add(lent);
      return result;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("The relay is stopping.", e);
    } catch (RuntimeException e) {
      // A reader that has failed may be in any state.
      lent.ifPresent(RecordSource::close);
      readers.add(Optional.empty());
      throw e;
    }
  }

  @Override
  public void close() {
    follower.close();
    readers.forEach(reader -> reader.ifPresent(RecordSource::close));
  }
}
