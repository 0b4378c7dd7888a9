package io.coppice.engine.kernels;

import jdk.incubator.vector.FloatVector;

/** Convolution kernels on the Vector API. */
interface VectorConvolution extends VectorRuns {

  /** Rows with fewer floats do not fill a tile, so they are merged into one run if possible. */
  int SHORT_RUN = 4 * L;

  /** Works tile by tile, so that a block's input stays in the L1 cache for all output maps. */
  @Override
  default void correlate(
      Taps taps,
      float[] bias,
      float[] in,
      int inOrigin,
      float[] out,
      int outOrigin,
      Sweep rows,
      Range maps) {
    Sweep sweep = rows.merged(SHORT_RUN);
    sweep.fill(out, outOrigin, maps, bias);
    for (int y = 0; y < sweep.rows(); y++) {
      int p = inOrigin + y * sweep.inPitch();
      int o = outOrigin + y * sweep.outPitch();
      for (int i = 0; i < sweep.runLength(); i += TILE * L) {
        int length = Math.min(sweep.runLength() - i, TILE * L);
        for (int block = 0; block < taps.blocks(); block++) {
          for (int map = maps.from(); map < maps.to(); map++) {
            addRuns(
                taps.offsets(),
                taps.values(),
                taps.start(map, block),
                taps.end(map, block),
                in,
                p + i,
                out,
                o + i + map * sweep.outPlane(),
                length);
          }
        }
      }
    }
  }

  /** Computes four weights of a map at a time, so that they share the loads of its gradient. */
  @Override
  default void correlateGradient(
      Taps taps,
      float[] in,
      int inOrigin,
      float[] outGradient,
      int outOrigin,
      Sweep sweep,
      Range maps,
      float[] gradient) {
    float[] lanes = new float[4 * L];
    for (int map = maps.from(); map < maps.to(); map++) {
      int g = outOrigin + map * sweep.outPlane();
      for (int k = taps.start(map); k < taps.end(map); k += 4) {
        fourGradients(taps, k, taps.end(map) - 1, in, inOrigin, outGradient, g, sweep, lanes);
        for (int j = 0; j < 4 && k + j < taps.end(map); j++) {
          gradient[k + j] = sum(lanes, j * L, L);
        }
      }
    }
  }

  /**
   * Computes the gradients of weights k to k + 3, each as a vector of partial sums.
   *
   * @param last the map's last weight, which is repeated if fewer than four are left
   * @param lanes receives one vector per weight. Summing its lanes here would double the memory
   *     that the JIT compiler needs
   */
  private static void fourGradients(
      Taps taps,
      int k,
      int last,
      float[] in,
      int inOrigin,
      float[] outGradient,
      int g,
      Sweep sweep,
      float[] lanes) {
    int p0 = inOrigin + taps.offsets()[k];
    int p1 = inOrigin + taps.offsets()[Math.min(k + 1, last)];
    int p2 = inOrigin + taps.offsets()[Math.min(k + 2, last)];
    int p3 = inOrigin + taps.offsets()[Math.min(k + 3, last)];
    int runLength = sweep.runLength();
    FloatVector a0 = FloatVector.zero(S);
    FloatVector a1 = a0;
    FloatVector a2 = a0;
    FloatVector a3 = a0;
    for (int y = 0; y < sweep.rows(); y++) {
      int q = y * sweep.inPitch();
      int r = g + y * sweep.outPitch();
      for (int i = 0; i < runLength; i += L) {
        FloatVector u = FloatVector.fromArray(S, outGradient, r + i);
        a0 = u.fma(FloatVector.fromArray(S, in, p0 + q + i), a0);
        a1 = u.fma(FloatVector.fromArray(S, in, p1 + q + i), a1);
        a2 = u.fma(FloatVector.fromArray(S, in, p2 + q + i), a2);
        a3 = u.fma(FloatVector.fromArray(S, in, p3 + q + i), a3);
      }
    }
    a0.intoArray(lanes, 0);
    a1.intoArray(lanes, L);
    a2.intoArray(lanes, 2 * L);
    a3.intoArray(lanes, 3 * L);
  }
}
