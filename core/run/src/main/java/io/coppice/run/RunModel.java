package io.coppice.run;

import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.schemas.MaskPublished;

/**
 * The model after a round, under the mask that applies to the next round.
 *
 * @param round the round that produced the model. The initial model has the run's first round minus
 *     1
 * @param published the mask's record in the log
 * @param weights do not change their values
 */
public record RunModel(int round, MaskPublished published, Weights weights) {

  public Mask mask() {
    return weights.mask();
  }

  /** The round that starts from this model. */
  public int nextRound() {
    return round + 1;
  }

  public int maskVersion() {
    return published.getVersion();
  }
}
