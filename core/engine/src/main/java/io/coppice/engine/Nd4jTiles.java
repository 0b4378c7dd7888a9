package io.coppice.engine;

import io.coppice.engine.kernels.Kernels;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Deque;
import java.util.Objects;
import java.util.concurrent.ConcurrentLinkedDeque;
import org.nd4j.linalg.api.buffer.DataType;
import org.nd4j.linalg.api.ndarray.INDArray;
import org.nd4j.linalg.cpu.nativecpu.blas.CpuLevel3;
import org.nd4j.linalg.factory.Nd4j;

/**
 * Multiplies matrices tile by tile, in three ND4J arrays that one thread uses at a time. No other
 * class of the engine refers to ND4J, so the library is loaded only with this one.
 *
 * <p>It extends ND4J's BLAS because the public {@code gemm} takes its sizes from the arrays. That
 * would need new native views for each shape, which only the garbage collector frees.
 */
final class Nd4jTiles extends CpuLevel3 {

  /** The most rows and columns of a tile of the result. */
  static final int SIDE = 512;

  /** The largest inner dimension of one BLAS call. */
  private static final int DEPTH = 256;

  /**
   * A pool of unused instances. They are never freed, but there are only as many as threads have
   * multiplied at the same time.
   */
  private static final Deque<Nd4jTiles> IDLE = new ConcurrentLinkedDeque<>();

  static {
    Nd4j.factory().blas().setMaxThreads(1); // Cores parallelises instead, including the copying
  }

  private final INDArray a = Nd4j.createUninitializedDetached(DataType.FLOAT, SIDE * DEPTH);
  private final INDArray b = Nd4j.createUninitializedDetached(DataType.FLOAT, SIDE * DEPTH);
  private final INDArray result = Nd4j.createUninitializedDetached(DataType.FLOAT, SIDE * SIDE);
  private final MemorySegment aMemory = memory(a);
  private final MemorySegment bMemory = memory(b);
  private final MemorySegment resultMemory = memory(result);
  private final float[] resultRow = new float[SIDE];

  private Nd4jTiles() {}

  @SuppressWarnings("restricted") // the length is that of the allocation
  private static MemorySegment memory(INDArray array) {
    return MemorySegment.ofAddress(array.data().address())
        .reinterpret(array.length() * Float.BYTES);
  }

  /** Computes a rectangle of a product. Its bottom and right are exclusive. */
  static void multiply(
      NativeProduct product, int top, int bottom, int left, int right, NativeProduct.Target to) {
    Nd4jTiles tiles = Objects.requireNonNullElseGet(IDLE.poll(), Nd4jTiles::new);
    try {
      int height = evenStep(bottom - top, SIDE);
      int width = evenStep(right - left, SIDE);
      for (int y = top; y < bottom; y += height) {
        for (int x = left; x < right; x += width) {
          tiles.tile(product, y, Math.min(height, bottom - y), x, Math.min(width, right - x), to);
        }
      }
    } finally {
      IDLE.push(tiles);
    }
  }

  /**
   * Returns a tile size of whole SIMD vectors that divides the length about evenly, because a thin
   * last tile would be slow.
   */
  private static int evenStep(int length, int most) {
    return Kernels.withSlack(Math.ceilDiv(length, Math.ceilDiv(length, most)));
  }

  private void tile(
      NativeProduct product, int top, int height, int left, int width, NativeProduct.Target to) {
    int step = evenStep(product.depth(), DEPTH);
    for (int done = 0; done < product.depth(); done += step) {
      int depth = Math.min(step, product.depth() - done);
      int aPitch = copy(product.a(), product.transposesA(), top, height, done, depth, aMemory);
      int bPitch = copy(product.b(), product.transposesB(), done, depth, left, width, bMemory);
      char ofA = product.transposesA() ? 'T' : 'N';
      char ofB = product.transposesB() ? 'T' : 'N';
      float kept = done == 0 ? 0 : 1;
      // BLAS is column-major, so it sees every tile transposed. Hence the factors are swapped.
      sgemm('f', ofB, ofA, width, height, depth, 1, b, bPitch, a, aPitch, kept, result, width);
    }
    for (int row = 0; row < height; row++) {
      long from = (long) Float.BYTES * row * width;
      MemorySegment.copy(resultMemory, ValueLayout.JAVA_FLOAT, from, resultRow, 0, width);
      to.accept(top + row, left, resultRow, width);
    }
  }

  /** Copies a tile of a factor as it is stored, and returns the length of the copy's rows. */
  private static int copy(
      MatrixView of, boolean transposed, int y, int rows, int x, int columns, MemorySegment to) {
    if (transposed) {
      of.copyTile(x, columns, y, rows, to);
      return rows;
    }
    of.copyTile(y, rows, x, columns, to);
    return columns;
  }
}
