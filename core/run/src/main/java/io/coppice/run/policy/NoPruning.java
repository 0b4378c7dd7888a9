package io.coppice.run.policy;

import io.coppice.engine.model.Mask;
import io.coppice.run.RunDefinition;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.TrainingRun;

/** Federated averaging (FedAvg): the mask never changes. */
public final class NoPruning implements MaskPolicy {

  /** A steered run keeps its width, but validation still decides its learning rate and its end. */
  private static final MaskPolicy WIDTH_POLICY = new WidthPolicy();

  @Override
  public String name() {
    return RunDefinition.NO_PRUNING;
  }

  @Override
  public String summary() {
    return "federated averaging (FedAvg), nothing is pruned";
  }

  @Override
  public DecisionSchedule schedule(TrainingRun run) {
    return RunDefinition.usesValidation(run)
        ? WIDTH_POLICY.schedule(run)
        : new DecisionSchedule(0, 1, -1, DecisionUpload.NOTHING);
  }

  @Override
  public int lastPruning(TrainingRun run) {
    return -1;
  }

  @Override
  public Mask initialMask(RunDefinition run, float[] parameters) {
    return run.usesValidation()
        ? WIDTH_POLICY.initialMask(run, parameters)
        : MaskPolicy.super.initialMask(run, parameters);
  }

  @Override
  public Decider begin(RunDefinition run) {
    if (run.usesValidation()) {
      return WIDTH_POLICY.begin(run);
    }
    return _ -> {
      throw new IllegalStateException("Policy none never decides a mask.");
    };
  }
}
