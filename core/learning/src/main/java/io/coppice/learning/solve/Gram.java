package io.coppice.learning.solve;

import io.coppice.common.Numbers;
import java.nio.DoubleBuffer;
import java.util.Arrays;
import java.util.stream.IntStream;

/** A Gram matrix: the sum of x xᵀ over vectors x. It is stored as its lower triangle, by rows. */
final class Gram {

  private final double[][] rows;

  Gram(int size) {
    rows = IntStream.rangeClosed(1, size).mapToObj(double[]::new).toArray(double[][]::new);
  }

  /** The number of values in the lower triangle of a matrix with {@code size} rows. */
  static int length(int size) {
    return size * (size + 1) / 2;
  }

  void add(double[] vector, double weight) {
    for (int i = 0; i < rows.length; i++) {
      addScaled(rows[i], weight * vector[i], vector);
    }
  }

  void write(DoubleBuffer out) {
    Arrays.stream(rows).forEach(out::put);
  }

  /** Reads a lower triangle from the buffer, and returns the full symmetric matrix. */
  static double[][] read(DoubleBuffer in, int size) {
    double[][] matrix = new double[size][size];
    for (int i = 0; i < size; i++) {
      for (int j = 0; j <= i; j++) {
        matrix[i][j] = in.get();
        matrix[j][i] = matrix[i][j];
      }
    }
    return matrix;
  }

  /**
   * The inverse of a submatrix, by Gauss-Jordan elimination. We use no library, because one could
   * change the order of its operations, and old logs would no longer verify.
   *
   * @param used the indexes of the submatrix's rows and columns; all other entries of the result
   *     are 0
   * @param ridge this share of the submatrix's mean diagonal is added to its diagonal
   * @throws ArithmeticException if the submatrix is not positive definite
   */
  static double[][] inverse(double[][] matrix, int[] used, double ridge) {
    double trace = 0;
    for (int i : used) {
      trace += matrix[i][i];
    }
    double[][] inverse = new double[matrix.length][matrix.length];
    for (int i : used) {
      for (int j : used) {
        inverse[i][j] = matrix[i][j];
      }
      inverse[i][i] += ridge * trace / used.length;
    }
    for (int i : used) {
      eliminate(inverse, i);
    }
    return inverse;
  }

  /**
   * The inverse of a submatrix's Cholesky factor, as a lower triangle.
   *
   * @param ridge as for {@link #inverse}
   * @throws ArithmeticException if the submatrix is not positive definite
   */
  static float[][] whitening(double[][] matrix, int[] used, double ridge) {
    double added = ridge * Arrays.stream(used).mapToDouble(i -> matrix[i][i]).average().orElse(0);
    double[][] rows = new double[used.length][];
    float[][] rounded = new float[used.length][];
    for (int i = 0; i < used.length; i++) { // Gram-Schmidt, with the matrix as the inner product
      double[] all = matrix[used[i]];
      double[] column = Arrays.stream(used).mapToDouble(j -> all[j]).toArray();
      double[] row = new double[i + 1];
      row[i] = 1;
      double variance = column[i] + added;
      for (int j = 0; j < i; j++) {
        double shared = dot(rows[j], column);
        addScaled(row, -shared, Arrays.copyOf(rows[j], i + 1));
        variance -= shared * shared;
      }
      if (!(variance > 0)) {
        throw new ArithmeticException("The matrix is not positive definite.");
      }
      double deviation = Math.sqrt(variance);
      Arrays.setAll(row, j -> row[j] / deviation);
      rows[i] = row;
      rounded[i] = Numbers.floats(row.length, j -> row[j]);
    }
    return rounded;
  }

  private static void eliminate(double[][] matrix, int index) {
    double[] row = matrix[index];
    double pivot = row[index];
    if (!(pivot > 0)) {
      throw new ArithmeticException("The matrix is not positive definite.");
    }
    row[index] = 1;
    Arrays.setAll(row, j -> row[j] / pivot);
    for (int i = 0; i < matrix.length; i++) {
      if (i != index) {
        double factor = matrix[i][index];
        matrix[i][index] = 0;
        addScaled(matrix[i], -factor, row);
      }
    }
  }

  /** Adds a multiple of a vector, which may be longer than the target. */
  static void addScaled(double[] target, double factor, double[] vector) {
    if (factor != 0) { // a ReLU makes many zeros
      for (int i = 0; i < target.length; i++) {
        target[i] += factor * vector[i];
      }
    }
  }

  /** Adds a multiple of a whole vector to the target, from an index on. */
  static void addScaled(double[] target, int from, double factor, double[] vector) {
    if (factor != 0) {
      for (int i = 0; i < vector.length; i++) {
        target[from + i] += factor * vector[i];
      }
    }
  }

  static double[][] product(double[][] left, double[][] right) {
    double[][] product = new double[left.length][right[0].length];
    for (int i = 0; i < left.length; i++) {
      for (int k = 0; k < right.length; k++) {
        addScaled(product[i], left[i][k], right[k]);
      }
    }
    return product;
  }

  static double[] times(double[][] matrix, double[] vector) {
    return Arrays.stream(matrix).mapToDouble(row -> dot(row, vector)).toArray();
  }

  static double dot(double[] one, double[] other) {
    double sum = 0;
    for (int i = 0; i < one.length; i++) {
      sum += one[i] * other[i];
    }
    return sum;
  }
}
