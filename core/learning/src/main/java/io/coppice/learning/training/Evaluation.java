package io.coppice.learning.training;

/**
 * The metrics and the loss of a model on a data set.
 *
 * @param meanLoss loss, mean over the samples
 * @param samples number of samples
 */
public record Evaluation(Metrics metrics, double meanLoss, long samples) {

  /** Fraction of samples classified correctly, in [0, 1]; 0 if the model predicts a number. */
  public double accuracy() {
    return metrics instanceof ClassMetrics classes ? classes.accuracy() : 0;
  }
}
