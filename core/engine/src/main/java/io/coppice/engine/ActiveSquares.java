package io.coppice.engine;

import io.coppice.engine.kernels.GradientTarget;

/** The squared gradients of a layer's active weights, summed over steps. */
final class ActiveSquares {

  /** Null if there were no steps. */
  private float[] sums;

  /** Adds the squares of a step. */
  void add(float[] gradient) {
    if (sums == null) {
      sums = new float[gradient.length];
    }
    for (int k = 0; k < sums.length; k++) {
      sums[k] += gradient[k] * gradient[k];
    }
  }

  void forget() {
    sums = null;
  }

  /**
   * Adds the sums to the target, and forgets them.
   *
   * @param indices of the active weights
   */
  void addTo(GradientTarget target, int offset, int[] indices) {
    if (sums == null) {
      return;
    }
    for (int k = 0; k < indices.length; k++) {
      target.add(offset + indices[k], sums[k]);
    }
    forget();
  }
}
