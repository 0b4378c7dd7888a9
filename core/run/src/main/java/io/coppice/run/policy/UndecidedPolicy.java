package io.coppice.run.policy;

import io.coppice.run.RunDefinition;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.TrainingRun;

/** A policy that never changes the mask. */
abstract class UndecidedPolicy implements MaskPolicy {

  @Override
  public DecisionSchedule schedule(TrainingRun run) {
    return new DecisionSchedule(0, 1, -1, DecisionUpload.NOTHING);
  }

  @Override
  public Decider begin(RunDefinition run) {
    return round -> {
      throw new IllegalStateException("Policy " + name() + " never decides a mask.");
    };
  }
}
