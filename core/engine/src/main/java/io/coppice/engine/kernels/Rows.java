package io.coppice.engine.kernels;

/**
 * Rows of a matrix in an array.
 *
 * @param origin index of the first row
 * @param pitch floats from a row to the next
 */
@SuppressWarnings("ArrayRecordComponent") // a view, never compared
public record Rows(float[] values, int origin, int pitch) {

  /** Index of a row's first value. */
  int start(int row) {
    return origin + row * pitch;
  }
}
