package io.coppice.engine.kernels;

/**
 * A view of an array as the rows of a matrix.
 *
 * @param origin the index of the first row's first value
 * @param pitch the distance between two rows, in floats
 */
@SuppressWarnings("ArrayRecordComponent") // a view, never compared
public record Rows(float[] values, int origin, int pitch) {

  /** Index of a row's first value. */
  int start(int row) {
    return origin + row * pitch;
  }
}
