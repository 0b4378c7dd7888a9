package io.coppice.run.algorithm;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.model.ParameterLayout;
import io.coppice.engine.Network;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.protocol.RefusedException;
import io.coppice.run.AgentData;
import io.coppice.run.Algorithm;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.Problems;
import io.coppice.run.ServerStep;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.TrainingRun;
import java.util.Optional;
import java.util.function.IntConsumer;

/**
 * The base of algorithms that train a network. By default, an update is the change of the active
 * parameters, and the server optimiser turns the mean update into a step.
 */
public abstract class NetworkAlgorithm implements Algorithm {

  @Override
  public final boolean trainsNetwork() {
    return true;
  }

  @Override
  public ParameterLayout layout(TrainingRun run) {
    if (!ImportedNetwork.isBuiltIn(run)) {
      return ImportedNetwork.layout(run.getModel());
    }
    ParameterLayout layout = TrainingPlan.architecture(run).layout();
    checkArgument(
        run.getModel() == null || layout.equals(ImportedNetwork.layout(run.getModel())),
        "The network differs from that of the earlier run; start without --from.");
    return layout;
  }

  @Override
  public float[] initialState(TrainingPlan run) {
    return InitialParameters.of(run.architecture(), run.definition().getSeed());
  }

  @Override
  public void check(TrainingPlan run, Problems problems) {
    problems.expect(
        !run.hasExactSums(),
        Settings.AGGREGATE_ENCODING,
        "Algorithm %s needs means, not int64; leave the encodings out.",
        name());
    problems.expect(
        run.definition().getTraining().getMaxGradientNorm() == Network.UNCLIPPED
            || (run.hasLayers() && !run.hasDifferentialPrivacy()),
        Settings.MAX_GRADIENT_NORM,
        "training.max-gradient-norm has no effect with an .npz model or privacy.epsilon; leave it out.");
  }

  /**
   * Also refuses badly scaled data in a private run without differential privacy. With it, any
   * scaling is safe, and a refusal would itself reveal something about the data.
   */
  @Override
  public AgentData prepare(TrainingPlan run, AgentData data, IntConsumer checkPeople) {
    AgentData fitted = Algorithm.super.prepare(run, data, checkPeople);
    Optional<String> fault =
        run.isPrivate() && !run.hasDifferentialPrivacy()
            ? DisclosureLimits.scalingFault(fitted.train(), run.definition())
            : Optional.empty();
    if (fault.isPresent()) {
      throw new RefusedException(AbsenceReason.DATA, fault.get());
    }
    return fitted;
  }

  @Override
  public ServerStep server(TrainingPlan run) {
    return new Optimiser(run);
  }
}
