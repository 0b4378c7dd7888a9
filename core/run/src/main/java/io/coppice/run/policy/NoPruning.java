package io.coppice.run.policy;

import io.coppice.protocol.RunDefinition;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.Setting;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.TrainingRun;
import java.util.List;

/** The policy {@code none}: the mask never changes, so the run is plain federated averaging. */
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
    if (run.startsSparse()) {
      return "The network starts sparse, and keeps that mask.";
    }
    return run.continuesFrom().isPresent() || ImportedNetwork.density(run.definition()) < 1
        ? "Nothing more is pruned."
        : "The network is not pruned.";
  }

  /** A sparse start gives a fixed sparse mask, the rival of {@link Probing}. */
  @Override
  public List<Setting<?>> settings() {
    return List.of(Settings.START_DENSITY);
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
