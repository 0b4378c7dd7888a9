package io.coppice.learning.training;

import io.coppice.common.model.Mask;

/**
 * The result of an agent's local training.
 *
 * @param activeDelta parameters after training minus the model, for the active parameters in layout
 *     order
 * @param meanLoss mean training loss over the steps; not finite if training diverged
 * @param steps that were trained
 */
@SuppressWarnings("ArrayRecordComponent") // the vector of a model: handed over, never compared
public record LocalUpdate(float[] activeDelta, double meanLoss, int steps) {

  /**
   * Adds decoupled weight decay (Loshchilov and Hutter, 2019), once for all steps. Biases and
   * normalisations do not decay.
   *
   * @param model that training started from, in layout order
   * @param share of each weight that is subtracted
   */
  public LocalUpdate decayed(float[] model, Mask mask, double share) {
    if (share == 0) {
      return this;
    }
    float[] weights = new float[model.length];
    mask.layout().tensors().stream()
        .filter(tensor -> tensor.shape().size() > 1)
        .forEach(t -> System.arraycopy(model, t.offset(), weights, t.offset(), t.size()));
    float[] delta = mask.gather(weights);
    for (int i = 0; i < delta.length; i++) {
      delta[i] = activeDelta[i] - (float) share * delta[i];
    }
    return new LocalUpdate(delta, meanLoss, steps);
  }
}
