package io.coppice.run.algorithm.dpsgd;

import io.coppice.learning.training.ClippedGradientSum;
import io.coppice.run.Choice;
import io.coppice.run.Problems;
import io.coppice.run.RunDefinition;
import io.coppice.run.ServerStep;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.Loss;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.TrainingRun;
import java.util.List;

/**
 * DP-SGD for small networks on tables. Gradients get a length that keeps probabilities calibrated
 * ({@link ClippedGradientSum#byError}), and the server takes {@link NormalisedSteps}.
 */
public final class TableDpSgd extends DpSgd {

  public static final String NAME = "dpsgd-table";

  @Override
  public String name() {
    return NAME;
  }

  /** Whether a definition has this algorithm. */
  public static boolean isOf(TrainingRun run) {
    return NAME.equals(run.getAlgorithm());
  }

  @Override
  public List<Choice<?>> defaults() {
    return withOneStep(
        new Choice<>(Settings.ROUNDS, 50, "more rounds need more noise"),
        new Choice<>(Settings.SERVER_LEARNING_RATE, 0.05, "the usual change of a weight"),
        new Choice<>(Settings.WEIGHT_DECAY, 0.15, "it lets the model forget noise"));
  }

  @Override
  public boolean followsClassWeights() {
    return true;
  }

  @Override
  void checkSteps(TrainingRun run, Problems problems) {
    problems.expect(
        run.getTraining().getServerOptimiser() == ServerOptimiser.ADAM
            && run.getLoss() != Loss.BCE_WITH_LOGITS,
        Settings.ALGORITHM,
        "Algorithm %s has its own optimiser and loss; leave out training.server-optimiser and"
            + " model.loss, or set algorithm to dpsgd.",
        NAME);
  }

  @Override
  public ServerStep server(RunDefinition run) {
    return new NormalisedSteps(run);
  }
}
