package io.coppice.learning.training;

/** The two factors of the usual weight decay, for runs and for a partner alone. */
public final class WeightDecay {

  private WeightDecay() {}

  /** A Gaussian prior on the weights counts less with each sample. */
  public static double ofSamples(int samples) {
    return 15.0 / samples;
  }

  /** With many classes, each has a weak gradient, which the decay for two would erase. */
  public static double ofClasses(int classes) {
    double share = 2.0 / Math.max(2, classes);
    return share * share;
  }
}
