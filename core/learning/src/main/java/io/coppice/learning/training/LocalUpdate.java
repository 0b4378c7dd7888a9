package io.coppice.learning.training;

/**
 * The result of an agent's local training.
 *
 * @param activeDelta parameters after training minus the model, for the active parameters in layout
 *     order
 * @param meanLoss mean training loss over the steps; not finite if training diverged
 * @param steps that were trained
 */
@SuppressWarnings("ArrayRecordComponent") // the vector of a model: handed over, never compared
public record LocalUpdate(float[] activeDelta, double meanLoss, int steps) {}
