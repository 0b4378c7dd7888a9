package io.coppice.audit;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.Figures;
import io.coppice.common.model.Weights;
import io.coppice.common.user.HeapGuard;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.Admission;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.protocol.log.UnreadableLogException;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.ContinuedModel;
import io.coppice.run.model.MeanCheck;
import io.coppice.run.model.RoundNorms;
import io.coppice.run.plans.KnownFeatures;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.settings.KnownNetwork;
import io.coppice.run.view.RunCosts;
import io.coppice.schemas.Digests;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.ModelDefinition;
import io.coppice.schemas.RoundValidated;
import io.coppice.schemas.Topic;
import java.util.List;
import java.util.Optional;

/** Checks a run's link: its claim to start from the model after a round of an earlier run. */
public final class Lineage {

  /**
   * A model that follows from signed records.
   *
   * @param norms of the means that the model has taken so far; empty unless a {@link MeanCheck}
   *     judges the run
   * @param scores as in {@link Verification}, up to the model's round
   * @param sum the aggregate of the model's round, if the algorithm solves a head
   */
  public record Replay(
      RunModel model, List<RoundNorms> norms, List<RoundValidated> scores, Optional<long[]> sum) {}

  /** Which updates a replay downloads and sums again. */
  public enum Updates {
    ALL,
    /**
     * Only those of shards that lack a valid {@link Receipt}. In an open run, that is all of them.
     */
    UNSIGNED,

    /**
     * Only those of the wanted round, so the operator is trusted for earlier sums. A private run
     * treats it as {@link #ALL}.
     */
    LAST
  }

  private Lineage() {}

  /**
   * Returns why a partner must not trust the initial model of a continued run, in one sentence.
   * Empty if that model follows from a private run without noise, verified up to the named round.
   *
   * @param earlier the definition that the caller has checked; a relay could swap it later
   */
  public static Optional<String> fault(
      EventLog log, TrainingPlan run, TrainingPlan earlier, VerifiedModels store)
      throws InterruptedException {
    Optional<String> untrusted = untrusted(run, earlier);
    if (untrusted.isPresent()) {
      return untrusted;
    }
    try (KafkaEvidence evidence = KafkaEvidence.live(log, earlier)) {
      return check(evidence, run, earlier, Updates.UNSIGNED, 1, store)
          .map(why -> sentence(run, why));
    } catch (Violation found) {
      return Optional.of(found.what());
    }
  }

  /** Like {@link #fault}, but it reads no updates. So somebody else must check the weights. */
  public static Optional<String> faultOfLedger(
      EventLog log, TrainingPlan run, TrainingPlan earlier) {
    EarlierRound from = run.continuesFrom().orElseThrow();
    try (KafkaEvidence evidence = KafkaEvidence.live(log, earlier)) {
      checkRound(evidence, earlier, from);
      return untrusted(run, earlier);
    } catch (Violation | UnreadableLogException | IllegalArgumentException e) {
      return Optional.of(sentence(run, e.getMessage()));
    }
  }

  /**
   * Whether the keepers of a private run have signed its first round. Without noise, they do so
   * only after {@link #fault} has found nothing, unless all their owners trust the operator's
   * weights. These signatures stay in the log when runs are archived.
   */
  public static boolean isConfirmedByKeepers(EventLog log, TrainingPlan run, TrainingPlan earlier) {
    if (run.hasDifferentialPrivacy() || faultOfLedger(log, run, earlier).isPresent()) {
      return false;
    }
    MaskPublished mask = log.masks(run).get(0);
    try (KafkaEvidence evidence = KafkaEvidence.live(log, run);
        LedgerVerifier ledger = new LedgerVerifier(evidence, run);
        SubmissionVerifier submissions = new SubmissionVerifier(evidence, run)) {
      Optional<ClosedRound> first = ledger.next();
      return mask != null
          && first.isPresent()
          && submissions
              .verify(first.get(), new Admission(run, mask, 0))
              .keySet()
              .containsAll(run.keepers());
    } catch (Violation | UnreadableLogException e) {
      return false;
    }
  }

  /**
   * Follows a run's links back to its first weights.
   *
   * @return where the check has ended, in one sentence; empty at a seed or the pretrained MobileNet
   * @throws Violation if a link is wrong
   */
  public static Optional<String> uncheckedOrigin(EvidenceSource source, TrainingPlan run)
      throws InterruptedException {
    TrainingPlan oldest = run;
    for (String id : run.lineage(source.runs()).stream().skip(1).toList()) {
      Optional<TrainingPlan> earlier = find(source, id);
      if (earlier.isEmpty()
          || check(
                  source,
                  oldest,
                  earlier.get(),
                  Updates.ALL,
                  RunVerifier.Options.DEFAULT_THREADS,
                  VerifiedModels.NONE)
              .isPresent()) {
        return Optional.of(
            "The initial weights of %s are not verified, because run %s is archived, damaged or missing."
                .formatted(oldest.id(), id));
      }
      oldest = earlier.get();
    }
    return KnownNetwork.hasPublicStart(oldest.definition())
        ? Optional.empty()
        : Optional.of("The operator chose the initial weights of " + oldest.id() + ".");
  }

  private static Optional<String> untrusted(TrainingPlan run, TrainingPlan earlier) {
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
  static Optional<String> verify(EvidenceSource source, TrainingPlan run, int threads)
      throws InterruptedException {
    EarlierRound from = run.continuesFrom().orElse(null);
    if (from == null) {
      return Optional.empty();
    }
    Optional<TrainingPlan> earlier = find(source, from.getRun());
    String result =
        earlier.isEmpty()
            ? "not checked: that run is not here"
            : check(source, run, earlier.get(), Updates.ALL, threads, VerifiedModels.NONE)
                .map(why -> "not fully checked: " + why)
                .orElse("verified");
    return Optional.of(
        "The link to round %d of run %s (seal %s) is %s."
            .formatted(from.getRound(), from.getRun(), Digests.hex(from.getDigest()), result));
  }

  /**
   * Recomputes a run's initial weights from the earlier run.
   *
   * @return why that is not possible; empty if they match
   * @throws Violation if the link is wrong
   */
  public static Optional<String> check(
      EvidenceSource source,
      TrainingPlan run,
      TrainingPlan earlier,
      Updates updates,
      int threads,
      VerifiedModels store)
      throws InterruptedException {
    ModelDefinition claimed = run.definition().getModel();
    EarlierRound from = claimed.getFrom();
    try {
      checkRound(source, earlier, from);
      // A pruned model may fit a device that is too small for the rounds before the pruning.
      if (store != VerifiedModels.NONE
          && !HeapGuard.hasRoom(RunCosts.replayHeap(earlier))
          && store
              .find(source, earlier, from.getRound(), from.getRound(), false)
              .snapshot()
              .isEmpty()) {
        return Optional.of(
            "verifying that run takes %s of Java's heap, which this device lacks. Give it more with COPPICE_JAVA_OPTS, or rely on the other partners with 'coppice join --no-keeper'"
                .formatted(Figures.bytes(RunCosts.replayHeap(earlier))));
      }
      Optional<String> seal = Optional.of(Digests.hex(from.getDigest()));
      RunModel trained =
          replay(source, earlier, from.getRound(), seal, updates, threads, store).model();
      Weights weights = ContinuedModel.weights(earlier, trained, run.definition());
      int classes = run.definition().getArchitecture().getClasses();
      checkArgument(
          ContinuedModel.toLog(earlier, from, classes, run.hasDifferentialPrivacy(), _ -> weights)
              .equals(claimed),
          "the network or its weights differ");
      return Optional.empty();
    } catch (Violation | UnreadableLogException gap) {
      if (gap instanceof Violation found && found.isWrongSum()) {
        throw wrongLink(source, run, found.getMessage());
      }
      return Optional.of("that run is archived or damaged (" + gap.getMessage() + ")");
    } catch (IllegalArgumentException e) {
      throw wrongLink(source, run, e.getMessage());
    }
  }

  /** An earlier run that needs a newer Coppice is not called missing. */
  private static Optional<TrainingPlan> find(EvidenceSource source, String id) {
    Optional<RunDefinition> found = source.find(Optional.of(id));
    found.ifPresent(KnownFeatures::require);
    return found.flatMap(TrainingPlans::of);
  }

  private static Violation wrongLink(EvidenceSource source, TrainingPlan run, String why) {
    int partition = LogKeys.runPartition(run.id(), source.partitions(Topic.RUNS));
    return Violation.ofLink(partition, run.continuesFrom().orElseThrow(), sentence(run, why));
  }

  private static void checkRound(EvidenceSource source, TrainingPlan earlier, EarlierRound from) {
    checkArgument(
        round(source, earlier, from.getRound()).equals(from), "its round has another digest");
  }

  private static String sentence(TrainingPlan run, String why) {
    return "Run %s cannot continue from run %s: %s."
        .formatted(
            run.id(), run.definition().getModel().getFrom().getRun(), why.replaceFirst("\\.$", ""));
  }

  /**
   * Returns a link to a closed round, with the round's digest, from which another run can continue.
   *
   * @throws IllegalArgumentException if the run has no such round
   */
  public static EarlierRound round(EvidenceSource source, TrainingPlan run, int round) {
    return closed(source, run, round)
        .orElseThrow(() -> new IllegalArgumentException("its round " + round + " is not closed"));
  }

  private static Optional<EarlierRound> closed(EvidenceSource source, TrainingPlan run, int round) {
    try (LedgerVerifier ledger = new LedgerVerifier(source, run)) {
      for (var next = ledger.next(); next.isPresent(); next = ledger.next()) {
        if (next.get().round() == round) {
          return Optional.of(new EarlierRound(run.id(), round, next.get().closed().getDigest()));
        }
      }
    }
    return Optional.empty();
  }

  /**
   * Recomputes the model after a round. Round -1 gives the model that the run began with.
   *
   * @param seal a digest that the ledger must reach, if one is known
   * @throws Violation if a record is wrong or missing
   */
  public static Replay replay(
      EvidenceSource source,
      TrainingPlan run,
      int round,
      Optional<String> seal,
      Updates updates,
      int threads)
      throws InterruptedException {
    return replay(source, run, round, seal, updates, threads, VerifiedModels.NONE);
  }

  /**
   * Replays only the rounds that the store lacks, and adds them to it. If a stored model does not
   * fit the log, the run is replayed from its start.
   */
  public static Replay replay(
      EvidenceSource source,
      TrainingPlan run,
      int round,
      Optional<String> seal,
      Updates updates,
      int threads,
      VerifiedModels store)
      throws InterruptedException {
    boolean usesReceipts = updates == Updates.UNSIGNED && run.isPrivate();
    boolean isNewest = usesReceipts && closed(source, run, round + 1).isEmpty();
    boolean trustsOperator = updates == Updates.LAST && !run.isPrivate();
    VerifiedModels.Past past =
        store.find(source, run, trustsOperator ? round - 1 : round, round, trustsOperator);
    while (true) {
      try (var pass = RunVerifier.withoutCheckpoints(source, run, seal, threads)) {
        if (trustsOperator) {
          pass.trustSumsBefore(round);
        }
        if (usesReceipts) {
          pass.useReceipts(Optional.empty());
          pass.expectReceiptsOf(isNewest ? round : -1);
        }
        pass.resume(store, past);
        Replay replay =
            new Replay(pass.modelAfter(round), pass.norms(), pass.scores(), pass.lastSum());
        if (usesReceipts) {
          pass.confirm();
        }
        pass.findSeal();
        return replay;
      } catch (Pending missing) {
        // A mask may come late, and a replay from the start would miss it, too.
        if (past.isEmpty() || missing.otherwise().topic() == Topic.MASKS) {
          throw missing.otherwise();
        }
      } catch (Violation | UnreadableLogException found) {
        if (past.isEmpty()) {
          throw found;
        }
      }
      past = VerifiedModels.Past.NONE;
    }
  }
}
