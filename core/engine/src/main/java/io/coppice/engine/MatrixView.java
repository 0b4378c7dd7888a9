package io.coppice.engine;

import io.coppice.engine.kernels.Kernels;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.function.IntUnaryOperator;

/**
 * Views parts of an array as a matrix. Each row consists of equally long runs, with gaps between
 * them. Rows may overlap, so a convolution's unfolded input (im2col) needs no memory of its own.
 *
 * @param start maps a row to the index of its first value
 * @param runLength the length of one contiguous run, in floats
 * @param pitch the distance between two runs of the same row, in floats
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record MatrixView(
    float[] values, int rows, int columns, IntUnaryOperator start, int runLength, int pitch) {

  /** A row-major matrix without gaps. */
  static MatrixView of(float[] values, int rows, int columns) {
    return new MatrixView(values, rows, columns, row -> row * columns, columns, columns);
  }

  /** One row per channel, with all its pixels and samples. */
  static MatrixView of(FeatureMaps maps) {
    return new MatrixView(
        maps.values(),
        maps.shape().channels(),
        maps.shape().height() * maps.runLength(),
        channel -> maps.row(channel, 0),
        maps.runLength(),
        maps.rowPitch());
  }

  /** Copies a rectangular tile into native memory, row-major and without gaps. */
  void copyTile(int top, int height, int left, int width, MemorySegment target) {
    int skipped = left % runLength;
    int firstRun = left / runLength * pitch;
    for (int row = 0; row < height; row++) {
      int run = start.applyAsInt(top + row) + firstRun;
      for (int done = 0, from = skipped; done < width; run += pitch, from = 0) {
        int length = Math.min(runLength - from, width - done);
        long to = (long) Float.BYTES * (row * width + done);
        MemorySegment.copy(values, run + from, target, ValueLayout.JAVA_FLOAT, to, length);
        done += length;
      }
    }
  }

  /** Returns a target that adds a product to this matrix. */
  NativeProduct.Target adder(Kernels kernels) {
    return (row, left, summands, width) -> {
      int run = start.applyAsInt(row) + left / runLength * pitch;
      for (int done = 0, from = left % runLength; done < width; run += pitch, from = 0) {
        int length = Math.min(runLength - from, width - done);
        kernels.add(1, summands, done, values, run + from, length);
        done += length;
      }
    };
  }
}
