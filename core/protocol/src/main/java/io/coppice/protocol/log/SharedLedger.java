package io.coppice.protocol.log;

import io.coppice.common.Failures;
import io.coppice.protocol.log.RecordSource.Fetched;
import io.coppice.schemas.Topic;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.apache.kafka.clients.consumer.OffsetOutOfRangeException;
import org.apache.kafka.common.errors.InterruptException;

/**
 * Downloads definitions and ledgers once for all readers of an agent or a partner, and keeps the
 * newest in memory. A reader that waits for records fetches them for all the others.
 */
public final class SharedLedger {

  /** The topics that several parts of an agent read. */
  public static final Set<Topic> TOPICS = Set.of(Topic.RUNS, Topic.ROUNDS);

  /** The memory for shared records. Each reader downloads evicted records for itself. */
  private static final long MEMORY_BYTES = 8 << 20;

  /**
   * The longest wait of one shared fetch. A newly requested partition is delayed until that fetch
   * ends.
   */
  private static final Duration TURN = Duration.ofMillis(200);

  /** After so long without a record, readers of a relay wait for its answer instead of in turns. */
  private static final Duration QUIET = Duration.ofSeconds(10);

  private final Transport transport;
  private final Lock fetching = new ReentrantLock(true);
  private volatile LogTail tail = new LogTail(MEMORY_BYTES);

  private volatile long lastRecord = System.nanoTime();
  private final AtomicInteger readers = new AtomicInteger();

  /** The shared connection, which a fetch opens if it is null. Guarded by {@link #fetching}. */
  private RecordSource upstream;

  SharedLedger(Transport transport) {
    this.transport = transport;
  }

  /**
   * Drops all records, because the log may have been rolled back. Readers that are open now fetch
   * for themselves from here on.
   */
  public void forget() {
    fetching.lock();
    try {
      tail = new LogTail(MEMORY_BYTES);
      disconnect();
    } finally {
      fetching.unlock();
    }
  }

  private void disconnect() {
    Failures.closeQuietly(upstream, "the reader of the ledger");
    upstream = null;
  }

  /**
   * Wraps a reader's source, so that it gets {@link #TOPICS} from the shared memory.
   *
   * @param own the reader's source, which looks up all offsets, and fetches the other topics
   */
  RecordSource around(RecordSource own) {
    readers.incrementAndGet();
    return new Source(own);
  }

  /**
   * Reads shared records, and fetches new ones unless another reader is doing so. Empty if the
   * caller must fetch the records from its own source.
   */
  private Optional<Fetched> read(LogTail known, Map<Place, Long> from, Duration atMost)
      throws InterruptedException {
    if (known != tail) {
      return Optional.empty();
    }
    known.extend(from);
    Optional<Fetched> held = known.read(from, Duration.ZERO);
    if (held.isEmpty() || !held.get().next().equals(from)) {
      return held;
    }
    // Unlike tryLock(), this never overtakes a thread that waits in forget().
    if (!fetching.tryLock(0, TimeUnit.SECONDS)) {
      return known.read(from, atMost);
    }
    boolean hasNews = false;
    try {
      if (known == tail) {
        upstream = upstream == null ? transport.followingSource() : upstream;
        Map<Place, Long> asked = known.next();
        Fetched fetched = upstream.fetch(asked, atMost);
        known.add(fetched);
        hasNews = !fetched.next().equals(asked);
      }
    } catch (RuntimeException e) {
      disconnect(); // a source that has failed may be in any state
      if (e instanceof OffsetOutOfRangeException) {
        forget();
      }
      throw e;
    } finally {
      fetching.unlock();
    }
    if (hasNews) {
      lastRecord = System.nanoTime();
      transport.arrivals().ifPresent(Arrivals::signal);
    }
    return known.read(from, Duration.ZERO);
  }

  private final class Source implements RecordSource {
    private final RecordSource own;
    private final LogTail known = tail;
    private long lastNews = System.nanoTime();
    private boolean isClosed;

    Source(RecordSource own) {
      this.own = own;
    }

    @Override
    public int partitions(Topic topic) {
      return own.partitions(topic);
    }

    @Override
    public Map<Place, Long> offsets(Collection<Place> places, long since) {
      return own.offsets(places, since);
    }

    @Override
    public Map<Place, Long> newest(Collection<Place> places, long since) {
      return own.newest(places, since);
    }

    @Override
    public Fetched fetch(Map<Place, Long> from, Duration atMost) {
      long end = System.nanoTime() + atMost.toNanos();
      try {
        while (true) {
          Fetched fetched = look(from, Duration.ofNanos(Math.max(0, end - System.nanoTime())));
          boolean hasNews = !fetched.next().equals(from);
          lastNews = hasNews ? System.nanoTime() : lastNews;
          if (hasNews || end - System.nanoTime() <= 0) {
            return fetched;
          }
        }
      } catch (InterruptedException e) {
        throw new InterruptException(e);
      }
    }

    private Fetched look(Map<Place, Long> from, Duration atMost) throws InterruptedException {
      Map<Place, Long> shared = new HashMap<>();
      Map<Place, Long> others = new HashMap<>();
      from.forEach((at, offset) -> (TOPICS.contains(at.topic()) ? shared : others).put(at, offset));
      Optional<CountDownLatch> arrival = transport.arrivals().map(Arrivals::next);
      boolean isQuiet =
          others.isEmpty()
              && arrival.isPresent()
              && System.nanoTime() - lastRecord > QUIET.toNanos();
      Duration turn = Collections.min(List.of(atMost, TURN));
      Optional<Fetched> held =
          shared.isEmpty()
              ? Optional.empty()
              : read(known, shared, others.isEmpty() && !isQuiet ? turn : Duration.ZERO);
      if (isQuiet && held.isPresent() && held.get().next().equals(from)) {
        var _ = arrival.get().await(atMost.toNanos(), TimeUnit.NANOSECONDS);
      }
      if (held.isEmpty() || others.isEmpty()) {
        return held.orElseGet(() -> own.fetch(from, atMost));
      }
      boolean hasNews = !held.get().next().equals(shared);
      Duration wait =
          hasNews || arrival.isPresent()
              ? Duration.ZERO
              : Collections.min(List.of(atMost, pause()));
      Fetched both = held.get().plus(own.fetch(others, wait));
      if (arrival.isPresent() && both.next().equals(from)) {
        var _ = arrival.get().await(turn.toNanos(), TimeUnit.NANOSECONDS);
      }
      return both;
    }

    /**
     * How long to wait on the reader's own source before checking the shared records again. A
     * reader with Kafka's own client cannot wait for both at once. The pause grows in long rounds,
     * where a delay matters less than CPU time.
     */
    private Duration pause() {
      return Duration.ofMillis(Math.clamp((System.nanoTime() - lastNews) / 25_000_000, 10, 200));
    }

    /** Closes this reader's source. The last reader also closes the shared connection. */
    @Override
    public void close() {
      if (!isClosed && readers.decrementAndGet() == 0) {
        forget();
      }
      isClosed = true;
      own.close();
    }
  }
}
