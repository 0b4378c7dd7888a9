package io.coppice.run.policy;

import io.coppice.schemas.StartMask;
import io.coppice.schemas.TrainingRun;

/** What a run reuses from a finished run with another policy. */
public enum Inheritance {
  /** Nothing. */
  NOTHING,
  /** Its final density becomes the target density, unless the user sets one. */
  DENSITY,
  /** Its final mask and its initial weights. */
  MASK,
  /** Its final mask, with new initial weights. */
  MASK_NEW_WEIGHTS;

  /**
   * @param density density of the final mask, in (0, 1]
   * @param initialSeed seed of its initial weights
   */
  public record Source(double density, StartMask mask, long initialSeed) {}

  /** Copies the reused values into a definition. */
  public void apply(Source source, TrainingRun run) {
    switch (this) {
      case NOTHING -> {}
      case DENSITY -> {
        if (run.getPruning().getTargetDensity() == null) {
          run.getPruning().setTargetDensity(source.density());
        }
      }
      case MASK, MASK_NEW_WEIGHTS -> {
        run.setStart(source.mask());
        run.setInitialSeed(source.initialSeed() + (this == MASK ? 0 : 1));
      }
    }
  }
}
