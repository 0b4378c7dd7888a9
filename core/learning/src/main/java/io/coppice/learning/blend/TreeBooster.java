package io.coppice.learning.blend;

import static io.coppice.learning.training.BoostedTrees.NO_SPLIT;
import static io.coppice.learning.training.BoostedTrees.SLOTS;

import io.coppice.data.Dataset;
import io.coppice.learning.training.Blend;
import io.coppice.learning.training.BoostedTrees;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;

/**
 * Gradient boosting (Friedman, 2001) of extremely randomised trees (Geurts et al., 2006). One tree
 * serves all classes. Not thread-safe.
 */
final class TreeBooster {

  private static final double RATE = 0.1;
  private static final int MIN_LEAF_ROWS = 5;
  private static final int MAX_CANDIDATES = 32;

  /**
   * The distinct values of an input are put into this many bins, so that a bin's index fits into a
   * byte.
   */
  private static final int BINS = 256;

  /** Rows whose input lies in this bin or a lower one take the first child. */
  private record Split(int input, int bin, double gain) {}

  private final List<int[]> columns;
  private final int outputs;
  private final float[] targets;

  /** {@code [input][row]}: the bin of each value, as an unsigned byte. */
  private final byte[][] bins;

  /** {@code [input][bin]}: the threshold between a bin and the next. */
  private final float[][] edges;

  /** {@code [row, output]}: the sum of all trees so far. */
  private final float[] logits;

  /** {@code [row, output]}: the negative gradient of the loss, and its second derivative. */
  private final float[] residuals;

  private final float[] curvatures;
  private final List<BoostedTrees> trees = new ArrayList<>();
  private final SplittableRandom random = new SplittableRandom(0);

  /**
   * Starts with one tree without splits, which predicts the target's mean or the classes' shares.
   *
   * @param rows preprocessed as for the network; at least one
   * @param columns the indexes of each column's inputs. A split first draws a column, so that
   *     columns with many inputs are not favoured
   * @param outputs the number of classes, or 1 for regression
   */
  TreeBooster(Dataset rows, List<int[]> columns, int outputs) {
    this.columns = columns;
    this.outputs = outputs;
    int size = rows.size();
    targets = new float[size];
    float[][] cells = new float[rows.sampleSize()][size];
    float[] row = new float[cells.length];
    float[] start = new float[outputs];
    for (int i = 0; i < size; i++) {
      targets[i] = rows.targetValue(i);
      start[outputs == 1 ? 0 : (int) targets[i]] += (outputs == 1 ? targets[i] : 1) / size;
      rows.copySample(i, row, 0);
      for (int input = 0; input < row.length; input++) {
        cells[input][i] = row[input] + 0f; // -0 and 0 are the same value
      }
    }
    bins = new byte[cells.length][size];
    edges = new float[cells.length][];
    Arrays.setAll(edges, input -> bin(cells[input], bins[input]));
    logits = new float[size * outputs];
    residuals = new float[logits.length];
    curvatures = new float[logits.length];
    BoostedTrees first = newTree();
    for (int c = 0; c < outputs; c++) {
      first.leaves()[c] = outputs == 1 ? start[c] : (float) Math.log(start[c] + 1e-3);
    }
    addLeaf(first, 0, IntStream.range(0, size).toArray());
    trees.add(first);
  }

  /** Fills in the bin of each value, and returns the thresholds between the bins. */
  private static float[] bin(float[] values, byte[] bins) {
    float[] sorted = values.clone();
    Arrays.sort(sorted);
    int[] steps =
        IntStream.range(1, sorted.length).filter(i -> sorted[i] > sorted[i - 1]).toArray();
    float[] edges = new float[Math.min(steps.length, BINS - 1)];
    for (int e = 0; e < edges.length; e++) {
      int step = steps[(int) ((e + 0.5) * steps.length / edges.length)];
      float middle = sorted[step - 1] / 2 + sorted[step] / 2;
      edges[e] = middle < sorted[step] ? middle : sorted[step - 1];
    }
    for (int i = 0; i < values.length; i++) {
      int found = Arrays.binarySearch(edges, values[i]);
      bins[i] = (byte) (found >= 0 ? found : -found - 1);
    }
    return edges;
  }

  private BoostedTrees newTree() {
    float[] thresholds = new float[SLOTS];
    Arrays.fill(thresholds, NO_SPLIT);
    return new BoostedTrees(new int[SLOTS], thresholds, new float[SLOTS * outputs]);
  }

  /** Adds a tree that fits the residuals of the earlier ones, and returns it. */
  BoostedTrees grow() {
    for (int i = 0; i < targets.length; i++) {
      if (outputs == 1) {
        residuals[i] = targets[i] - logits[i];
        curvatures[i] = 1;
        continue;
      }
      double[] probabilities = Blend.answers(logits, i * outputs, outputs);
      for (int c = 0; c < outputs; c++) {
        double p = probabilities[c];
        residuals[i * outputs + c] = (float) ((c == targets[i] ? 1 : 0) - p);
        curvatures[i * outputs + c] = (float) (p * (1 - p));
      }
    }
    BoostedTrees tree = newTree();
    grow(tree, 1, IntStream.range(0, targets.length).toArray());
    trees.add(tree);
    return tree;
  }

  private void grow(BoostedTrees tree, int node, int[] rows) {
    if (node >= SLOTS) {
      double[] residual = sum(residuals, rows);
      double[] curvature = sum(curvatures, rows);
      // With two classes, both logits move in opposite directions, which would double the step.
      double rate = outputs == 2 ? RATE / 2 : RATE;
      for (int c = 0; c < outputs; c++) {
        tree.leaves()[(node - SLOTS) * outputs + c] =
            (float) (rate * residual[c] / (curvature[c] + 1));
      }
      addLeaf(tree, node - SLOTS, rows);
      return;
    }
    Split split = rows.length < 2 * MIN_LEAF_ROWS ? null : bestSplit(rows);
    if (split == null) {
      grow(tree, 2 * node, rows);
      return;
    }
    tree.inputs()[node] = split.input;
    tree.thresholds()[node] = edges[split.input][split.bin];
    byte[] cells = bins[split.input];
    grow(tree, 2 * node, IntStream.of(rows).filter(i -> (cells[i] & 0xff) <= split.bin).toArray());
    grow(
        tree,
        2 * node + 1,
        IntStream.of(rows).filter(i -> (cells[i] & 0xff) > split.bin).toArray());
  }

  private void addLeaf(BoostedTrees tree, int leaf, int[] rows) {
    for (int row : rows) {
      for (int c = 0; c < outputs; c++) {
        logits[row * outputs + c] += tree.leaves()[leaf * outputs + c];
      }
    }
  }

  private double[] sum(float[] values, int[] rows) {
    double[] sums = new double[outputs];
    for (int row : rows) {
      for (int c = 0; c < outputs; c++) {
        sums[c] += values[row * outputs + c];
      }
    }
    return sums;
  }

  /** Tries one random threshold in each of some random columns. Returns null if none splits. */
  private Split bestSplit(int[] rows) {
    double[] total = sum(residuals, rows);
    int wanted = Math.min(MAX_CANDIDATES, Math.ceilDiv(columns.size(), 2));
    int[] order = IntStream.range(0, columns.size()).toArray();
    Split best = null;
    for (int drawn = 0; drawn < order.length && wanted > 0; drawn++) {
      Split split = randomSplit(columns.get(draw(order, drawn)).clone(), rows, total);
      if (split != null) {
        wanted--;
        best = split.gain > (best == null ? 0 : best.gain) ? split : best;
      }
    }
    return best;
  }

  /** One step of a Fisher-Yates shuffle. */
  private int draw(int[] values, int drawn) {
    int index = random.nextInt(drawn, values.length);
    int value = values[index];
    values[index] = values[drawn];
    return value;
  }

  /** Returns null if all inputs of the column are constant in these rows. */
  private Split randomSplit(int[] inputs, int[] rows, double[] total) {
    for (int drawn = 0; drawn < inputs.length; drawn++) {
      int input = draw(inputs, drawn);
      byte[] cells = bins[input];
      int low = BINS;
      int high = 0;
      for (int row : rows) {
        low = Math.min(low, cells[row] & 0xff);
        high = Math.max(high, cells[row] & 0xff);
      }
      if (low < high) {
        int bin = random.nextInt(low, high);
        return new Split(input, bin, gain(cells, bin, rows, total));
      }
    }
    return null;
  }

  /** By how much a split lowers the residuals' sum of squares; 0 if a side has too few rows. */
  private double gain(byte[] cells, int bin, int[] rows, double[] total) {
    double[] left = new double[outputs];
    int count = 0;
    for (int row : rows) {
      if ((cells[row] & 0xff) <= bin) {
        count++;
        for (int c = 0; c < outputs; c++) {
          left[c] += residuals[row * outputs + c];
        }
      }
    }
    int others = rows.length - count;
    double gain = 0;
    for (int c = 0; c < outputs && Math.min(count, others) >= MIN_LEAF_ROWS; c++) {
      double difference = left[c] / count - (total[c] - left[c]) / others;
      gain += difference * difference * count * others / rows.length;
    }
    return gain;
  }

  /** Returns the first {@code count} trees as one ensemble. */
  BoostedTrees first(int count) {
    int[] inputs = new int[count * SLOTS];
    float[] thresholds = new float[inputs.length];
    float[] leaves = new float[inputs.length * outputs];
    for (int t = 0; t < count; t++) {
      BoostedTrees tree = trees.get(t);
      System.arraycopy(tree.inputs(), 0, inputs, t * SLOTS, SLOTS);
      System.arraycopy(tree.thresholds(), 0, thresholds, t * SLOTS, SLOTS);
      System.arraycopy(tree.leaves(), 0, leaves, t * SLOTS * outputs, SLOTS * outputs);
    }
    return new BoostedTrees(inputs, thresholds, leaves);
  }
}
