package io.coppice.audit;

import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.protocol.log.UnreadableLogException;
import io.coppice.run.TrainingPlan;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * Verifies an unfinished run, round by round. Checks the same as {@link RunVerifier}, except
 * checkpoints. Used by one thread.
 */
public final class LiveVerifier implements AutoCloseable {

  private final EventLog log;
  private final TrainingPlan run;
  private final VerifiedModels store;
  private final boolean sumsAgain;

  // Null until the first rounds are verified.
  private KafkaEvidence evidence;
  private RunVerifier.Pass pass;

  private boolean mayResume = true;
  private boolean hasResumed;

  /**
   * Prepares to resume from the stored models, and to store further ones.
   *
   * @param sumsAgain false takes the aggregates on trust, and downloads no updates
   */
  public LiveVerifier(EventLog log, TrainingPlan run, VerifiedModels store, boolean sumsAgain) {
    this.log = log;
    this.run = run;
    this.store = store;
    this.sumsAgain = sumsAgain;
  }

  /**
   * Verifies everything before a round. The log must hold all of it.
   *
   * @return the first violation, in one sentence; empty if there is none
   */
  public Optional<String> verifyBefore(int round) throws InterruptedException {
    try {
      if (pass == null) {
        open(round);
      }
      evidence.refresh();
      pass.verifyBefore(round);
      return Optional.empty();
    } catch (Violation | Pending | UnreadableLogException found) {
      return forgetStoredModel() ? verifyBefore(round) : Optional.of(found.getMessage());
    }
  }

  private void open(int round) {
    evidence = KafkaEvidence.live(log, run);
    VerifiedModels.Past past =
        mayResume
            ? store.find(evidence, run, round - 1, run.lastRound(), !sumsAgain)
            : VerifiedModels.Past.NONE;
    hasResumed = !past.isEmpty();
    pass = RunVerifier.withoutCheckpoints(evidence, run, Optional.empty(), 1);
    if (!sumsAgain) {
      pass.trustSumsBefore(Integer.MAX_VALUE);
    }
    pass.resume(store, past);
  }

  /**
   * Makes the next {@link #verifyBefore} begin at the first round, if this verifier has resumed
   * from a stored model. Returns whether it had.
   */
  public boolean forgetStoredModel() {
    if (!hasResumed) {
      return false;
    }
    close();
    pass = null;
    evidence = null;
    mayResume = false;
    hasResumed = false;
    return true;
  }

  /** Digest of the model after the verified rounds, as agents sign it. */
  public ByteBuffer start() {
    return pass.start();
  }

  @Override
  public void close() {
    if (pass != null) {
      pass.close();
    }
    if (evidence != null) {
      evidence.close();
    }
  }
}
