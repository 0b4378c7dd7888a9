package io.coppice.run;

/**
 * How large the updates of a run may be. Norms are Euclidean.
 *
 * @param weight the largest weight that an update may have in the mean
 * @param harmlessNorm an update up to this norm is never rejected as an outlier
 * @param sensitivity the largest norm that one privacy unit, such as a person, adds to the sum;
 *     infinite if there is no such limit, which rules out differential privacy
 * @param perLearningRate whether both norms are multiplied by each round's learning rate
 */
public record UpdateLimits(
    long weight, double harmlessNorm, double sensitivity, boolean perLearningRate) {}
