package io.coppice.engine.nn;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/**
 * A training loss, which compares a network's outputs with their targets. A target is a class
 * index, or a scaled number for regression.
 */
public enum Loss {

  /** Binary cross-entropy of every logit against a one-hot target, mean over batch and classes. */
  BCE_WITH_LOGITS,

  /** Cross-entropy of the softmax of the logits, mean over the batch. */
  SOFTMAX_CROSS_ENTROPY,

  /** The squared difference between output and scaled target, mean over the batch. */
  SQUARED_ERROR;

  /**
   * The loss summed over samples.
   *
   * @param logits {@code [samples, classes]}, row-major
   * @param wanted the target of each sample
   */
  public double sum(float[] logits, float[] wanted, int samples, int classes) {
    double sum = 0;
    for (int i = 0; i < samples; i++) {
      sum += sample(logits, i * classes, classes, wanted[i]);
    }
    return sum;
  }

  /**
   * The gradient of the batch's mean loss with respect to the logits.
   *
   * @param logits {@code [samples, classes]}, row-major
   * @param wanted the target of each sample
   * @param gradient receives the gradient, in the shape of the logits
   */
  public void gradient(float[] logits, float[] wanted, int samples, int classes, float[] gradient) {
    for (int i = 0; i < samples; i++) {
      sampleGradient(logits, i * classes, classes, wanted[i], 1.0 / samples, gradient);
    }
  }

  /**
   * The probability of a class: the softmax of the sample's logits, or the sigmoid of the class's
   * logit for {@link #BCE_WITH_LOGITS}.
   *
   * @param logits of several samples, row-major
   * @param offset index of the sample's first logit
   * @return in [0, 1]
   */
  public double probability(float[] logits, int offset, int classes, int label) {
    return switch (this) {
      case BCE_WITH_LOGITS -> 1 / (1 + Math.exp(-logits[offset + label]));
      case SOFTMAX_CROSS_ENTROPY -> Math.exp(-sample(logits, offset, classes, label));
      case SQUARED_ERROR ->
          throw new UnsupportedOperationException("A predicted number has no probability.");
    };
  }

  /**
   * By how much training with class weights raises each logit (prior correction: King and Zeng,
   * "Logistic Regression in Rare Events Data", 2001). For {@link #BCE_WITH_LOGITS} with more than
   * two classes, it is an approximation.
   *
   * @param weights the loss weight of each class, above 0
   * @param shares how frequent each class is
   */
  public List<Double> offsets(List<Double> weights, List<Double> shares) {
    double all = shares.stream().mapToDouble(share -> share).sum();
    double weighted =
        IntStream.range(0, shares.size()).mapToDouble(c -> shares.get(c) * weights.get(c)).sum();
    List<Double> offsets = new ArrayList<>();
    for (int c = 0; c < weights.size(); c++) {
      double ofOthers = (weighted - shares.get(c) * weights.get(c)) / (all - shares.get(c));
      // Model files hold these offsets, and an audit must get the same bits on every processor.
      offsets.add(StrictMath.log(weights.get(c) / (this == BCE_WITH_LOGITS ? ofOthers : 1)));
    }
    return offsets;
  }

  private double sample(float[] logits, int offset, int classes, float wanted) {
    return switch (this) {
      case BCE_WITH_LOGITS -> {
        double sum = 0;
        for (int c = 0; c < classes; c++) {
          double z = logits[offset + c];
          sum += Math.max(z, 0) - (c == wanted ? z : 0) + Math.log1p(Math.exp(-Math.abs(z)));
        }
        yield sum / classes;
      }
      case SOFTMAX_CROSS_ENTROPY ->
          logSumExp(logits, offset, classes) - logits[offset + (int) wanted];
      case SQUARED_ERROR -> {
        double error = logits[offset] - (double) wanted;
        yield error * error;
      }
    };
  }

  private void sampleGradient(
      float[] logits, int offset, int classes, float wanted, double weight, float[] gradient) {
    switch (this) {
      case BCE_WITH_LOGITS -> {
        for (int c = 0; c < classes; c++) {
          double error = probability(logits, offset, classes, c) - (c == wanted ? 1 : 0);
          gradient[offset + c] = (float) (error * weight / classes);
        }
      }
      case SOFTMAX_CROSS_ENTROPY -> {
        double logSum = logSumExp(logits, offset, classes);
        for (int c = 0; c < classes; c++) {
          double error = Math.exp(logits[offset + c] - logSum) - (c == wanted ? 1 : 0);
          gradient[offset + c] = (float) (error * weight);
        }
      }
      case SQUARED_ERROR ->
          gradient[offset] = (float) (2 * (logits[offset] - (double) wanted) * weight);
    }
  }

  private static double logSumExp(float[] logits, int offset, int classes) {
    double max = Double.NEGATIVE_INFINITY;
    for (int c = 0; c < classes; c++) {
      max = Math.max(max, logits[offset + c]);
    }
    double sum = 0;
    for (int c = 0; c < classes; c++) {
      sum += Math.exp(logits[offset + c] - max);
    }
    return max + Math.log(sum);
  }
}
