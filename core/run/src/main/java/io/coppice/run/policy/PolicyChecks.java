package io.coppice.run.policy;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.schemas.TrainingRun;

/** Checks that several policies share. */
final class PolicyChecks {

  private PolicyChecks() {}

  /**
   * The density that the policy aims for.
   *
   * @return in (0, 1)
   * @throws IllegalArgumentException if it is missing or out of range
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

  /** Refuses initial pruning, which would change the policy's own first mask. */
  static void noInitialPruning(MaskPolicy policy, TrainingRun run) {
    checkArgument(
        run.getInitialPruning() == null,
        "Policy %s has no initial pruning; remove pruning.initial.",
        policy.name());
  }
}
