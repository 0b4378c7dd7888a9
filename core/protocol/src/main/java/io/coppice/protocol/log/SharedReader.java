package io.coppice.protocol.log;

import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.Topic;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.common.errors.InterruptException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Fetches a log's new records once for all later readers in this process, as a relay does for its
 * partners. Each reader still decodes and checks every record. Readers fetch older records
 * themselves, and all records after the shared reader has failed or was closed.
 */
public final class SharedReader implements AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(SharedReader.class);

  /** Readers with other client properties, such as another login, must fetch for themselves. */
  private record Address(String brokers, String topicPrefix, Map<String, String> properties) {
    static Address of(ClusterConfig cluster) {
      Map<String, String> properties = new HashMap<>(cluster.clientProperties());
      properties.remove(ConsumerConfig.FETCH_MAX_WAIT_MS_CONFIG);
      return new Address(cluster.bootstrapServers(), cluster.topicPrefix(), properties);
    }
  }

  private static final Map<Address, SharedReader> OPEN = new ConcurrentHashMap<>();

  /** After this wait for the shared lookups, a reader opens its own connection. */
  private static final Duration MAX_QUEUE_TIME = Duration.ofMillis(500);

  /** During an outage of the brokers, the thread may need a minute to end. */
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(2);

  private final Address address;
  private final LogTail tail;
  private final Thread thread;

  /**
   * Looks up offsets and partition counts. It never fetches, because a waiting fetch would block
   * the lookups.
   */
  private final RecordSource lookups;

  private final Lock lookingUp = new ReentrantLock(true);

  private volatile boolean isClosed;

  /**
   * Starts at the end of the log.
   *
   * @param cluster reached directly, not through a relay
   */
  public SharedReader(ClusterConfig cluster) {
    address = Address.of(cluster);
    lookups = new KafkaSource(cluster);
    try {
      tail = LogTail.atEnd(lookups);
    } catch (RuntimeException e) {
      lookups.close();
      throw e;
    }
    thread = Thread.ofPlatform().daemon().name("shared-reader").start(() -> follow(cluster));
    OPEN.put(address, this);
  }

  /** A source for one reader; empty unless the log has a shared reader now. */
  static Optional<RecordSource> source(ClusterConfig cluster) {
    return Optional.ofNullable(OPEN.get(Address.of(cluster)))
        .map(shared -> shared.new Source(cluster));
  }

  private void follow(ClusterConfig cluster) {
    try (RecordSource source = new KafkaSource(cluster.forFollowing())) {
      tail.follow(source, _ -> {}, () -> isClosed);
    } catch (RuntimeException e) {
      LOG.warn("The shared reader has failed, so each reader fetches for itself", e);
    } finally {
      isClosed = true;
      lookingUp.lock();
      try {
        lookups.close();
      } finally {
        lookingUp.unlock();
      }
    }
  }

  @Override
  public void close() {
    OPEN.remove(address, this);
    isClosed = true;
    try {
      thread.join(CLOSE_TIMEOUT);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * One reader's view of the shared records. Opens its own connection only if the shared reader
   * cannot serve a request.
   */
  private final class Source implements RecordSource {
    private final ClusterConfig cluster;
    private RecordSource own;

    Source(ClusterConfig cluster) {
      this.cluster = cluster;
    }

    private RecordSource own() {
      if (own == null) {
        own = new KafkaSource(cluster);
      }
      return own;
    }

    private <V> V lookUp(Function<RecordSource, V> question) {
      try {
        if (own == null && lookingUp.tryLock(MAX_QUEUE_TIME.toNanos(), TimeUnit.NANOSECONDS)) {
          try {
            if (!isClosed) {
              return question.apply(lookups);
            }
          } finally {
            lookingUp.unlock();
          }
        }
      } catch (InterruptedException e) {
        throw new InterruptException(e);
      }
      return question.apply(own());
    }

    @Override
    public int partitions(Topic topic) {
      return lookUp(source -> source.partitions(topic));
    }

    @Override
    public Map<Place, Long> offsets(Collection<Place> places, long since) {
      return lookUp(source -> source.offsets(places, since));
    }

    @Override
    public Fetched fetch(Map<Place, Long> from, Duration atMost) {
      try {
        Optional<Fetched> newest = isClosed ? Optional.empty() : tail.read(from, atMost);
        return newest.orElseGet(() -> own().fetch(from, atMost));
      } catch (InterruptedException e) {
        throw new InterruptException(e);
      }
    }

    @Override
    public void close() {
      if (own != null) {
        own.close();
      }
    }
  }
}
