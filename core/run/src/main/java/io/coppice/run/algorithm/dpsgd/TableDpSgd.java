package io.coppice.run.algorithm.dpsgd;

import io.coppice.learning.training.ClippedGradientSum;
import io.coppice.protocol.RunDefinition;
import io.coppice.run.AgentData;
import io.coppice.run.Choice;
import io.coppice.run.ClientWork;
import io.coppice.run.Device;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.Problems;
import io.coppice.run.ServerStep;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.Loss;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.TrainingRun;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/**
 * DP-SGD for small networks on tables. Gradients are scaled in a way that keeps the predicted
 * probabilities calibrated ({@link ClippedGradientSum#byError}), and the server takes {@link
 * NormalisedSteps}. The last rounds may validate or calibrate the model instead of training it; see
 * {@link Measurement}.
 */
public final class TableDpSgd extends DpSgd {

  public static final String NAME = RunDefinition.TABLE_DP_SGD;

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
  public void check(TrainingPlan run, Problems problems) {
    super.check(run, problems);
    int measuring = run.definition().getRounds() - run.trainingRounds();
    if (measuring == 0) {
      return;
    }
    int free = maxMeasuringRounds(run);
    problems.expect(
        measuring <= free,
        Settings.VALIDATION_ROUNDS,
        "privacy.validation-rounds and privacy.calibration-rounds must be at most %d, because training and pruning come first.",
        free);
    problems.expect(
        canMeasure(run) && (!run.holdsOut() || run.dataKind().hasColumnNames()),
        Settings.VALIDATION_ROUNDS,
        "privacy.validation-rounds and privacy.calibration-rounds need a table and a built-in network; leave them out.");
    problems.expect(
        !calibratesIn(run, run.lastRound()) || run.dataSpec().target().isPresent(),
        Settings.CALIBRATION_ROUNDS,
        "privacy.calibration-rounds needs a number to predict; leave it out.");
  }

  /**
   * Whether a run may have calibration rounds. Validation rounds also need column names, by which
   * partners recognise their held-out rows.
   */
  public static boolean canMeasure(TrainingPlan run) {
    return isOf(run.definition())
        && ImportedNetwork.isBuiltIn(run.definition())
        && (run.dataKind().hasColumnNames() || run.dataKind().isOneRow())
        && run.layout().size() > BiasCorrection.STATE;
  }

  /**
   * How many of the last rounds may validate or calibrate. They must follow round 0 and the last
   * mask decision.
   */
  public static int maxMeasuringRounds(TrainingPlan run) {
    return run.lastRound() - (run.decisions().count() == 0 ? 0 : run.decisions().last());
  }

  static boolean validatesIn(TrainingPlan run, int round) {
    return run.lastRound() - round < run.definition().getPrivacy().getValidationRounds();
  }

  static boolean calibratesIn(TrainingPlan run, int round) {
    return run.lastRound() - round < run.definition().getPrivacy().getCalibrationRounds();
  }

  @Override
  public List<Integer> lastLengths(TrainingPlan run) {
    return Collections.nCopies(
        run.definition().getRounds() - run.trainingRounds(), Measurement.VALUES);
  }

  @Override
  public ClientWork client(TrainingPlan run, String agentId, AgentData data, Device device) {
    ClientWork training = super.client(run, agentId, data, device);
    return (model, turn) ->
        model.nextRound() < run.trainingRounds()
            ? training.compute(model, turn)
            : Optional.of(device.compute(() -> MeasuringWork.measure(run, model, data)));
  }

  @Override
  public ServerStep server(TrainingPlan run) {
    return new NormalisedSteps(run);
  }
}
