package io.coppice.protocol.log;

import io.coppice.schemas.Topic;

/** The position of a record in the log: topic, partition and offset. */
public record LogPosition(Topic topic, int partition, long offset) {

  public static LogPosition of(LogReader.Entry entry) {
    return new LogPosition(entry.topic(), entry.partition(), entry.offset());
  }

  /** Returns topic, partition and offset, such as {@code updates-3@17}. */
  @Override
  public String toString() {
    return LogRecord.position(topic, partition, offset);
  }
}
