package io.coppice.engine;

import io.coppice.engine.kernels.GradientTarget;
import java.util.Arrays;
import java.util.function.Consumer;
import java.util.function.IntUnaryOperator;

/**
 * Computes the gradient of all weights of a convolution, including the pruned ones, and sums it
 * over the steps of a round.
 */
final class AllWeightGradients {

  private final float[] gradients;

  /** Sums over the steps since {@link #forget}; null if there were none. */
  private float[] sums;

  private final Consumer<float[]> computation;
  private final IntUnaryOperator places;

  /**
   * @param size the length of the gradient array, including any gaps that the computation needs
   * @param computation writes one step's gradients into an array that has been zeroed
   * @param places maps a weight's row-major index to the index of its gradient in that array
   */
  AllWeightGradients(int size, Consumer<float[]> computation, IntUnaryOperator places) {
    this.gradients = new float[size];
    this.computation = computation;
    this.places = places;
  }

  /**
   * Computes the gradient of the current step.
   *
   * @param sum whether to also add it to the sums over all steps
   */
  void compute(boolean sum) {
    Arrays.fill(gradients, 0f);
    computation.accept(gradients);
    if (sum) {
      if (sums == null) {
        sums = new float[gradients.length];
      }
      Cores.splitArray(
          sums.length,
          (from, to) -> {
            for (int i = from; i < to; i++) {
              sums[i] += gradients[i];
            }
          });
    }
  }

  /** Copies the last step's gradients of the given weights into the target. */
  void gather(int[] weights, float[] target) {
    Cores.splitArray(
        weights.length,
        (from, to) -> {
          for (int k = from; k < to; k++) {
            target[k] = gradients[places.applyAsInt(weights[k])];
          }
        });
  }

  void forget() {
    sums = null;
  }

  /** Adds every weight's sum to the target, and forgets the sums. */
  void addTo(GradientTarget target, int offset, int weights) {
    if (sums == null) {
      return;
    }
    Cores.splitArray(
        weights,
        (from, to) -> {
          for (int w = from; w < to; w++) {
            target.add(offset + w, sums[places.applyAsInt(w)]);
          }
        });
    forget();
  }
}
