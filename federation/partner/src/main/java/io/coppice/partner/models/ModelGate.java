package io.coppice.partner.models;

import io.coppice.audit.Lineage;
import io.coppice.audit.Violation;
import io.coppice.common.Diagnostic;
import io.coppice.common.model.Weights;
import io.coppice.common.user.UserError;
import io.coppice.consent.Notifier;
import io.coppice.consent.PartnerHome;
import io.coppice.partner.card.ModelCard;
import io.coppice.protocol.RefusedException;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.OwnScore;
import io.coppice.run.RunModel;
import io.coppice.run.Skill;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.RoundNorms;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.Assessment;
import io.coppice.run.view.RunView;
import io.coppice.schemas.StopCause;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Decides whether a run gives a partner a model that it may use without asking the data's owner.
 * Everything that hands out a model in a partner's name asks this class. Thread-safe.
 *
 * <p>A model is held back if its origin cannot be verified, if a withdrawal has interrupted its
 * training, if another partner may have ruined it, or if it is no better than guessing. The owner
 * can accept it nevertheless. Only guessing leaves the runs that continue from it unaffected.
 */
public record ModelGate(PartnerHome home, EventLog log) {

  /** The code of the warning of {@link #interruption}. */
  static final String INTERRUPTED = "interrupted-run";

  /** Scores models on the partner's own samples. */
  public interface Scorer {
    /** Returns empty if it has no score. An exception only causes a warning. */
    Optional<OwnScore> score(RunModel model);
  }

  /**
   * Why a model is held back.
   *
   * @param originGap why its initial weights cannot be verified, as a sentence
   * @param doubt why it is suspect, although it is what the log proves
   */
  public record Verdict(Optional<String> originGap, Optional<Diagnostic> doubt) {

    /** For a model that is not read in a partner's name. */
    public static final Verdict CLEAR = new Verdict(Optional.empty(), Optional.empty());

    public boolean holdsBack() {
      return !equals(CLEAR);
    }

    /** Notes the reasons on a model's card, so that they stay with the file. */
    public void mark(ModelCard card) {
      doubt.ifPresent(card::suspect);
      originGap.ifPresent(card::unverified);
    }

    /** The reasons, for the data's owner. */
    public List<Diagnostic> warnings() {
      return Stream.concat(originGap.map(ModelCard::originWarning).stream(), doubt.stream())
          .toList();
    }
  }

  /**
   * Returns a view with a finished run's last test scores. It waits for them for up to a minute,
   * unless the partner has waited before, and warns if they do not come.
   */
  public RunView settled(RunView view, Notifier say) throws InterruptedException {
    boolean hasWaited = FinishedRuns.considered(home).contains(view.run().id());
    RunView later = view.settled(log, hasWaited ? Duration.ZERO : RunView.SETTLING);
    if (later.awaitsScores()) {
      say.warning(
          "missing-scores",
          "Some scores of run %s have not arrived, so another round may turn out to be the best.",
          view.run().id());
    }
    return later;
  }

  /** Judges the model after a round. It replays the run only if the partner has missed a round. */
  public Verdict check(RunView view, int round) throws InterruptedException {
    Verdict verdict = check(view, round, new SuspectModels(home).unseen(log, view.run(), round));
    return new Verdict(
        verdict.originGap, verdict.doubt.or(() -> new ModelStore(home).doubt(view.run(), round)));
  }

  /** Judges a model that the caller has replayed. */
  public Verdict check(RunView view, Lineage.Replay replay) throws InterruptedException {
    return check(view, replay.model().round(), replay.norms());
  }

  private Verdict check(RunView view, int round, List<RoundNorms> norms)
      throws InterruptedException {
    Optional<Diagnostic> accident = new SuspectModels(home).doubt(log, view.run(), round, norms);
    return new Verdict(
        // Anybody may train in an open run, so its weights have no origin to verify.
        view.run().isPrivate() ? new Provenance(home, log).doubt(view.run()) : Optional.empty(),
        interruption(view, round)
            .map(why -> accident.map(also -> why.withRemedy(also.text())).orElse(why))
            .or(() -> accident));
  }

  /**
   * Repeats the verdict on a stored model's card, unless the owner has accepted the model since.
   */
  public static Verdict check(PartnerHome home, ModelCard card) {
    return card.definition()
        .map(
            digest ->
                new Verdict(
                    card.originGap().filter(_ -> Origin.read(home, digest).isEmpty()),
                    card.suspicion()
                        .filter(
                            _ ->
                                !new SuspectModels(home).isAccepted(digest, card.model().round()))))
        .orElse(Verdict.CLEAR);
  }

  /**
   * Holds back the last model of a script's run if its scores show that it is useless. With
   * differential privacy, only the run's public scores count, because the others can see whether a
   * script ends. The owner is then only warned of its own.
   */
  public Optional<Diagnostic> uselessness(RunView view, int round, Skill own, Notifier say) {
    TrainingPlan run = view.run();
    Assessment assessment = Assessment.of(view);
    boolean hasFailed =
        assessment.level().compareTo(Assessment.Level.DOUBTFUL) >= 0
            || view.newestVerdict()
                .filter(test -> test.round() == round && test.isGuessing(1))
                .isPresent();
    Optional<Diagnostic> doubt =
        assessment.diagnostic().filter(_ -> hasFailed).map(why -> why.about("Run " + run.id()));
    if (doubt.isEmpty() && own == Skill.GUESSING) {
      if (run.hasDifferentialPrivacy()) {
        say.accept(
            ModelCard.guessingWarning(run.id())
                .withRemedy(
                    "Test it before you save it over an older one. You still get it, because an error could show others something about your data."));
      } else {
        doubt = Optional.of(ModelCard.guessingWarning(run.id()));
      }
    }
    return doubt.filter(_ -> !new SuspectModels(home).isAccepted(run.digest(), round));
  }

  /**
   * Holds back the model of a run that a withdrawal has interrupted, because the key may have been
   * stolen. A run that continues from it is held back until it ends by itself, because the operator
   * finishes it early to discard the thief's updates. The answer depends on no data.
   */
  public Optional<Diagnostic> interruption(RunView view, int round) {
    // The reads come first, so that the operator cannot tell from them what the owner has accepted.
    return interruption(view)
        .filter(_ -> !new SuspectModels(home).isAccepted(view.run().digest(), round));
  }

  private Optional<Diagnostic> interruption(RunView view) {
    TrainingPlan run = view.run();
    if (view.isInterrupted()) {
      return Optional.of(
          Diagnostic.warning(
              INTERRUPTED,
              "Run %s was interrupted, because a member's key was withdrawn. Its model has that member's updates, which a thief may have sent.",
              run.id()));
    }
    boolean hasEndedByItself =
        view.finished().isPresent()
            && view.earlyEnd().stream().allMatch(end -> end.getCause() == StopCause.EARLY_STOPPING);
    if (hasEndedByItself) {
      return Optional.empty();
    }
    String subject =
        "Run %s %s, and continues an interrupted run"
            .formatted(
                run.id(), view.finished().isPresent() ? "was finished early" : "is not finished");
    return inheritedInterruption(run).map(why -> why.about(subject));
  }

  /** The {@link #interruption} of the model that a run began with. */
  Optional<Diagnostic> inheritedInterruption(TrainingPlan run) {
    return run.continuesFrom()
        .flatMap(
            from ->
                TrainingPlans.find(log, Optional.of(from.getRun()))
                    .filter(
                        earlier -> earlier.since() < run.since()) // forged links could form a cycle
                    .flatMap(earlier -> interruption(RunView.of(log, earlier), from.getRound())));
  }

  /**
   * Scores a run's initial model and a trained one on the partner's own samples. If the trained one
   * is far worse, later checks hold it back. With pruning, which may cost that much, and with
   * differential privacy, which must cover every use of the samples, the owner is only warned.
   *
   * @return whether the trained one beats guessing; empty if it has no score
   * @throws Violation if the initial model cannot be verified
   */
  public Optional<Skill> score(TrainingPlan run, RunModel trained, Scorer scorer, Notifier say)
      throws InterruptedException {
    if (trained.round() < 0 || !run.isEvaluated(-1)) {
      return Optional.empty(); // weights from a seed have nothing to lose
    }
    // This read comes first, so that the operator cannot tell from it how the scoring went.
    RunModel initial = new Provenance(home, log).replay(run, -1, Optional.empty()).model();
    Optional<OwnScore> first;
    Optional<OwnScore> constant;
    Optional<OwnScore> last;
    try {
      first = scorer.score(initial);
      constant =
          first
              .filter(score -> score.skill() == Skill.UNKNOWN)
              .flatMap(_ -> scoreOfZeros(run, initial, scorer));
      last = first.flatMap(_ -> scorer.score(trained));
    } catch (CancellationException e) {
      throw e;
    } catch (RuntimeException e) {
      say.warning(
          "unscored-model",
          "The model of run %s could not be scored on your samples, so test it before you use it: %s",
          run.id(),
          UserError.sentence(e));
      return Optional.empty();
    }
    if (last.isEmpty()) {
      return Optional.empty();
    }
    // Scores that no weights can change are placeholders.
    Optional<OwnScore> baseline =
        constant.filter(_ -> !first.equals(last) || !first.equals(constant));
    Function<OwnScore, Skill> skill =
        score -> score.skill().or(() -> baseline.map(score::against).orElse(Skill.UNKNOWN));
    Skill ofTrained = skill.apply(last.get());
    // A run that has only ever guessed has ruined nothing, so later runs may continue from it.
    boolean hasAlwaysGuessed =
        ofTrained == Skill.GUESSING && skill.apply(first.get()) == Skill.GUESSING;
    if (last.get().isFarBelow(first.get()) && !hasAlwaysGuessed) {
      boolean isPruned = trained.maskVersion() != initial.maskVersion();
      reportFall(run, trained.round(), first.get(), last.get(), isPruned, say);
    }
    return Optional.of(ofTrained);
  }

  /** A network whose weights are all 0 ignores its input, unless some others are frozen. */
  private static Optional<OwnScore> scoreOfZeros(TrainingPlan run, RunModel model, Scorer scorer) {
    if (!run.definition().getModel().getFrozen().isEmpty()) {
      return Optional.empty();
    }
    try {
      return scorer.score(
          new RunModel(model.round(), model.published(), Weights.zeros(model.mask())));
    } catch (RefusedException _) {
      return Optional.empty(); // the script's test may reject constant answers
    }
  }

  private void reportFall(
      TrainingPlan run, int round, OwnScore first, OwnScore last, boolean isPruned, Notifier say) {
    Diagnostic warning =
        Diagnostic.warning(
            SuspectModels.WORSE,
            "On your samples, run %s began with %s, and ended with %s. Another partner may scale its data differently, or use a far higher learning rate. The cause may also be harmless: %s%sthe others may have very different data.",
            run.id(),
            first.text(),
            last.text(),
            isPruned ? "pruning may cost that much, or " : "",
            run.hasDifferentialPrivacy() ? "the noise may be too strong, or " : "");
    if (isPruned || run.hasDifferentialPrivacy()) {
      say.accept(warning.withRemedy("Test the model before you use it."));
    } else {
      new SuspectModels(home).noteScore(run, round, warning);
    }
  }
}
