package io.coppice.audit;

import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.protocol.log.UnreadableLogException;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.SumReceipt;
import java.nio.ByteBuffer;
import java.security.PrivateKey;
import java.time.InstantSource;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * Verifies an unfinished run, round by round. Checks the same as {@link RunVerifier}, except
 * checkpoints, and the sums that keepers have signed for. In an open run, it takes all sums on
 * trust. Used by one thread.
 */
public final class LiveVerifier implements AutoCloseable {

  /**
   * The keeper for which a verifier recomputes a share of each sum.
   *
   * @param publish returns once the receipt is in the log
   * @param isStopped ends a wait for other receipts with an {@link InterruptedException}
   */
  public record Keeper(
      String name,
      PrivateKey key,
      Consumer<SumReceipt> publish,
      InstantSource clock,
      BooleanSupplier isStopped) {}

  private interface Step {
    void take() throws InterruptedException;
  }

  private final EventLog log;
  private final TrainingPlan run;
  private final VerifiedModels store;
  private final Optional<Keeper> keeper;

  // Null until the first rounds are verified.
  private KafkaEvidence evidence;
  private RunVerifier.Pass pass;

  private boolean mayResume = true;
  private boolean hasResumed;

  /**
   * Prepares to resume from the stored models, and to store further ones.
   *
   * @param keeper empty for a partner that runs none
   */
  public LiveVerifier(
      EventLog log, TrainingPlan run, VerifiedModels store, Optional<Keeper> keeper) {
    this.log = log;
    this.run = run;
    this.store = store;
    this.keeper = keeper;
  }

  /**
   * Verifies everything before a round. The log must hold all of it.
   *
   * @param waits whether the receipts of the round before may still come
   * @return the first violation, in one sentence; empty if there is none
   */
  public Optional<String> verifyBefore(int round, boolean waits) throws InterruptedException {
    return attempt(
        round,
        () -> {
          pass.expectReceiptsOf(waits ? round - 1 : -1);
          pass.verifyBefore(round);
        });
  }

  /**
   * Publishes the keeper's receipt for the last round of a finished run that has receipts. Nothing
   * can be verified after that.
   *
   * @return the violation that has prevented it, in one sentence; empty if there is none
   */
  public Optional<String> signLast(int round) throws InterruptedException {
    return attempt(round, () -> pass.signOwnShards(round));
  }

  private Optional<String> attempt(int round, Step step) throws InterruptedException {
    try {
      if (pass == null) {
        open(round);
      }
      evidence.refresh();
      step.take();
      return Optional.empty();
    } catch (Violation | Pending | UnreadableLogException found) {
      return forgetStoredModel() ? attempt(round, step) : Optional.of(found.getMessage());
    }
  }

  private void open(int round) {
    evidence = KafkaEvidence.live(log, run);
    VerifiedModels.Past past =
        mayResume
            ? store.find(evidence, run, round - 1, run.lastRound(), !run.isPrivate())
            : VerifiedModels.Past.NONE;
    hasResumed = !past.isEmpty();
    pass = RunVerifier.withoutCheckpoints(evidence, run, Optional.empty(), 1);
    pass.useReceipts(keeper);
    if (!run.isPrivate()) {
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
