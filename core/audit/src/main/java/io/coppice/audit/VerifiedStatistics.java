package io.coppice.audit;

import io.coppice.common.user.UserError;
import io.coppice.data.statistics.TableHistograms;
import io.coppice.protocol.RefusedException;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.protocol.log.UnreadableLogException;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.algorithm.SumAlgorithm;
import io.coppice.run.algorithm.statistics.Histograms;
import io.coppice.schemas.Digests;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/** Reads the result of federated statistics from the signed updates, not from a checkpoint. */
public final class VerifiedStatistics {

  /** How long to wait for the last aggregate, which is written after the ledger ends. */
  private static final Duration LAST_AGGREGATE = Duration.ofSeconds(20);

  private static final Duration POLL = Duration.ofMillis(500);

  private VerifiedStatistics() {}

  /**
   * Verifies a run of histograms, and returns its result.
   *
   * @throws UserError if the run lacks a round, is archived, does not verify, or has no result
   */
  public static TableHistograms.Result histograms(EventLog log, TrainingPlan run)
      throws InterruptedException {
    log.checkNotArchived(run);
    try {
      return Histograms.read(run, SumAlgorithm.totals(run, last(log, run)));
    } catch (Violation | UnreadableLogException | RefusedException | IllegalArgumentException e) {
      throw UserError.failed(
          e,
          "Run %s has no verified statistics: %s.",
          run.id(),
          e.getMessage().replaceFirst("\\.$", ""));
    }
  }

  private static RunModel last(EventLog log, TrainingPlan run) throws InterruptedException {
    for (Instant end = Instant.now().plus(LAST_AGGREGATE); ; Thread.sleep(POLL)) {
      try (KafkaEvidence evidence = KafkaEvidence.live(log, run)) {
        String seal = Digests.hex(Lineage.round(evidence, run, run.lastRound()).getDigest());
        try (var pass = RunVerifier.withoutCheckpoints(evidence, run, Optional.of(seal), 1)) {
          return pass.modelAfter(run.lastRound());
        }
      } catch (Pending missing) {
        if (Instant.now().isAfter(end)) {
          throw missing.otherwise();
        }
      }
    }
  }
}
