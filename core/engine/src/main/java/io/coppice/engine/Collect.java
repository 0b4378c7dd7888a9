package io.coppice.engine;

/** What training steps sum up for {@link Network#addGradients}. */
public enum Collect {
  NOTHING,

  /** The gradients of all parameters, active or not. */
  GRADIENTS,

  /** The squares of every step's gradients. Those of pruned parameters may be missing. */
  ACTIVE_SQUARES;

  /** What a gradient adds to the sums. */
  float summand(float gradient) {
    return switch (this) {
      case NOTHING -> 0;
      case GRADIENTS -> gradient;
      case ACTIVE_SQUARES -> gradient * gradient;
    };
  }
}
