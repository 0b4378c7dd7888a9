package io.coppice.run.algorithm.fedavg;

import io.coppice.common.Figures;
import io.coppice.data.Dataset;
import io.coppice.learning.training.InitialPruner;
import io.coppice.run.ClientUpdate;
import io.coppice.run.ClientWork;
import io.coppice.run.Device;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.Values;
import io.coppice.schemas.InitialPruning;
import io.coppice.schemas.InitialPruningProgress;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.TensorEncoding;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.atomic.AtomicLong;

/**
 * PruneFL's warm start, or initial pruning: one agent trains and prunes the model on its own data
 * before round 0. It works in <em>local rounds</em> of a few steps each, without communication.
 * Under the policy {@code none}, it only trains.
 */
record InitialWork(TrainingPlan run, String agentId, ClientWork.Turn turn) {

  /** The number of local rounds between two progress reports. */
  private static final int REPORT_EVERY = 10;

  /** The share of the deadline that must pass before the device's speed is judged. */
  private static final double TRIAL_SHARE = 0.05;

  /**
   * Returns the change of the model with the new mask; empty if another agent has been asked to do
   * the work instead.
   */
  Optional<ClientUpdate> prune(RunModel model, Dataset samples, Device device)
      throws InterruptedException {
    LocalTraining training = run.definition().getTraining();
    InitialPruning stage = run.definition().getInitialPruning();

    InitialPruner.Config config =
        new InitialPruner.Config(
            stage.getSamples(),
            stage.getMaxRounds(),
            stage.getEvaluateEvery(),
            stage.getDecideEvery(),
            stage.getStartAccuracy(),
            stage.getStableTolerance(),
            stage.getStableDecisions(),
            run.prunesNothing() ? 0 : run.definition().getPruning().getMaxDecrease(),
            training.getBatchSize(),
            training.getLearningRate(),
            training.getMaxGradientNorm());
    AtomicLong start = new AtomicLong();
    InitialPruningProgress.Builder done = InitialPruningProgress.newBuilder().setAgentId(agentId);
    InitialPruner.Progress progress =
        (localRound, trainAccuracy, decisions, steps, mask) -> {
          double seconds =
              run.cost().trainingSeconds(mask.keptPerLayer()) * steps / training.getLocalSteps();
          done.setLocalRound(localRound)
              .setTrainAccuracy(trainAccuracy)
              .setDecisions(decisions)
              .setDensity(mask.density())
              .setEstimatedSeconds(done.getEstimatedSeconds() + seconds);
          if (localRound % REPORT_EVERY == 0) {
            turn.report(done.build());
          }
          return continues(localRound, ClientUpdate.secondsSince(start.get()));
        };
    long seed = run.definition().getSeed();
    InitialPruner pruner = new InitialPruner(run.architecture(), run.loss(), config);
    try {
      InitialPruner.Result result =
          device.compute(
              () -> {
                start.set(System.nanoTime());
                return pruner.prune(samples, model.parameters(), turn.cost(), seed, progress);
              });
      if (done.getLocalRound() % REPORT_EVERY != 0) {
        turn.report(done.build());
      }
      float[] delta = result.parameters();
      for (int i = 0; i < delta.length; i++) {
        delta[i] -= model.parameters()[i];
      }
      if (run.encoding(ShardKind.DELTA) == TensorEncoding.INT8) {
        // This encoding stores no zeros, so dropping the changes of pruned weights saves traffic. A
        // weight that grows back then starts from its initial value.
        result.mask().zeroPruned(delta);
      }
      return Optional.of(
          new ClientUpdate(
              model.nextRound(),
              model.maskVersion(),
              Math.min(stage.getSamples(), samples.size()),
              0,
              ClientUpdate.secondsSince(start.get()),
              new Values.Mean(model.mask().gather(delta)),
              Optional.empty(),
              Optional.of(result.mask())));
    } catch (CancellationException e) {
      return Optional.empty();
    }
  }

  /**
   * Whether there is time for another local round. A device that is too slow to finish publishes
   * its speed, so that the coordinator can ask a faster one. Until then, it keeps working.
   *
   * @throws CancellationException if another agent has been asked
   */
  private boolean continues(int localRound, double seconds) {
    int steps = run.definition().getTraining().getLocalSteps();
    double roundSeconds = seconds / localRound / InitialPruner.STEPS * steps;
    if (seconds > TRIAL_SHARE * turn.deadline()
        && !run.prunesInTime(roundSeconds)
        && turn.publishSpeed(roundSeconds)) {
      turn.tooSlow(
          "a local round takes %s, so it offers the work to others"
              .formatted(Figures.duration(seconds / localRound)));
    }
    if (!turn.isAsked()) {
      throw new CancellationException("Initial pruning was cancelled.");
    }
    boolean hasTime = turn.allows(seconds);
    if (!hasTime) {
      turn.tooSlow("it ends after " + localRound + " local rounds");
    }
    return hasTime;
  }
}
