package io.coppice.engine;

import io.coppice.engine.nn.LayerSpec;
import java.util.function.DoubleUnaryOperator;

/**
 * Batch normalisation, by the batch's statistics in training and by the running ones in inference.
 */
final class BatchNormLayer extends NormLayer {

  private final LayerSpec.BatchNorm spec;
  private final int channels = in.shape().channels();
  private final float[] scale = tensor(0);
  private final float[] bias = tensor(1);
  private final float[] runningMean = tensor(2);
  private final float[] runningVariance = tensor(3);

  /** Used by the last forward pass. */
  private final float[] mean = new float[channels];

  private final float[] inverseDeviation = new float[channels];

  /**
   * @param offset of the layer's first parameter
   */
  BatchNormLayer(LayerSpec.BatchNorm spec, FeatureMaps in, FeatureMaps out, int offset) {
    super(in, out, offset, 4, in.shape().channels());
    this.spec = spec;
  }

  /** Values of a channel in a batch. */
  private int count() {
    return in.samples() * in.shape().positions();
  }

  @Override
  void forward(boolean training) {
    if (training && count() < 2) {
      throw new IllegalStateException(
          "Batch normalisation needs at least 2 values of each channel in a batch to train.");
    }
    for (int c = 0; c < channels; c++) {
      double variance = runningVariance[c];
      mean[c] = runningMean[c];
      if (training) {
        float centre = (float) mean(c, x -> x);
        mean[c] = centre;
        variance = mean(c, x -> (double) ((float) x - centre) * ((float) x - centre));
        double unbiased = variance * count() / (count() - 1);
        runningMean[c] = moved(runningMean[c], mean[c]);
        runningVariance[c] = moved(runningVariance[c], unbiased);
      }
      inverseDeviation[c] = (float) (1 / Math.sqrt(variance + spec.epsilon()));
      normalise(c);
    }
  }

  private float moved(float running, double batch) {
    return (float) ((1 - spec.momentum()) * running + spec.momentum() * batch);
  }

  private double mean(int c, DoubleUnaryOperator of) {
    double sum = 0;
    for (int y = 0; y < in.shape().height(); y++) {
      for (int x = 0; x < in.shape().width(); x++) {
        int p = in.row(c, y) + x * in.batch();
        for (int n = 0; n < in.samples(); n++) {
          sum += of.applyAsDouble(in.values()[p + n]);
        }
      }
    }
    return sum / count();
  }

  private void normalise(int c) {
    float factor = scale[c] * inverseDeviation[c];
    float shift = bias[c] - mean[c] * factor;
    for (int y = 0; y < in.shape().height(); y++) {
      int p = in.row(c, y);
      int q = out.row(c, y);
      for (int i = 0; i < in.runLength(); i++) {
        out.values()[q + i] = in.values()[p + i] * factor + shift;
      }
    }
  }

  @Override
  void backward(TrainingStep step) {
    FeatureMaps by = outGradient();
    for (int c = 0; c < channels; c++) {
      double sum = 0;
      double product = 0;
      for (int y = 0; y < in.shape().height(); y++) {
        for (int x = 0; x < in.shape().width(); x++) {
          int p = in.row(c, y) + x * in.batch();
          int g = by.row(c, y) + x * in.batch();
          for (int n = 0; n < in.samples(); n++) {
            double gradient = by.values()[g + n];
            sum += gradient;
            product += gradient * (in.values()[p + n] - mean[c]) * inverseDeviation[c];
          }
        }
      }
      if (inGradient() != null) {
        inputGradient(c, (float) (sum / count()), (float) (product / count()));
      }
      learn(c, (float) product, (float) sum, step);
    }
  }

  private void inputGradient(int c, float meanGradient, float meanProduct) {
    FeatureMaps by = outGradient();
    FeatureMaps to = inGradient();
    float factor = scale[c] * inverseDeviation[c];
    for (int y = 0; y < in.shape().height(); y++) {
      for (int x = 0; x < in.shape().width(); x++) {
        int p = in.row(c, y) + x * in.batch();
        int g = by.row(c, y) + x * in.batch();
        int q = to.row(c, y) + x * in.batch();
        for (int n = 0; n < in.samples(); n++) {
          float normal = (in.values()[p + n] - mean[c]) * inverseDeviation[c];
          to.values()[q + n] = factor * (by.values()[g + n] - meanGradient - normal * meanProduct);
        }
      }
    }
  }
}
