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
      Taps taps,
      float[] bias,
      float[] in,
      int inOrigin,
      float[] out,
      int outOrigin,
      Sweep rows,
      Range maps) {
    // Without gaps between the rows, the last row's slack would reach into the next map.
    Sweep sweep = rows.merged(0);
    sweep.fill(out, outOrigin, maps, bias);
    for (int map = maps.from(); map < maps.to(); map++) {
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
      Range maps,
      float[] gradient) {
    for (int map = maps.from(); map < maps.to(); map++) {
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
  public void multiply(
      SparseMatrix matrix, float[] bias, float[] x, float[] y, int batch, Range rows) {
    for (int row = rows.from(); row < rows.to(); row++) {
      Arrays.fill(y, row * batch, (row + 1) * batch, bias[row]);
    }
    forEachWeight(
        matrix,
        new Range(0, matrix.blocks()),
        rows,
        (row, column, k) -> addRun(matrix.values()[k], x, column * batch, y, row * batch, batch));
  }

  @Override
  public void backward(
      SparseMatrix matrix,
      float[] x,
      float[] yGradient,
      float[] xGradient,
      int batch,
      float[] gradient,
      Range blocks) {
    forEachWeight(
        matrix,
        blocks,
        new Range(0, matrix.rows()),
        (row, column, k) -> {
          int p = column * batch;
          if (xGradient != null) {
            addRun(matrix.values()[k], yGradient, row * batch, xGradient, p, batch);
          }
          gradient[k] = dot(x, p, yGradient, row * batch, batch);
        });
  }

  private interface WeightVisitor {
    void visit(int row, int column, int k);
  }

  private static void forEachWeight(
      SparseMatrix matrix, Range blocks, Range rows, WeightVisitor visitor) {
    for (int block = blocks.from(); block < blocks.to(); block++) {
      for (int row = rows.from(); row < rows.to(); row++) {
        int segment = block * matrix.rows() + row;
        for (int k = matrix.start(segment); k < matrix.end(segment); k++) {
          visitor.visit(row, matrix.firstColumn(segment) + matrix.columns()[k], k);
        }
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
  public void combine(
      float u,
      float[] a,
      int p,
      float v,
      float[] b,
      int q,
      float centre,
      float shift,
      float[] out,
      int o,
      int length) {
    for (int i = 0; i < length; i++) {
      out[o + i] = u * a[p + i] + v * (b[q + i] - centre) + shift;
    }
  }

  @Override
  public float centredDot(
      float[] a, int p, float aCentre, float[] b, int q, float bCentre, int length) {
    double sum = 0;
    for (int i = 0; i < length; i++) {
      sum += (a[p + i] - aCentre) * (b[q + i] - bCentre);
    }
    return (float) sum;
  }

  @Override
  public void mask(float[] values, boolean[] isActive, int from, int length) {
    for (int i = from; i < from + length; i++) {
      values[i] = isActive[i] ? values[i] : 0;
    }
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
