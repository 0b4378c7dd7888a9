package io.coppice.audit;

import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.protocol.log.UnreadableLogException;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.SumReceipt;
import java.nio.ByteBuffer;
import java.security.PrivateKey;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Collections;
import java.util.List;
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
   * @param isStopped ends a wait for records with an {@link InterruptedException}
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

  private static final Duration FIRST_PAUSE = Duration.ofMillis(250);
  private static final Duration LONGEST_PAUSE = Duration.ofSeconds(30);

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
   * Verifies everything before a round. The rounds must be closed. It waits for missing aggregates
   * and masks, unless the ledger has continued without them.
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
    for (Duration pause = FIRST_PAUSE;
        ;
        pause = Collections.min(List.of(pause.multipliedBy(2), LONGEST_PAUSE))) {
      try {
        if (completes(round, step)) {
          return Optional.empty();
        }
      } catch (Violation | UnreadableLogException found) {
        return forgetStoredModel() ? attempt(round, step) : Optional.of(found.getMessage());
      }
      if (pause.equals(LONGEST_PAUSE)) {
        evidence.tellProgress(
            "Run %s is waiting for the operator's services to publish a missing sum or mask."
                .formatted(run.id()));
      }
      discardPass(); // it has stopped in the middle of a round
      sleep(pause);
    }
  }

  /**
   * Returns false if a record is missing that the run may still write. For example, a round's
   * validation sums can become visible later than its deltas.
   */
  private boolean completes(int round, Step step) throws InterruptedException {
    if (pass == null) {
      open(round);
    }
    evidence.refresh();
    try {
      step.take();
      return true;
    } catch (Pending missing) {
      pass.checkMayStillCome(missing);
      return false;
    }
  }

  private void sleep(Duration pause) throws InterruptedException {
    for (long left = pause.dividedBy(FIRST_PAUSE); left > 0; left--) {
      if (keeper.filter(own -> own.isStopped().getAsBoolean()).isPresent()) {
        throw new InterruptedException("The keeper is stopped.");
      }
      Thread.sleep(FIRST_PAUSE);
    }
  }

  private void discardPass() {
    close();
    pass = null;
    evidence = null;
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
    discardPass();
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
