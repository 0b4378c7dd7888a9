package io.coppice.run;

/**
 * What the published sums of an {@link Algorithm} reveal. Partners choose their protections
 * accordingly.
 */
public enum Disclosure {
  /**
   * Sums over the preprocessed samples of all classes, such as gradients. Without differential
   * privacy, a partner changes its samples between runs only by 50 or more people at once.
   * Otherwise the difference of two sums could expose a few people.
   */
  POOLED_SUMS,

  /**
   * A separate sum for each class. In addition to the rule of {@link #POOLED_SUMS}, the samples of
   * each class change only by five or more people at once.
   */
  SUMS_BY_CLASS,

  /**
   * Counts of a table's values before any preprocessing. A private run must protect them with
   * differential privacy.
   */
  RAW_COUNTS
}
