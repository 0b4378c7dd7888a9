package io.coppice.pruning;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.illegal;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.OptionalDouble;

/**
 * Decides which weights are active next: the mask with the most importance per second (PruneFL).
 *
 * <p>The smallest active weights of each layer ({@link SmallestWeights}) and the pruned weights are
 * the candidates. They are taken in the order of their importance per second, as long as the next
 * one's is strictly above the ratio of all that is kept: {@code (sum of importance) / (seconds of a
 * round)}. Biases and other tensors that cannot be pruned have importance but cost nothing. Running
 * statistics have neither.
 */
public final class PruneFlDecision {

  /** Why a decision took no further candidate. */
  public enum StopReason {
    /** The next candidate would not have raised the importance per second. */
    THRESHOLD,
    /** The density limit was reached. */
    MAX_DENSITY,
    /** There was no candidate left. */
    EXHAUSTED
  }

  /**
   * A new mask, and how it was decided.
   *
   * @param numeratorStart importance without the smallest weights
   * @param denominatorStart seconds of a round without the smallest weights
   * @param objectiveBefore importance per second of the old mask
   * @param objectiveAfter importance per second of the new mask
   * @param removed weights that are no longer active, one entry per prunable layer
   * @param regrown weights that were pruned and are active now, one entry per prunable layer
   * @param stopReason why growth ended
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  public record Result(
      Mask mask,
      double numeratorStart,
      double denominatorStart,
      double objectiveBefore,
      double objectiveAfter,
      int[] removed,
      int[] regrown,
      StopReason stopReason) {}

  private PruneFlDecision() {}

  /**
   * Decides a new mask. Sums are in double and in a fixed order, and ties go to the lower layer,
   * then to the lower row-major index. So the same input gives the same mask on every machine. The
   * unit of the importance does not matter.
   *
   * @param model the current model; a layer without active weights may grow again
   * @param importance of all parameters, in layout order; finite and at least 0
   * @param cost each layer's seconds per weight are above 0
   * @param decrease fraction of each layer's active weights to remove first, in [0, 1)
   * @param maxDensity in [0, 1]. Growth stops above this density, so one weight more may be active.
   *     Does not remove weights
   * @throws IllegalArgumentException if an argument is out of range, or the sizes do not match
   */
  public static Result decide(
      Weights model,
      float[] importance,
      CostModel cost,
      double decrease,
      OptionalDouble maxDensity) {
    Mask mask = model.mask();
    ParameterLayout layout = mask.layout();
    SmallestWeights.checkFraction(decrease);
    SmallestWeights.checkLength("importance values", importance, layout);
    checkImportance(importance, layout);
    cost.checkFits(layout);
    long limit = limit(maxDensity, layout);

    float[] parameters = model.dense();
    List<BitSet> before = new ArrayList<>();
    List<BitSet> keep = new ArrayList<>();
    for (int l = 0; l < layout.prunable().size(); l++) {
      before.add(mask.bits(l));
      keep.add(
          SmallestWeights.largest(layout.prunable().get(l), before.get(l), parameters, decrease));
    }
    double numerator = importanceOf(keep, importance, layout);
    double denominator = seconds(keep, cost);
    MaskGrowth growth =
        new MaskGrowth(keep, layout.prunable(), importance, cost, numerator, denominator);
    StopReason stopReason = growth.run(limit);
    Mask after = Mask.of(layout, keep);
    return new Result(
        after,
        numerator,
        denominator,
        importanceOf(before, importance, layout) / seconds(before, cost),
        growth.ratio(),
        mask.grownSince(after),
        after.grownSince(mask),
        stopReason);
  }

  /** The number of active weights above which growth stops. */
  private static long limit(OptionalDouble maxDensity, ParameterLayout layout) {
    if (maxDensity.isEmpty()) {
      return Long.MAX_VALUE;
    }
    double density = maxDensity.getAsDouble();
    checkArgument(
        density >= 0 && density <= 1, "The maximum density must be from 0 to 1, not %s.", density);
    return (long) (layout.prunableSize() * density);
  }

  /** Importance of some weights of each prunable layer, and of everything else that is learned. */
  private static double importanceOf(
      List<BitSet> weights, float[] importance, ParameterLayout layout) {
    double total = 0;
    int layer = 0;
    for (ParameterTensor tensor : layout.tensors()) {
      double sum = 0;
      if (tensor.prunable()) {
        BitWalk walk = BitWalk.overSet(weights.get(layer++), tensor.size());
        while (walk.next()) {
          int count = walk.fill();
          for (int j = 0; j < count; j++) {
            sum += importance[tensor.offset() + walk.indices()[j]];
          }
        }
      } else if (tensor.role().learned()) {
        for (int i = tensor.offset(); i < tensor.end(); i++) {
          sum += importance[i];
        }
      }
      total += sum;
    }
    return total;
  }

  private static double seconds(List<BitSet> weights, CostModel cost) {
    double seconds = cost.roundSeconds(weights.stream().mapToInt(BitSet::cardinality).toArray());
    checkArgument(seconds > 0, "Cost model %s: the fixed seconds must be above 0.", cost.name());
    return seconds;
  }

  private static void checkImportance(float[] importance, ParameterLayout layout) {
    // The bits of a finite, non-negative float are between 0 and those of the largest one.
    int largest = Float.floatToRawIntBits(Float.MAX_VALUE);
    int signs = 0;
    for (float value : importance) {
      int bits = Float.floatToRawIntBits(value);
      signs |= bits | largest - bits;
    }
    if (signs >= 0) {
      return;
    }
    for (ParameterTensor tensor : layout.tensors()) {
      for (int i = tensor.offset(); i < tensor.end(); i++) {
        if (!(importance[i] >= 0 && importance[i] < Float.POSITIVE_INFINITY)) {
          throw illegal(
              "The importance of value %d of layer %s is %s; it must be finite and at least 0.",
              i - tensor.offset(), tensor.layer(), importance[i]);
        }
      }
    }
  }
}
