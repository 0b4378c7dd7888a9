package io.coppice.relay;

import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.LogTail;
import io.coppice.protocol.log.Place;
import io.coppice.protocol.log.RecordSource;
import io.coppice.protocol.log.RecordSource.Fetched;
import io.coppice.protocol.log.Transport;
import io.coppice.relay.Partners.Partner;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.Topic;
import io.coppice.service.RestartingWorker;
import io.micrometer.core.instrument.Counter;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Reads the log for all partners. The newest records are read from Kafka once, and served from
 * memory. Older ones come through a small pool of Kafka consumers. A partner borrows at most one
 * consumer at a time, and never holds it while waiting for new records.
 */
final class Reads implements AutoCloseable {

  /** The number of consumers for older records. Further partners wait for their turn. */
  private static final int READERS = 4;

  /** The longest wait for older records. An empty response is harmless: the partner asks again. */
  private static final Duration OLD_RECORDS = Duration.ofSeconds(1);

  private static final Fetched NOTHING = new Fetched(List.of(), Map.of(), 0);

  /** Enough for 15 partners that each download the values of one index. */
  private static final int CACHE_BYTES =
      (int) Math.min(64 << 20, Runtime.getRuntime().maxMemory() / 16);

  private final ReadCache cache = new ReadCache(CACHE_BYTES);
  private final Transport kafka;
  private final Map<Topic, Integer> partitions = new EnumMap<>(Topic.class);
  private final BlockingQueue<Optional<RecordSource>> readers =
      new ArrayBlockingQueue<>(READERS, true);
  private final Map<String, Lock> turns = new ConcurrentHashMap<>();

  /**
   * The consumer that each partner used last. It has probably prefetched the partner's next
   * records.
   */
  private final Map<String, RecordSource> lastReaders = new ConcurrentHashMap<>();

  private final LogTail tail;
  private final RestartingWorker<RestartingWorker.Work> follower;

  /**
   * @param news is called with each new record, before partners can read it
   */
  Reads(ClusterConfig cluster, Consumer<Entry> news, Counter failures) {
    // Kafka's consumer prefetches. At the end of a partition, that fetch blocks the consumer's next
    // user, so its wait is kept short.
    this.kafka = Transport.of(cluster.withFetchWait(1));
    for (int r = 0; r < READERS; r++) {
      readers.add(Optional.empty());
    }
    this.tail = borrow("", LogTail::atEnd);
    tail.next().keySet().forEach(place -> partitions.merge(place.topic(), 1, Integer::sum));
    // After a failure, the next attempt resumes where the last one stopped.
    Supplier<RestartingWorker.Work> attempts =
        () ->
            new RestartingWorker.Work() {
              @Override
              public void run() {
                try (RecordSource source = Transport.of(cluster.forFollowing()).source()) {
                  tail.follow(source, news, () -> stopped);
                }
              }
            };
    this.follower = new RestartingWorker<>("relay-tail", () -> null, attempts, failures);
    follower.start();
  }

  /** Number of partitions of a topic; 0 if partners cannot read it. */
  int partitions(Topic topic) {
    return partitions.getOrDefault(topic, 0);
  }

  LogTail tail() {
    return tail;
  }

  ReadCache cache() {
    return cache;
  }

  Optional<String> fault() {
    return follower.fault();
  }

  /** As {@link RecordSource#offsets}. */
  Map<Place, Long> offsets(Partner partner, Collection<Place> places, long since) {
    places.forEach(this::check);
    return borrow(partner, reader -> reader.offsets(places, since));
  }

  private void check(Place place) {
    if (place.partition() < 0 || place.partition() >= partitions(place.topic())) {
      throw Refusal.of(422, "The log has no partition %s.", place);
    }
  }

  /** As {@link RecordSource#fetch}. */
  Fetched fetch(Partner partner, Map<Place, Long> from, Duration atMost)
      throws InterruptedException {
    from.keySet().forEach(this::check);
    from.values().forEach(offset -> Request.number(offset.toString(), Long.MAX_VALUE));
    Optional<Fetched> newest = tail.read(from, atMost);
    return newest.isPresent() ? newest.get() : older(partner, from, atMost);
  }

  /**
   * Reads older records from Kafka. It adds the other partitions' newest records from memory, so
   * that they do not wait while one partition catches up.
   */
  private Fetched older(Partner partner, Map<Place, Long> from, Duration atMost)
      throws InterruptedException {
    Map<Place, Long> old = new HashMap<>(from);
    old.entrySet().removeIf(at -> tail.holds(at.getKey(), at.getValue()));
    if (old.isEmpty()) {
      return new Fetched(List.of(), from, 0); // the tail has moved meanwhile
    }
    Fetched fetched = borrow(partner, reader -> fetchWhatIsThere(reader, old));
    fetched.entries().forEach(cache::add);
    Map<Place, Long> held = new HashMap<>(from);
    held.keySet().removeAll(old.keySet());
    Duration wait =
        fetched.next().isEmpty() ? Collections.min(List.of(atMost, OLD_RECORDS)) : Duration.ZERO;
    Fetched newest = tail.read(held, wait).orElse(NOTHING);
    return new Fetched(List.of(), from, 0).plus(fetched).plus(newest);
  }

  private static Fetched fetchWhatIsThere(RecordSource reader, Map<Place, Long> from) {
    Map<Place, Long> ends = reader.offsets(from.keySet(), RecordSource.END);
    Map<Place, Long> there = new HashMap<>(from);
    there.entrySet().removeIf(at -> at.getValue() >= ends.get(at.getKey()));
    return there.isEmpty() ? NOTHING : reader.fetch(there, OLD_RECORDS);
  }

  private <V> V borrow(Partner partner, Function<RecordSource, V> action) {
    Lock turn = turns.computeIfAbsent(partner.name(), _ -> new ReentrantLock(true));
    turn.lock();
    try {
      return borrow(partner.name(), action);
    } finally {
      turn.unlock();
    }
  }

  private <V> V borrow(String user, Function<RecordSource, V> action) {
    Optional<RecordSource> lent = Optional.empty();
    try {
      Optional<RecordSource> last = Optional.ofNullable(lastReaders.get(user));
      lent = last.isPresent() && readers.remove(last) ? last : readers.take();
      if (lent.isEmpty()) {
        lent = Optional.of(kafka.source());
      }
      lastReaders.put(user, lent.get());
      V result = action.apply(lent.get());
      readers.add(lent);
      return result;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("The relay is stopping.", e);
    } catch (RuntimeException | Error e) {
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
