package io.coppice.run.validation;

import static io.coppice.common.Preconditions.unless;

import io.coppice.common.Figures;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundValidated;
import io.coppice.schemas.Validity;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * The validation scores of a run. Without differential privacy there is one for each round, and
 * with it one at the end. A score that is mostly noise is dropped. Used by one thread.
 */
public final class ValidationCurve {

  /**
   * The margin by which an earlier model's error must beat the last one's, because the best of many
   * scores is partly luck.
   */
  private static final double MIN_GAIN = 0.01;

  private final TrainingPlan run;

  private final Set<Validity> validities = EnumSet.noneOf(Validity.class);

  /** The scores, by the round after which their model was validated. */
  private final NavigableMap<Integer, ValidationScore> scores = new TreeMap<>();

  /** The partners whose rows a score lacks, by the same rounds. */
  private final Map<Integer, List<String>> absent = new HashMap<>();

  private int newestRound = Integer.MIN_VALUE;
  private boolean isProven;
  private boolean isMostlyNoise;

  public ValidationCurve(TrainingPlan run) {
    this.run = run;
  }

  /**
   * Adds a score as the operator's server has published it. It could be forged, so it is ignored
   * once {@link #prove} has supplied scores that were recomputed from the signed updates.
   */
  public void take(RoundValidated event) {
    if (run.holdsOut() && !isProven) {
      add(event);
    }
  }

  /**
   * Replaces all reported scores by those that an audit of the log has recomputed.
   *
   * @param proven the scores from the signed sums. If the audit ended before the first one, the
   *     reported scores stay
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

  /** Notes which partners have validated in a round, because other rows give another error. */
  public void take(RoundClosed closed) {
    if (run.hasNoiselessQuorum()) {
      absent.put(
          closed.getRound() - 1,
          run.partnersWithout(
              closed.getContributors().stream().map(Contributor::getAgentId).toList()));
    }
  }

  private List<String> absentFrom(int round) {
    return absent.getOrDefault(round, List.of());
  }

  /** Whether a score has the rows of all partners, so that it can be compared across runs. */
  public boolean hasAllPartners(ValidationScore score) {
    return absentFrom(score.round()).isEmpty();
  }

  /** Whether two scores come from the same partners. */
  public boolean areComparable(ValidationScore one, ValidationScore other) {
    return absentFrom(one.round()).equals(absentFrom(other.round()));
  }

  /** This score, or else the newest one before it that {@link #hasAllPartners}. */
  public Optional<ValidationScore> ofAllPartners(ValidationScore score) {
    return scores.headMap(score.round(), true).descendingMap().values().stream()
        .filter(this::hasAllPartners)
        .findFirst();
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
        // Each noisy score includes the sums of the earlier ones. So if this one is inconclusive,
        // those were conclusive only by luck.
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

  /** Whether the score of a run with noise, which comes after its last round, is missing. */
  public boolean awaitsNoisyScore() {
    return run.holdsOut() && !run.validatesEachRound() && newestRound < run.lastRound();
  }

  /** The score of the model after a round; -1 for the initial model. */
  public Optional<ValidationScore> after(int round) {
    return Optional.ofNullable(scores.get(round));
  }

  /**
   * The score of the model after a round, or else of the round before; never that of the initial
   * model. A model is validated during the next round, so the last one has no score of its own.
   */
  public Optional<ValidationScore> near(int round) {
    return after(round).or(() -> after(round - 1)).filter(score -> score.round() >= 0);
  }

  /** The newest score of a trained model. */
  public Optional<ValidationScore> newest() {
    return scores.isEmpty() ? Optional.empty() : near(scores.lastKey());
  }

  /**
   * The round whose model to use: the last, unless an earlier one under the same mask has a clearly
   * lower validation error. Only rounds that are evaluated on test data compete, so that the result
   * has a test score. Empty if there are no scores to choose by.
   */
  public Optional<Integer> bestRound(int lastRound) {
    // If a new mask follows the last round, that round's pruned model was never validated or
    // tested.
    int last = run.newMaskAfter(lastRound) ? lastRound - 1 : lastRound;
    Optional<ValidationScore> end = near(last);
    if (!run.validatesEachRound() || end.isEmpty()) {
      return Optional.empty();
    }
    return Optional.of(
        scores.subMap(0, last).values().stream()
            .filter(score -> run.isEvaluated(score.round()) && areComparable(score, end.get()))
            .filter(score -> run.maskVersionIn(score.round()) == run.maskVersionIn(last + 1))
            .filter(score -> end.get().error() - score.error() > MIN_GAIN)
            .min(Comparator.comparingDouble(ValidationScore::error))
            .map(ValidationScore::round)
            .orElse(last));
  }

  /** Whether the validation sums of any round had this validity. */
  public boolean has(Validity validity) {
    return validities.contains(validity);
  }

  /** A score as text, such as {@code validation error 0.123}. */
  public String figure(ValidationScore score) {
    return "validation error "
        + Figures.decimals(score.error(), 3)
        + (run.hasDifferentialPrivacy()
            ? " ± " + Figures.decimals(2 * score.standardError(), 3)
            : "")
        + (hasAllPartners(score) ? "" : " without " + Figures.list(absentFrom(score.round()), 3));
  }

  /** The {@link #figure}, marked "as reported" unless an audit has recomputed it. */
  public String text(ValidationScore score) {
    return figure(score) + (isProven ? "" : " (as reported)");
  }

  /** The best score among the models with an earlier mask than the model after {@code round}. */
  public Optional<ValidationScore> bestBeforePruning(int round) {
    return scores.tailMap(0).values().stream()
        .filter(score -> absentFrom(score.round()).equals(absentFrom(round)))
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
