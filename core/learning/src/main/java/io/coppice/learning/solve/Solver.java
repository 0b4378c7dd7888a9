package io.coppice.learning.solve;

import io.coppice.common.model.Mask;
import io.coppice.data.Dataset;

/**
 * Computes weights of a network from sums over images, without gradients. The sums of several data
 * sets add up to those of their union, so partners can aggregate them.
 */
public interface Solver {

  /** The length of the vector that {@link #sums} returns. */
  int length();

  /**
   * The sums over some images.
   *
   * @param images preprocessed for the network
   * @param parameters in layout order
   */
  double[] sums(Dataset images, float[] parameters, Mask mask);

  /**
   * Computes new parameters from the statistics of all partners' images. Auditors repeat this and
   * compare the bits, so the result must be the same on every machine.
   *
   * @param sums the total of the vectors that {@link #sums} has returned at each partner
   * @param before all parameters as one flat vector, tensor after tensor; not changed
   * @throws ArithmeticException if no images can have these sums
   */
  float[] solve(double[] sums, float[] before, Mask mask);
}
