package io.coppice.learning.onnx;

import io.coppice.engine.nn.Loss;
import java.util.Optional;

/** The last operator of a file, after the logits. Coppice trains on the logits themselves. */
public enum Ending {
  NONE(null),
  SOFTMAX(Loss.SOFTMAX_CROSS_ENTROPY),
  LOG_SOFTMAX(Loss.SOFTMAX_CROSS_ENTROPY),
  /** Every class is decided separately. With a single output, a binary classifier. */
  SIGMOID(Loss.BCE_WITH_LOGITS);

  private final Loss loss;

  Ending(Loss loss) {
    this.loss = loss;
  }

  /** The matching loss. */
  public Optional<Loss> loss() {
    return Optional.ofNullable(loss);
  }

  /**
   * The file's result for a sample's logits.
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
