package io.coppice.learning.blend;

import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;

/**
 * Detects undeclared groups of consecutive rows, such as the readings of one machine. Randomly
 * held-out rows would then have near copies among the training rows, and so favour a model that
 * memorises rows.
 */
public final class Neighbours {

  /** The lag-1 autocorrelation from which a column counts as changing slowly. */
  private static final double ALIKE = 0.25;

  /** A column needs more distinct values than this to count as a continuous measurement. */
  private static final int MIN_VALUES = 20;

  private static final int MAX_ROWS = 5000;

  /**
   * Enough blocks that a file sorted by its label has most classes among both the training rows and
   * the held-out rows.
   */
  private static final int BLOCKS = 25;

  private Neighbours() {}

  /**
   * Holds out a fifth of the rows in a few contiguous blocks, so that neighbours stay together. The
   * result tests a row's index.
   */
  public static IntPredicate heldOutBlocks(int rows) {
    return row -> (long) row * BLOCKS / rows % 5 == 2;
  }

  /**
   * Whether most continuous columns change slowly from row to row. False if the table declares
   * people or times, because the split then respects those.
   *
   * @param rows preprocessed single rows, in the order of their file
   * @param columns the features that turned the cells into inputs
   */
  public static boolean areAlike(Dataset rows, List<Feature> columns) {
    int size = Math.min(rows.size(), MAX_ROWS);
    if (rows.grouping().timeline().isPresent()
        || 2 * IntStream.range(0, size).filter(rows::isNamed).count() > size) {
      return false;
    }
    double[][] values = new double[columns.size()][size];
    int[] widths = columns.stream().mapToInt(Feature::inputs).toArray();
    float[] inputs = new float[rows.sampleSize()];
    for (int i = 0; i < size; i++) {
      rows.copySample(i, inputs, 0);
      for (int c = 0, input = 0; c < widths.length; c++) {
        for (int end = input + widths[c]; input < end; input++) {
          // This sum rises with a number, and is constant for a category.
          values[c][i] += inputs[input];
        }
      }
    }
    int[] labels =
        IntStream.range(0, size).map(i -> rows.target().isPresent() ? 0 : rows.label(i)).toArray();
    List<double[]> measured =
        Arrays.stream(values)
            .filter(v -> Arrays.stream(v).distinct().count() > MIN_VALUES)
            .toList();
    long slow = measured.stream().filter(column -> changesSlowly(column, labels)).count();
    return slow > 1 && 2 * slow > measured.size(); // one column may just be sorted
  }

  /**
   * Tests for autocorrelation by von Neumann's ratio. It first subtracts each class's mean, because
   * a file may be sorted by its label.
   */
  private static boolean changesSlowly(double[] values, int[] labels) {
    int classes = Arrays.stream(labels).max().orElse(0) + 1;
    double[] sums = new double[classes];
    int[] counts = new int[classes];
    for (int i = 0; i < values.length; i++) {
      sums[labels[i]] += values[i];
      counts[labels[i]]++;
    }
    double steps = 0;
    double squares = 0;
    double previous = 0;
    for (int i = 0; i < values.length; i++) {
      double residual = values[i] - sums[labels[i]] / counts[labels[i]];
      steps += Math.pow(residual - previous, 2);
      squares += residual * residual;
      previous = residual;
    }
    return steps < 2 * (1 - ALIKE) * squares;
  }
}
