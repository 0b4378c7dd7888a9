package io.coppice.engine.kernels;

import static io.coppice.common.Preconditions.checkArgument;

import java.util.Arrays;
import jdk.incubator.vector.FloatVector;
import jdk.incubator.vector.VectorSpecies;

/**
 * The kernels of sparse linear layers, on the Vector API. The lanes of a vector are samples, and a
 * <em>quad</em> is a vector of four lanes. One pass over the weights covers two vectors, a vector
 * and a quad, one vector, or one quad. So the usual batch of 20 takes one pass with 16 lanes, and
 * two with 8.
 *
 * <p>Each call computes one row in one block, because the JIT compiles a short method that is
 * called often sooner than a long loop.
 */
interface VectorLinear extends VectorRuns {

  /**
   * Vectors of at most eight lanes, for values that are read and written back. The samples are not
   * aligned in memory, so longer vectors would often span two cache lines.
   */
  VectorSpecies<Float> H = S.length() > 8 ? FloatVector.SPECIES_256 : FloatVector.SPECIES_PREFERRED;

  int HL = H.length();

  @Override
  default void multiply(SparseMatrix m, float[] bias, float[] x, float[] y, int batch, Range rows) {
    checkArgument(batch == 1 || batch % 4 == 0, "A batch is 1 or a multiple of 4, not %d.", batch);
    for (int row = rows.from(); row < rows.to(); row++) {
      Arrays.fill(y, row * batch, (row + 1) * batch, bias[row]);
    }
    for (int block = 0; block < m.blocks(); block++) {
      for (int row = rows.from(); row < rows.to(); row++) {
        multiply(m, block * m.rows() + row, x, y, batch);
      }
    }
  }

  private static void multiply(SparseMatrix m, int segment, float[] x, float[] y, int batch) {
    if (batch == 1) {
      multiplySample(m, segment, x, y);
      return;
    }
    for (int n = 0; n < batch; ) {
      if (n + 2 * L <= batch) {
        multiplyTwo(m, segment, x, y, batch, n);
        n += 2 * L;
      } else if (n + L + Q_LANES <= batch) {
        multiplyVectorAndQuad(m, segment, x, y, batch, n);
        n += L + Q_LANES;
      } else if (n + L <= batch) {
        multiplyVector(m, segment, x, y, batch, n);
        n += L;
      } else {
        multiplyQuad(m, segment, x, y, batch, n);
        n += Q_LANES;
      }
    }
  }

  private static void multiplySample(SparseMatrix m, int segment, float[] x, float[] y) {
    int row = m.row(segment);
    char[] columns = m.columns();
    int origin = m.firstColumn(segment);
    float[] values = m.values();
    int k = m.start(segment);
    int end = m.end(segment);
    float s0 = y[row];
    float s1 = 0;
    float s2 = 0;
    float s3 = 0;
    for (; k + 4 <= end; k += 4) {
      s0 = Math.fma(values[k], x[columns[k] + origin], s0);
      s1 = Math.fma(values[k + 1], x[columns[k + 1] + origin], s1);
      s2 = Math.fma(values[k + 2], x[columns[k + 2] + origin], s2);
      s3 = Math.fma(values[k + 3], x[columns[k + 3] + origin], s3);
    }
    for (; k < end; k++) {
      s0 = Math.fma(values[k], x[columns[k] + origin], s0);
    }
    y[row] = (s0 + s1) + (s2 + s3);
  }

  private static void multiplyTwo(
      SparseMatrix m, int segment, float[] x, float[] y, int batch, int n) {
    int row = m.row(segment);
    char[] columns = m.columns();
    int origin = m.firstColumn(segment) * batch + n;
    float[] values = m.values();
    int k = m.start(segment);
    int end = m.end(segment);
    int o = row * batch + n;
    FloatVector a0 = FloatVector.fromArray(S, y, o);
    FloatVector b0 = FloatVector.fromArray(S, y, o + L);
    FloatVector a1 = FloatVector.zero(S);
    FloatVector b1 = a1;
    for (; k + 2 <= end; k += 2) {
      int p0 = columns[k] * batch + origin;
      int p1 = columns[k + 1] * batch + origin;
      FloatVector w0 = FloatVector.broadcast(S, values[k]);
      FloatVector w1 = FloatVector.broadcast(S, values[k + 1]);
      a0 = w0.fma(FloatVector.fromArray(S, x, p0), a0);
      b0 = w0.fma(FloatVector.fromArray(S, x, p0 + L), b0);
      a1 = w1.fma(FloatVector.fromArray(S, x, p1), a1);
      b1 = w1.fma(FloatVector.fromArray(S, x, p1 + L), b1);
    }
    if (k < end) {
      int p = columns[k] * batch + origin;
      FloatVector w = FloatVector.broadcast(S, values[k]);
      a0 = w.fma(FloatVector.fromArray(S, x, p), a0);
      b0 = w.fma(FloatVector.fromArray(S, x, p + L), b0);
    }
    a0.add(a1).intoArray(y, o);
    b0.add(b1).intoArray(y, o + L);
  }

  private static void multiplyVectorAndQuad(
      SparseMatrix m, int segment, float[] x, float[] y, int batch, int n) {
    int row = m.row(segment);
    char[] columns = m.columns();
    int origin = m.firstColumn(segment) * batch + n;
    float[] values = m.values();
    int k = m.start(segment);
    int end = m.end(segment);
    int o = row * batch + n;
    FloatVector a0 = FloatVector.fromArray(S, y, o);
    FloatVector a1 = FloatVector.zero(S);
    FloatVector a2 = a1;
    FloatVector a3 = a1;
    FloatVector q0 = FloatVector.fromArray(Q, y, o + L);
    FloatVector q1 = FloatVector.zero(Q);
    FloatVector q2 = q1;
    FloatVector q3 = q1;
    // Four independent chains of additions, so that none waits for another.
    for (; k + 4 <= end; k += 4) {
      int p0 = columns[k] * batch + origin;
      int p1 = columns[k + 1] * batch + origin;
      int p2 = columns[k + 2] * batch + origin;
      int p3 = columns[k + 3] * batch + origin;
      float w0 = values[k];
      float w1 = values[k + 1];
      float w2 = values[k + 2];
      float w3 = values[k + 3];
      a0 = FloatVector.broadcast(S, w0).fma(FloatVector.fromArray(S, x, p0), a0);
      a1 = FloatVector.broadcast(S, w1).fma(FloatVector.fromArray(S, x, p1), a1);
      a2 = FloatVector.broadcast(S, w2).fma(FloatVector.fromArray(S, x, p2), a2);
      a3 = FloatVector.broadcast(S, w3).fma(FloatVector.fromArray(S, x, p3), a3);
      q0 = FloatVector.broadcast(Q, w0).fma(FloatVector.fromArray(Q, x, p0 + L), q0);
      q1 = FloatVector.broadcast(Q, w1).fma(FloatVector.fromArray(Q, x, p1 + L), q1);
      q2 = FloatVector.broadcast(Q, w2).fma(FloatVector.fromArray(Q, x, p2 + L), q2);
      q3 = FloatVector.broadcast(Q, w3).fma(FloatVector.fromArray(Q, x, p3 + L), q3);
    }
    for (; k < end; k++) {
      int p = columns[k] * batch + origin;
      float w = values[k];
      a0 = FloatVector.broadcast(S, w).fma(FloatVector.fromArray(S, x, p), a0);
      q0 = FloatVector.broadcast(Q, w).fma(FloatVector.fromArray(Q, x, p + L), q0);
    }
    a0.add(a1).add(a2.add(a3)).intoArray(y, o);
    q0.add(q1).add(q2.add(q3)).intoArray(y, o + L);
  }

  private static void multiplyVector(
      SparseMatrix m, int segment, float[] x, float[] y, int batch, int n) {
    int row = m.row(segment);
    char[] columns = m.columns();
    int origin = m.firstColumn(segment) * batch + n;
    float[] values = m.values();
    int k = m.start(segment);
    int end = m.end(segment);
    FloatVector a0 = FloatVector.fromArray(S, y, row * batch + n);
    FloatVector a1 = FloatVector.zero(S);
    for (; k + 2 <= end; k += 2) {
      int p0 = columns[k] * batch + origin;
      int p1 = columns[k + 1] * batch + origin;
      a0 = FloatVector.broadcast(S, values[k]).fma(FloatVector.fromArray(S, x, p0), a0);
      a1 = FloatVector.broadcast(S, values[k + 1]).fma(FloatVector.fromArray(S, x, p1), a1);
    }
    if (k < end) {
      int p = columns[k] * batch + origin;
      a0 = FloatVector.broadcast(S, values[k]).fma(FloatVector.fromArray(S, x, p), a0);
    }
    a0.add(a1).intoArray(y, row * batch + n);
  }

  private static void multiplyQuad(
      SparseMatrix m, int segment, float[] x, float[] y, int batch, int n) {
    int row = m.row(segment);
    char[] columns = m.columns();
    int origin = m.firstColumn(segment) * batch + n;
    float[] values = m.values();
    int k = m.start(segment);
    int end = m.end(segment);
    FloatVector a0 = FloatVector.fromArray(Q, y, row * batch + n);
    FloatVector a1 = FloatVector.zero(Q);
    for (; k + 2 <= end; k += 2) {
      int p0 = columns[k] * batch + origin;
      int p1 = columns[k + 1] * batch + origin;
      a0 = FloatVector.broadcast(Q, values[k]).fma(FloatVector.fromArray(Q, x, p0), a0);
      a1 = FloatVector.broadcast(Q, values[k + 1]).fma(FloatVector.fromArray(Q, x, p1), a1);
    }
    if (k < end) {
      int p = columns[k] * batch + origin;
      a0 = FloatVector.broadcast(Q, values[k]).fma(FloatVector.fromArray(Q, x, p), a0);
    }
    a0.add(a1).intoArray(y, row * batch + n);
  }

  /**
   * Computes both gradients in one pass if the batch is two vectors and a quad: usually 20 samples.
   */
  @Override
  default void backward(
      SparseMatrix m,
      float[] x,
      float[] yGradient,
      float[] xGradient,
      int batch,
      float[] gradient,
      Range blocks) {
    for (int segment = blocks.from() * m.rows(); segment < blocks.to() * m.rows(); segment++) {
      if (isZero(yGradient, m.row(segment) * batch, batch)) {
        Arrays.fill(gradient, m.start(segment), m.end(segment), 0f);
        continue;
      }
      if (xGradient != null && batch == 2 * HL + Q_LANES) {
        backwardTwoAndQuad(m, segment, x, yGradient, xGradient, gradient);
      } else {
        if (xGradient != null) {
          transpose(m, segment, yGradient, xGradient, batch);
        }
        weightGradients(m, segment, x, yGradient, batch, gradient);
      }
    }
  }

  private static void backwardTwoAndQuad(
      SparseMatrix m,
      int segment,
      float[] x,
      float[] yGradient,
      float[] xGradient,
      float[] gradient) {
    int row = m.row(segment);
    int batch = 2 * HL + Q_LANES;
    char[] columns = m.columns();
    int origin = m.firstColumn(segment) * batch;
    float[] values = m.values();
    int end = m.end(segment);
    FloatVector g0 = FloatVector.fromArray(H, yGradient, row * batch);
    FloatVector g1 = FloatVector.fromArray(H, yGradient, row * batch + HL);
    FloatVector h = FloatVector.fromArray(Q, yGradient, row * batch + 2 * HL);
    for (int k = m.start(segment); k < end; k++) {
      int p = columns[k] * batch + origin;
      float w = values[k];
      FloatVector v = FloatVector.broadcast(H, w);
      FloatVector t = g0.mul(FloatVector.fromArray(H, x, p));
      t = g1.fma(FloatVector.fromArray(H, x, p + HL), t);
      FloatVector u = h.fma(FloatVector.fromArray(Q, x, p + 2 * HL), Lanes.fold(t));
      v.fma(g0, FloatVector.fromArray(H, xGradient, p)).intoArray(xGradient, p);
      v.fma(g1, FloatVector.fromArray(H, xGradient, p + HL)).intoArray(xGradient, p + HL);
      FloatVector.broadcast(Q, w)
          .fma(h, FloatVector.fromArray(Q, xGradient, p + 2 * HL))
          .intoArray(xGradient, p + 2 * HL);
      gradient[k] = Lanes.sum(u);
    }
  }

  /** Whether a row has no gradient, like a neuron that a ReLU switched off for all samples. */
  private static boolean isZero(float[] yGradient, int from, int length) {
    for (int i = from; i < from + length; i++) {
      if (yGradient[i] != 0) {
        return false;
      }
    }
    return true;
  }

  private static void transpose(
      SparseMatrix m, int segment, float[] yGradient, float[] xGradient, int batch) {
    if (batch == 1) {
      transposeSample(m, segment, yGradient, xGradient);
      return;
    }
    for (int n = 0; n < batch; ) {
      if (batch - n >= HL) {
        transposeVector(m, segment, yGradient, xGradient, batch, n);
        n += HL;
      } else {
        transposeQuad(m, segment, yGradient, xGradient, batch, n);
        n += Q_LANES;
      }
    }
  }

  private static void transposeSample(
      SparseMatrix m, int segment, float[] yGradient, float[] xGradient) {
    int row = m.row(segment);
    char[] columns = m.columns();
    int origin = m.firstColumn(segment);
    float[] values = m.values();
    int end = m.end(segment);
    for (int k = m.start(segment); k < end; k++) {
      xGradient[columns[k] + origin] += yGradient[row] * values[k];
    }
  }

  private static void transposeVector(
      SparseMatrix m, int segment, float[] yGradient, float[] xGradient, int batch, int n) {
    int row = m.row(segment);
    char[] columns = m.columns();
    int origin = m.firstColumn(segment) * batch + n;
    float[] values = m.values();
    FloatVector g = FloatVector.fromArray(H, yGradient, row * batch + n);
    int end = m.end(segment);
    for (int k = m.start(segment); k < end; k++) {
      int p = columns[k] * batch + origin;
      FloatVector.broadcast(H, values[k])
          .fma(g, FloatVector.fromArray(H, xGradient, p))
          .intoArray(xGradient, p);
    }
  }

  private static void transposeQuad(
      SparseMatrix m, int segment, float[] yGradient, float[] xGradient, int batch, int n) {
    int row = m.row(segment);
    char[] columns = m.columns();
    int origin = m.firstColumn(segment) * batch + n;
    float[] values = m.values();
    FloatVector g = FloatVector.fromArray(Q, yGradient, row * batch + n);
    int end = m.end(segment);
    for (int k = m.start(segment); k < end; k++) {
      int p = columns[k] * batch + origin;
      FloatVector.broadcast(Q, values[k])
          .fma(g, FloatVector.fromArray(Q, xGradient, p))
          .intoArray(xGradient, p);
    }
  }

  private static void weightGradients(
      SparseMatrix m, int segment, float[] x, float[] yGradient, int batch, float[] gradient) {
    int row = m.row(segment);
    char[] columns = m.columns();
    int origin = m.firstColumn(segment) * batch;
    int end = m.end(segment);
    for (int k = m.start(segment); k < end; k++) {
      gradient[k] = dot(x, columns[k] * batch + origin, yGradient, row * batch, batch);
    }
  }

  private static float dot(float[] x, int p, float[] g, int q, int batch) {
    if (batch == 1) {
      return x[p] * g[q];
    }
    // Starts with a product, because the compiler does not keep an initial zero in a register.
    FloatVector four;
    int n;
    if (batch >= HL) {
      FloatVector lanes = FloatVector.fromArray(H, g, q).mul(FloatVector.fromArray(H, x, p));
      for (n = HL; n + HL <= batch; n += HL) {
        lanes = FloatVector.fromArray(H, g, q + n).fma(FloatVector.fromArray(H, x, p + n), lanes);
      }
      four = Lanes.fold(lanes);
    } else {
      four = FloatVector.fromArray(Q, g, q).mul(FloatVector.fromArray(Q, x, p));
      n = Q_LANES;
    }
    for (; n < batch; n += Q_LANES) {
      four = FloatVector.fromArray(Q, g, q + n).fma(FloatVector.fromArray(Q, x, p + n), four);
    }
    return Lanes.sum(four);
  }
}
