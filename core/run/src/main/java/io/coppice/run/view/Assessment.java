package io.coppice.run.view;

import static io.coppice.common.Preconditions.unless;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.data.ImageFit;
import io.coppice.data.Notation;
import io.coppice.data.image.Images;
import io.coppice.engine.nn.Architecture;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.run.validation.ValidationCurve;
import io.coppice.run.validation.ValidationScore;
import io.coppice.schemas.PruningPolicy;
import io.coppice.schemas.Validity;
import java.io.PrintWriter;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * What a finished run's model is worth, by its tests and the partners' validation. Verification
 * cannot tell: it proves that the sums are right, also those of wrong updates.
 *
 * @param text sentences for people; empty if there is nothing to say
 */
public record Assessment(Level level, String text) {

  private static final Assessment FINE = new Assessment(Level.FINE, "");

  private static final String ADVICE =
      " Check the settings and the partners' data (docs/improve.md). An audit only proves that the sums are right.";

  /** From good to bad. */
  public enum Level {
    /** Nothing speaks against the model, or the run is not finished. */
    FINE,
    /** No round was evaluated. */
    UNTESTED,
    /** The run's first model stays its best, though the last is worse only by chance. */
    NO_GAIN,
    /** The earlier run was validated, but this one's result was not. */
    UNVALIDATED,
    /** Several sums were skipped. The tests, if any, show no harm. */
    SKIPPED,
    /** The run is still training, but no test has beaten guessing yet. */
    STALLED,
    /** The pruned model is clearly worse than a larger one was, or misses a class. */
    OVERPRUNED,
    /** The run has ended before its model fitted the size limit. */
    OVERSIZED,
    /** The last model is bad. The best one may still be of use. */
    WORSE,
    /** Validation speaks against the result, so it replaces no partner's current model. */
    DOUBTFUL,
    /** Even the best model is no better than guessing. */
    USELESS
  }

  /**
   * Judges a run. Before its end, it reports only skipped sums, outages, and a model that does not
   * learn.
   */
  public static Assessment of(RunView run) {
    Assessment model =
        withSize(run, ofModel(run))
            .and(Level.FINE, aboutProbes(run))
            .and(Level.FINE, run.presence().outages().summary().orElse(""));
    List<String> rounds = run.skipped().stream().map(String::valueOf).toList();
    if (rounds.isEmpty()) {
      return model;
    }
    if (rounds.size() == 1) {
      return model.and(
          Level.FINE,
          "Round %s was skipped, because its sum was far longer than expected. A single skip is harmless."
              .formatted(rounds.getFirst()));
    }
    return model.and(
        Level.SKIPPED,
        "Rounds %s were skipped, because their sums were far longer than expected. Check the learning rate, and that all partners scale their data alike."
            .formatted(Figures.list(rounds, 5)));
  }

  private static String aboutProbes(RunView run) {
    TrainingPlan plan = run.run();
    if (!plan.startsSparse() || run.finished().isEmpty() || run.lastClosedRound() < 0) {
      return "";
    }
    if (plan.decisions().contains(ResultChoice.of(run).round() + 1)) {
      return "The model is from before the last pruning decision, so it still has probes (weights on trial), and may exceed its density.";
    }
    Double wanted = plan.definition().getPruning().getTargetDensity();
    return run.mask()
        .filter(mask -> wanted != null && mask.density() < 0.9 * wanted)
        .map(
            mask ->
                "The model grew only to density %s instead of %s, because training changed too few weights. More rounds, or a higher pruning.start-density, let it grow further."
                    .formatted(Notation.plain(mask.density(), 2), Notation.plain(wanted, 2)))
        .orElse("");
  }

  private static Assessment withSize(RunView run, Assessment model) {
    if (!run.endedOverSizeLimit()) {
      return model;
    }
    String text =
        "The run ended before its model fitted %s, so no partner takes it. %s"
            .formatted(SizeLimit.of(run.run().definition()).options(), model.text);
    return new Assessment(Collections.max(List.of(model.level, Level.OVERSIZED)), text.strip());
  }

  /**
   * Warns of an unfinished run whose model has not beaten guessing on the test data, although a
   * fifth of its rounds are tested. Empty for all other runs.
   */
  public static Optional<Assessment> stalled(RunView run) {
    return run.newestVerdict()
        .filter(last -> run.finished().isEmpty() && last.isGuessing(1))
        .filter(last -> 5L * (last.round() + 1) >= run.run().lastRound() + 1)
        .filter(_ -> hasAlwaysGuessed(run.testedRounds()))
        .map(
            last ->
                new Assessment(
                    Level.STALLED,
                    "After %s, the model is still no better than guessing%s For what to try, see docs/improve.md."
                        .formatted(Figures.count(last.round() + 1, "round"), figures(last))));
  }

  private static boolean hasAlwaysGuessed(List<RoundProgress> tested) {
    return tested.stream()
        .allMatch(round -> round.verdict().orElseThrow().isGuessing(tested.size()));
  }

  private static Assessment ofModel(RunView run) {
    if (run.finished().isEmpty()) {
      return stalled(run).orElse(FINE);
    }
    if (run.lastClosedRound() < 0 || !run.run().algorithm().trainsNetwork()) {
      return FINE;
    }
    Assessment tested = ofTests(run);
    Optional<Assessment> validated = ofValidation(run, tested.level != Level.UNTESTED);
    if (validated.isEmpty()) {
      return tested;
    }
    if (run.newestVerdict().isEmpty()) {
      return validated.get();
    }
    return tested.and(validated.get().level, validated.get().text);
  }

  /** Adds a finding. The worse level counts. */
  private Assessment and(Level other, String more) {
    return new Assessment(Collections.max(List.of(level, other)), (text + " " + more).strip());
  }

  /** Empty if the partners have not validated the result. */
  private static Optional<Assessment> ofValidation(RunView run, boolean isTested) {
    if (run.run().hasDifferentialPrivacy()) {
      return ofNoisyValidation(run, isTested);
    }
    ValidationCurve curve = run.validation();
    if (curve.has(Validity.IMPOSSIBLE)) {
      return Optional.of(
          new Assessment(
              Level.DOUBTFUL,
              "Some validation sums are impossible, so a partner or a keeper sends wrong numbers."
                  + ADVICE));
    }
    int round =
        ResultChoice.of(run).bestTrained().map(RoundProgress::round).orElse(run.lastClosedRound());
    boolean wasValidated =
        curve.newest().isPresent() || run.run().definition().getEarlierError() != null;
    if (run.run().validatesEachRound() && curve.near(round).isEmpty() && wasValidated) {
      // Abstaining at the end must not undo the bad scores before.
      Optional<Assessment> earlier =
          curve.newest().flatMap(curve::ofAllPartners).flatMap(score -> regression(run, score));
      if (earlier.isPresent() || isTested) {
        return earlier;
      }
      return Optional.of(
          new Assessment(
              Level.UNVALIDATED,
              "The partners have not validated this model, unlike earlier ones, so wrong labels could go unnoticed."));
    }
    return curve
        .near(round)
        .map(
            score ->
                curve
                    .ofAllPartners(score)
                    .flatMap(whole -> regression(run, whole))
                    .orElseGet(() -> isTested ? FINE : againstGuessing(curve, score)));
  }

  /**
   * A partner with wrong labels also validates on them, so the run's own curve may even fall. Only
   * the error of the earlier run shows that.
   */
  private static Optional<Assessment> regression(RunView run, ValidationScore score) {
    Optional<Double> earlier =
        Optional.ofNullable(run.run().definition().getEarlierError())
            .map(error -> error / score.guessError());
    Optional<Double> start =
        run.run()
            .continuesFrom()
            .flatMap(_ -> run.validation().after(-1))
            .map(ValidationScore::error);
    return earlier
        .filter(score::isClearlyAbove)
        .or(() -> start.filter(score::isClearlyAbove))
        .map(
            before ->
                new Assessment(
                    Level.DOUBTFUL,
                    "The partners' validation error rose from %s, as reported for the earlier run, to %s, so they keep their current models. A partner's labels or units may have changed. If the data are right, continue with '--from %s'."
                        .formatted(
                            Figures.decimals(before, 3),
                            Figures.decimals(score.error(), 3),
                            run.run().id())));
  }

  private static Optional<Assessment> ofNoisyValidation(RunView run, boolean isTested) {
    Optional<ValidationScore> score = run.validation().newest();
    return score
        .flatMap(found -> regression(run, found.forComparison()))
        .or(() -> uncalibrated(run))
        .or(
            () ->
                score
                    // Nothing proves a test score, so it cannot excuse a clearly bad validation.
                    .filter(found -> !isTested || found.isClearlyAbove(1))
                    .map(found -> ofNoisyScore(run.validation(), found)))
        .or(
            () ->
                run.validation()
                    .whyUnscored()
                    .filter(_ -> !isTested)
                    .map(
                        why ->
                            new Assessment(
                                Level.UNTESTED,
                                "The model was not tested, so it may be useless. " + why)));
  }

  private static Optional<Assessment> uncalibrated(RunView run) {
    int round = ResultChoice.of(run).round();
    boolean isBiased =
        run.run().definition().getPrivacy().getCalibrationRounds() > 0
            && round >= 0
            && round < run.run().trainingRounds();
    if (!isBiased) {
      return Optional.empty();
    }
    return Optional.of(
        new Assessment(
            Level.UNVALIDATED,
            "The model is from before the last rounds, which correct its bias, so it may predict far too low amounts."));
  }

  private static Assessment ofNoisyScore(ValidationCurve curve, ValidationScore score) {
    if (score.isClearlyAbove(1)) {
      return againstGuessing(curve, score);
    }
    return score.error() + 2 * score.standardError() < 1
        ? FINE
        : new Assessment(
            Level.UNVALIDATED,
            "The model may be no better than guessing: %s, where guessing has 1. Test it before you rely on it."
                .formatted(curve.text(score)));
  }

  private static Assessment againstGuessing(ValidationCurve curve, ValidationScore best) {
    if (best.error() >= 1) {
      return new Assessment(
          best.isClearlyAbove(1) ? Level.USELESS : Level.DOUBTFUL,
          "The model is no better than guessing on the partners' held-out rows: "
              + curve.text(best)
              + ", where guessing has 1."
              + ADVICE);
    }
    Optional<ValidationScore> larger = curve.bestBeforePruning(best.round());
    if (larger.isPresent() && best.isClearlyAbove(larger.get().error())) {
      return new Assessment(
          Level.OVERPRUNED,
          "The model has not recovered from pruning: %s. Try a larger size limit, or --pruning none."
              .formatted(change("validation error", larger.get().error(), best.error())));
    }
    ValidationScore last = curve.newest().orElseThrow();
    return curve.areComparable(last, best) && last.isClearlyAbove(best.error())
        ? new Assessment(
            Level.WORSE,
            "The run diverged or overfitted: %s. Its best model is from round %d.%s"
                .formatted(
                    change("validation error", best.error(), last.error()), best.round(), ADVICE))
        : FINE;
  }

  private static Assessment ofTests(RunView run) {
    ResultChoice choice = ResultChoice.of(run);
    MetricsSummary best = choice.best().flatMap(RoundProgress::verdict).orElse(null);
    if (best == null) {
      return new Assessment(Level.UNTESTED, "The model was not tested, so it may be useless.");
    }
    MetricsSummary last = run.newestVerdict().orElseThrow();
    if (last.round() < run.lastClosedRound()) {
      return new Assessment(Level.UNTESTED, "The last model was not tested yet.");
    }
    Assessment overall = of(choice.comparableStart(), best, last, run.testedRounds().size());
    if (overall.level == Level.USELESS && cropsPhotos(run.run())) {
      return overall.and(
          Level.USELESS,
          "It sees only the middle of each photo; if the classes differ at the sides, add --set data.pictures.fit=stretch.");
    }
    return harmOfPruning(run.run(), choice, best)
        .map(harm -> overall.and(Level.OVERPRUNED, harm))
        .orElse(overall);
  }

  private static boolean cropsPhotos(TrainingPlan run) {
    return run.algorithm().solvesHead()
        && run.dataSpec().imageFit() == ImageFit.CROP
        && !run.dataSpec().classes().contains(Images.BACKGROUND);
  }

  private static Optional<String> harmOfPruning(
      TrainingPlan run, ResultChoice choice, MetricsSummary best) {
    RoundProgress round = choice.bestSmall().orElseThrow();
    MetricsSummary small = round.verdict().orElseThrow();
    Optional<MetricsSummary> larger = choice.bestLarger();
    if (round.mask().density() == 1 || (larger.isEmpty() && !choice.addsClasses())) {
      return Optional.empty();
    }
    if (larger.filter(small::scoresClearlyBelow).isPresent()) {
      String kept =
          best.round() == small.round() || choice.isByValidation()
              ? ""
              : " The best model is therefore the larger one %s."
                  .formatted(
                      best.round() < 0 ? "that the run began with" : "after round " + best.round());
      return Optional.of(
          "The model has not recovered from pruning"
              + fall(larger.get(), small)
              + kept
              + remedy(run));
    }
    List<String> lost = small.lostClasses(larger);
    return unless(
        lost.isEmpty() || small.isGuessing(1),
        "The pruned model has a low recall for %s; %s.%s",
        Figures.list(lost, 5),
        larger.isPresent()
            ? "a larger model of this run found clearly more"
            : "it was pruned before classes were added",
        remedy(run));
  }

  private static String remedy(TrainingPlan run) {
    // A size limit alone would choose the default network, however large it is.
    String network = run.definition().getArchitecture().getNetwork();
    String model =
        List.of("lenet5", Architecture.SLIM, Architecture.TINY).contains(network)
                && run.continuesFrom().isEmpty()
            ? " and --model lenet5"
            : "";
    if (SizeLimit.of(run.definition()).isSet()) {
      return " Try a larger size limit%s, or more rounds.".formatted(model);
    }
    PruningPolicy pruning = run.definition().getPruning();
    String setting =
        pruning.getTargetCost() != null
            ? "larger model with --max-size" + model
            : pruning.getTargetDensity() != null
                ? "pruning.density above " + Notation.plain(pruning.getTargetDensity(), 2)
                : "";
    return " Try %s--pruning none%s."
        .formatted(
            setting.isEmpty() ? "" : "a " + setting + ", or ",
            setting.isEmpty() && run.continuesFrom().isPresent() ? ", without --from" : "");
  }

  /**
   * @param tried evaluated rounds; the best of many looks better than it is
   */
  static Assessment of(
      Optional<MetricsSummary> start, MetricsSummary best, MetricsSummary last, long tried) {
    if (last.isGuessing(1) && best.isGuessing(tried)) {
      return new Assessment(
          Level.USELESS, "The model is no better than guessing" + figures(last) + ADVICE);
    }
    String kept =
        best.round() < 0
            ? " The initial model stays the best."
            : " Its best model is from round " + best.round() + ".";

    if (start.filter(last::isWorseThan).isPresent()) {
      return new Assessment(
          Level.WORSE, "The run made the model worse" + fall(start.get(), last) + kept + ADVICE);
    }
    if (last.isGuessing(1)) {
      return new Assessment(
          Level.WORSE, "The run ended no better than guessing" + figures(last) + kept + ADVICE);
    }
    if (last.hasDiverged()) {
      return new Assessment(
          Level.WORSE,
          "The run ended with a far higher loss than guessing" + figures(last) + kept + ADVICE);
    }
    return best.round() < 0
        ? new Assessment(Level.NO_GAIN, "No round improved the model" + fall(best, last) + kept)
        : FINE;
  }

  private static String figures(MetricsSummary verdict) {
    return " on %s: %s."
        .formatted(Figures.count(verdict.samples(), "test sample"), verdict.withBaseline());
  }

  private static String fall(MetricsSummary from, MetricsSummary to) {
    String score = to.isJudged() ? change(to.scoreName(), from.score(), to.score()) + ", " : "";
    String accuracy =
        to.needsAccuracy() ? change("accuracy", from.accuracy(), to.accuracy()) + ", " : "";
    return ": " + score + accuracy + change("loss", from.loss(), to.loss()) + ".";
  }

  private static String change(String name, double from, double to) {
    return "%s from %s to %s".formatted(name, Figures.decimals(from, 4), Figures.decimals(to, 4));
  }

  /** Whether somebody should look for a cause. */
  public boolean isWarning() {
    return level.compareTo(Level.UNVALIDATED) >= 0;
  }

  /** The text, if there is any, with the level as the code of a warning. */
  public Optional<Diagnostic> diagnostic() {
    String code = "run-" + level.name().toLowerCase(Locale.ROOT);
    return text.isEmpty()
        ? Optional.empty()
        : Optional.of(Diagnostic.warningOrInfo(isWarning(), code, text));
  }

  /** Prints the text, if there is any. A note gets a paragraph of its own. */
  public void print(PrintWriter out) {
    if (!text.isEmpty() && !isWarning()) {
      out.println();
    }
    diagnostic().ifPresent(out::println);
  }
}
