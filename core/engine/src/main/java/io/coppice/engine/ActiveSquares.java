package io.coppice.engine;

import io.coppice.engine.kernels.GradientTarget;

/** Sums the squared gradients of a layer's active weights over the steps of SGD. */
final class ActiveSquares {

  /** One sum per active weight. Null until the first step. */
  private float[] sums;

  /** Adds the squares of one step's gradient, which has one value per active weight. */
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
   * Adds the sums to the target, and resets them.
   *
   * @param offset the index of the layer's first weight in the target
   * @param indices the index of each active weight among all weights of the layer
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
