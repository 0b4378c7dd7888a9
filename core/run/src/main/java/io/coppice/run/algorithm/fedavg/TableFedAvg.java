package io.coppice.run.algorithm.fedavg;

import io.coppice.engine.nn.Architecture;
import io.coppice.learning.training.LocalTrainer;
import io.coppice.run.AgentData;
import io.coppice.run.Choice;
import io.coppice.run.ClientWork;
import io.coppice.run.Device;
import io.coppice.run.Disclosure;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.Problems;
import io.coppice.run.Setting;
import io.coppice.run.SettingType;
import io.coppice.run.TrainingPlan;
import io.coppice.run.UpdateLimits;
import io.coppice.run.algorithm.NetworkAlgorithm;
import io.coppice.run.settings.DataSettings;
import io.coppice.run.settings.Settings;
import io.coppice.run.validation.ValidationSums;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import java.util.List;

/**
 * Federated averaging for tables, with a high learning rate and clipped gradients. In each round,
 * agents also report the model's error on rows that they do not train on. The sums of these errors
 * decide which round's model is the result.
 */
public final class TableFedAvg extends NetworkAlgorithm {

  /**
   * The default of {@code privacy.range}, as a multiple of the learning rate. That range is the
   * largest change of a parameter that a private update can encode. It can be small, because
   * gradients are clipped.
   */
  private static final double RANGE = 4;

  /** The largest default learning rate. */
  public static final double MAX_LEARNING_RATE = 0.5;

  @Override
  public String name() {
    return TrainingPlan.TABLE_ALGORITHM;
  }

  @Override
  public Disclosure disclosure() {
    return Disclosure.POOLED_SUMS;
  }

  @Override
  public List<Choice<?>> defaults() {
    return List.of(new Choice<>(Settings.NETWORK, Architecture.TABULAR, "the data are a table"));
  }

  @Override
  public List<Setting<?>> dependentDefaults() {
    return List.of(
        Settings.LEARNING_RATE.otherwise(TableFedAvg::learningRate),
        Settings.LEARNING_RATE_DECAY.otherwise(_ -> 1.0), // it has a schedule of its own
        Settings.MAX_GRADIENT_NORM.otherwise(_ -> LocalTrainer.DEFAULT_MAX_NORM),
        Settings.RANGE.otherwise(run -> RANGE * run.getTraining().getLearningRate()),
        Settings.BITS.otherwise(FedAvg::bits),
        Settings.IMPORTANCE_ENCODING.otherwise(
            run -> run.getPrivacy() == null ? TensorEncoding.FLOAT32 : TensorEncoding.INT64));
  }

  /**
   * The default learning rate: the largest that {@link SumRules} allows for the batch size, up to a
   * cap that is lower for regression.
   */
  private static double learningRate(TrainingRun run) {
    return Math.min(
        DataSettings.hasTarget(run) ? 0.1 : MAX_LEARNING_RATE,
        run.getTraining().getBatchSize() / 100.0);
  }

  @Override
  public void check(TrainingPlan run, Problems problems) {
    super.check(run, problems);
    TrainingRun definition = run.definition();

    problems.expect(
        ImportedNetwork.isBuiltIn(definition)
            && definition.getArchitecture().getNetwork().equals(Architecture.TABULAR)
            && run.dataKind().hasColumnNames(),
        Settings.NETWORK,
        "Algorithm %s needs a table and the network %s; use fedavg for others.",
        name(),
        Architecture.TABULAR);
    problems.expect(
        definition.getEvaluation().getMode() == EvaluationMode.CENTRAL,
        Settings.EVALUATION_MODE,
        "With algorithm %s, the agents validate already; leave evaluation.mode out, or set algorithm=fedavg.",
        name());
    problems.expect(
        definition.getParticipation().getParticipants() == null,
        Settings.PARTICIPANTS,
        "Algorithm %s compares the validation of all agents from round to round; leave agents.participants out, or set algorithm=fedavg.",
        name());
    problems.expect(
        run.fleetQuantile().isEmpty() || !run.prunesNothing(),
        Settings.COST,
        "Algorithm %s does not use measured costs; leave cost out, or use --pruning prunefl.",
        name());
    ServerOptimiser optimiser = definition.getTraining().getServerOptimiser();
    problems.expect(
        optimiser == ServerOptimiser.PLAIN,
        Settings.SERVER_OPTIMISER,
        "Algorithm %s needs training.server-optimiser plain; for %s, set algorithm=fedavg.",
        name(),
        SettingType.word(optimiser));
    problems.expect(
        List.of(TensorEncoding.FLOAT32, TensorEncoding.INT64)
            .contains(run.encoding(ShardKind.IMPORTANCE)),
        Settings.IMPORTANCE_ENCODING,
        "Algorithm %s needs exact validation sums; leave encoding.importance out.",
        name());
  }

  @Override
  public void refuse(TrainingRun run, Problems problems) {
    SumRules.check(run, problems);
  }

  @Override
  public int validationValues() {
    return ValidationSums.LENGTH;
  }

  @Override
  public UpdateLimits limits(TrainingPlan run) {
    return new FedAvg().limits(run);
  }

  @Override
  public ClientWork client(TrainingPlan run, String agentId, AgentData data, Device device) {
    return new TableWork(run, agentId, data, device);
  }
}
