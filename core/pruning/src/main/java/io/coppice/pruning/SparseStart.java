package io.coppice.pruning;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.random.SplitMix64;

/**
 * Prunes a network before it trains. All arrays hold every parameter in layout order, with 0 for
 * pruned weights. Each machine gets the same bits.
 */
public final class SparseStart {

  private SparseStart() {}

  /**
   * Returns a copy with only the largest weights, by their {@link Lamp} scores.
   *
   * @param density the share of the prunable weights that stays, in (0, 1]
   */
  public static float[] pruned(ParameterLayout layout, float[] dense, double density) {
    Mask active = Mask.ofNonZero(layout, dense);
    float[] sparse = dense.clone();
    // A layer that starts with zeros gets tiny random values, or only its last rows would stay.
    SplitMix64 random = new SplitMix64(0);
    for (ParameterTensor weight : layout.prunable()) {
      if (squares(dense, weight.offset(), weight.size()) == 0) {
        for (int i = weight.offset(); i < weight.end(); i++) {
          sparse[i] = (float) (Growth.ACTIVE_ZERO * (1 + random.nextDouble()));
        }
      }
    }
    Lamp.prune(active, sparse, density).zeroPruned(sparse);
    return sparse;
  }

  /**
   * Like {@link #pruned}, for untrained weights. Each neuron's weights are scaled back to their
   * former norm, because the signal would otherwise die out. Batch normalisation prevents that, so
   * a network that has any is not rescaled.
   */
  public static float[] rescaled(ParameterLayout layout, float[] dense, double density) {
    float[] sparse = pruned(layout, dense, density);
    if (!layout.tensors().stream().allMatch(tensor -> tensor.role().learned())) {
      return sparse;
    }
    for (ParameterTensor weight : layout.prunable()) {
      int inputs = weight.size() / weight.shape().getFirst();
      for (int row = weight.offset(); row < weight.end(); row += inputs) {
        double before = squares(dense, row, inputs);
        double after = squares(sparse, row, inputs);
        double factor = before > 0 && after > 0 ? Math.sqrt(before / after) : 1;
        for (int i = row; i < row + inputs; i++) {
          sparse[i] = (float) (sparse[i] * factor);
        }
      }
    }
    return sparse;
  }

  private static double squares(float[] values, int from, int length) {
    double sum = 0;
    for (int i = from; i < from + length; i++) {
      sum += (double) values[i] * values[i];
    }
    return sum;
  }
}
