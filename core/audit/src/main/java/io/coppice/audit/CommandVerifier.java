package io.coppice.audit;

import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.LogRecord;
import io.coppice.protocol.log.RecordCursor;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunCommand;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.Topic;

/**
 * Finds the command behind every stop, resumption and exclusion in a run's ledger. The log may hold
 * further commands, because the coordinator refuses some.
 */
/*
 * Each entry opens its own cursor. A cursor ends where the log ended when it was opened, and
 * the log may have grown since.
 */
final class CommandVerifier {

  private final EvidenceSource source;
  private final TrainingPlan run;
  private long last = -1;

  CommandVerifier(EvidenceSource source, TrainingPlan run) {
    this.source = source;
    this.run = run;
  }

  /**
   * Takes the next command that matches a ledger entry.
   *
   * @param entry the ledger's entry
   * @param agentId the agent that the command names; may be empty
   * @throws Violation if there is none after the last command
   */
  void verify(
      LogRecord entry,
      RunAction action,
      StopCause cause,
      String agentId,
      String reason,
      String issuer) {
    int partitions = source.partitions(Topic.COMMANDS);
    if (partitions > 0) {
      int partition = LogKeys.runPartition(run.id(), partitions);
      try (RecordCursor commands =
          last < 0
              ? source.read(run, Topic.COMMANDS, partition)
              : source.readFrom(run, Topic.COMMANDS, partition, last + 1)) {
        for (var next = commands.next(); next.isPresent(); next = commands.next()) {
          if (asks(next.get(), action, cause, agentId, reason, issuer)) {
            last = next.get().offset();
            return;
          }
        }
      }
    }
    throw Violation.at(entry, "event", "No command in the log asks for it.");
  }

  private boolean asks(
      LogRecord record,
      RunAction action,
      StopCause cause,
      String agentId,
      String reason,
      String issuer) {
    return run.id().equals(record.key())
        && record.value() instanceof RunCommand command
        && command.getRunId().equals(run.id())
        && command.getAction() == action
        && command.getCause() == cause
        && command.getAgentId().equals(agentId)
        && command.getReason().equals(reason)
        && command.getIssuer().equals(issuer);
  }
}
