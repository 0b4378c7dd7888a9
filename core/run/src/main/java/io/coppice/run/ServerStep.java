package io.coppice.run;

import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.schemas.RoundValidated;
import java.util.Optional;

/**
 * Applies the aggregates of a run to its state, round by round. Every reader must get the same
 * bits, so use plain Java arithmetic in a fixed order.
 */
public interface ServerStep {

  /**
   * Returns the state after a round, as a new object under the same mask.
   *
   * @param aggregate the round's combined updates; this method may overwrite it
   * @param before the state before the round; it must not be changed
   */
  Weights apply(int round, Values aggregate, Weights before);

  /**
   * Converts the mean of a round's updates to the change of the weights that the pruning policy is
   * shown.
   */
  default float[] change(float[] mean) {
    return mean;
  }

  /** Is called instead of {@link #apply} for a round that leaves the state unchanged. */
  default void skip() {}

  /** Announces the pruning mask of the following rounds. */
  default void use(Mask mask) {}

  /**
   * Returns the content of a checkpoint: the state's values, followed by this step's own memory,
   * such as momentum. That memory must be the one that applies under the state's mask, which may be
   * the next one.
   */
  default float[] checkpoint(Weights state) {
    return state.values();
  }

  /** Resumes from a {@link #checkpoint}. */
  default void restore(float[] checkpoint, Mask mask) {}

  /**
   * The validation score that the noisy sums give up to the round just applied. Empty if no round
   * has validated yet.
   */
  default Optional<RoundValidated> validation(int round) {
    return Optional.empty();
  }
}
