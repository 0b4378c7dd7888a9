package io.coppice.run;

import io.coppice.common.model.Mask;
import io.coppice.schemas.RoundValidated;
import java.util.Optional;

/**
 * Applies the aggregates of a run to its state, round by round. Every reader must get the same
 * bits, so use plain Java arithmetic in a fixed order. States are in layout order.
 */
public interface ServerStep {

  /**
   * The state after a round, as a new array.
   *
   * @param aggregate may be overwritten
   * @param before must not be changed
   */
  float[] apply(int round, Values aggregate, Mask mask, float[] before);

  /** The change that a mask decision sees, for the mean of a round's updates. */
  default float[] change(float[] mean) {
    return mean;
  }

  /** Takes the place of {@link #apply} in a round that changes nothing. */
  default void skip() {}

  /** From now on, another mask applies. */
  default void use(Mask mask) {}

  /** The state, followed by all that this step remembers under a mask. */
  default float[] checkpoint(float[] state, Mask mask) {
    return state;
  }

  /** Resumes from a {@link #checkpoint}. */
  default void restore(float[] checkpoint, Mask mask) {}

  /**
   * What the noisy validation sums have shown up to the round just applied; empty if there were
   * none.
   */
  default Optional<RoundValidated> validation(int round) {
    return Optional.empty();
  }
}
