package io.coppice.run.validation;

import static io.coppice.common.Preconditions.unless;

import io.coppice.common.Figures;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.RoundValidated;
import io.coppice.schemas.Validity;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * The validation scores of a run. It has one for each round without noise, and one at the end with
 * noise. A score that is mostly noise is dropped. Used by one thread.
 */
public final class ValidationCurve {

  /**
   * By this much an earlier model must beat the last one, because the best of many looks too good.
   */
  private static final double MIN_GAIN = 0.01;

  private final TrainingPlan run;

  private final Set<Validity> validities = EnumSet.noneOf(Validity.class);

  /** By the round of their model. */
  private final NavigableMap<Integer, ValidationScore> scores = new TreeMap<>();

  private int newestRound = Integer.MIN_VALUE;
  private boolean isProven;
  private boolean isMostlyNoise;

  public ValidationCurve(TrainingPlan run) {
    this.run = run;
  }

  /** Takes a score that the pruning service reports. Nothing proves it. */
  public void take(RoundValidated event) {
    if (run.holdsOut() && !isProven) {
      add(event);
    }
  }

  /**
   * Replaces all reported scores by those of a verified replay.
   *
   * @param proven from the signed sums. If the replay ended before the first one, the reported
   *     scores stay
   */
  public void prove(List<RoundValidated> proven) {
    if (run.holdsOut() && !proven.isEmpty()) {
      isProven = true;
      isMostlyNoise = false;
      scores.clear();
      validities.clear();
      proven.forEach(this::add);
    }
  }

  private void add(RoundValidated event) {
    int round = event.getRound();
    if (round < -1 || round > run.lastRound()) {
      return;
    }
    newestRound = Math.max(newestRound, round);
    validities.add(event.getValidity());
    if (event.getValidity() == Validity.VALID
        && Double.isFinite(event.getError() + event.getStandardError() + event.getGuessError())) {
      ValidationScore score =
          new ValidationScore(
              round, event.getError(), event.getStandardError(), event.getGuessError());
      if (run.hasDifferentialPrivacy() && !score.isConclusive()) {
        // Each noisy score includes the sums of the earlier ones, so those were clear only by luck.
        scores.clear();
        isMostlyNoise = round == run.lastRound();
      } else {
        scores.put(round, score);
      }
    }
  }

  /** Whether the validation sums that agents send in a round have not been reported yet. */
  public boolean awaitsSumsOf(int round) {
    return run.validatesEachRound() && newestRound < round - 1;
  }

  /** The score of the model after a round; -1 for the initial model. */
  public Optional<ValidationScore> after(int round) {
    return Optional.ofNullable(scores.get(round));
  }

  /**
   * The score of a trained model. No round validates the last one, so the one before stands for it.
   */
  public Optional<ValidationScore> near(int round) {
    return after(round).or(() -> after(round - 1)).filter(score -> score.round() >= 0);
  }

  /** The newest score of a trained model. */
  public Optional<ValidationScore> newest() {
    return scores.isEmpty() ? Optional.empty() : near(scores.lastKey());
  }

  /**
   * The round whose model to use: the last, unless an earlier one under the same mask is better.
   * Only rounds that are also tested compete, so that the result has a test score. Empty if
   * validation cannot choose.
   */
  public Optional<Integer> bestRound(int lastRound) {
    // Just after a new mask, the model is not the one that was validated or tested.
    int last = run.newMaskAfter(lastRound) ? lastRound - 1 : lastRound;
    Optional<ValidationScore> end = near(last);
    if (!run.validatesEachRound() || end.isEmpty()) {
      return Optional.empty();
    }
    return Optional.of(
        scores.subMap(0, last).values().stream()
            .filter(score -> run.isEvaluated(score.round()))
            .filter(score -> run.maskVersionIn(score.round()) == run.maskVersionIn(last + 1))
            .filter(score -> end.get().error() - score.error() > MIN_GAIN)
            .min(Comparator.comparingDouble(ValidationScore::error))
            .map(ValidationScore::round)
            .orElse(last));
  }

  /** Whether the sums of any round were of this kind. */
  public boolean has(Validity validity) {
    return validities.contains(validity);
  }

  /** A score for people, such as {@code validation error 0.123}. */
  public String figure(ValidationScore score) {
    return "validation error "
        + Figures.decimals(score.error(), 3)
        + (run.hasDifferentialPrivacy()
            ? " ± " + Figures.decimals(2 * score.standardError(), 3)
            : "");
  }

  /** The {@link #figure}, with a remark if no replay has proven it. */
  public String text(ValidationScore score) {
    return figure(score) + (isProven ? "" : " (as reported)");
  }

  /** The best score under an earlier mask than that of a round's model. */
  public Optional<ValidationScore> bestBeforePruning(int round) {
    return scores.tailMap(0).values().stream()
        .filter(score -> run.maskVersionIn(score.round() + 1) < run.maskVersionIn(round + 1))
        .min(Comparator.comparingDouble(ValidationScore::error));
  }

  /** Why scores are missing, as a sentence: a partner has abstained, or the noise is too large. */
  public Optional<String> whyUnscored() {
    if (isMostlyNoise) {
      return Optional.of(
          "The partners hold out too few people for a validation score under this noise.");
    }
    return unless(
        !has(Validity.TOO_FEW),
        "A partner has too few people to set 50 aside, so the model is not validated.");
  }
}
