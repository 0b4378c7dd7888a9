package io.coppice.engine;

import io.coppice.engine.kernels.GradientTarget;
import java.util.Arrays;
import java.util.function.Consumer;
import java.util.function.IntUnaryOperator;

/**
 * The gradient of all weights of a convolution, active or not, and its sum over the steps of a
 * round.
 */
final class AllWeightGradients {

  private final float[] gradients;

  /** Sums over the steps since {@link #forget}; null if there were none. */
  private float[] sums;

  private final Consumer<float[]> computation;
  private final IntUnaryOperator places;

  /**
   * @param size number of gradients, with any gaps that the computation needs
   * @param computation writes the gradients of a step into zeros
   * @param places the index of a weight's gradient
   */
  AllWeightGradients(int size, Consumer<float[]> computation, IntUnaryOperator places) {
    this.gradients = new float[size];
    this.computation = computation;
    this.places = places;
  }

  /**
   * Computes the gradient of a step.
   *
   * @param sum whether to add it to the sums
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

  /** The gradients of some weights in the last step. */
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
