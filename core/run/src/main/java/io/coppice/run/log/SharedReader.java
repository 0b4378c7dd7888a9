package io.coppice.run.log;

import io.coppice.schemas.ClusterConfig;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Fetches a log's new records once for all readers in this process, as a relay does for its
 * partners. Each reader still decodes and checks every record. Readers fetch older records
 * themselves, and all records after this one has failed or was closed.
 */
public final class SharedReader implements AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(SharedReader.class);

  private record Address(String brokers, String topicPrefix) {
    Address(ClusterConfig cluster) {
      this(cluster.bootstrapServers(), cluster.topicPrefix());
    }
  }

  private static final Map<Address, LogTail> TAILS = new ConcurrentHashMap<>();

  private final Address address;
  private final LogTail tail;
  private final Thread thread;
  private volatile boolean isClosed;

  /**
   * Starts at the end of the log.
   *
   * @param cluster reached directly, not through a relay
   */
  public SharedReader(ClusterConfig cluster) {
    address = new Address(cluster);
    try (RecordSource source = new KafkaSource(cluster, Optional::empty)) {
      tail = LogTail.atEnd(source);
    }
    TAILS.put(address, tail);
    thread = Thread.ofPlatform().daemon().name("shared-reader").start(() -> follow(cluster));
  }

  /** The newest records of a log; empty unless it has a shared reader now. */
  static Optional<LogTail> tail(ClusterConfig cluster) {
    return Optional.ofNullable(TAILS.get(new Address(cluster)));
  }

  private void follow(ClusterConfig cluster) {
    try (RecordSource source = new KafkaSource(cluster.forFollowing(), Optional::empty)) {
      tail.follow(source, _ -> {}, () -> isClosed);
    } catch (RuntimeException e) {
      LOG.warn("The shared reader has failed, so each reader fetches for itself", e);
    } finally {
      TAILS.remove(address, tail);
    }
  }

  @Override
  public void close() {
    isClosed = true;
    try {
      thread.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
