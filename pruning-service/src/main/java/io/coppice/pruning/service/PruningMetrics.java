package io.coppice.pruning.service;

import io.coppice.common.model.Mask;
import io.coppice.protocol.log.IgnoredRecord;
import io.coppice.run.EvaluationRecords;
import io.coppice.schemas.RoundEvaluated;
import io.coppice.service.Meters;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.Collection;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * The metrics of the pruning service's runs. Those of a run are removed when another instance takes
 * over the run, and some time after its end.
 */
final class PruningMetrics {

  /** Long enough for Prometheus to scrape the last figures of a run. */
  static final Duration SHOWN_AFTER_END = Duration.ofMinutes(15);

  private final MeterRegistry registry;
  private final Map<String, RunFigures> runs = new ConcurrentHashMap<>();

  PruningMetrics(MeterRegistry registry) {
    this.registry = registry;
  }

  /** Notes that a round was closed in the ledger. */
  void closed(String runId, int round) {
    RunFigures run = run(runId);
    run.closedRound = round;
    run.showBehind();
  }

  /** Notes that a round was folded into the model. */
  void folded(String runId, int round) {
    RunFigures run = run(runId);
    run.foldedRound = round;
    run.meters.set("coppice.round.folded", "Last round that is in the model", round);
    run.showBehind();
  }

  /** Updates the metrics for a mask that any instance has published. */
  void published(String runId, int version, Mask mask) {
    Meters meters = run(runId).meters;
    meters.set("coppice.mask.version", "The newest mask", version);
    meters.set("coppice.mask.density", "Active weights / prunable weights", mask.density());
    for (int l = 0; l < mask.layout().prunable().size(); l++) {
      meters.set(
          "coppice.mask.layer.density",
          "Active weights / weights of a layer",
          mask.density(l),
          "layer",
          mask.layout().prunable().get(l).layer());
    }
  }

  void decided(String runId, long nanos) {
    run(runId)
        .meters
        .timer("coppice.mask.decision", "Time of a mask decision")
        .record(nanos, TimeUnit.NANOSECONDS);
  }

  /** Updates the metrics for an evaluation that any instance has published. */
  void evaluated(String runId, RoundEvaluated evaluated) {
    Meters meters = run(runId).meters;
    meters.set("coppice.evaluation.round", "Last evaluated round", evaluated.getRound());
    meters.set(
        "coppice.evaluation.accuracy",
        "Accuracy on the test set, 0 to 1; R² if the run predicts a number",
        EvaluationRecords.accuracy(evaluated));
    meters.set("coppice.evaluation.loss", "Mean loss on the test set", evaluated.getLoss());
  }

  /**
   * Adds what was read and written since the last call, and shows how much is still to be read.
   *
   * @param lag records
   * @param bytesUp masks and checkpoints
   * @param bytesDown aggregates, masks and checkpoints
   */
  void traffic(String runId, long lag, long bytesUp, long bytesDown) {
    Meters meters = run(runId).meters;
    meters.set("coppice.pruning.lag.records", "Records not read yet", lag);
    meters.traffic("coppice.pruning.bytes", bytesUp, bytesDown);
  }

  void ignored(IgnoredRecord record) {
    new Meters(registry).ignored(record);
  }

  /** Removes the figures of a run that another instance takes over. */
  void forget(String runId) {
    RunFigures run = runs.remove(runId);
    if (run != null) {
      run.meters.close();
    }
  }

  /** Removes the figures of runs that ended a quarter of an hour ago. */
  void forgetAllBut(Collection<String> active) {
    long now = registry.config().clock().monotonicTime();
    runs.forEach(
        (runId, run) -> {
          if (active.contains(runId)) {
            run.activeAt = now;
          } else if (now - run.activeAt > SHOWN_AFTER_END.toNanos()) {
            forget(runId);
          }
        });
  }

  private RunFigures run(String runId) {
    return runs.computeIfAbsent(runId, RunFigures::new);
  }

  /** The figures of one run, from its publisher and its evaluator. */
  private final class RunFigures {
    private final Meters meters;
    private volatile long activeAt = registry.config().clock().monotonicTime();
    private volatile int closedRound = Integer.MIN_VALUE;
    private volatile int foldedRound = Integer.MIN_VALUE;

    RunFigures(String runId) {
      meters = new Meters(registry, "run", runId);
    }

    void showBehind() {
      if (foldedRound != Integer.MIN_VALUE) {
        meters.set(
            "coppice.round.behind",
            "Closed rounds that are not in the model yet",
            Math.max(0.0, (double) closedRound - foldedRound));
      }
    }
  }
}
