package io.coppice.learning.solve;

import io.coppice.common.model.Weights;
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
   */
  double[] sums(Dataset images, Weights model);

  /**
   * Computes new parameters from the statistics of all partners' images. Auditors repeat this and
   * compare the bits, so the result must be the same on every machine.
   *
   * @param sums the total of the vectors that {@link #sums} has returned at each partner
   * @return a model under the mask of {@code before}
   * @throws ArithmeticException if no images can have these sums
   */
  Weights solve(double[] sums, Weights before);
}
