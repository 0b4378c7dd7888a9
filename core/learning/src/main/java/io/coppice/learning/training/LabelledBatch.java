package io.coppice.learning.training;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.data.Dataset;
import io.coppice.engine.Network;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import io.coppice.engine.nn.Shape;
import java.util.List;

/** One batch of samples with its targets, outputs and loss. The buffers are reused. */
final class LabelledBatch {

  private final Architecture architecture;
  private final Network network;
  private final Loss loss;
  private final float[] images;
  private final float[] targets;
  private final float[] weights;
  private final float[] logits;
  private final float[] logitGradient;
  private int samples;

  LabelledBatch(Architecture architecture, Network network, Loss loss) {
    this.architecture = architecture;
    this.network = network;
    this.loss = loss;
    int capacity = network.batch();
    this.images = new float[capacity * architecture.stack().input().size()];
    this.targets = new float[capacity];
    this.weights = new float[capacity];
    this.logits = new float[capacity * network.outputs()];
    this.logitGradient = new float[logits.length];
  }

  /**
   * Checks that images and classes are those of the network.
   *
   * @throws IllegalArgumentException if they are not
   */
  static void checkFits(Dataset data, Architecture architecture) {
    Shape images = new Shape(data.channels(), data.height(), data.width());
    checkArgument(
        images.isLike(architecture.stack().input()),
        "The network takes images of %d x %d x %d (channels, rows, columns), but the data set"
            + " has images of %d x %d x %d.",
        architecture.channels(),
        architecture.height(),
        architecture.width(),
        data.channels(),
        data.height(),
        data.width());
    if (data.target().isPresent() != architecture.predictsNumber()) {
      throw new IllegalArgumentException(
          architecture.predictsNumber()
              ? "The network predicts a number, but the data set has classes."
              : "The network predicts a class, but the data set has numbers.");
    }
    checkArgument(
        data.classes() <= architecture.classes(),
        "The network has %d classes, the data %d.",
        architecture.classes(),
        data.classes());
  }

  /**
   * Reads images and computes their logits for training.
   *
   * @param indices of images in {@code data}; the batch starts at {@code from}
   */
  void forward(Dataset data, int[] indices, int from) {
    take(data, indices, from, network.batch());
    for (int i = 0; i < samples; i++) {
      // Only ClippedGradientSum passes samples without a known label.
      targets[i] = data.isKnown(indices[from + i]) ? targets[i] : 0;
    }
    network.forward(images, logits);
  }

  /**
   * Reads images and computes their logits.
   *
   * @param indices of images in {@code data}; the batch starts at {@code from}
   * @param count images, at most the network's batch
   */
  void infer(Dataset data, int[] indices, int from, int count) {
    take(data, indices, from, count);
    network.infer(images, logits);
  }

  private void take(Dataset data, int[] indices, int from, int count) {
    samples = count;
    int sampleSize = data.sampleSize();
    for (int i = 0; i < count; i++) {
      int index = indices[from + i];
      data.copySample(index, images, i * sampleSize);
      targets[i] = data.targetValue(index);
      weights[i] = data.weight(index);
    }
  }

  /**
   * The gradient of the batch's mean loss with respect to its logits, {@code [batch, classes]},
   * with the weights of the samples. Follows {@link #forward}.
   */
  float[] logitGradient() {
    int classes = architecture.classes();
    loss.gradient(logits, targets, samples, classes, logitGradient);
    for (int i = 0; i < samples * classes; i++) {
      logitGradient[i] *= weights[i / classes];
    }
    return logitGradient;
  }

  /**
   * The first sample's weighted error, divided by the largest that any label would give it. For
   * regression, it reaches 1 at an error of half a standard deviation. Call {@link #forward} first.
   *
   * @param classWeights empty if all are equal
   * @return from 0 to 1, or NaN
   */
  double relativeError(List<Double> classWeights) {
    int classes = architecture.classes();
    float[] errors = new float[classes];
    loss.gradient(logits, targets, 1, classes, errors);
    if (architecture.predictsNumber()) {
      return Math.min(1, Math.abs(errors[0]));
    }
    int label = (int) targets[0];
    double squares = 0;
    for (double error : errors) {
      squares += error * error;
    }
    double own = 0;
    double largest = 0;
    for (int c = 0; c < classes; c++) {
      // If the label were c, the gradient would be 1 higher at the true class, and 1 lower at c.
      double ofClass = c == label ? squares : squares + 2 * (1.0 + errors[label] - errors[c]);
      double weighted =
          Math.sqrt(Math.max(0, ofClass)) * (classWeights.isEmpty() ? 1 : classWeights.get(c));
      own = c == label ? weighted : own;
      largest = Math.max(largest, weighted);
    }
    return own / largest;
  }

  /** Undoes class weights in the logits that were computed. */
  void calibrate(List<Double> offsets) {
    subtract(offsets, logits);
  }

  static void subtract(List<Double> offsets, float[] logits) {
    for (int i = 0; i < logits.length && !offsets.isEmpty(); i++) {
      logits[i] -= offsets.get(i % offsets.size()).floatValue();
    }
  }

  /** The loss summed over the images. */
  double lossSum() {
    return loss.sum(logits, targets, samples, architecture.classes());
  }

  /** Number of images whose label has the highest logit. On ties the first class counts. */
  int correct() {
    int correct = 0;
    for (int i = 0; i < samples; i++) {
      int best = highest(logits, i * architecture.classes(), architecture.classes());
      correct += best == targets[i] ? 1 : 0;
    }
    return correct;
  }

  /** Adds the batch's outputs and targets to a collector. */
  void addTo(MetricsCollector sheet) {
    for (int i = 0; i < samples; i++) {
      sheet.add(logits, i * architecture.classes(), targets[i]);
    }
  }

  /** The class with the highest of a sample's logits. On ties the first. */
  static int highest(float[] logits, int offset, int classes) {
    int best = 0;
    for (int c = 1; c < classes; c++) {
      if (logits[offset + c] > logits[offset + best]) {
        best = c;
      }
    }
    return best;
  }
}
