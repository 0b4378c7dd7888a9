package io.coppice.run.policy;

import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.pruning.CostModel;
import io.coppice.run.TrainingPlan;

/**
 * What a policy knows about a finished round when it decides the next mask. All models have the
 * mask of that round. Do not change their values.
 *
 * @param cost how many seconds each active weight adds to a round
 * @param before the model before the round
 * @param delta the mean of the agents' updates; all 0 if the algorithm sums statistics instead
 * @param after the model after the round
 * @param upload the sum of the agents' importance (squared gradients), for all parameters in layout
 *     order; null if the policy's schedule asks for none
 */
@SuppressWarnings("ArrayRecordComponent") // the vectors of a model: handed over, never compared
public record RoundOutcome(
    TrainingPlan run,
    CostModel cost,
    int round,
    Weights before,
    Weights delta,
    Weights after,
    float[] upload) {

  /** The weights that were active during the round. */
  public Mask mask() {
    return before.mask();
  }
}
