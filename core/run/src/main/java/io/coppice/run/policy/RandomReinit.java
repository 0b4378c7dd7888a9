package io.coppice.run.policy;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.schemas.TrainingRun;

/** The baseline for {@link Reinit}: the final mask of another run, with new random weights. */
public final class RandomReinit extends FixedMask {

  @Override
  public String name() {
    return "random-reinit";
  }

  @Override
  public String summary() {
    return "the final mask of another run, from new random weights";
  }

  @Override
  public Inheritance inherits() {
    return Inheritance.MASK_NEW_WEIGHTS;
  }

  @Override
  public void check(TrainingRun run) {
    super.check(run);
    checkArgument(
        run.getModel() == null,
        "Policy random-reinit cannot draw the weights of a network from a file.");
    checkArgument(
        run.getInitialSeed() != null,
        "Policy random-reinit needs a seed; 'coppice compare' sets it.");
  }
}
