package io.coppice.pruning;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.engine.model.Mask;
import io.coppice.engine.model.ParameterLayout;
import io.coppice.engine.model.ParameterTensor;
import java.util.BitSet;

/**
 * Reduces the importance that an agent sends: of the pruned weights, only the largest values stay.
 */
/*
 * A decision sums the importance of active weights, so all of that stays. It compares pruned
 * weights with its average, so only large values matter, in whatever layer they are. The rest
 * counts as zero. A weight's sum over the agents is therefore never too large: a few weights less
 * may grow, but none wrongly.
 */
public final class LargestImportance {

  private LargestImportance() {}

  /**
   * Keeps the importance of the {@code trunc(share x pruned weights)} largest pruned weights, and
   * sets that of the others to zero. Ties go to the earlier in layout order.
   *
   * @param mask the mask of the round
   * @param importance of all parameters, in layout order; changed in place. Not negative; NaN is
   *     larger than any number
   * @param share in [0, 1]
   * @throws IllegalArgumentException if the share is out of range or the length does not fit the
   *     layout
   */
  public static void keep(Mask mask, float[] importance, double share) {
    ParameterLayout layout = mask.layout();
    MagnitudePruning.checkLength("importance values", importance, layout);
    checkArgument(
        share >= 0 && share <= 1, "The share to prune must be from 0 to 1, not %s.", share);
    int pruned = layout.prunableSize() - mask.kept();
    int kept = (int) (share * pruned);
    if (kept == pruned) {
      return;
    }
    int[] bits = new int[pruned];
    int next = 0;
    for (int l = 0; l < layout.prunable().size(); l++) {
      BitWalk walk = walk(mask, l);
      int offset = layout.prunable().get(l).offset();
      while (walk.next()) {
        int count = walk.fill();
        for (int j = 0; j < count; j++) {
          bits[next++] = bits(importance[offset + walk.indices()[j]]);
        }
      }
    }
    RadixSelect.Largest largest = RadixSelect.Largest.of(bits, kept);
    int ties = largest.ties();
    for (int l = 0; l < layout.prunable().size(); l++) {
      BitWalk walk = walk(mask, l);
      int offset = layout.prunable().get(l).offset();
      while (walk.next()) {
        int count = walk.fill();
        for (int j = 0; j < count; j++) {
          int i = offset + walk.indices()[j];
          int value = bits(importance[i]);
          if (value < largest.least() || (value == largest.least() && ties-- <= 0)) {
            importance[i] = 0;
          }
        }
      }
    }
  }

  private static BitWalk walk(Mask mask, int layer) {
    ParameterTensor weight = mask.layout().prunable().get(layer);
    BitSet active = mask.bits(layer);
    return BitWalk.overClear(active, weight.size());
  }

  /** The bits of an importance. Minus zero counts as zero. */
  private static int bits(float importance) {
    return Float.floatToRawIntBits(importance + 0f);
  }
}
