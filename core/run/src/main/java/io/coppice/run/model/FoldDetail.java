package io.coppice.run.model;

/** What a fold keeps of each round for its listener. */
public enum FoldDetail {
  /**
   * Only which round and mask are complete in the log. The fold has no parameters, and calls no
   * listener.
   */
  POSITION,

  /** The model before and after the round. */
  MODEL,
  /**
   * Everything that a mask decision needs, for rounds with a decision. Also reads the topic {@code
   * importance}.
   */
  DECISIONS
}
