package io.coppice.run.policy;

import io.coppice.common.model.Mask;
import io.coppice.pruning.CostModel;
import io.coppice.run.TrainingPlan;

/**
 * What a policy knows about a finished round when it decides the next mask. Each array has one
 * value per parameter, in the order of the run's layout. Do not change the arrays.
 *
 * @param cost how many seconds each active weight adds to a round
 * @param mask the weights that were active during the round
 * @param before the model before the round; pruned weights keep their last value, or are 0 after a
 *     sparse start
 * @param delta the mean of the agents' updates. It is 0 for pruned weights, and all 0 if the
 *     algorithm sums statistics instead of updates
 * @param parameters the model after the round
 * @param upload the sum of the agents' importance (squared gradients); null if the policy's
 *     schedule asks for none
 */
@SuppressWarnings("ArrayRecordComponent") // the vectors of a model: handed over, never compared
public record RoundOutcome(
    TrainingPlan run,
    CostModel cost,
    int round,
    Mask mask,
    float[] before,
    float[] delta,
    float[] parameters,
    float[] upload) {}
