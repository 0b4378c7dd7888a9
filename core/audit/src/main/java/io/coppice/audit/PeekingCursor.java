package io.coppice.audit;

import io.coppice.common.Failures;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.LogRecord;
import io.coppice.protocol.log.RecordCursor;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Topic;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.apache.avro.specific.SpecificRecord;

/** A cursor that can peek at the next record. */
final class PeekingCursor implements AutoCloseable {

  private final RecordCursor records;
  private Optional<LogRecord> next;

  PeekingCursor(RecordCursor records) {
    this.records = records;
  }

  /** Reads a topic that keeps all records of a run in one partition. */
  static PeekingCursor ofRun(EvidenceSource source, RunDefinition run, Topic topic) {
    int partition = LogKeys.runPartition(run.id(), source.partitions(topic));
    return new PeekingCursor(source.read(run, topic, partition));
  }

  /** Reads all partitions of a topic. */
  static List<PeekingCursor> ofShards(EvidenceSource source, TrainingPlan run, Topic topic) {
    return IntStream.range(0, source.partitions(topic))
        .mapToObj(partition -> new PeekingCursor(source.read(run, topic, partition)))
        .toList();
  }

  /**
   * Checks that there is no further record, except junk.
   *
   * @throws Violation if there is one
   */
  void expectEnd(Junk junk, String otherwise) {
    skipWhile(junk::take);
    Failures.throwIf(peek(), more -> Violation.at(more, "", otherwise));
  }

  /** The next record, without taking it; empty at the end. More may come later. */
  Optional<LogRecord> peek() {
    if (next == null || next.isEmpty()) {
      next = records.next();
    }
    return next;
  }

  /** Takes the next record; empty at the end. */
  Optional<LogRecord> next() {
    Optional<LogRecord> taken = peek();
    next = null;
    return taken;
  }

  void skipWhile(Predicate<LogRecord> isSkipped) {
    while (peek().filter(isSkipped).isPresent()) {
      next();
    }
  }

  /** Skips to the record at an offset and takes it; empty if there is none. */
  Optional<LogRecord> nextAt(long offset) {
    skipWhile(record -> record.offset() < offset);
    return next().filter(record -> record.offset() == offset);
  }

  /** The next value of a type, without taking it. Skips other records. */
  <T> Optional<T> peek(Class<T> type) {
    skipWhile(record -> !type.isInstance(record.value()));
    return peek().map(record -> type.cast(record.value()));
  }

  /** Takes the next value of a type. Skips other records. */
  <T> Optional<T> next(Class<T> type) {
    Optional<T> value = peek(type);
    next();
    return value;
  }

  /**
   * The value of a record that only services write.
   *
   * @throws Violation if the record has no value of that type
   */
  static <T extends SpecificRecord> T value(LogRecord record, Class<T> type) {
    if (record.fault() != null) {
      throw Violation.at(record, "", "The record cannot be decoded (" + record.fault() + ").");
    }
    if (!type.isInstance(record.value())) {
      throw Violation.at(record, "", "The record does not hold a " + type.getSimpleName() + ".");
    }
    return type.cast(record.value());
  }

  @Override
  public void close() {
    records.close();
  }
}
