package io.coppice.learning.training;

import static io.coppice.common.Preconditions.checkArgument;

import java.util.Arrays;

/**
 * A sum of complete binary decision trees on the inputs of a network. It gives one logit per class,
 * or one scaled number.
 *
 * <p>Each tree has {@link #SLOTS} entries in each array. Its root is entry 1, and the children of
 * entry {@code n} are {@code 2n} and {@code 2n + 1}. A sample takes the second child if its input
 * is above the threshold. After {@link #DEPTH} steps, entry {@code n} means leaf {@code n - SLOTS}.
 *
 * @param inputs {@code [trees, SLOTS]}: the index of the input that a node tests; not copied
 * @param thresholds {@code [trees, SLOTS]}; {@link #NO_SPLIT} sends all samples to the first child
 * @param leaves {@code [trees, SLOTS, outputs]}
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record BoostedTrees(int[] inputs, float[] thresholds, float[] leaves) {

  public static final int DEPTH = 6;
  public static final int SLOTS = 1 << DEPTH;
  public static final float NO_SPLIT = Float.MAX_VALUE;

  /**
   * @throws IllegalArgumentException if the arrays do not describe the same whole trees
   */
  public BoostedTrees {
    checkArgument(
        inputs.length > 0
            && inputs.length % SLOTS == 0
            && thresholds.length == inputs.length
            && leaves.length % inputs.length == 0
            && Arrays.stream(inputs).allMatch(input -> input >= 0),
        "The arrays of the trees do not fit each other.");
  }

  /** Returns the number of trees. */
  public int size() {
    return inputs.length / SLOTS;
  }

  /** Returns the first trees, at least one. */
  public BoostedTrees first(int count) {
    return new BoostedTrees(
        Arrays.copyOf(inputs, count * SLOTS),
        Arrays.copyOf(thresholds, count * SLOTS),
        Arrays.copyOf(leaves, count * SLOTS * outputs()));
  }

  /** Returns the number of values in a leaf. */
  public int outputs() {
    return leaves.length / inputs.length;
  }

  /**
   * Adds the leaves that a sample reaches to {@code sums}, which has {@link #outputs} values.
   *
   * @param samples has the sample's inputs from index {@code offset} on
   */
  public void addLeaves(float[] samples, int offset, float[] sums) {
    for (int tree = 0; tree < inputs.length; tree += SLOTS) {
      int node = 1;
      while (node < SLOTS) {
        node = 2 * node + (samples[offset + inputs[tree + node]] > thresholds[tree + node] ? 1 : 0);
      }
      int leaf = (tree + node - SLOTS) * sums.length;
      for (int c = 0; c < sums.length; c++) {
        sums[c] += leaves[leaf + c];
      }
    }
  }
}
