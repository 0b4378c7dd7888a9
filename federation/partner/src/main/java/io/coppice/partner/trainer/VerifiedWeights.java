package io.coppice.partner.trainer;

import io.coppice.audit.Lineage;
import io.coppice.common.Failures;
import io.coppice.common.user.UserError;
import io.coppice.consent.Notifier;
import io.coppice.partner.models.Provenance;
import io.coppice.run.TrainingPlan;

/**
 * Verifies the origin of a run's weights before a {@link Trainer}'s owner gets them, with the same
 * checks as for built-in models.
 */
public final class VerifiedWeights {
  private VerifiedWeights() {}

  /**
   * Returns the parameters after a round, as {@link Provenance#replay} verifies them. They are
   * flattened as described in {@link Trainer}, and pruned ones are zero.
   *
   * @throws UserError if the origin of the run's initial weights cannot be verified
   * @throws Violation if a record is wrong or missing
   */
  public static float[] of(Provenance provenance, TrainingPlan run, int round, Notifier say)
      throws InterruptedException {
    if (run.isPrivate()) {
      Failures.throwIf(provenance.doubt(run), why -> unverified(run, why));
    }
    Lineage.Replay replay = provenance.replay(run, round);
    provenance.reliance(run).ifPresent(say::info);
    replay.growingSums().ifPresent(warning -> say.accept(warning.about("Run " + run.id())));
    return replay.model().mask().appliedTo(replay.model().parameters());
  }

  public static UserError unverified(TrainingPlan run, String why) {
    return UserError.failed(
        "Run %s is NOT verified, so you do not get its weights: %s", run.id(), why);
  }

  public static UserError noModel(TrainingPlan run) {
    return UserError.failed(
        "Run %s was finished before a round closed, so it has no model.", run.id());
  }
}
