package io.coppice.console.tail;

import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.LogRecord;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.RejectedRecord;
import java.util.Optional;

/**
 * Selects records.
 *
 * <p>Records without a round, such as definitions, match no round. A rejection matches if the
 * rejected record does. Unreadable records always match, because they may belong to any round or
 * agent.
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
  public boolean contains(LogRecord record, LogSerdes serdes) {
    if (record.fault() != null) {
      return true;
    }
    return switch (record.value()) {
      case null -> contains(Subject.ofKey(record.key()));
      case RejectedRecord rejected ->
          Subject.ofPayload(rejected, serdes).map(this::contains).orElse(true);
      default -> contains(Subject.of(record.value()));
    };
  }

  private boolean contains(Subject subject) {
    boolean isInRound =
        rounds.isEmpty() || subject.round().stream().anyMatch(rounds.get()::contains);
    return isInRound && (agent.isEmpty() || subject.agents().contains(agent.get()));
  }
}
