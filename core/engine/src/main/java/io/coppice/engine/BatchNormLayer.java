package io.coppice.engine;

import io.coppice.engine.kernels.Kernels;
import io.coppice.engine.nn.LayerSpec;
import java.util.function.Supplier;

/**
 * Batch normalisation. Training uses the batch's mean and variance, and inference uses the running
 * statistics.
 */
final class BatchNormLayer extends NormLayer {

  private final Supplier<Kernels> kernels;
  private final LayerSpec.BatchNorm spec;
  private final int channels = in.shape().channels();
  private final float[] scale = tensor(0);
  private final float[] bias = tensor(1);
  private final float[] runningMean = tensor(2);
  private final float[] runningVariance = tensor(3);

  /**
   * The number of consecutive floats that contain no padding sample: a whole row if the batch is
   * not padded, and otherwise the real samples of one pixel. Statistics are summed piece by piece.
   */
  private final int piece = in.samples() == in.batch() ? in.runLength() : in.samples();

  private final int piecePitch = Math.max(piece, in.batch());

  /** The mean of each channel, as the last forward pass used it. */
  private final float[] mean = new float[channels];

  private final float[] inverseDeviation = new float[channels];

  /**
   * @param offset the index of the layer's first parameter in the model's parameter vector
   */
  BatchNormLayer(
      Supplier<Kernels> kernels,
      LayerSpec.BatchNorm spec,
      FeatureMaps in,
      FeatureMaps out,
      int offset) {
    super(in, out, offset, 4, in.shape().channels());
    this.kernels = kernels;
    this.spec = spec;
  }

  /** The number of values that one channel has in a batch, without the padding samples. */
  private int count() {
    return in.samples() * in.shape().positions();
  }

  @Override
  void forward(boolean training) {
    if (training && count() < 2) {
      throw new IllegalStateException(
          "Batch normalisation needs at least 2 values of each channel in a batch to train.");
    }
    Cores.forEachChannel(in, c -> forward(c, training, kernels.get()));
  }

  private void forward(int c, boolean training, Kernels now) {
    float[] x = in.values();
    double variance = runningVariance[c];
    mean[c] = runningMean[c];
    if (training) {
      mean[c] = (float) (sum(in, c, (p, _) -> now.sum(x, p, piece)) / count());
      variance =
          sum(in, c, (p, _) -> now.centredDot(x, p, mean[c], x, p, mean[c], piece)) / count();
      double unbiased = variance * count() / (count() - 1);
      runningMean[c] = moved(runningMean[c], mean[c]);
      runningVariance[c] = moved(runningVariance[c], unbiased);
    }
    inverseDeviation[c] = (float) (1 / Math.sqrt(variance + spec.epsilon()));
    float factor = scale[c] * inverseDeviation[c];

    for (int y = 0; y < in.shape().height(); y++) {
      int p = in.row(c, y);
      now.combine(
          0, x, p, factor, x, p, mean[c], bias[c], out.values(), out.row(c, y), in.runLength());
    }
  }

  private float moved(float running, double batch) {
    return (float) ((1 - spec.momentum()) * running + spec.momentum() * batch);
  }

  /** One piece's term of a sum. The piece starts at p in the input, and at q in the other maps. */
  private interface Summand {
    float of(int p, int q);
  }

  /** Sums over a channel's pieces in double precision, because there may be very many. */
  private double sum(FeatureMaps other, int c, Summand summand) {
    double sum = 0;
    for (int y = 0; y < in.shape().height(); y++) {
      for (int i = 0; i < in.runLength(); i += piecePitch) {
        sum += summand.of(in.row(c, y) + i, other.row(c, y) + i);
      }
    }
    return sum;
  }

  @Override
  void backward(Collect collect) {
    Cores.forEachChannel(in, c -> backward(c, collect, kernels.get()));
  }

  private void backward(int c, Collect collect, Kernels now) {
    FeatureMaps by = outGradient();
    double sum = sum(by, c, (_, q) -> now.sum(by.values(), q, piece));
    double product =
        inverseDeviation[c]
            * sum(
                by, c, (p, q) -> now.centredDot(in.values(), p, mean[c], by.values(), q, 0, piece));
    if (inGradient() != null) {
      inputGradient(c, sum / count(), product / count(), now);
    }
    setGradient(c, (float) product, (float) sum, collect);
  }

  /** Computes {@code factor * (gradient - meanGradient - normalised input * meanProduct)}. */
  private void inputGradient(int c, double meanGradient, double meanProduct, Kernels now) {
    FeatureMaps by = outGradient();
    FeatureMaps to = inGradient();
    float factor = scale[c] * inverseDeviation[c];
    float slope = (float) (-factor * inverseDeviation[c] * meanProduct);
    float shift = (float) (-factor * meanGradient);
    for (int y = 0; y < in.shape().height(); y++) {
      for (int i = 0; i < in.runLength(); i += piecePitch) {
        int g = by.row(c, y) + i;
        int p = in.row(c, y) + i;
        int o = to.row(c, y) + i;
        now.combine(
            factor, by.values(), g, slope, in.values(), p, mean[c], shift, to.values(), o, piece);
      }
    }
  }
}
