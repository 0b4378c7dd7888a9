package io.coppice.run.model;

/**
 * How much a {@link ModelFold}, which rebuilds the model from the log, computes and passes to its
 * listener in each round.
 */
public enum FoldDetail {
  /**
   * Only tracks which round and mask are complete in the log. The fold holds no parameters, and
   * calls no listener.
   */
  POSITION,

  /** Computes the model before and after each round. */
  MODEL,
  /**
   * Also computes everything that a mask decision needs, for rounds with a decision. For that it
   * reads the topic {@code importance}, too.
   */
  DECISIONS
}
