package io.coppice.engine;

import java.util.List;

/**
 * Multiplies the output of one branch by that of a gate, as in squeeze-and-excitation. The gate
 * yields one factor per value, or one per channel.
 */
final class GatedLayer extends BranchingLayer {

  private static final int VALUES = 0;
  private static final int FACTORS = 1;

  GatedLayer(FeatureMaps in, FeatureMaps out, List<LayerChain> branches) {
    super(in, out, branches);
  }

  @Override
  void join() {
    multiply(result(VALUES), out);
  }

  @Override
  void split(int branch, FeatureMaps gradient) {
    if (branch == VALUES) {
      multiply(outGradient(), gradient);
    } else {
      sumProducts(gradient);
    }
  }

  private void multiply(FeatureMaps from, FeatureMaps to) {
    FeatureMaps factors = result(FACTORS);
    for (int i = 0; i < from.shape().size(); i++) {
      int p = from.place(i);
      int f = factors.place(factor(i));
      int q = to.place(i);
      for (int n = 0; n < from.batch(); n++) {
        to.values()[q + n] = from.values()[p + n] * factors.values()[f + n];
      }
    }
  }

  /** A factor's gradient is a sum over all values that it scales. */
  private void sumProducts(FeatureMaps gradient) {
    FeatureMaps values = result(VALUES);
    FeatureMaps by = outGradient();
    gradient.clear();
    for (int i = 0; i < values.shape().size(); i++) {
      int p = values.place(i);
      int g = by.place(i);
      int q = gradient.place(factor(i));
      for (int n = 0; n < values.batch(); n++) {
        gradient.values()[q + n] += values.values()[p + n] * by.values()[g + n];
      }
    }
  }

  /** Index of the factor of a value. */
  private int factor(int value) {
    return result(FACTORS).shape().equals(out.shape()) ? value : value / out.shape().positions();
  }
}
