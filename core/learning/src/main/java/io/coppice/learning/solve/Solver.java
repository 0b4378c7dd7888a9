package io.coppice.learning.solve;

import io.coppice.common.model.Mask;
import io.coppice.data.Dataset;

/**
 * Sets weights of a network from sums over images, without a gradient. Sums of several data sets
 * add up to those of their union.
 */
public interface Solver {

  /** Number of sums. */
  int length();

  /**
   * The sums over some images.
   *
   * @param images as inputs of the network
   * @param parameters in layout order
   */
  double[] sums(Dataset images, float[] parameters, Mask mask);

  /**
   * The new parameters, with the same bits on every machine. Audits repeat this, so the result must
   * never change.
   *
   * @param before in layout order; not changed
   * @throws ArithmeticException if no images can have these sums
   */
  float[] solve(double[] sums, float[] before, Mask mask);
}
