package io.coppice.common.model;

import static io.coppice.common.Preconditions.checkArgument;

/**
 * The rounds after which a mask is decided, at regular distances.
 *
 * @param first at least 0
 * @param every rounds from one to the next, at least 1
 * @param last no later round is one. If below {@code first}, there is none
 */
public record DecisionRounds(int first, int every, int last) {

  /** No round at all. */
  public static final DecisionRounds NONE = new DecisionRounds(0, 1, -1);

  /**
   * @throws IllegalArgumentException if {@code first} is negative, or {@code every} is below 1
   */
  public DecisionRounds {
    checkArgument(
        first >= 0 && every >= 1,
        "Masks are decided from round 0 on, at least 1 round apart, not from round %d on and"
            + " %d apart.",
        first,
        every);
  }

  /** Whether the mask is decided after the aggregate of this round. */
  public boolean contains(int round) {
    return round >= first && round <= last && (round - first) % every == 0;
  }

  /** Returns the number of mask decisions; 0 if {@code last} is below {@code first}. */
  public int count() {
    return last < first ? 0 : (last - first) / every + 1;
  }
}
