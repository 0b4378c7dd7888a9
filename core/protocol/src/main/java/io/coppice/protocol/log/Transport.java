package io.coppice.protocol.log;

import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.SchemaRegistry;
import java.time.Duration;
import java.util.Optional;
import java.util.ServiceLoader;
import org.slf4j.LoggerFactory;

/** Connects to the log, either with Kafka's own protocol or over HTTPS through a relay. */
public interface Transport {

  /**
   * Opens a transport through a relay. {@link ServiceLoader} finds the implementation, because the
   * relay's client depends on this package.
   */
  interface Relays {
    Transport open(ClusterConfig cluster);
  }

  /** The relay's client. */
  Relays RELAYS =
      ServiceLoader.load(Relays.class, Relays.class.getClassLoader()).findFirst().orElseThrow();

  static Transport of(ClusterConfig cluster) {
    return cluster.isRelayed() ? RELAYS.open(cluster) : new KafkaTransport(cluster);
  }

  RecordSource source();

  /** A source for one run. It may also return the records of other runs. */
  default RecordSource source(String runId) {
    return source();
  }

  /** A source that is tuned to wait for new records. */
  default RecordSource followingSource() {
    return source();
  }

  /**
   * Signals each answer that a source has received in the background. Empty if sources receive only
   * during a fetch.
   */
  default Optional<Arrivals> arrivals() {
    return Optional.empty();
  }

  /**
   * Opens a transactional writer.
   *
   * @param id the transactional id, which must be the same after a restart. A new sink with this id
   *     fences the old one and aborts its open transaction
   * @param longest the timeout of a transaction; empty for the default
   */
  RecordSink sink(String id, Optional<Duration> longest);

  SchemaRegistry registry();

  /** Tells the user of this process how far a slow task on the log has come. */
  default void tellProgress(String line) {
    LoggerFactory.getLogger(Transport.class).info(line);
  }
}
