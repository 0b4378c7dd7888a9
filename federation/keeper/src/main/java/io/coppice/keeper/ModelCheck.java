package io.coppice.keeper;

import io.coppice.audit.LiveVerifier;
import io.coppice.audit.VerifiedModels;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.privacy.StartModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.ModelFold;
import java.nio.ByteBuffer;
import java.util.Optional;

/** Finds the model that agents must have started from, and verifies the log that leads to it. */
final class ModelCheck implements AutoCloseable {

  private final TrainingPlan run;
  private final ModelFold fold;

  /** Null if the keeper takes the model as it is in the log. */
  private final LiveVerifier verifier;

  /** The log is verified up to the start of this round. */
  private int verifiedBefore = Integer.MIN_VALUE;

  ModelCheck(
      EventLog log, TrainingPlan run, ModelFold fold, boolean verifies, VerifiedModels store) {
    this.run = run;
    this.fold = fold;
    this.verifier = verifies ? new LiveVerifier(log, run, store, /* sumsAgain= */ true) : null;
  }

  /** Whether the log has the aggregates and the mask that a round starts from. */
  boolean isAtStartOf(int round) {
    return fold.hasModel()
        && fold.nextRound() == round
        && fold.maskVersion() == run.maskVersionIn(round);
  }

  /**
   * Verifies the new rounds before one, if their last record is there. Returns the first violation.
   */
  Optional<String> verifyBefore(int round) throws InterruptedException {
    if (verifier == null || round <= verifiedBefore || !isAtStartOf(round)) {
      return Optional.empty();
    }
    Optional<String> violation = verifier.verifyBefore(round);
    verifiedBefore = round;
    return violation;
  }

  /** Whether a stored model was used. If so, the log is verified again from its start. */
  boolean startsOver() {
    boolean startsOver = verifier != null && verifier.forgetStoredModel();
    verifiedBefore = startsOver ? Integer.MIN_VALUE : verifiedBefore;
    return startsOver;
  }

  /** The digest of the next round's start model, as agents sign it. */
  ByteBuffer start() {
    return verifier != null
        ? verifier.start()
        : StartModel.digest(fold.mask(fold.maskVersion()), fold.parameters());
  }

  @Override
  public void close() {
    if (verifier != null) {
      verifier.close();
    }
  }
}
