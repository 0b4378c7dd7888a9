package io.coppice.run;

import java.util.Optional;

/**
 * Collects one agent's importance for the next pruning decision. A parameter's importance is its
 * squared gradient. An upload covers all rounds since the previous upload, or only its own round,
 * as {@code pruning.importance} says. Not thread-safe.
 */
public final class ImportanceSum {
  private final TrainingPlan run;

  /** Null until a round needs it, and after each upload. */
  private float[] sum;

  public ImportanceSum(TrainingPlan run) {
    this.run = run;
  }

  /** Whether a round's gradients count towards an upload. */
  public boolean isNeededIn(int round) {
    return run.accumulatesImportance() || run.uploadsImportanceIn(round);
  }

  /**
   * Returns the array to which a round's training adds its squared gradients, with one value per
   * parameter. It is null if the round's gradients are not needed.
   */
  public float[] targetIn(int round) {
    if (!isNeededIn(round)) {
      return null;
    }
    if (sum == null || !run.accumulatesImportance()) {
      sum = new float[run.layout().size()];
    }
    return sum;
  }

  /** Returns the sum if this round must upload it, and then starts again from zero. */
  public Optional<float[]> upload(int round) {
    if (!run.uploadsImportanceIn(round)) {
      return Optional.empty();
    }
    float[] upload = sum;
    sum = null;
    return Optional.of(upload);
  }
}
