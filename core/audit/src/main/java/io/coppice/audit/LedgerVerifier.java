package io.coppice.audit;

import io.coppice.audit.ClosedRound.Rejection;
import io.coppice.common.Failures;
import io.coppice.protocol.ledger.Agent;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.ledger.OutOfOrderException;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.ledger.ShortLedger;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.LogRecord;
import io.coppice.protocol.log.RecordCursor;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Digests;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.Topic;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Reads the ledger of a run round by round. {@link RunState} has the rules for agents and rounds.
 * This class also checks the chain of digests, and that each round asked the agents whose turn it
 * was.
 */
final class LedgerVerifier implements AutoCloseable {

  /** How often the end of a growing ledger is read again before the ledger counts as cut off. */
  static final int LOOKS = 6;

  static final Duration PAUSE = Duration.ofMillis(500);

  private final TrainingPlan run;
  private final EvidenceSource source;
  private final int partition;
  private final PeekingCursor entries;
  private final CommandVerifier commands;
  private final ShortLedgerVerifier shown;
  private final RunState state;
  private final Junk junk;

  private long lastOffset = -1;
  private Long firstOpenedAt;
  private List<Rejection> rejections = new ArrayList<>();
  private LogRecord finishedRecord;
  private RunFinished finished;
  private RunStopped earlyEnd;

  LedgerVerifier(EvidenceSource source, TrainingPlan run) {
    this(source, run, new Junk());
  }

  /**
   * @param junk collects the junk after the run's end
   */
  LedgerVerifier(EvidenceSource source, TrainingPlan run, Junk junk) {
    this.junk = junk;
    this.run = run;
    this.source = source;
    this.state = new RunState(run);
    this.partition = LogKeys.runPartition(run.id(), source.partitions(Topic.ROUNDS));
    this.commands = new CommandVerifier(source, run);
    this.entries = new PeekingCursor(source.read(run, run.ledger(), partition));
    this.shown = new ShortLedgerVerifier(source, run, partition);
  }

  /**
   * Reads up to the next closed round.
   *
   * @return empty after the last one
   * @throws Violation at the first wrong entry
   */
  Optional<ClosedRound> next() {
    for (var record = entries.next(); record.isPresent(); record = entries.next()) {
      Optional<ClosedRound> closed = take(record.get());
      if (closed.isPresent()) {
        return closed;
      }
    }
    return Optional.empty();
  }

  /**
   * Whether the ledger has grown since its end was read. A transaction becomes visible partition by
   * partition, so an aggregate may appear a moment before the ledger's entry.
   */
  boolean hasGrown() throws InterruptedException {
    for (int look = 0; look < LOOKS; look++) {
      try (RecordCursor more = source.readFrom(run, run.ledger(), partition, lastOffset + 1)) {
        if (more.next().isPresent()) {
          return true;
        }
      }
      if (!source.mayGrow()) {
        return false;
      }
      Thread.sleep(PAUSE);
    }
    return false;
  }

  /**
   * Checks, at the end of the ledger, that the short ledger has no further entry.
   *
   * @throws Violation if it has one
   */
  void checkNothingElseShown() throws InterruptedException {
    Optional<LogRecord> more = shown.next();
    while (more.filter(this::skips).isPresent()) {
      more = shown.next();
    }
    if (more.isPresent() && (finished != null || !hasGrown())) {
      throw Violation.at(more.get(), "", "Agents were shown an entry that the ledger lacks.");
    }
  }

  /** Skips junk only after the run's end, because earlier junk may have replaced an entry. */
  private boolean skips(LogRecord record) {
    return finished != null && junk.take(record);
  }

  /** The entry that finishes the run; null until it is read. */
  LogRecord finishedRecord() {
    return finishedRecord;
  }

  /** The end of the run; null until it is read. */
  RunFinished finished() {
    return finished;
  }

  /** Who has finished the run before its last round, and why; empty if nobody has. */
  Optional<RunStopped> earlyEnd() {
    return Optional.ofNullable(earlyEnd);
  }

  /** The rejections after the last closed round. */
  List<Rejection> trailingRejections() {
    return rejections;
  }

  /** The agents as they are now. */
  Map<String, Agent> agents() {
    return state.agents();
  }

  private Optional<ClosedRound> take(LogRecord record) {
    lastOffset = record.offset();
    if (skips(record)) {
      return Optional.empty();
    }
    LedgerEntry entry = PeekingCursor.value(record, LedgerEntry.class);
    if (!entry.getRunId().equals(run.id())) {
      throw Violation.at(record, "runId", "The entry belongs to run " + entry.getRunId() + ".");
    }
    LedgerEvent event = LedgerEvent.of(entry);
    Optional<RoundOpened> due =
        event instanceof LedgerEvent.Opened(var opened)
            ? state.opening(opened.getOpenedAt())
            : Optional.empty();
    Map<String, Agent> agentsBefore = involved(event);
    ByteBuffer named =
        state
            .named()
            .map(contributors -> ContentDigest.of(run.id(), contributors))
            .orElse(ByteBuffer.allocate(0));
    checkChain(record, event);
    Optional<LedgerEntry> copy = ShortLedger.copy(state, entry);
    try {
      state.apply(entry);
    } catch (OutOfOrderException e) {
      throw Violation.at(record, e.field(), e.getMessage());
    }
    switch (event) {
      case LedgerEvent.Accepted(var accepted) -> checkDefinition(record, accepted);
      case LedgerEvent.Opened(var opened) -> checkOpening(record, opened, due);
      case LedgerEvent.Rejected(var rejected) -> rejections.add(new Rejection(record, rejected));
      case LedgerEvent.Stopped(var stopped) -> {
        RunAction action = stopped.getFinishes() ? RunAction.FINISH : RunAction.STOP;
        commands.verify(
            record, action, stopped.getCause(), "", stopped.getReason(), stopped.getIssuer());
        earlyEnd = stopped.getFinishes() ? stopped : null;
      }
      case LedgerEvent.Resumed(var resumed) ->
          commands.verify(
              record,
              RunAction.RESUME,
              StopCause.OPERATOR,
              "",
              resumed.getReason(),
              resumed.getIssuer());
      case LedgerEvent.Excluded(var excluded) ->
          commands.verify(
              record,
              excluded.getReadmitted() ? RunAction.READMIT : RunAction.EXCLUDE,
              StopCause.OPERATOR,
              excluded.getAgentId(),
              excluded.getReason(),
              excluded.getIssuer());
      case LedgerEvent.Finished(var end) -> {
        finished = end;
        finishedRecord = record;
      }
      case LedgerEvent.Joined _,
          LedgerEvent.KeeperJoined _,
          LedgerEvent.Named _,
          LedgerEvent.Closed _ -> {}
    }
    copy.ifPresent(expected -> shown.verify(record, expected));
    if (event instanceof LedgerEvent.Closed(var closed)) {
      List<Rejection> before = rejections;
      rejections = new ArrayList<>();
      return Optional.of(
          new ClosedRound(record, closed, before, agentsBefore, named, firstOpenedAt));
    }
    return Optional.empty();
  }

  /** Copies of the agents that contributed or were rejected, from before the round closes. */
  private Map<String, Agent> involved(LedgerEvent event) {
    Map<String, Agent> involved = new HashMap<>();
    if (event instanceof LedgerEvent.Closed(var closed)) {
      closed.getContributors().forEach(c -> copy(c.getAgentId(), involved));
      closed.getUnblindings().forEach(u -> copy(u.getKeeper(), involved));
      rejections.forEach(rejection -> copy(rejection.rejected().getAgentId(), involved));
    }
    return involved;
  }

  private void copy(String agentId, Map<String, Agent> copies) {
    state.sender(agentId).ifPresent(agent -> copies.put(agentId, Agent.newBuilder(agent).build()));
  }

  private void checkDefinition(LogRecord record, RunAccepted event) {
    if (!event.getDefinitionDigest().equals(run.digestBytes())) {
      throw definitionViolation(record, event);
    }
    Failures.throwIf(
        TrainingPlans.fault(run),
        fault ->
            Violation.at(
                record, "event", "Agents and keepers must refuse this definition: " + fault));
  }

  /**
   * Reports a definition that differs from the accepted one. It blames the definition's record,
   * because the chain of digests protects the ledger.
   */
  private Violation definitionViolation(LogRecord record, RunAccepted event) {
    String what =
        "The ledger accepted another definition (digest "
            + Digests.brief(event.getDefinitionDigest())
            + "...).";
    try (PeekingCursor definitions = PeekingCursor.ofRun(source, run, Topic.RUNS)) {
      return definitions
          .next()
          .map(definition -> Violation.at(definition, "", what))
          .orElseGet(() -> Violation.at(record, "definitionDigest", what));
    }
  }

  private void checkOpening(LogRecord record, RoundOpened opened, Optional<RoundOpened> due) {
    if (due.isEmpty()) {
      throw Violation.at(
          record,
          "event",
          state.isStopped()
              ? "Round " + opened.getRound() + " was opened while the run was stopped."
              : "Round " + opened.getRound() + " was opened with nobody to ask.");
    }
    if (!opened.getParticipants().equals(due.get().getParticipants())) {
      throw Violation.at(
          record,
          "participants",
          "The round asked %s, but it was the turn of %s.",
          opened.getParticipants(),
          due.get().getParticipants());
    }
    if (!opened.getDeadlineAt().equals(due.get().getDeadlineAt())) {
      throw Violation.at(
          record, "deadlineAt", "The deadline must be " + due.get().getDeadlineAt() + ".");
    }
    if (firstOpenedAt == null) {
      firstOpenedAt = record.timestamp();
    }
  }

  /**
   * Checks that the end of a round or run has the digest of all entries since the previous round.
   */
  private void checkChain(LogRecord record, LedgerEvent event) {
    ByteBuffer claimed =
        switch (event) {
          case LedgerEvent.Closed(var closed)
              when closed.getPreviousDigest().equals(state.progress().getLastDigest()) ->
              closed.getEventsDigest();
          case LedgerEvent.Finished(var end) -> end.getEventsDigest();
          default -> state.progress().getEventsDigest();
        };
    if (!claimed.equals(state.progress().getEventsDigest())) {
      throw Violation.at(
          record, "eventsDigest", "It must be the digest of the entries since the previous round.");
    }
  }

  @Override
  public void close() {
    entries.close();
    shown.close();
  }
}
