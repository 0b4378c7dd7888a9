package io.coppice.run.policy;

import io.coppice.protocol.RunDefinition;
import io.coppice.run.Setting;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.TrainingRun;
import java.util.List;

/** Federated averaging (FedAvg): the mask never changes. */
public final class NoPruning implements MaskPolicy {

  @Override
  public String name() {
    return RunDefinition.NO_PRUNING;
  }

  @Override
  public String summary() {
    return "federated averaging (FedAvg), nothing is pruned";
  }

  @Override
  public String describe(TrainingPlan run) {
    return run.continuesFrom().isPresent()
        ? "Nothing more is pruned."
        : "The network is not pruned.";
  }

  /** Here that stage only trains, so that FedAvg can have PruneFL's warm start. */
  @Override
  public List<Setting<?>> settings() {
    return List.of(Settings.INITIAL_PRUNING);
  }

  @Override
  public DecisionSchedule schedule(TrainingRun run) {
    return new DecisionSchedule(0, 1, -1, DecisionUpload.NOTHING);
  }

  @Override
  public Decider begin(TrainingPlan run) {
    return _ -> {
      throw new IllegalStateException("Policy none never decides a mask.");
    };
  }
}
