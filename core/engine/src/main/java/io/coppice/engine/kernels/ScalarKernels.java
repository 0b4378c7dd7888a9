package io.coppice.engine.kernels;

import java.util.Arrays;

/**
 * Kernels in plain loops. They define what {@link VectorKernels} compute, and tests compare the
 * two.
 */
final class ScalarKernels implements Kernels {

  @Override
  public String description() {
    return "plain loops, without the Vector API";
  }

  @Override
  public void correlate(
      Taps taps, float[] bias, float[] in, int inOrigin, float[] out, int outOrigin, Sweep sweep) {
    sweep.fill(out, outOrigin, taps.maps(), bias);
    for (int map = 0; map < taps.maps(); map++) {
      for (int y = 0; y < sweep.rows(); y++) {
        int o = outOrigin + map * sweep.outPlane() + y * sweep.outPitch();
        for (int k = taps.start(map); k < taps.end(map); k++) {
          int p = inOrigin + taps.offsets()[k] + y * sweep.inPitch();
          addRun(taps.values()[k], in, p, out, o, sweep.runLength());
        }
      }
    }
  }

  private static void addRun(float factor, float[] in, int p, float[] sums, int o, int length) {
    for (int i = 0; i < length; i++) {
      sums[o + i] += factor * in[p + i];
    }
  }

  @Override
  public void correlateGradient(
      Taps taps,
      float[] in,
      int inOrigin,
      float[] outGradient,
      int outOrigin,
      Sweep sweep,
      float[] gradient) {
    for (int map = 0; map < taps.maps(); map++) {
      for (int k = taps.start(map); k < taps.end(map); k++) {
        float sum = 0;
        for (int y = 0; y < sweep.rows(); y++) {
          int p = inOrigin + taps.offsets()[k] + y * sweep.inPitch();
          int g = outOrigin + map * sweep.outPlane() + y * sweep.outPitch();
          sum += dot(in, p, outGradient, g, sweep.runLength());
        }
        gradient[k] = sum;
      }
    }
  }

  @Override
  public void addRuns(
      int[] starts,
      float[] factors,
      int from,
      int to,
      float[] in,
      int p,
      float[] sums,
      int o,
      int length) {
    for (int j = from; j < to; j++) {
      addRun(factors[j], in, p + starts[j], sums, o, length);
    }
  }

  @Override
  public void addProduct(
      Rows factors, int rows, int[] starts, int count, float[] in, int p, Rows sums, int length) {
    for (int row = 0; row < rows; row++) {
      for (int j = 0; j < count; j++) {
        float factor = factors.values()[factors.start(row) + j];
        addRun(factor, in, p + starts[j], sums.values(), sums.start(row), length);
      }
    }
  }

  @Override
  public void multiply(SparseMatrix matrix, float[] bias, float[] x, float[] y, int batch) {
    for (int row = 0; row < matrix.rows(); row++) {
      Arrays.fill(y, row * batch, (row + 1) * batch, bias[row]);
    }
    forEachWeight(
        matrix,
        (row, k) ->
            addRun(matrix.values()[k], x, matrix.columns()[k] * batch, y, row * batch, batch));
  }

  @Override
  public void backward(
      SparseMatrix matrix,
      float[] x,
      float[] yGradient,
      float[] xGradient,
      int batch,
      float rate,
      float[] squares) {
    forEachWeight(
        matrix,
        (row, k) -> {
          int p = matrix.columns()[k] * batch;
          if (xGradient != null) {
            addRun(matrix.values()[k], yGradient, row * batch, xGradient, p, batch);
          }
          float gradient = dot(x, p, yGradient, row * batch, batch);
          matrix.values()[k] -= rate * gradient;
          if (squares != null) {
            squares[k] += gradient * gradient;
          }
        });
  }

  private interface WeightVisitor {
    void visit(int row, int k);
  }

  private static void forEachWeight(SparseMatrix matrix, WeightVisitor visitor) {
    for (int segment = 0; segment < matrix.segments(); segment++) {
      for (int k = matrix.start(segment); k < matrix.end(segment); k++) {
        visitor.visit(matrix.row(segment), k);
      }
    }
  }

  private static float dot(float[] a, int p, float[] b, int q, int length) {
    float sum = 0;
    for (int i = 0; i < length; i++) {
      sum += a[p + i] * b[q + i];
    }
    return sum;
  }

  @Override
  public void clip(Rows in, Rows out, int rows, int length, float low, float high) {
    for (int row = 0; row < rows; row++) {
      int p = in.start(row);
      int o = out.start(row);
      for (int i = 0; i < length; i++) {
        out.values()[o + i] = Math.max(low, Math.min(in.values()[p + i], high));
      }
    }
  }

  @Override
  public void clipGradient(
      float[] out,
      int o,
      float[] outGradient,
      int p,
      float[] inGradient,
      int g,
      int length,
      float low,
      float high) {
    for (int i = 0; i < length; i++) {
      inGradient[g + i] = out[o + i] > low && out[o + i] < high ? outGradient[p + i] : 0;
    }
  }

  @Override
  public void maxPool2(
      float[] in, int upper, int lower, float[] out, int o, int pixels, int batch, boolean relu) {
    float floor = relu ? 0 : Float.NEGATIVE_INFINITY;
    for (int x = 0; x < pixels; x++) {
      for (int n = 0; n < batch; n++) {
        int u = upper + 2 * x * batch + n;
        int l = lower + 2 * x * batch + n;
        float max = Math.max(Math.max(in[u], in[u + batch]), Math.max(in[l], in[l + batch]));
        out[o + x * batch + n] = Math.max(max, floor);
      }
    }
  }

  @Override
  public void maxPool2Gradient(
      float[] in,
      int upper,
      int lower,
      float[] out,
      int o,
      float[] outGradient,
      int p,
      float[] inGradient,
      int gradientUpper,
      int gradientLower,
      int pixels,
      int batch,
      boolean relu) {
    float floor = relu ? 0 : Float.NEGATIVE_INFINITY;
    for (int x = 0; x < pixels; x++) {
      for (int n = 0; n < batch; n++) {
        int pixel = x * batch + n;
        int corner = 2 * x * batch + n;
        routeMaximum(
            in,
            upper + corner,
            lower + corner,
            batch,
            out[o + pixel],
            out[o + pixel] > floor ? outGradient[p + pixel] : 0,
            inGradient,
            gradientUpper + corner,
            gradientLower + corner);
      }
    }
  }

  /**
   * Gives the gradient of a maximum to the first of its four pixels that has it, and zero to the
   * others.
   */
  static void routeMaximum(
      float[] in,
      int upper,
      int lower,
      int step,
      float max,
      float gradient,
      float[] inGradient,
      int gradientUpper,
      int gradientLower) {
    boolean first = in[upper] == max;
    boolean second = !first && in[upper + step] == max;
    boolean third = !first && !second && in[lower] == max;
    boolean fourth = !first && !second && !third;
    inGradient[gradientUpper] = first ? gradient : 0;
    inGradient[gradientUpper + step] = second ? gradient : 0;
    inGradient[gradientLower] = third ? gradient : 0;
    inGradient[gradientLower + step] = fourth ? gradient : 0;
  }
}
