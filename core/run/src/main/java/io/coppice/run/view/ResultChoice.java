package io.coppice.run.view;

import io.coppice.common.Figures;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TrainingPlan;
import io.coppice.run.validation.ValidationCurve;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Chooses the round whose model is a run's result, from the scores that a view has read so far. It
 * reads no clock, so all readers of the same records choose the same round.
 */
public final class ResultChoice {

  /** The caveat to show beside the score of a round that {@link #isChosenByScore}. */
  public static final String CHOSEN_BY_SCORE =
      "The same test data chose the round, so expect a slightly lower score on new data.";

  /**
   * A model counts as about as small as the last one if its density is at most this many times as
   * high.
   */
  private static final double LARGER = 1.1;

  /**
   * Orders evaluations from worst to best: by score, then by loss, and then the later round wins.
   */
  private static final Comparator<MetricsSummary> BY_SCORE =
      Comparator.comparingDouble(MetricsSummary::score)
          .thenComparingDouble(verdict -> -verdict.loss())
          .thenComparingInt(MetricsSummary::round);

  private static final Comparator<RoundProgress> BY_TEST =
      Comparator.comparing(ResultChoice::test, BY_SCORE);

  /** The first rule that has passed over the round with the highest test score, if any has. */
  public enum Reason {
    /** No round was tested or validated, so the last one is the result. */
    UNTESTED,
    /** No rule has passed over the round with the highest test score. */
    HIGHEST_SCORE,
    /** The partners' held-out rows choose the round. */
    VALIDATION,
    /** After a sparse start, only models with the final mask count. */
    FINAL_MASK,
    /** Only the last model is validated and calibrated. */
    CALIBRATION,
    /** A larger model must be clearly better, and must not exceed a size limit. */
    SIZE,
    /** A test does not count if pruning changed the model right after it. */
    PRUNED_AFTER_TEST,
    /** A higher accuracy outweighs a slightly lower AUC. */
    ACCURACY,
    /** No trained model is better than the one that the run began with. */
    INITIAL_MODEL
  }

  private final RunView view;
  private final TrainingPlan run;
  private final double lastDensity;
  private final List<RoundProgress> tested;
  private final Optional<RoundProgress> highest;
  private final Candidates eligible;
  private final Candidates small;
  private final Candidates trained;
  private final Candidates chosen;

  /** The rounds that are still in the running, and the rule that has removed the highest. */
  private final class Candidates {
    private final List<RoundProgress> rounds;
    private final Reason reason;

    Candidates(List<RoundProgress> rounds, Reason reason) {
      this.rounds = rounds;
      this.reason = reason;
    }

    Candidates replacedBy(List<RoundProgress> others, Reason rule) {
      boolean removesHighest =
          highest.filter(top -> rounds.contains(top) && !others.contains(top)).isPresent();
      return new Candidates(others, removesHighest ? rule : reason);
    }

    Candidates require(Predicate<RoundProgress> holds, Reason rule) {
      return replacedBy(rounds.stream().filter(holds).toList(), rule);
    }

    /** Like {@link #require}, unless no round would be left. */
    Candidates prefer(Predicate<RoundProgress> holds, Reason rule) {
      return rounds.stream().anyMatch(holds) ? require(holds, rule) : this;
    }

    /** An early model may have the best AUC but a poor accuracy, so the accuracy counts, too. */
    Candidates best() {
      Optional<RoundProgress> best =
          rounds.stream()
              .sorted(BY_TEST.reversed())
              .reduce((one, next) -> test(next).answersBetterThan(test(one)) ? next : one);
      return replacedBy(best.stream().toList(), Reason.ACCURACY);
    }

    Optional<RoundProgress> winner() {
      return rounds.stream().findFirst();
    }
  }

  private ResultChoice(RunView view) {
    this.view = view;
    run = view.run();
    lastDensity = view.newestClosedRound().map(round -> round.mask().density()).orElse(1.0);
    tested = view.testedRounds();
    highest = tested.stream().max(BY_TEST);
    eligible =
        new Candidates(tested, highest.isPresent() ? Reason.HIGHEST_SCORE : Reason.UNTESTED)
            .prefer(
                round -> !run.startsSparse() || round.round() > run.decisions().last(),
                Reason.FINAL_MASK);
    small = chooseSmall();
    trained = chooseByValidation().orElseGet(this::chooseByTest);
    chosen =
        trained
            .winner()
            .flatMap(RoundProgress::verdict)
            .flatMap(this::startIfBetter)
            .map(start -> trained.replacedBy(List.of(start), Reason.INITIAL_MODEL))
            .orElse(trained);
  }

  /** Chooses from what the view holds now. Choose again after it has read more. */
  public static ResultChoice of(RunView view) {
    return new ResultChoice(view);
  }

  /** The number of the round whose model to use: the {@link #best}, or else the last closed one. */
  public int round() {
    return best().map(RoundProgress::round).orElse(view.lastClosedRound());
  }

  public Reason reason() {
    return chosen.reason;
  }

  /** The best round, which is -1 for the initial model. Empty if no round has a score. */
  public Optional<RoundProgress> best() {
    return chosen.winner();
  }

  /**
   * Like {@link #best}, but never the initial model. If validation has chosen it, it may lack a
   * test score.
   */
  public Optional<RoundProgress> bestTrained() {
    return trained.winner();
  }

  /** The best of the tested models that are about as small as the last one. */
  Optional<RoundProgress> bestSmall() {
    return small.winner();
  }

  /** The best evaluation of a model that was clearly larger than the last one. */
  Optional<MetricsSummary> bestLarger() {
    return Stream.concat(
            comparableStart().isEmpty() ? view.firstVerdict().stream() : Stream.empty(),
            eligible.rounds.stream().map(ResultChoice::test))
        .filter(verdict -> !isSmall(verdict.evaluated().getDensity()))
        .max(BY_SCORE);
  }

  /** Whether validation scores choose the round, instead of test scores. */
  public boolean isByValidation() {
    return trained.reason == Reason.VALIDATION;
  }

  /**
   * Whether a round was chosen among several by its test score, which then is slightly optimistic.
   */
  public boolean isChosenByScore(int round) {
    return !isByValidation()
        && round < run.trainingRounds()
        && tested.size() > 1
        && best().filter(best -> best.round() == round).isPresent();
  }

  // The rules

  private Candidates chooseSmall() {
    List<RoundProgress> rounds = eligible.rounds;
    if (!rounds.isEmpty() && rounds.getLast().round() >= run.trainingRounds()) {
      return eligible.require(rounds.getLast()::equals, Reason.CALIBRATION);
    }
    return eligible
        .require(round -> isSmall(round.mask().density()), Reason.SIZE)
        .prefer(ResultChoice::isAsTested, Reason.PRUNED_AFTER_TEST)
        .best();
  }

  /** A small model wins, unless a larger one scores clearly higher and no size limit forbids it. */
  private Candidates chooseByTest() {
    Candidates any = eligible.require(ResultChoice::isAsTested, Reason.PRUNED_AFTER_TEST).best();
    boolean isClearlyBetter =
        small.winner().isPresent()
            && any.winner().isPresent()
            && test(small.winner().get()).scoresClearlyBelow(test(any.winner().get()));
    return isClearlyBetter && !view.cutsToSizeLimit() ? any : small;
  }

  private Optional<Candidates> chooseByValidation() {
    ValidationCurve curve = view.validation();
    // Without test data, the last model has no score at all, so take the last validated one.
    return curve
        .bestRound(view.lastClosedRound())
        .map(
            best ->
                view.newestVerdict().isPresent() ? best : curve.near(best).orElseThrow().round())
        .map(best -> new Candidates(view.round(best).stream().toList(), Reason.VALIDATION));
  }

  private Optional<RoundProgress> startIfBetter(MetricsSummary best) {
    MaskSize mask = view.firstMask().orElse(null);
    // If pruning has clearly harmed an imported model, partners get it unpruned.
    boolean mayKeepUncut =
        run.isPrivate() && run.continuesFrom().isEmpty() && mask != null && !view.cutsToSizeLimit();
    return comparableStart()
        .filter(
            start ->
                best.isWorseThan(start)
                    || (isSmall(mask.density())
                        && !addsClasses()
                        && !isByValidation()
                        && start.beats(best)))
        .or(
            () ->
                view.firstVerdict().filter(start -> mayKeepUncut && best.scoresClearlyBelow(start)))
        .map(start -> new RoundProgress(-1, 0, 0, Optional.of(start), mask, 0, 0, 0, 0, 0));
  }

  /**
   * The test scores of the initial model, as a baseline for the trained one. Empty if the run was
   * meant to shrink that model, because a lower score is then expected.
   */
  Optional<MetricsSummary> comparableStart() {
    return view.firstVerdict()
        .filter(
            _ ->
                view.firstMask()
                    .filter(mask -> isSmall(mask.density()) || cutsAgain())
                    .isPresent());
  }

  /**
   * Whether the run adds classes to an earlier run's model. Its initial model never predicts them,
   * which older test data would not show.
   */
  boolean addsClasses() {
    return view.earlier().filter(other -> !other.layout().equals(run.layout())).isPresent();
  }

  /**
   * Whether the run regrows the neurons and channels of an earlier run's model, only to prune them
   * back to about the same size.
   */
  private boolean cutsAgain() {
    Double cost = run.definition().getPruning().getTargetCost();
    return cost != null
        && view.earlier()
            .map(TrainingPlan::definition)
            .filter(
                other ->
                    other.getPruning().getTargetCost() == null
                        ? ImportedNetwork.density(other) < 1 // that run kept an earlier run's mask
                        : other.getPruning().getTargetCost() <= LARGER * cost)
            .isPresent();
  }

  private boolean isSmall(double density) {
    return density <= (view.cutsToSizeLimit() ? lastDensity : LARGER * lastDensity);
  }

  /**
   * Whether a round's test score still describes its model. The test comes before the next mask is
   * applied, so that mask must prune little. If it removes whole neurons or channels, it must
   * remove none.
   */
  private static boolean isAsTested(RoundProgress round) {
    double density = test(round).evaluated().getDensity();
    return density <= round.mask().density() * (round.mask().cost().isPresent() ? 1 : LARGER);
  }

  private static MetricsSummary test(RoundProgress round) {
    return round.verdict().orElseThrow();
  }

  // The reason as text

  /**
   * Says why the round with the highest test score is not the {@link #best}. Empty if it is, or if
   * the two scores look the same.
   */
  public Optional<String> whyNotHighest() {
    MetricsSummary result = best().flatMap(RoundProgress::verdict).orElse(null);
    return highest
        .filter(top -> result != null && test(top).score() - result.score() >= 1e-4)
        .map(
            top ->
                "Round %d had %s %s, but %s."
                    .formatted(
                        top.round(),
                        result.scoreName(),
                        Figures.decimals(test(top).score(), 4),
                        objection(top)));
  }

  private String objection(RoundProgress top) {
    return switch (reason()) {
      case VALIDATION -> "the partners' held-out rows choose the round, and the test data do not";
      case FINAL_MASK -> "its model still had probes (weights on trial), so it was larger";
      case CALIBRATION -> "only the last model is validated and calibrated";
      case SIZE ->
          "its model was larger (density %s), and %s"
              .formatted(
                  Figures.decimals(top.mask().density(), 4),
                  view.cutsToSizeLimit() ? "over the size limit" : "not clearly better");
      case PRUNED_AFTER_TEST -> "its model was pruned right after that test";
      case ACCURACY -> "its accuracy was only " + Figures.decimals(test(top).accuracy(), 4);
      case INITIAL_MODEL -> "it was not clearly better than the starting model";
      case UNTESTED, HIGHEST_SCORE -> throw new IllegalStateException("no round was passed over");
    };
  }
}
