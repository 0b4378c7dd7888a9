package io.coppice.run.policy;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.schemas.TrainingRun;

/** Checks that several policies share. */
final class PolicyChecks {

  private PolicyChecks() {}

  /**
   * Returns {@code pruning.density}, the share of weights that should remain.
   *
   * @throws IllegalArgumentException unless it is set, above 0 and below 1
   */
  static double targetDensity(MaskPolicy policy, TrainingRun run) {
    Double density = run.getPruning().getTargetDensity();
    checkArgument(
        density != null && density > 0 && density < 1,
        "Policy %s needs pruning.density above 0 and below 1, not %s.",
        policy.name(),
        density == null ? "none" : density);
    return density;
  }
}
