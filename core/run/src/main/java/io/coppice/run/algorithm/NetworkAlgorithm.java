package io.coppice.run.algorithm;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.model.ParameterLayout;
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
 * Trains a network. By default, an update is a change of its active parameters, and the server's
 * optimiser follows their mean.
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
  }

  /** Noise protects against any scaling, and would not hide a refusal. */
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
