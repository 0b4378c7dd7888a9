package io.coppice.learning.onnx;

import io.coppice.engine.nn.Loss;
import java.util.Optional;

/** The last operator of a file, after the logits. Coppice trains on the logits themselves. */
public enum Ending {
  NONE(null),
  SOFTMAX(Loss.SOFTMAX_CROSS_ENTROPY),
  LOG_SOFTMAX(Loss.SOFTMAX_CROSS_ENTROPY),
  /**
   * Each class has an independent probability. With a single output, this is a binary classifier.
   */
  SIGMOID(Loss.BCE_WITH_LOGITS);

  private final Loss loss;

  Ending(Loss loss) {
    this.loss = loss;
  }

  /** The training loss that this ending implies; empty for plain logits. */
  public Optional<Loss> loss() {
    return Optional.ofNullable(loss);
  }

  /**
   * Applies this ending to a sample's logits, and returns the output for one class.
   *
   * @param logits of several samples, row-major
   * @param offset index of the sample's first logit
   */
  double result(float[] logits, int offset, int classes, int label) {
    return switch (this) {
      case NONE -> logits[offset + label];
      case SOFTMAX, SIGMOID -> loss.probability(logits, offset, classes, label);
      case LOG_SOFTMAX -> Math.log(loss.probability(logits, offset, classes, label));
    };
  }
}
