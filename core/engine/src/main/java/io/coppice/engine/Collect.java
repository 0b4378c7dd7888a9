package io.coppice.engine;

/** Selects what training steps accumulate, so that {@link Network#addGradients} can report it. */
public enum Collect {
  NOTHING,

  /** The gradients of all parameters, including the pruned ones. */
  GRADIENTS,

  /** The squares of every step's gradients. Those of pruned parameters may be missing. */
  ACTIVE_SQUARES;

  /** The term that one step's gradient adds to the accumulated sum. */
  float summand(float gradient) {
    return switch (this) {
      case NOTHING -> 0;
      case GRADIENTS -> gradient;
      case ACTIVE_SQUARES -> gradient * gradient;
    };
  }
}
