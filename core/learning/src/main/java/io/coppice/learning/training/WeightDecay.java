package io.coppice.learning.training;

/** The two factors of the default weight decay, for runs and for a partner who trains alone. */
public final class WeightDecay {

  private WeightDecay() {}

  /** Falls with the number of samples, as the influence of a Gaussian prior on the weights does. */
  public static double ofSamples(int samples) {
    return 15.0 / samples;
  }

  /**
   * Falls with the number of classes. Each class then has a weaker gradient, which the decay for
   * two classes would erase.
   */
  public static double ofClasses(int classes) {
    double share = 2.0 / Math.max(2, classes);
    return share * share;
  }
}
