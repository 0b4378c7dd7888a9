package io.coppice.protocol.log;

import io.coppice.schemas.Topic;
import java.util.function.BooleanSupplier;

/**
 * Writes records to the log, directly or through a relay. A transaction's records become visible
 * together or not at all. Used by one thread.
 */
public interface RecordSink extends AutoCloseable {

  /** Number of partitions of a topic. */
  int partitions(Topic topic);

  void begin();

  /**
   * Begins the transaction of an update. A sink that retries does so while the round is open. Once
   * the round has closed or {@code stopped} is true, {@link #commit} throws a {@link
   * java.util.concurrent.CancellationException}.
   */
  default void beginUpdate(String runId, int round, BooleanSupplier stopped) {
    begin();
  }

  /** Adds a record to the transaction. A failure surfaces in {@link #commit}. */
  void send(Place place, String key, byte[] value);

  /** Waits until all records have been sent. They stay invisible until the commit. */
  void flush();

  /** Makes the records visible; returns the timestamp of the last one. */
  long commit();

  @Override
  void close();
}
