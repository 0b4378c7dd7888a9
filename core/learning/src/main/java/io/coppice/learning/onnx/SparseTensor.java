package io.coppice.learning.onnx;

import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import java.util.Arrays;

/**
 * A tensor that holds only some of its values; all others are 0. A dense tensor is the case that
 * holds them all. The arrays are not copied, so do not change them.
 *
 * @param size the number of elements, which is the product of the shape
 * @param positions the row-major index of each value, strictly ascending; null if all are there
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record SparseTensor(int size, int[] positions, float[] values) {

  /** A tensor with all its values, in row-major order. */
  public static SparseTensor of(float[] values) {
    return new SparseTensor(values.length, null, values);
  }

  /** A copy of the active values of one of a model's tensors. */
  public static SparseTensor of(Weights weights, Mask.Span span) {
    float[] values = Arrays.copyOfRange(weights.values(), span.from(), span.to());
    return new SparseTensor(span.tensor().size(), span.indexes(), values);
  }

  /** The number of values that it holds. */
  public int count() {
    return values.length;
  }

  /** The row-major index of the k-th value. */
  public int position(int k) {
    return positions == null ? k : positions[k];
  }

  /** The number of values before a row-major index, which may be up to {@link #size}. */
  public int rank(int position) {
    int found = positions == null ? position : Arrays.binarySearch(positions, position);
    return found < 0 ? -found - 1 : found;
  }

  /** Returns this tensor without the values that are 0. */
  public SparseTensor nonZero() {
    int count = 0;
    for (float value : values) {
      count += value != 0 ? 1 : 0;
    }
    if (count == values.length) {
      return this;
    }
    SparseTensor rest = new SparseTensor(size, new int[count], new float[count]);
    for (int k = 0, next = 0; next < count; k++) {
      if (values[k] != 0) {
        rest.positions[next] = position(k);
        rest.values[next++] = values[k];
      }
    }
    return rest;
  }

  /** Returns this tensor with all its zeros. That takes four bytes for each element. */
  public SparseTensor dense() {
    if (positions == null) {
      return this;
    }
    float[] all = new float[size];
    for (int k = 0; k < values.length; k++) {
      all[positions[k]] = values[k];
    }
    return of(all);
  }

  /** Takes this tensor as a matrix with so many rows, and exchanges its rows and columns. */
  SparseTensor transposed(int rows) {
    int columns = size / rows;
    // A counting sort by column, which keeps the order of the rows within each.
    int[] next = new int[columns + 1];
    for (int k = 0; k < values.length; k++) {
      next[position(k) % columns + 1]++;
    }
    for (int column = 0; column < columns; column++) {
      next[column + 1] += next[column];
    }
    SparseTensor other =
        new SparseTensor(size, positions == null ? null : new int[count()], new float[count()]);
    for (int k = 0; k < values.length; k++) {
      int column = position(k) % columns;
      int place = next[column]++;
      other.values[place] = values[k];
      if (positions != null) {
        other.positions[place] = column * rows + positions[k] / columns;
      }
    }
    return other;
  }
}
