package io.coppice.run.policy;

/**
 * Makes the pruning decisions of one run. The pruning service and the audit each have their own
 * instance, and must get identical masks. So a decision may depend only on the rounds that the
 * decider is given. Used by one thread.
 */
@FunctionalInterface
public interface Decider {

  /**
   * Whether a decision depends on earlier calls of {@link #decide}. If so, a restarted service
   * replays all earlier decisions in order. Otherwise it may skip them.
   */
  default boolean remembers() {
    return false;
  }

  /**
   * Decides which weights are active after a round.
   *
   * @throws IllegalStateException if the round does not allow a decision
   */
  PruningDecision decide(RoundOutcome round);
}
