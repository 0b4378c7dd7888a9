package io.coppice.inference;

import io.coppice.data.image.Box;

/**
 * A moving object in one frame. Immutable.
 *
 * @param track its number, from 1; the same in all frames until it leaves
 * @param box in pixels of the frame; where it was last seen if it leaves
 * @param prediction the vote of its frames; once it has appeared, the last steady one that was not
 *     background; no answer without a model
 */
public record TrackedObject(int track, State state, Box box, Prediction prediction) {

  /** Each track that appears also leaves, once. */
  public enum State {
    /** It has a name for the first time. Count objects by this state. */
    APPEARS,
    /** It has appeared in an earlier frame, and is still there. */
    MOVES,
    /** It is gone, or has stayed in one place for a minute. */
    LEAVES,
    /** Its name is not steady yet, or is background, as for a shadow. It may still appear. */
    IGNORED
  }
}
