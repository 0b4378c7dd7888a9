package io.coppice.run.policy;

/**
 * Decides the masks of one run. It gets every decision round in order, from the run's first one on,
 * even after a restart. So whatever it remembers follows from the log, and a replay gives the same
 * masks. Used by one thread.
 */
@FunctionalInterface
public interface Decider {

  /** Whether a decision depends on earlier rounds. If not, they can be skipped after a restart. */
  default boolean remembers() {
    return false;
  }

  /**
   * Decides the mask after a round.
   *
   * @throws IllegalStateException if the round does not allow a decision
   */
  PruningDecision decide(RoundOutcome round);
}
