package io.coppice.run.policy;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.schemas.TrainingRun;

/** Trains with the final mask of another run. Subclasses differ in the initial weights. */
abstract class FixedMask extends UndecidedPolicy {

  @Override
  public void check(TrainingRun run) {
    PolicyChecks.noInitialPruning(this, run);
    checkArgument(
        run.getStart() != null,
        "Policy %s needs the mask of a finished run; 'coppice compare' sets it.",
        name());
  }
}
