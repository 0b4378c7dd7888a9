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

  private final KafkaEvidence evidence;
  private final RunVerifier.Pass pass;

  public LiveVerifier(EventLog log, TrainingPlan run) {
    evidence = KafkaEvidence.live(log, run);
    pass = RunVerifier.withoutCheckpoints(evidence, run, Optional.empty(), 1);
  }

  /**
   * Verifies everything before a round. The log must hold all of it.
   *
   * @return the first violation, in one sentence; empty if there is none
   */
  public Optional<String> verifyBefore(int round) throws InterruptedException {
    try {
      evidence.refresh();
      pass.verifyBefore(round);
      return Optional.empty();
    } catch (Violation | Pending | UnreadableLogException found) {
      return Optional.of(found.getMessage());
    }
  }

  /** Digest of the model after the verified rounds, as agents sign it. */
  public ByteBuffer start() {
    return pass.start();
  }

  @Override
  public void close() {
    pass.close();
    evidence.close();
  }
}
