package io.coppice.pruning;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.illegal;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/**
 * Prunes once, before the actual training (SNIP, Lee et al., ICLR 2019), as in {@code
 * bases/fl/simulation/snip.py} of PruneFL's authors. A weight's score is {@code |weight x
 * gradient|}. The gradient is the average increment of one round of ordinary training, divided by
 * the learning rate.
 *
 * <p>The threshold is the {@code trunc(density x weights)}-th largest score of all layers together,
 * counted from 0. Weights that reach it stay, so there is at least one more than the truncated
 * share. If too few weights have a gradient, the threshold is 0 and nothing is pruned. A layer may
 * lose all its weights.
 */
public final class Snip {

  private Snip() {}

  /**
   * Decides the mask.
   *
   * @param before the model before the round, all parameters in layout order
   * @param delta what the round added to it
   * @param learningRate of that round, above 0
   * @param density in (0, 1)
   * @throws IllegalArgumentException if the density is out of range, a score is NaN, or the lengths
   *     do not fit the layout
   */
  public static Mask decide(
      ParameterLayout layout, float[] before, float[] delta, double learningRate, double density) {
    checkArgument(
        density > 0 && density < 1, "SNIP needs a density above 0 and below 1, not %s.", density);
    SmallestWeights.checkLength("parameters", before, layout);
    SmallestWeights.checkLength("increments", delta, layout);
    int[] scores = new int[layout.prunableSize()];
    int next = 0;
    for (ParameterTensor weight : layout.prunable()) {
      for (int i = weight.offset(); i < weight.end(); i++) {
        float score = sensitivity(before[i], delta[i], learningRate);
        if (Float.isNaN(score)) {
          throw illegal(
              "The sensitivity of weight %d of layer %s is NaN, so it cannot be compared.",
              i - weight.offset(), weight.layer());
        }
        scores[next++] = Float.floatToRawIntBits(score);
      }
    }
    int rank = scores.length - 1 - (int) (density * scores.length);
    float threshold = RadixSelect.select(scores, Math.max(rank, 0));
    List<BitSet> layers = new ArrayList<>();
    for (ParameterTensor weight : layout.prunable()) {
      BitSet bits = new BitSet(weight.size());
      for (int i = weight.offset(); i < weight.end(); i++) {
        bits.set(i - weight.offset(), sensitivity(before[i], delta[i], learningRate) >= threshold);
      }
      layers.add(bits);
    }
    return Mask.of(layout, layers);
  }

  private static float sensitivity(float weight, float delta, double learningRate) {
    return (float) Math.abs((double) weight * delta / learningRate);
  }
}
