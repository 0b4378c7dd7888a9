package io.coppice.run;

/** What the public sums of an {@link Algorithm} show. Partners choose their protections by it. */
public enum Disclosure {
  /**
   * Sums over the preprocessed samples of all classes, such as gradients. Without noise, a
   * partner's cohort changes by at least 50 people at once.
   */
  POOLED_SUMS,

  /** A separate sum for each class. So each class also changes by at least five people at once. */
  SUMS_BY_CLASS,

  /**
   * Counts of a table's values before any preprocessing. In a private run, they must have noise.
   */
  RAW_COUNTS
}
