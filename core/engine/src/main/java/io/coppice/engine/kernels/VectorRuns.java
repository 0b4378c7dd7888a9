package io.coppice.engine.kernels;

import jdk.incubator.vector.FloatVector;
import jdk.incubator.vector.VectorSpecies;

/**
 * Adds weighted runs (contiguous ranges of floats) with the Vector API. The convolution and dense
 * kernels build on this.
 *
 * <p>A <em>tile</em> is a few consecutive vectors of a run. Its sums stay in registers while all
 * terms are added, so each factor is broadcast only once per tile. There is one method per tile
 * size, because the JIT compiler would keep an array of vectors in memory.
 */
interface VectorRuns extends Kernels {

  // The JIT compiler only emits SIMD instructions if species and lengths are constants.
  VectorSpecies<Float> S = FloatVector.SPECIES_PREFERRED;
  int L = S.length();

  /** Four lanes, which every processor has. */
  VectorSpecies<Float> Q = FloatVector.SPECIES_128;

  int Q_LANES = 4;

  /** The number of vectors in the largest tile. With temporaries, they fit AVX2's 16 registers. */
  int TILE = 8;

  /** The number of rows of a product that reuse a piece of the input while it is in the cache. */
  int ROWS_A_BLOCK = 64;

  @Override
  default void addRuns(
      int[] starts,
      float[] factors,
      int from,
      int to,
      float[] in,
      int p,
      float[] sums,
      int o,
      int length) {
    int i = 0;
    for (; i + 7 * L < length; i += 8 * L) {
      eight(starts, factors, from, to, in, p + i, sums, o + i);
    }
    for (; i + 3 * L < length; i += 4 * L) {
      four(starts, factors, from, to, in, p + i, sums, o + i);
    }
    for (; i < length; i += L) {
      one(starts, factors, from, to, in, p + i, sums, o + i);
    }
  }

  @Override
  default void addProduct(
      Rows factors, int rows, int[] starts, int count, float[] in, int p, Rows sums, int length) {
    if (length == 1) {
      for (int row = 0; row < rows; row += 4) {
        fourDots(factors, row, rows - 1, starts, count, in, p, sums);
      }
      return;
    }
    // Packed into one array, the input pieces stay in the cache and need no bounds checks.
    float[] pieces = new float[count * 2 * L];
    for (int first = 0; first < rows; first += ROWS_A_BLOCK) {
      int last = Math.min(first + ROWS_A_BLOCK, rows) - 1;
      for (int i = 0; i < length; i += 2 * L) {
        int second = i + L < length ? L : 0;
        pack(starts, count, in, p + i, second, pieces);
        for (int row = first; row <= last; row += 4) {
          fourRows(factors, row, last, count, pieces, sums, i, second);
        }
      }
    }
  }

  /**
   * The scalar version of {@link #fourRows} for a single sample, which would fill only one lane.
   * The result has the same bits.
   */
  private static void fourDots(
      Rows factors, int row, int last, int[] starts, int count, float[] in, int p, Rows sums) {
    int row1 = Math.min(row + 1, last);
    int row2 = Math.min(row + 2, last);
    int row3 = Math.min(row + 3, last);
    float[] out = sums.values();
    float a0 = out[sums.start(row)];
    float a1 = out[sums.start(row1)];
    float a2 = out[sums.start(row2)];
    float a3 = out[sums.start(row3)];
    for (int j = 0; j < count; j++) {
      float a = in[p + starts[j]];
      a0 = Math.fma(factors.values()[factors.start(row) + j], a, a0);
      a1 = Math.fma(factors.values()[factors.start(row1) + j], a, a1);
      a2 = Math.fma(factors.values()[factors.start(row2) + j], a, a2);
      a3 = Math.fma(factors.values()[factors.start(row3) + j], a, a3);
    }
    out[sums.start(row)] = a0;
    out[sums.start(row1)] = a1;
    out[sums.start(row2)] = a2;
    out[sums.start(row3)] = a3;
  }

  private static void pack(int[] starts, int count, float[] in, int p, int second, float[] to) {
    for (int j = 0; j < count; j++) {
      FloatVector.fromArray(S, in, p + starts[j]).intoArray(to, 2 * j * L);
      FloatVector.fromArray(S, in, p + starts[j] + second).intoArray(to, 2 * j * L + L);
    }
  }

  /**
   * Computes a tile of four rows by two vectors. At the edges, a row or a vector is computed twice
   * with the same result, so that one tile serves all sizes.
   *
   * @param last the last row, which is repeated if fewer than four are left
   * @param second the distance from the first vector to the second one, in floats; 0 to repeat it
   */
  private static void fourRows(
      Rows factors, int row, int last, int count, float[] pieces, Rows sums, int i, int second) {
    int row1 = Math.min(row + 1, last);
    int row2 = Math.min(row + 2, last);
    int row3 = Math.min(row + 3, last);
    float[] out = sums.values();
    FloatVector a0 = FloatVector.fromArray(S, out, sums.start(row) + i);
    FloatVector b0 = FloatVector.fromArray(S, out, sums.start(row) + i + second);
    FloatVector a1 = FloatVector.fromArray(S, out, sums.start(row1) + i);
    FloatVector b1 = FloatVector.fromArray(S, out, sums.start(row1) + i + second);
    FloatVector a2 = FloatVector.fromArray(S, out, sums.start(row2) + i);
    FloatVector b2 = FloatVector.fromArray(S, out, sums.start(row2) + i + second);
    FloatVector a3 = FloatVector.fromArray(S, out, sums.start(row3) + i);
    FloatVector b3 = FloatVector.fromArray(S, out, sums.start(row3) + i + second);
    for (int j = 0; j < count; j++) {
      FloatVector a = FloatVector.fromArray(S, pieces, 2 * j * L);
      FloatVector b = FloatVector.fromArray(S, pieces, 2 * j * L + L);
      FloatVector f = FloatVector.broadcast(S, factors.values()[factors.start(row) + j]);
      a0 = f.fma(a, a0);
      b0 = f.fma(b, b0);
      f = FloatVector.broadcast(S, factors.values()[factors.start(row1) + j]);
      a1 = f.fma(a, a1);
      b1 = f.fma(b, b1);
      f = FloatVector.broadcast(S, factors.values()[factors.start(row2) + j]);
      a2 = f.fma(a, a2);
      b2 = f.fma(b, b2);
      f = FloatVector.broadcast(S, factors.values()[factors.start(row3) + j]);
      a3 = f.fma(a, a3);
      b3 = f.fma(b, b3);
    }
    a0.intoArray(out, sums.start(row) + i);
    b0.intoArray(out, sums.start(row) + i + second);
    a1.intoArray(out, sums.start(row1) + i);
    b1.intoArray(out, sums.start(row1) + i + second);
    a2.intoArray(out, sums.start(row2) + i);
    b2.intoArray(out, sums.start(row2) + i + second);
    a3.intoArray(out, sums.start(row3) + i);
    b3.intoArray(out, sums.start(row3) + i + second);
  }

  private static void one(
      int[] starts, float[] factors, int from, int to, float[] in, int p, float[] sums, int o) {
    FloatVector a0 = FloatVector.fromArray(S, sums, o);
    for (int j = from; j < to; j++) {
      FloatVector f = FloatVector.broadcast(S, factors[j]);
      a0 = f.fma(FloatVector.fromArray(S, in, p + starts[j]), a0);
    }
    a0.intoArray(sums, o);
  }

  private static void four(
      int[] starts, float[] factors, int from, int to, float[] in, int p, float[] sums, int o) {
    FloatVector a0 = FloatVector.fromArray(S, sums, o);
    FloatVector a1 = FloatVector.fromArray(S, sums, o + L);
    FloatVector a2 = FloatVector.fromArray(S, sums, o + 2 * L);
    FloatVector a3 = FloatVector.fromArray(S, sums, o + 3 * L);
    for (int j = from; j < to; j++) {
      FloatVector f = FloatVector.broadcast(S, factors[j]);
      int q = p + starts[j];
      a0 = f.fma(FloatVector.fromArray(S, in, q), a0);
      a1 = f.fma(FloatVector.fromArray(S, in, q + L), a1);
      a2 = f.fma(FloatVector.fromArray(S, in, q + 2 * L), a2);
      a3 = f.fma(FloatVector.fromArray(S, in, q + 3 * L), a3);
    }
    a0.intoArray(sums, o);
    a1.intoArray(sums, o + L);
    a2.intoArray(sums, o + 2 * L);
    a3.intoArray(sums, o + 3 * L);
  }

  private static void eight(
      int[] starts, float[] factors, int from, int to, float[] in, int p, float[] sums, int o) {
    FloatVector a0 = FloatVector.fromArray(S, sums, o);
    FloatVector a1 = FloatVector.fromArray(S, sums, o + L);
    FloatVector a2 = FloatVector.fromArray(S, sums, o + 2 * L);
    FloatVector a3 = FloatVector.fromArray(S, sums, o + 3 * L);
    FloatVector a4 = FloatVector.fromArray(S, sums, o + 4 * L);
    FloatVector a5 = FloatVector.fromArray(S, sums, o + 5 * L);
    FloatVector a6 = FloatVector.fromArray(S, sums, o + 6 * L);
    FloatVector a7 = FloatVector.fromArray(S, sums, o + 7 * L);
    for (int j = from; j < to; j++) {
      FloatVector f = FloatVector.broadcast(S, factors[j]);
      int q = p + starts[j];
      a0 = f.fma(FloatVector.fromArray(S, in, q), a0);
      a1 = f.fma(FloatVector.fromArray(S, in, q + L), a1);
      a2 = f.fma(FloatVector.fromArray(S, in, q + 2 * L), a2);
      a3 = f.fma(FloatVector.fromArray(S, in, q + 3 * L), a3);
      a4 = f.fma(FloatVector.fromArray(S, in, q + 4 * L), a4);
      a5 = f.fma(FloatVector.fromArray(S, in, q + 5 * L), a5);
      a6 = f.fma(FloatVector.fromArray(S, in, q + 6 * L), a6);
      a7 = f.fma(FloatVector.fromArray(S, in, q + 7 * L), a7);
    }
    a0.intoArray(sums, o);
    a1.intoArray(sums, o + L);
    a2.intoArray(sums, o + 2 * L);
    a3.intoArray(sums, o + 3 * L);
    a4.intoArray(sums, o + 4 * L);
    a5.intoArray(sums, o + 5 * L);
    a6.intoArray(sums, o + 6 * L);
    a7.intoArray(sums, o + 7 * L);
  }
}
