package io.coppice.console.tail;

import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.LogRecord;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.RejectedRecord;
import java.util.Optional;

/**
 * Selects records.
 *
 * <p>Records without a round, such as definitions, match every round. Unreadable and rejected
 * records always match, because a filter must not hide faults.
 *
 * @param run the run; empty for all
 * @param rounds the rounds; empty for all
 * @param agent an agent that a record must name; empty for all
 */
public record Selection(Optional<String> run, Optional<RoundRange> rounds, Optional<String> agent) {

  /** Whether a record's key belongs to the run. Check this before decoding. */
  public boolean isOfRun(Entry entry) {
    return run.isEmpty() || LogKeys.isOfRun(entry.key(), run.get());
  }

  /** Whether a record of the run matches. */
  public boolean contains(LogRecord record) {
    if (record.fault() != null || record.value() instanceof RejectedRecord) {
      return true;
    }
    Subject subject =
        record.value() == null ? Subject.ofKey(record.key()) : Subject.of(record.value());
    boolean isInRound =
        rounds.isEmpty()
            || subject.round().isEmpty()
            || rounds.get().contains(subject.round().getAsInt());
    return isInRound && (agent.isEmpty() || subject.agents().contains(agent.get()));
  }
}
