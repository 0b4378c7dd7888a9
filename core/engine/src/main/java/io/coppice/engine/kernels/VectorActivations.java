package io.coppice.engine.kernels;

import jdk.incubator.vector.FloatVector;
import jdk.incubator.vector.VectorMask;
import jdk.incubator.vector.VectorOperators;

/** Element-wise and pooling kernels on the Vector API. */
interface VectorActivations extends VectorRuns {

  @Override
  default void combine(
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
    int i = 0;
    for (; i < S.loopBound(length); i += L) {
      FloatVector second = FloatVector.fromArray(S, b, q + i).sub(centre).mul(v);
      FloatVector.fromArray(S, a, p + i).mul(u).add(second).add(shift).intoArray(out, o + i);
    }
    for (; i < length; i++) {
      out[o + i] = u * a[p + i] + v * (b[q + i] - centre) + shift;
    }
  }

  @Override
  default float centredDot(
      float[] a, int p, float aCentre, float[] b, int q, float bCentre, int length) {
    FloatVector sums = FloatVector.zero(S);
    int i = 0;
    for (; i < S.loopBound(length); i += L) {
      FloatVector second = FloatVector.fromArray(S, b, q + i).sub(bCentre);
      sums = FloatVector.fromArray(S, a, p + i).sub(aCentre).fma(second, sums);
    }
    float sum = Lanes.sum(Lanes.fold(sums));
    for (; i < length; i++) {
      sum += (a[p + i] - aCentre) * (b[q + i] - bCentre);
    }
    return sum;
  }

  @Override
  default void mask(float[] values, boolean[] isActive, int from, int length) {
    int i = from;
    for (; i < from + S.loopBound(length); i += L) {
      FloatVector.zero(S)
          .blend(FloatVector.fromArray(S, values, i), VectorMask.fromArray(S, isActive, i))
          .intoArray(values, i);
    }
    for (; i < from + length; i++) {
      values[i] = isActive[i] ? values[i] : 0;
    }
  }

  /** Uses compare and blend, because min and max spend most of their time handling NaN and -0. */
  @Override
  default void clip(Rows in, Rows out, int rows, int length, float low, float high) {
    int whole = S.loopBound(length);
    VectorMask<Float> beyond =
        FloatVector.zero(S).addIndex(1).compare(VectorOperators.GE, (float) (length - whole));
    for (int row = 0; row < rows; row++) {
      int p = in.start(row);
      int o = out.start(row);
      for (int i = 0; i < whole; i += L) {
        FloatVector v = FloatVector.fromArray(S, in.values(), p + i);
        v = v.blend(high, v.compare(VectorOperators.GT, high));
        v.blend(low, v.compare(VectorOperators.LE, low)).intoArray(out.values(), o + i);
      }
      if (whole < length) {
        FloatVector v = FloatVector.fromArray(S, in.values(), p + whole);
        v = v.blend(high, v.compare(VectorOperators.GT, high));
        v = v.blend(low, v.compare(VectorOperators.LE, low));
        v.blend(0f, beyond).intoArray(out.values(), o + whole);
      }
    }
  }

  @Override
  default void clipGradient(
      float[] out,
      int o,
      float[] outGradient,
      int p,
      float[] inGradient,
      int g,
      int length,
      float low,
      float high) {
    int i = 0;
    for (; i + L <= length; i += L) {
      FloatVector v = FloatVector.fromArray(S, out, o + i);
      VectorMask<Float> active =
          v.compare(VectorOperators.GT, low).and(v.compare(VectorOperators.LT, high));
      FloatVector.zero(S)
          .blend(FloatVector.fromArray(S, outGradient, p + i), active)
          .intoArray(inGradient, g + i);
    }
    for (; i < length; i++) {
      inGradient[g + i] = out[o + i] > low && out[o + i] < high ? outGradient[p + i] : 0;
    }
  }

  @Override
  default void maxPool2(
      float[] in, int upper, int lower, float[] out, int o, int pixels, int batch, boolean relu) {
    float floor = relu ? 0 : Float.NEGATIVE_INFINITY;
    if (batch == 1) {
      for (int x = 0; x < pixels; x++) {
        float top = larger(in[upper + 2 * x], in[upper + 2 * x + 1]);
        float bottom = larger(in[lower + 2 * x], in[lower + 2 * x + 1]);
        out[o + x] = larger(larger(top, bottom), floor);
      }
      return;
    }
    for (int x = 0; x < pixels; x++) {
      int u = upper + 2 * x * batch;
      int l = lower + 2 * x * batch;
      int q = o + x * batch;
      int n = 0;
      for (; n + L <= batch; n += L) {
        FloatVector top =
            FloatVector.fromArray(S, in, u + n).max(FloatVector.fromArray(S, in, u + batch + n));
        FloatVector bottom =
            FloatVector.fromArray(S, in, l + n).max(FloatVector.fromArray(S, in, l + batch + n));
        top.max(bottom).max(floor).intoArray(out, q + n);
      }
      for (; n + Q_LANES <= batch; n += Q_LANES) {
        FloatVector top =
            FloatVector.fromArray(Q, in, u + n).max(FloatVector.fromArray(Q, in, u + batch + n));
        FloatVector bottom =
            FloatVector.fromArray(Q, in, l + n).max(FloatVector.fromArray(Q, in, l + batch + n));
        top.max(bottom).max(floor).intoArray(out, q + n);
      }
    }
  }

  /** Math.max without the special cases of NaN and minus zero. */
  private static float larger(float a, float b) {
    return a > b ? a : b;
  }

  @Override
  default void maxPool2Gradient(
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
      int u = upper + 2 * x * batch;
      int l = lower + 2 * x * batch;
      int gu = gradientUpper + 2 * x * batch;
      int gl = gradientLower + 2 * x * batch;
      int q = x * batch;
      int n = 0;
      for (; n + L <= batch; n += L) {
        FloatVector max = FloatVector.fromArray(S, out, o + q + n);
        FloatVector zero = FloatVector.zero(S);
        FloatVector g = FloatVector.fromArray(S, outGradient, p + q + n);
        g = zero.blend(g, max.compare(VectorOperators.GT, floor));
        VectorMask<Float> first = FloatVector.fromArray(S, in, u + n).eq(max);
        zero.blend(g, first).intoArray(inGradient, gu + n);
        g = g.blend(zero, first);
        VectorMask<Float> second = FloatVector.fromArray(S, in, u + batch + n).eq(max);
        zero.blend(g, second).intoArray(inGradient, gu + batch + n);
        g = g.blend(zero, second);
        VectorMask<Float> third = FloatVector.fromArray(S, in, l + n).eq(max);
        zero.blend(g, third).intoArray(inGradient, gl + n);
        g.blend(zero, third).intoArray(inGradient, gl + batch + n);
      }
      for (; n + Q_LANES <= batch; n += Q_LANES) {
        FloatVector max = FloatVector.fromArray(Q, out, o + q + n);
        FloatVector zero = FloatVector.zero(Q);
        FloatVector g = FloatVector.fromArray(Q, outGradient, p + q + n);
        g = zero.blend(g, max.compare(VectorOperators.GT, floor));
        VectorMask<Float> first = FloatVector.fromArray(Q, in, u + n).eq(max);
        zero.blend(g, first).intoArray(inGradient, gu + n);
        g = g.blend(zero, first);
        VectorMask<Float> second = FloatVector.fromArray(Q, in, u + batch + n).eq(max);
        zero.blend(g, second).intoArray(inGradient, gu + batch + n);
        g = g.blend(zero, second);
        VectorMask<Float> third = FloatVector.fromArray(Q, in, l + n).eq(max);
        zero.blend(g, third).intoArray(inGradient, gl + n);
        g.blend(zero, third).intoArray(inGradient, gl + batch + n);
      }
      for (; n < batch; n++) {
        ScalarKernels.routeMaximum(
            in,
            u + n,
            l + n,
            batch,
            out[o + q + n],
            out[o + q + n] > floor ? outGradient[p + q + n] : 0,
            inGradient,
            gu + n,
            gl + n);
      }
    }
  }
}
