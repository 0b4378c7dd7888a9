package io.coppice.protocol.log;

import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.SchemaRegistry;
import java.time.Duration;
import java.util.Optional;
import java.util.ServiceLoader;

/** A way to the log: Kafka's own protocol, or the HTTPS address of a relay. */
public interface Transport {

  /**
   * Opens the way through a relay. It is a service, because the relay's client builds on this
   * package.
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

  /** A source that may leave out the records of other runs. */
  default RecordSource source(String runId) {
    return source();
  }

  /**
   * @param id must be the same after a restart. A new sink with this id fences the old one and
   *     aborts its open transaction
   * @param longest transactions may take; empty for the usual time
   */
  RecordSink sink(String id, Optional<Duration> longest);

  SchemaRegistry registry();
}
