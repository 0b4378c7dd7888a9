package io.coppice.audit;

import static io.coppice.learning.Preconditions.checkArgument;

import io.coppice.run.RunDefinition;
import io.coppice.run.RunModel;
import io.coppice.run.log.EvidenceSource;
import io.coppice.run.log.KafkaEvidence;
import io.coppice.run.log.Log;
import io.coppice.run.log.UnreadableLogException;
import io.coppice.run.model.ContinuedModel;
import io.coppice.run.user.Digests;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.ModelDefinition;
import io.coppice.schemas.Topic;
import java.util.Optional;

/** Checks that a run starts from the model of the earlier run that it names. */
public final class Lineage {

  private Lineage() {}

  /**
   * Why a partner must not trust the network of a run that continues, in one sentence. Empty if it
   * follows from a private run that verifies up to the named round.
   *
   * @param earlier the definition that the caller has checked; a relay could swap it later
   */
  public static Optional<String> fault(Log log, RunDefinition run, RunDefinition earlier)
      throws InterruptedException {
    Optional<String> untrusted = untrusted(run, earlier);
    if (untrusted.isPresent()) {
      return untrusted;
    }
    try (KafkaEvidence evidence = KafkaEvidence.live(log, earlier)) {
      return check(evidence, run, earlier, 1).map(why -> sentence(run, why));
    } catch (Violation found) {
      return Optional.of(found.what());
    }
  }

  /** Like {@link #fault}, but it reads no updates. So somebody else must check the weights. */
  public static Optional<String> faultOfLedger(Log log, RunDefinition run, RunDefinition earlier) {
    EarlierRound from = run.continuesFrom().orElseThrow();
    try (KafkaEvidence evidence = KafkaEvidence.live(log, earlier)) {
      checkRound(evidence, earlier, from);
      return untrusted(run, earlier);
    } catch (Violation | UnreadableLogException | IllegalArgumentException e) {
      return Optional.of(sentence(run, e.getMessage()));
    }
  }

  private static Optional<String> untrusted(RunDefinition run, RunDefinition earlier) {
    if (!earlier.isPrivate()) {
      return Optional.of(sentence(run, "that run is open, so anybody may have made its weights"));
    }
    if (earlier.hasDifferentialPrivacy()) {
      return Optional.of(
          sentence(
              run, "that run had noise, so partners accepted any weights; keep privacy.epsilon"));
    }
    return Optional.empty();
  }

  /**
   * Checks a run's link as far as the evidence goes.
   *
   * @return what was checked, in one sentence; empty if the run has no link
   * @throws Violation if the link is wrong
   */
  static Optional<String> verify(EvidenceSource source, RunDefinition run, int threads)
      throws InterruptedException {
    EarlierRound from = run.continuesFrom().orElse(null);
    if (from == null) {
      return Optional.empty();
    }
    Optional<RunDefinition> earlier = source.find(Optional.of(from.getRun()));
    String result =
        earlier.isEmpty()
            ? "not checked: that run is not here"
            : check(source, run, earlier.get(), threads)
                .map(why -> "not fully checked: " + why)
                .orElse("verified");
    return Optional.of(
        "The link to round %d of run %s (seal %s) is %s."
            .formatted(from.getRound(), from.getRun(), Digests.hex(from.getDigest()), result));
  }

  /** Returns why the weights cannot be checked, and throws if the link is wrong. */
  private static Optional<String> check(
      EvidenceSource source, RunDefinition run, RunDefinition earlier, int threads)
      throws InterruptedException {
    ModelDefinition claimed = run.definition().getModel();
    EarlierRound from = claimed.getFrom();
    try {
      checkRound(source, earlier, from);
      float[] weights =
          ContinuedModel.parameters(
              earlier, model(source, earlier, from, threads), run.definition());
      int classes = run.definition().getArchitecture().getClasses();
      checkArgument(
          ContinuedModel.toLog(earlier, from, classes, _ -> weights).equals(claimed),
          "the network or its weights differ");
      return Optional.empty();
    } catch (Violation | UnreadableLogException gap) {
      return Optional.of("that run is archived or damaged (" + gap.getMessage() + ")");
    } catch (IllegalArgumentException e) {
      int partition = LogKeys.runPartition(run.id(), source.partitions(Topic.RUNS));
      throw Violation.ofLink(partition, from, sentence(run, e.getMessage()));
    }
  }

  private static void checkRound(EvidenceSource source, RunDefinition earlier, EarlierRound from) {
    checkArgument(
        round(source, earlier, from.getRound()).equals(from), "its round has another digest");
  }

  private static String sentence(RunDefinition run, String why) {
    return "Run %s cannot continue from run %s: %s."
        .formatted(
            run.id(), run.definition().getModel().getFrom().getRun(), why.replaceFirst("\\.$", ""));
  }

  /**
   * Names a closed round.
   *
   * @throws IllegalArgumentException if the run has no such round
   */
  public static EarlierRound round(EvidenceSource source, RunDefinition run, int round) {
    try (LedgerVerifier ledger = new LedgerVerifier(source, run)) {
      for (var next = ledger.next(); next.isPresent(); next = ledger.next()) {
        if (next.get().round() == round) {
          return new EarlierRound(run.id(), round, next.get().closed().getDigest());
        }
      }
    }
    throw new IllegalArgumentException("its round " + round + " is not closed");
  }

  /**
   * The model after a round, from the signed updates. The operator could forge a checkpoint.
   *
   * @throws Violation if a record is wrong or missing
   */
  public static RunModel model(
      EvidenceSource source, RunDefinition run, EarlierRound round, int threads)
      throws InterruptedException {
    return model(
        source, run, round.getRound(), Optional.of(Digests.hex(round.getDigest())), threads);
  }

  /**
   * The same without a seal, if none is known. Round -1 gives the model that the run began with.
   */
  public static RunModel model(
      EvidenceSource source, RunDefinition run, int round, Optional<String> seal, int threads)
      throws InterruptedException {
    try (var pass = RunVerifier.withoutCheckpoints(source, run, seal, threads)) {
      return pass.modelAfter(round);
    } catch (Pending missing) {
      throw missing.otherwise();
    }
  }
}
