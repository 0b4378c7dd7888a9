package io.coppice.run.algorithm.dpsgd;

import io.coppice.data.Dataset;
import io.coppice.run.AgentData;
import io.coppice.run.Choice;
import io.coppice.run.ClientWork;
import io.coppice.run.Device;
import io.coppice.run.Disclosure;
import io.coppice.run.Problems;
import io.coppice.run.TrainingPlan;
import io.coppice.run.UpdateLimits;
import io.coppice.run.algorithm.NetworkAlgorithm;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.TrainingRun;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * DP-SGD without sampling: a round is one step along the clipped gradients of all privacy units,
 * such as people. It never refuses data because of their values, since the noise would not hide
 * that refusal.
 */
public sealed class DpSgd extends NetworkAlgorithm permits TableDpSgd {

  /**
   * The default of {@code training.learning-rate}. Here that setting is the norm to which each
   * record's gradient is clipped.
   */
  public static final double LEARNING_RATE = 0.1;

  @Override
  public String name() {
    return "dpsgd";
  }

  @Override
  public Disclosure disclosure() {
    return Disclosure.POOLED_SUMS;
  }

  @Override
  public List<Choice<?>> defaults() {
    return withOneStep(new Choice<>(Settings.ROUNDS, 50, "more rounds need more noise"));
  }

  static List<Choice<?>> withOneStep(Choice<?>... own) {
    return Stream.concat(
            Stream.of(own),
            Stream.of(
                new Choice<>(Settings.LOCAL_STEPS, 1, "a round is one step on all records"),
                new Choice<>(Settings.BATCH, 1, "each record is limited by itself"),
                new Choice<>(Settings.LEARNING_RATE, LEARNING_RATE, "the most that a record adds"),
                new Choice<>(Settings.LEARNING_RATE_DECAY, 1.0, "the server sets the step size"),
                new Choice<>(
                    Settings.SERVER_OPTIMISER,
                    ServerOptimiser.ADAM,
                    "it averages the noise over rounds")))
        .toList();
  }

  @Override
  public boolean followsClassWeights() {
    return false;
  }

  /** Also rejects settings under which the noise would not give the promised privacy. */
  @Override
  public void check(TrainingPlan defined, Problems problems) {
    super.check(defined, problems);
    if (!defined.hasDifferentialPrivacy()) {
      problems.expect(
          false, Settings.ALGORITHM, "Algorithm %s needs privacy.epsilon, such as 8.", name());
      return;
    }
    TrainingRun run = defined.definition();
    LocalTraining training = run.getTraining();
    problems.expect(
        training.getLocalSteps() == 1,
        Settings.LOCAL_STEPS,
        "With privacy.epsilon, a second step would see the records before there is noise; leave"
            + " training.local-steps out.");
    checkSteps(run, problems);
    // Older versions ignore epsilon, but refuse a private run with one sample per round. So a batch
    // of 1 keeps them from taking part without noise.
    problems.expect(
        training.getBatchSize() == 1,
        Settings.BATCH,
        "With privacy.epsilon, agents use all records, one at a time; leave training.batch out.");
    problems.expect(
        defined.layout().tensors().stream().allMatch(tensor -> tensor.role().learned()),
        Settings.NETWORK,
        "Batch normalisation mixes records, so privacy.epsilon rules it out; use a network with"
            + " layer or group normalisation, or without any.");
    double rate = training.getLearningRate();
    double range = run.getPrivacy().getRange() / rate;
    problems.expect(
        rate >= 0.001 && rate <= 10 && range >= 1 && range <= 100_000,
        Settings.LEARNING_RATE,
        "With privacy.epsilon, training.learning-rate must be from 0.001 to 10, and privacy.range"
            + " 1 to 100,000 times as large; leave both out.");
  }

  void checkSteps(TrainingRun run, Problems problems) {
    problems.expect(
        run.getTraining().getWeightDecay() == 0,
        Settings.WEIGHT_DECAY,
        "With privacy.epsilon, an update has only the gradients of records; leave"
            + " training.weight-decay out.");
  }

  @Override
  public UpdateLimits limits(TrainingPlan run) {
    return new UpdateLimits(1, Double.POSITIVE_INFINITY, 1, true);
  }

  @Override
  public ClientWork client(TrainingPlan run, String agentId, AgentData data, Device device) {
    Dataset train = data.train().cached();
    return (model, _) ->
        Optional.of(device.train(run, trainer -> RecordWork.train(run, model, train, trainer)));
  }
}
