package io.coppice.partner.trainer;

import io.coppice.audit.Lineage;
import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.user.UserError;
import io.coppice.consent.Notifier;
import io.coppice.partner.models.Provenance;
import io.coppice.partner.models.SuspectModels;
import io.coppice.run.TrainingPlan;
import java.util.Optional;

/**
 * The weights of a run for a {@link Trainer}'s owner, after the same checks as for built-in models.
 *
 * @param parameters flattened as described in {@link Trainer}; pruned ones are zero
 * @param doubt why they may be ruined, although they are verified
 */
@SuppressWarnings("ArrayRecordComponent") // instances are never compared
public record VerifiedWeights(float[] parameters, Optional<Diagnostic> doubt) {

  /**
   * Returns the weights after a round, as {@link Provenance#replay} verifies them.
   *
   * @throws UserError if the origin of the run's initial weights cannot be verified
   * @throws Violation if a record is wrong or missing
   */
  public static VerifiedWeights of(
      Provenance provenance, TrainingPlan run, int round, Optional<String> seal, Notifier say)
      throws InterruptedException {
    if (run.isPrivate()) {
      Failures.throwIf(provenance.doubt(run), why -> unverified(run, why));
    }
    Lineage.Replay replay = provenance.replay(run, round, seal);
    say.info(provenance.reliance(run));
    return new VerifiedWeights(
        replay.model().mask().appliedTo(replay.model().parameters()),
        new SuspectModels(provenance.home()).doubt(provenance.log(), run, round, replay.norms()));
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
