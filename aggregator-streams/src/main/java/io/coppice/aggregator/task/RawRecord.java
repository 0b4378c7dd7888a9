package io.coppice.aggregator.task;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.coppice.protocol.log.LogRecord;
import io.coppice.schemas.Topic;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.stream.StreamSupport;
import org.apache.kafka.common.header.Header;

/**
 * A record of the log, not yet decoded.
 *
 * @param timestamp milliseconds since the epoch, set by the broker
 * @param key null if it has none
 * @param value null for a tombstone
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record RawRecord(
    Topic topic,
    int partition,
    long offset,
    long timestamp,
    byte[] key,
    byte[] value,
    Iterable<Header> headers) {

  /** The number that a task gave this record; empty if somebody else wrote it. */
  public OptionalLong sequence() {
    String text = header(Topic.SEQUENCE_HEADER).orElse("");
    return text.matches("\\d{1,18}") ? OptionalLong.of(Long.parseLong(text)) : OptionalLong.empty();
  }

  /** Returns the first header with this name and a value, as ASCII text; empty if there is none. */
  public Optional<String> header(String name) {
    return StreamSupport.stream(headers.spliterator(), false)
        .filter(header -> header.key().equals(name) && header.value() != null)
        .map(header -> new String(header.value(), US_ASCII))
        .findFirst();
  }

  /** The record's place, such as {@code updates-3@17}. */
  public String position() {
    return LogRecord.position(topic, partition, offset);
  }
}
