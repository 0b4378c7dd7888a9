package io.coppice.engine;

import io.coppice.common.model.ParameterTensor;
import java.util.Arrays;

/**
 * Normalisation of every sample by its own means and variances: of the whole sample (layer
 * normalisation), or of groups of channels (group normalisation).
 */
final class SampleNormLayer extends NormLayer {

  private final int groups;
  private final double epsilon;
  private final float[] scale = tensor(0);
  private final float[] bias = tensor(1);

  /** The number of consecutive values that share a scale and a bias. */
  private final int sharing;

  /** The mean of each group and sample in the last forward pass. */
  private final double[] mean;

  private final double[] inverseDeviation;

  /** For every group and sample, the mean of the gradients of its normalised values. */
  private final double[] meanGradient;

  /** For every group and sample, the mean of its normalised values times their gradients. */
  private final double[] meanProduct;

  /**
   * @param weight the tensor of the scales; the biases follow it in the model
   * @param groups the number of groups of consecutive values that each have their own statistics
   */
  SampleNormLayer(
      FeatureMaps in, FeatureMaps out, ParameterTensor weight, int groups, double epsilon) {
    super(in, out, weight.offset(), 2, weight.size());
    this.groups = groups;
    this.epsilon = epsilon;
    this.sharing = in.shape().size() / scale.length;
    this.mean = new double[groups * in.batch()];
    this.inverseDeviation = new double[mean.length];
    this.meanGradient = new double[mean.length];
    this.meanProduct = new double[mean.length];
  }

  /** The index of the first sample's statistics for the group that contains this value. */
  private int group(int value) {
    return value / groupSize() * in.batch();
  }

  private int groupSize() {
    return in.shape().size() / groups;
  }

  @Override
  void forward(boolean training) {
    observe();
    for (int i = 0; i < in.shape().size(); i++) {
      int p = in.place(i);
      int q = out.place(i);
      int g = group(i);
      for (int n = 0; n < in.samples(); n++) {
        out.values()[q + n] = (float) (scale[i / sharing] * normal(p, g, n) + bias[i / sharing]);
      }
    }
  }

  private void observe() {
    int samples = in.samples();
    Arrays.fill(mean, 0);
    for (int i = 0; i < in.shape().size(); i++) {
      int p = in.place(i);
      int g = group(i);
      for (int n = 0; n < samples; n++) {
        mean[g + n] += in.values()[p + n] / (double) groupSize();
      }
    }
    double[] variance = new double[mean.length];
    for (int i = 0; i < in.shape().size(); i++) {
      int p = in.place(i);
      int g = group(i);
      for (int n = 0; n < samples; n++) {
        double distance = in.values()[p + n] - mean[g + n];
        variance[g + n] += distance * distance / groupSize();
      }
    }
    Arrays.setAll(inverseDeviation, i -> 1 / Math.sqrt(variance[i] + epsilon));
  }

  /**
   * Returns one sample's value after normalisation, before scale and bias.
   *
   * @param place the index of the value's first sample in the input
   * @param group the value's group, as {@link #group} returns it
   */
  private double normal(int place, int group, int sample) {
    return (in.values()[place + sample] - mean[group + sample]) * inverseDeviation[group + sample];
  }

  @Override
  void backward(Collect collect) {
    if (inGradient() != null) {
      inputGradient();
    }
    FeatureMaps by = outGradient();
    for (int parameter = 0; parameter < scale.length; parameter++) {
      double sum = 0;
      double product = 0;
      for (int i = parameter * sharing; i < (parameter + 1) * sharing; i++) {
        int p = in.place(i);
        int b = by.place(i);
        int g = group(i);
        for (int n = 0; n < in.samples(); n++) {
          double gradient = by.values()[b + n];
          sum += gradient;
          product += gradient * normal(p, g, n);
        }
      }
      setGradient(parameter, (float) product, (float) sum, collect);
    }
  }

  /** Computes the input gradient, including the terms through the group's mean and variance. */
  private void inputGradient() {
    FeatureMaps by = outGradient();
    FeatureMaps to = inGradient();
    int samples = in.samples();
    Arrays.fill(meanGradient, 0);
    Arrays.fill(meanProduct, 0);
    for (int i = 0; i < in.shape().size(); i++) {
      int p = in.place(i);
      int b = by.place(i);
      int g = group(i);
      for (int n = 0; n < samples; n++) {
        double gradient = scale[i / sharing] * (double) by.values()[b + n] / groupSize();
        meanGradient[g + n] += gradient;
        meanProduct[g + n] += gradient * normal(p, g, n);
      }
    }
    for (int i = 0; i < in.shape().size(); i++) {
      int p = in.place(i);
      int b = by.place(i);
      int q = to.place(i);
      int g = group(i);
      for (int n = 0; n < samples; n++) {
        double gradient = scale[i / sharing] * (double) by.values()[b + n];
        double through = meanGradient[g + n] + normal(p, g, n) * meanProduct[g + n];
        to.values()[q + n] = (float) ((gradient - through) * inverseDeviation[g + n]);
      }
    }
  }
}
