package io.coppice.aggregator.observe;

import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.ledger.Phase;
import io.coppice.protocol.ledger.RunProgress;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.TrainingRun;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/**
 * Metrics of the runs of one round coordinator task. Used by the task's thread. A run appears when
 * it makes progress. Late records of a finished run do not bring it back.
 */
public final class RoundMeters implements AutoCloseable {

  /** Keeps a finished run visible until its last metrics are scraped. */
  static final Duration SHOWN_AFTER_END = Duration.ofMinutes(15);

  private final Telemetry telemetry;
  private final Function<String, Optional<TrainingRun>> definitions;
  private final Map<String, RunMeters> runs = new HashMap<>();

  RoundMeters(Telemetry telemetry, Function<String, Optional<TrainingRun>> definitions) {
    this.telemetry = telemetry;
    this.definitions = definitions;
  }

  /**
   * Shows a run that the task has found in its store, after a restart or a move. A finished run
   * stays hidden.
   */
  public void found(String runId, RunProgress progress) {
    telemetry.quietly(() -> runInProgress(runId, progress).ifPresent(run -> run.found(progress)));
  }

  /** Updates the gauges of a run and its round, and counts the newly admitted updates. */
  public void progressed(String runId, RunProgress progress) {
    telemetry.quietly(
        () ->
            runInProgress(runId, progress)
                .ifPresent(run -> run.progressed(progress, telemetry.now())));
  }

  /**
   * Counts a ledger entry that reopens or closes a round, or rejects an update. A close also
   * records the round's duration.
   *
   * @param at timestamp of the entry's cause, in milliseconds since the epoch
   */
  public void written(LedgerEntry entry, long at) {
    telemetry.quietly(
        () -> run(entry.getRunId()).ifPresent(run -> run.written(LedgerEvent.of(entry), at)));
  }

  /**
   * Records the time from the close of the last round to its last aggregate.
   *
   * @param at timestamp of the last partition's report, in milliseconds since the epoch
   */
  public void aggregated(String runId, long at) {
    telemetry.quietly(() -> run(runId).ifPresent(run -> run.aggregated(at)));
  }

  /** Removes the metrics of runs that finished more than 15 minutes ago. */
  public void forgetFinishedRuns() {
    long before = telemetry.now() - SHOWN_AFTER_END.toNanos();
    runs.values()
        .removeIf(
            run -> {
              boolean over = run.finishedBefore(before);
              if (over) {
                telemetry.quietly(run::close);
              }
              return over;
            });
  }

  private Optional<RunMeters> run(String runId) {
    return Optional.ofNullable(runs.get(runId));
  }

  private Optional<RunMeters> runInProgress(String runId, RunProgress progress) {
    if (!runs.containsKey(runId) && progress.getPhase() != Phase.FINISHED) {
      runs.put(runId, new RunMeters(telemetry.registry(), runId, definitions.apply(runId)));
    }
    return run(runId);
  }

  /** Removes all metrics: the task ends or moves to another instance. */
  @Override
  public void close() {
    telemetry.quietly(
        () -> {
          runs.values().forEach(RunMeters::close);
          runs.clear();
        });
  }
}
