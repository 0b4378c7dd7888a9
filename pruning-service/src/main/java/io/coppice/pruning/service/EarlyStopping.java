package io.coppice.pruning.service;

import static io.coppice.common.Preconditions.unless;

import io.coppice.common.Figures;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.view.MetricsSummary;
import io.coppice.schemas.RoundEvaluated;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Notices when a run has not improved for {@code evaluation.patience} rounds, or keeps getting
 * worse. A cut is a pruning step that clearly lowers the density. It lowers the score for a while,
 * so the comparison starts again after each one.
 */
final class EarlyStopping {

  /** The least gain over the best score that counts as progress. Smaller gains may add up to it. */
  private static final double MIN_GAIN = 0.001;

  /**
   * The share by which the loss must fall to count. The loss shows progress where a score only
   * jumps.
   */
  private static final double MIN_FALL = 0.005;

  /**
   * A cut has happened when the density falls below this share of the density at {@link #first}.
   */
  private static final double CUT = 0.95;

  private final TrainingPlan run;
  private final MaskPolicy policy;
  private final int patience;

  /**
   * The last round of planned pruning. Until then the model is above its target size, so scores are
   * not compared.
   */
  private int lastPruning;

  /** The best evaluation before the last cut; null if there was none. */
  private MetricsSummary beforeCut;

  /** The first, best and latest evaluation since the last cut; null before the first. */
  private MetricsSummary first;

  private MetricsSummary best;
  private MetricsSummary previous;
  private double lowestLoss;
  private int lastProgress;
  private boolean ended;

  EarlyStopping(TrainingPlan run) {
    this.run = run;
    this.patience = run.definition().getEvaluation().getPatience();
    this.policy = MaskPolicy.of(run.definition());
    this.lastPruning = patience == 0 ? -1 : policy.lastPruning(run.definition());
  }

  /**
   * Takes the next evaluation.
   *
   * @return why the run should end; empty if it should not, or if a reason was already returned
   */
  Optional<String> take(RoundEvaluated evaluated) {
    int round = evaluated.getRound();
    if (patience == 0 || ended || round < 0 || round == run.lastRound()) {
      return Optional.empty();
    }
    MetricsSummary now = new MetricsSummary(run, evaluated);
    boolean isCut = first != null && evaluated.getDensity() < CUT * first.evaluated().getDensity();
    if (isCut) {
      noteCut(round);
    }
    if (first == null || isCut || first.round() <= lastPruning) {
      first = now;
      best = now;
      previous = now;
      lowestLoss = now.loss();
      lastProgress = round;
    }
    noteProgress(now);
    Optional<String> reason = reasonToEnd(now);
    if (reason.isPresent() && isInDip(now)) {
      reason = Optional.empty();
    }
    previous = now;
    ended = reason.isPresent();
    return reason;
  }

  private void noteCut(int round) {
    beforeCut = beforeCut != null && beforeCut.score() > best.score() ? beforeCut : best;
    lastPruning = Math.min(lastPruning, policy.lastPruningIfStartedBy(run, round - 1));
  }

  private void noteProgress(MetricsSummary now) {
    if (now.score() > best.score() + MIN_GAIN) {
      best = now;
      lastProgress = now.round();
    }
    if (now.loss() < lowestLoss * (1 - MIN_FALL)) {
      lowestLoss = now.loss();
      lastProgress = now.round();
    }
  }

  private Optional<String> reasonToEnd(MetricsSummary now) {
    String score = Figures.decimals(best.score(), 4);
    int stalled = now.round() - lastProgress;
    // Two clear steps down, because scores swing while the partners' data pull in different ways.
    if (previous.scoresClearlyBelow(best)
        && now.scoresClearlyBelow(previous)
        && 2 * stalled >= patience) {
      return Optional.of(
          "%s keeps falling from %s in round %d".formatted(now.scoreName(), score, best.round()));
    }
    boolean mayStartLate = best.isGuessing(1) && 2 * now.round() < run.lastRound();
    return unless(
        stalled < patience || mayStartLate,
        "no better %s than %s since round %d",
        now.scoreName(),
        score,
        best.round());
  }

  /** Whether the model has yet to recover from a cut, or the next evaluation will show one. */
  private boolean isInDip(MetricsSummary now) {
    int every = run.definition().getEvaluation().getEvery();
    boolean isAboutToBeCut =
        policy.prunesSlowly()
            && run.decisions().every() > every
            && IntStream.range(now.round(), now.round() + every).anyMatch(run::newMaskAfter);
    return isAboutToBeCut || (beforeCut != null && best.scoresClearlyBelow(beforeCut));
  }
}
