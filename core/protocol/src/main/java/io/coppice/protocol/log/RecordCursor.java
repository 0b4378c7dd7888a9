package io.coppice.protocol.log;

import java.util.Optional;

/** Reads one run's records in one partition, in order. Used by one thread at a time. */
public interface RecordCursor extends AutoCloseable {

  /**
   * The next record; empty after the last one that existed when the cursor was opened.
   *
   * @throws UnreadableLogException if the log is damaged there
   */
  Optional<LogRecord> next();

  @Override
  default void close() {}
}
