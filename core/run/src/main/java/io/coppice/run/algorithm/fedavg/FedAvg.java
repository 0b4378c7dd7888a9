package io.coppice.run.algorithm.fedavg;

import io.coppice.data.DataKind;
import io.coppice.engine.Network;
import io.coppice.learning.training.LocalTrainer;
import io.coppice.run.AgentData;
import io.coppice.run.ClientWork;
import io.coppice.run.Device;
import io.coppice.run.Disclosure;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.Problems;
import io.coppice.run.Setting;
import io.coppice.run.TrainingPlan;
import io.coppice.run.UpdateLimits;
import io.coppice.run.algorithm.NetworkAlgorithm;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateWeights;
import java.util.List;

/** Federated averaging: each agent takes some SGD steps, and sends the change of its model. */
public final class FedAvg extends NetworkAlgorithm {

  /**
   * An update never counts as an outlier if gradients of this Euclidean norm could have produced
   * it. Comparing it only with the other updates would be unfair, because those get very short once
   * their agents have fitted their data.
   */
  private static final double MAX_GRADIENT = 3;

  @Override
  public String name() {
    return "fedavg";
  }

  @Override
  public Disclosure disclosure() {
    return Disclosure.POOLED_SUMS;
  }

  @Override
  public List<Setting<?>> dependentDefaults() {
    return List.of(
        Settings.MAX_GRADIENT_NORM.otherwise(
            run -> hasUsualSteps(run) ? LocalTrainer.DEFAULT_MAX_NORM : Network.UNCLIPPED),
        Settings.SERVER_OPTIMISER.otherwise(FedAvg::optimiser),
        Settings.BITS.otherwise(FedAvg::bits));
  }

  /** Whether clipping and momentum apply. Tables and partners' scripts have their own recipes. */
  private static boolean hasUsualSteps(TrainingRun run) {
    return ImportedNetwork.hasLayers(run) && TrainingPlan.dataKind(run) != DataKind.TABLE;
  }

  /** Momentum, unless {@link SumRules} forbids it. */
  private static ServerOptimiser optimiser(TrainingRun run) {
    return Settings.beginsWithConvolution(run) || (hasUsualSteps(run) && run.getPrivacy() == null)
        ? ServerOptimiser.MOMENTUM
        : ServerOptimiser.PLAIN;
  }

  static int bits(TrainingRun run) {
    return Settings.canQuantise(run) ? 8 : 0;
  }

  @Override
  public void refuse(TrainingRun run, Problems problems) {
    SumRules.check(run, problems);
  }

  /**
   * Limits an update's weight in the mean to the samples of one round, unless the run weights
   * agents by the size of their data. It also sets the norm up to which an update is never an
   * outlier.
   */
  @Override
  public UpdateLimits limits(TrainingPlan run) {
    LocalTraining training = run.definition().getTraining();
    long usual =
        training.getWeights() == UpdateWeights.SAMPLES ? Long.MAX_VALUE : run.samplesPerRound();
    if (run.allowsOwnLoops()) {
      // A user's own training loop may ignore the learning rate. Allow a change as large as the
      // initial weights, whose squared norm is about 1 per neuron.
      long neurons = run.layout().prunable().stream().mapToLong(t -> t.shape().getFirst()).sum();
      return new UpdateLimits(usual, Math.sqrt(1.0 + neurons), Double.POSITIVE_INFINITY, false);
    }
    return new UpdateLimits(
        usual, MAX_GRADIENT * training.getLocalSteps(), Double.POSITIVE_INFINITY, true);
  }

  @Override
  public ClientWork client(TrainingPlan run, String agentId, AgentData data, Device device) {
    return new LocalWork(run, agentId, data, device);
  }
}
