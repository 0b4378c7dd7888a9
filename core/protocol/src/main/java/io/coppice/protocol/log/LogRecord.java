package io.coppice.protocol.log;

import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.NewerRecordException;
import io.coppice.schemas.Topic;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.common.errors.SerializationException;

/**
 * A decoded record of the log.
 *
 * @param timestamp milliseconds since the epoch, set by the broker
 * @param key null if the record has none
 * @param value null if there is none, or if it cannot be decoded
 * @param fault why the value cannot be decoded; else null
 * @param bytes length of the encoded value
 * @param raw the encoded value if it cannot be decoded, for copies of the log; else null
 */
public record LogRecord(
    Topic topic,
    int partition,
    long offset,
    long timestamp,
    String key,
    SpecificRecord value,
    String fault,
    int bytes,
    ByteBuffer raw) {

  /** Decodes a record of the log as far as that is possible. */
  public static LogRecord of(Entry entry, LogSerdes serdes) {
    return of(entry, serdes, _ -> {});
  }

  /** Like {@link #of(Entry, LogSerdes)}, and reports a record that needs a newer Coppice. */
  static LogRecord of(Entry entry, LogSerdes serdes, Consumer<NewerRecordException> onNewer) {
    SpecificRecord value = null;
    String fault = null;
    try {
      value = serdes.of(entry.topic()).deserialize(entry.topic().suffix(), entry.value());
    } catch (SerializationException e) {
      if (e instanceof NewerRecordException newer) {
        onNewer.accept(newer);
      }
      fault = e.getMessage();
    }
    return new LogRecord(
        entry.topic(),
        entry.partition(),
        entry.offset(),
        entry.timestamp(),
        entry.key(),
        value,
        fault,
        entry.bytes(),
        fault == null ? null : ByteBuffer.wrap(entry.value()));
  }

  /** The record's place, such as {@code updates-3@17}. */
  public String position() {
    return position(topic, partition, offset);
  }

  public static String position(Topic topic, int partition, long offset) {
    return topic.suffix() + "-" + partition + "@" + offset;
  }
}
