package io.coppice.pruning;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import java.util.BitSet;

/**
 * Removes the smallest active weights of a layer, as the first step of a {@link PruneFlDecision}.
 *
 * <p>{@code r = trunc(n x fraction)} of a layer's n active weights are offered for removal. Weights
 * strictly below the r-th smallest magnitude, counted from 0, are removed. Ties with it stay, so
 * fewer than r may go.
 */
public final class SmallestWeights {

  private SmallestWeights() {}

  /**
   * The active weights of one layer that stay.
   *
   * @param active bit i for the i-th weight in row-major order; may be empty
   * @param parameters all parameters, in layout order; pruned ones are ignored
   * @param fraction of the active weights that is offered for removal, in [0, 1)
   * @throws IllegalArgumentException if an active weight is NaN
   */
  public static BitSet largest(
      ParameterTensor weight, BitSet active, float[] parameters, double fraction) {
    int[] magnitudes = magnitudes(weight, active, parameters);
    int offered = (int) (magnitudes.length * fraction);
    if (offered == 0) {
      return (BitSet) active.clone();
    }
    float threshold = RadixSelect.select(magnitudes, offered);
    long[] largest = new long[(weight.size() + Long.SIZE - 1) / Long.SIZE];
    BitWalk walk = BitWalk.overSet(active, weight.size());
    for (int w = 0; walk.next(); w++) {
      int count = walk.fill();
      for (int j = 0; j < count; j++) {
        int i = walk.indices()[j];
        long stays = Math.abs(parameters[weight.offset() + i]) < threshold ? 0 : 1;
        largest[w] |= stays << i;
      }
    }
    return BitSet.valueOf(largest);
  }

  private static int[] magnitudes(ParameterTensor weight, BitSet active, float[] parameters) {
    int[] magnitudes = new int[active.cardinality()];
    int next = 0;
    BitWalk walk = BitWalk.overSet(active, weight.size());
    while (walk.next()) {
      int count = walk.fill();
      for (int j = 0; j < count; j++) {
        int i = walk.indices()[j];
        float magnitude = Math.abs(parameters[weight.offset() + i]);
        if (Float.isNaN(magnitude)) {
          throw new IllegalArgumentException(
              "Weight " + i + " of layer " + weight.layer() + " is NaN, so it has no magnitude.");
        }
        magnitudes[next++] = Float.floatToRawIntBits(magnitude);
      }
    }
    return magnitudes;
  }

  static void checkDensity(double density) {
    checkArgument(
        density > 0 && density <= 1, "A density must be above 0 and at most 1, not %s.", density);
  }

  static void checkFraction(double fraction) {
    checkArgument(
        fraction >= 0 && fraction < 1,
        "The fraction to remove must be from 0 to below 1, not %s.",
        fraction);
  }

  static void checkLength(String what, float[] values, ParameterLayout layout) {
    checkArgument(
        values.length == layout.size(),
        "The model has %d parameters, but there are %d %s.",
        layout.size(),
        values.length,
        what);
  }
}
