package io.coppice.audit;

import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.LogRecord;
import io.coppice.protocol.log.RecordCursor;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.Topic;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import org.apache.avro.Schema;
import org.apache.avro.specific.SpecificRecord;

/** Compares what the agents of a large open run were shown with its ledger. */
final class ShortLedgerVerifier implements AutoCloseable {

  private final EvidenceSource source;
  private final TrainingPlan run;
  private final int partition;

  /** Null until it is needed. */
  private RecordCursor copies;

  private long lastOffset = -1;

  ShortLedgerVerifier(EvidenceSource source, TrainingPlan run, int partition) {
    this.source = source;
    this.run = run;
    this.partition = partition;
  }

  /**
   * Checks the next entry of the short ledger.
   *
   * @param original the record of the ledger that it must be a copy of
   * @throws Violation if it is missing or differs
   */
  void verify(LogRecord original, LedgerEntry due) {
    LogRecord copy =
        awaitNext()
            .orElseThrow(
                () ->
                    Violation.missing(
                        Topic.ROUNDS, partition, "Agents were not shown %s.", original.position()));
    LedgerEntry shown = PeekingCursor.value(copy, LedgerEntry.class);
    if (!shown.equals(due)) {
      throw Violation.at(
          copy,
          firstDifference((SpecificRecord) shown.getEvent(), (SpecificRecord) due.getEvent()),
          "Agents were shown something other than %s.",
          original.position());
    }
  }

  private static String firstDifference(SpecificRecord shown, SpecificRecord due) {
    if (shown.getClass() != due.getClass()) {
      return "event";
    }
    return due.getSchema().getFields().stream()
        .filter(field -> !Objects.equals(shown.get(field.pos()), due.get(field.pos())))
        .map(Schema.Field::name)
        .findFirst()
        .orElse("runId");
  }

  /** Takes the next entry; empty at the end, or if the run has no short ledger. */
  Optional<LogRecord> next() {
    if (!run.hasShortLedger()) {
      return Optional.empty();
    }
    if (copies == null) {
      copies =
          lastOffset < 0
              ? source.read(run, Topic.ROUNDS, partition)
              : source.readFrom(run, Topic.ROUNDS, partition, lastOffset + 1);
    }
    Optional<LogRecord> next = copies.next();
    next.ifPresent(record -> lastOffset = record.offset());
    return next;
  }

  /**
   * Like {@link #next}, but waits briefly for the entry, because a transaction becomes visible
   * partition by partition.
   */
  private Optional<LogRecord> awaitNext() {
    Optional<LogRecord> next = next();
    for (int look = 0; next.isEmpty() && source.mayGrow() && look < LedgerVerifier.LOOKS; look++) {
      LockSupport.parkNanos(LedgerVerifier.PAUSE.toNanos());
      close();
      next = next();
    }
    return next;
  }

  @Override
  public void close() {
    if (copies != null) {
      copies.close();
      copies = null;
    }
  }
}
