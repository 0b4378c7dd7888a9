package io.coppice.keeper;

import io.coppice.audit.LiveVerifier;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.ModelFold;
import java.nio.ByteBuffer;
import java.util.Optional;

/** Finds the model that agents must have started from, and verifies the log that leads to it. */
final class ModelCheck {

  private final TrainingPlan run;
  private final ModelFold fold;

  private final LiveVerifier verifier;

  /** The log is verified up to the start of this round. */
  private int verifiedBefore = Integer.MIN_VALUE;

  ModelCheck(TrainingPlan run, ModelFold fold, LiveVerifier verifier) {
    this.run = run;
    this.fold = fold;
    this.verifier = verifier;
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
  Optional<String> verifyBefore(int round, boolean waits) throws InterruptedException {
    if (round <= verifiedBefore || !isAtStartOf(round)) {
      return Optional.empty();
    }
    Optional<String> violation = verifier.verifyBefore(round, waits);
    verifiedBefore = round;
    return violation;
  }

  /** Whether a stored model was used. If so, the log is verified again from its start. */
  boolean startsOver() {
    boolean startsOver = verifier.forgetStoredModel();
    verifiedBefore = startsOver ? Integer.MIN_VALUE : verifiedBefore;
    return startsOver;
  }

  /** The digest of the next round's start model, as agents sign it. */
  ByteBuffer start() {
    return verifier.start();
  }
}
