package io.coppice.run.model;

import io.coppice.protocol.log.EventLog;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.RunFollower.Start;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;

/** Reads the models of a run from the log. */
public final class RunModels {

  private static final Duration POLL = Duration.ofMillis(250);
  private static final RunFollower.Listener NOBODY = new RunFollower.Listener() {};

  private RunModels() {}

  /**
   * The model after the last complete round in the log.
   *
   * @return empty if the run has no model yet
   */
  public static Optional<RunModel> newest(EventLog log, TrainingPlan run) {
    return folded(log, run, Start.NEWEST_CHECKPOINT, Integer.MAX_VALUE, NOBODY);
  }

  /**
   * The model after a round. Starts from the newest checkpoint if that is old enough, else from the
   * initial model.
   *
   * @param round for the initial model, the run's first round minus 1
   * @return the model after that round, or after the last complete round before it; empty if the
   *     run has no model yet
   */
  public static Optional<RunModel> after(int round, EventLog log, TrainingPlan run) {
    Optional<RunModel> found = folded(log, run, Start.NEWEST_CHECKPOINT, round, NOBODY);
    if (found.isEmpty() || found.get().round() <= round) {
      return found;
    }
    log.checkNotArchived(run);
    return folded(log, run, Start.INITIAL_MODEL, round, NOBODY);
  }

  /** A round's {@link FoldedRound#sum}; empty if it has none, or the log lacks it. */
  public static Optional<long[]> sum(int round, EventLog log, TrainingPlan run) {
    log.checkNotArchived(run);
    AtomicReference<long[]> sum = new AtomicReference<>();
    folded(
        log,
        run,
        Start.INITIAL_MODEL,
        round,
        new RunFollower.Listener() {
          @Override
          public void folded(FoldedRound one) {
            sum.set(one.round() == round ? one.sum() : null);
          }
        });
    return Optional.ofNullable(sum.get());
  }

  private static Optional<RunModel> folded(
      EventLog log, TrainingPlan run, Start start, int lastRound, RunFollower.Listener listener) {
    try (RunFollower follower =
        new RunFollower(log, run, FoldDetail.MODEL, start, lastRound, listener)) {
      do {
        follower.poll(POLL);
      } while (!follower.hasReadHistory());
      ModelFold fold = follower.fold();
      return fold.hasModel() ? Optional.of(fold.model()) : Optional.empty();
    }
  }
}
