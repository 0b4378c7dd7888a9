package io.coppice.aggregator.observe;

import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.ledger.Phase;
import io.coppice.protocol.ledger.RunProgress;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.TrainingRun;
import io.coppice.service.Meters;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;

/** The metrics of one run. All times are between timestamps of records. */
final class RunMeters implements AutoCloseable {

  private final Optional<TrainingRun> definition;
  private final Meters meters;
  private final Counter reopened;
  private final Counter admissions;

  /**
   * The last opened round, and the time of its first opening. Unknown after the task has moved,
   * until the next round opens.
   */
  private int openedRound = Integer.MIN_VALUE;

  private long openedAt;

  /** Admitted updates of the open round that were already counted. */
  private int counted;

  /** When the last round closed; empty once its aggregates are there. */
  private OptionalLong closedAt = OptionalLong.empty();

  private OptionalLong finishedAt = OptionalLong.empty();

  RunMeters(MeterRegistry registry, String runId, Optional<TrainingRun> definition) {
    this.definition = definition;
    this.meters = new Meters(registry, "run", runId);
    reopened =
        meters.counter(
            "coppice.rounds.reopened", "Times that a round below quorum asked more agents");
    admissions = meters.counter("coppice.updates.admitted", "Updates admitted");
    // Prometheus can only tell the growth of a counter that it has seen at 0.
    for (CloseReason reason : CloseReason.values()) {
      closed(reason);
    }
    for (RejectReason reason : RejectReason.values()) {
      rejected(reason);
    }
    meters.set(
        "coppice.round.quorum",
        "Updates that a round needs to close",
        definition.map(run -> (double) run.getParticipation().getQuorum()).orElse(Double.NaN));
    meters.set(
        "coppice.run.rounds",
        "Rounds of the run",
        definition.map(run -> (double) run.getRounds()).orElse(Double.NaN));
  }

  private Counter closed(CloseReason reason) {
    return meters.counter("coppice.rounds.closed", "Rounds closed", "reason", Meters.label(reason));
  }

  private Counter rejected(RejectReason reason) {
    return meters.counter(
        "coppice.updates.rejected", "Updates rejected", "reason", Meters.label(reason));
  }

  void found(RunProgress progress) {
    show(progress);
    if (progress.getPhase() == Phase.ROUND_OPEN && progress.getDeadlineAt() != null) {
      openedRound = progress.getRound();
      openedAt = progress.getDeadlineAt() - deadlineMillis();
    }
  }

  private long deadlineMillis() {
    return definition.map(run -> run.getParticipation().getDeadlineMillis()).orElse(0L);
  }

  void progressed(RunProgress progress, long now) {
    show(progress);
    if (progress.getPhase() == Phase.FINISHED && finishedAt.isEmpty()) {
      finishedAt = OptionalLong.of(now);
    }
  }

  private void show(RunProgress progress) {
    admissions.increment(Math.max(0, progress.getAdmitted() - counted));
    counted = progress.getAdmitted();
    for (Phase phase : Phase.values()) {
      meters.set(
          "coppice.run.phase",
          "1 for the phase that the run is in, 0 for the others",
          phase == progress.getPhase() ? 1 : 0,
          "phase",
          Meters.label(phase));
    }
    meters.set("coppice.run.agents", "Agents that have joined", progress.getJoined());
    meters.set(
        "coppice.round.number",
        "The open round, or the last closed one; -1 before round 0 opens",
        progress.getRound());
    meters.set("coppice.round.mask.version", "Mask of that round", progress.getMaskVersion());
    meters.set(
        "coppice.round.participants", "Agents asked in that round", progress.getParticipants());
    meters.set("coppice.round.admitted", "Updates admitted in that round", progress.getAdmitted());
    meters.set(
        "coppice.round.rejected",
        "Agents whose last update in that round was rejected",
        progress.getRejected());
    meters.set(
        "coppice.round.deadline.timestamp.seconds",
        "Its deadline as Unix time; NaN if there is none",
        progress.getDeadlineAt() == null ? Double.NaN : progress.getDeadlineAt() / 1000.0);
  }

  void written(LedgerEvent event, long at) {
    switch (event) {
      case LedgerEvent.Opened(var opened) -> opened(opened, at);
      case LedgerEvent.Closed(var done) -> closed(done, at);
      case LedgerEvent.Rejected(var refused) -> rejected(refused.getReason()).increment();
      default -> {} // other events show in the run's progress
    }
  }

  /** Notes when a round first opens, and counts each reopening of a round below quorum. */
  private void opened(RoundOpened opened, long at) {
    if (opened.getRound() == openedRound) {
      reopened.increment();
    } else {
      openedRound = opened.getRound();
      openedAt = at;
    }
  }

  private void closed(RoundClosed done, long at) {
    closed(done.getReason()).increment();
    meters.set(
        "coppice.round.contributors",
        "Contributors of the last closed round",
        done.getContributors().size());
    closedAt = OptionalLong.of(at);
    if (done.getRound() == openedRound) {
      long took = done.getClosedAt().toEpochMilli() - openedAt;
      meters
          .histogram("coppice.round.duration", "From the opening of a round to its closing")
          .record(Math.max(0, took), TimeUnit.MILLISECONDS);
    }
  }

  void aggregated(long at) {
    closedAt.ifPresent(
        since ->
            meters
                .histogram(
                    "coppice.round.aggregation",
                    "From the closing of a round to its last aggregate")
                .record(Math.max(0, at - since), TimeUnit.MILLISECONDS));
    closedAt = OptionalLong.empty();
  }

  boolean finishedBefore(long time) {
    return finishedAt.isPresent() && finishedAt.getAsLong() - time < 0;
  }

  @Override
  public void close() {
    meters.close();
  }
}
