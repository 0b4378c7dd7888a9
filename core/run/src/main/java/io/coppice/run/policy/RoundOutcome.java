package io.coppice.run.policy;

import io.coppice.common.model.Mask;
import io.coppice.pruning.CostModel;
import io.coppice.run.TrainingPlan;

/**
 * A closed round, as the input of a mask decision. Vectors have one value per parameter, in layout
 * order. Do not change them.
 *
 * @param mask the round's mask
 * @param before the model before the round; pruned parameters have their last value
 * @param delta the mean of the updates; 0 for pruned parameters, and with exact sums
 * @param parameters the model after the round
 * @param upload sum of the agents' importance; null if the run needs none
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
