package io.coppice.run.algorithm.fedavg;

import io.coppice.run.AgentData;
import io.coppice.run.Choice;
import io.coppice.run.ClientWork;
import io.coppice.run.Device;
import io.coppice.run.Disclosure;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.Problems;
import io.coppice.run.RunDefinition;
import io.coppice.run.Setting;
import io.coppice.run.SettingType;
import io.coppice.run.UpdateLimits;
import io.coppice.run.algorithm.NetworkAlgorithm;
import io.coppice.run.policy.WidthPolicy;
import io.coppice.run.settings.DataSettings;
import io.coppice.run.settings.Settings;
import io.coppice.run.validation.RoundControl;
import io.coppice.run.validation.ValidationSums;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.PruningPolicy;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import java.util.List;

/**
 * Federated averaging for tables, with large but clipped steps. In each round, agents also sum the
 * model's errors on rows that they hold out. Those decide the width, the learning rate and the end.
 */
public final class TableFedAvg extends NetworkAlgorithm {

  /** Largest change of a parameter in a round / learning rate. Clipped gradients need little. */
  private static final double RANGE = 4;

  @Override
  public String name() {
    return RunDefinition.TABLE_ALGORITHM;
  }

  @Override
  public Disclosure disclosure() {
    return Disclosure.POOLED_SUMS;
  }

  @Override
  public List<Choice<?>> defaults() {
    return List.of(
        new Choice<>(Settings.NETWORK, RoundControl.NETWORK, "its width can change"),
        new Choice<>(
            Settings.POLICY, WidthPolicy.NAME, "validation decides how many neurons are needed"));
  }

  @Override
  public List<Setting<?>> dependentDefaults() {
    return List.of(
        Settings.LEARNING_RATE.otherwise(TableFedAvg::learningRate),
        Settings.LEARNING_RATE_DECAY.otherwise(_ -> 1.0), // it has a schedule of its own
        Settings.RANGE.otherwise(run -> RANGE * run.getTraining().getLearningRate()),
        Settings.WIDEST.otherwise(_ -> RoundControl.MAX_WIDTH),
        Settings.WIDTH.otherwise(run -> Math.min(64, run.getPruning().getMaxWidth())),
        Settings.BITS.otherwise(FedAvg::bits),
        Settings.IMPORTANCE_ENCODING.otherwise(
            run -> run.getPrivacy() == null ? TensorEncoding.FLOAT32 : TensorEncoding.INT64));
  }

  /** The largest learning rate that a private run allows for its batch. */
  private static double learningRate(TrainingRun run) {
    return Math.min(
        DataSettings.hasTarget(run) ? 0.1 : RoundControl.MAX_LEARNING_RATE,
        run.getTraining().getBatchSize() / 100.0);
  }

  @Override
  public void check(RunDefinition run, Problems problems) {
    super.check(run, problems);
    TrainingRun definition = run.definition();
    PruningPolicy pruning = definition.getPruning();
    problems.expect(
        ImportedNetwork.isBuiltIn(definition)
            && definition.getArchitecture().getNetwork().equals(RoundControl.NETWORK)
            && !run.dataSpec().columns().isEmpty(),
        Settings.NETWORK,
        "Algorithm %s needs a table and the network %s; use fedavg for others.",
        name(),
        RoundControl.NETWORK);
    problems.expect(
        List.of(WidthPolicy.NAME, RunDefinition.NO_PRUNING).contains(pruning.getPolicy())
            && definition.getInitialPruning() == null,
        Settings.POLICY,
        "Algorithm %s needs pruning.policy width or none, without pruning.initial; use fedavg for others.",
        name());
    problems.expect(
        pruning.getWidth() != null
            && pruning.getMaxWidth() != null
            && pruning.getWidth() <= pruning.getMaxWidth(),
        Settings.WIDTH,
        "pruning.width is %s; it must be at most %s to fit the budget.",
        pruning.getWidth(),
        pruning.getMaxWidth());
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
        run.fleetQuantile().isEmpty(),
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
  public int uploadValues(RunDefinition run) {
    return ValidationSums.LENGTH;
  }

  @Override
  public UpdateLimits limits(RunDefinition run, int round) {
    return new FedAvg().limits(run, round);
  }

  @Override
  public ClientWork client(RunDefinition run, String agentId, AgentData data, Device device) {
    return new TableWork(run, agentId, data, device);
  }
}
