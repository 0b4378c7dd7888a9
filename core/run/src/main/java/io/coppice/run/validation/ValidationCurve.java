package io.coppice.run.validation;

import io.coppice.common.Figures;
import io.coppice.run.NoisyScore;
import io.coppice.run.RunDefinition;
import io.coppice.run.validation.RoundControl.Validity;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RoundValidated;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The validation scores of a run, and what they have changed. It has one for each round without
 * noise, and one at the end with noise. Used by one thread.
 */
public final class ValidationCurve {

  /**
   * By this much an earlier model must beat the last one, because the best of many looks too good.
   */
  private static final double MIN_GAIN = 0.01;

  /** Replaces {@link #MIN_GAIN} for an earlier model that is wider than the last one. */
  private static final double MIN_GAIN_IF_WIDER = 0.03;

  private final RunDefinition run;

  /** By the round after which they apply. */
  private final NavigableMap<Integer, RoundControl> controls = new TreeMap<>();

  /** By the round of their model. */
  private final NavigableMap<Integer, ValidationScore> scores = new TreeMap<>();

  private boolean isProven;

  public ValidationCurve(RunDefinition run) {
    this.run = run;
  }

  /**
   * Takes a mask of any run. Its sums are about the model that the round before it started from.
   */
  public void take(MaskPublished mask) {
    if (run.usesValidation()) {
      int round = mask.getEffectiveRound() - 1;
      RoundControl control = RoundControl.of(run, mask);
      controls.put(round, control);
      control.sums().ifPresent(sums -> add(ValidationScore.of(run, round - 1, sums)));
    }
  }

  /** Takes the score that the pruning service reports for a run with noise. Nothing proves it. */
  public void take(RoundValidated event) {
    if (run.hasDifferentialPrivacy() && run.holdsOut() && !isProven) {
      add(new ValidationScore(event.getRound(), event.getError(), event.getStandardError(), 1));
    }
  }

  /**
   * Replaces all reported scores of a run with noise by those of a verified replay.
   *
   * @param proven by round, from the signed sums. If the replay ended before the first one, the
   *     reported scores stay, and stay marked
   */
  public void prove(Map<Integer, NoisyScore> proven) {
    if (run.hasDifferentialPrivacy() && run.holdsOut() && !proven.isEmpty()) {
      isProven = true;
      scores.clear();
      proven.forEach(
          (round, score) ->
              add(new ValidationScore(round, score.error(), score.standardError(), 1)));
    }
  }

  /** Whether the scores are only what the pruning service reports. */
  public boolean isReported() {
    return run.hasDifferentialPrivacy() && !isProven;
  }

  private void add(ValidationScore score) {
    if (Double.isFinite(score.error() + score.standardError())) {
      scores.put(score.round(), score);
    }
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

  /** Neurons in each hidden layer after a round; empty unless the run is steered. */
  public Optional<Integer> width(int round) {
    return Optional.ofNullable(controls.floorEntry(round)).map(entry -> entry.getValue().width());
  }

  /**
   * The round whose model to use: the last, unless an earlier one is better. Only rounds that are
   * also tested compete, so that the result has a test score. Empty if validation cannot choose.
   */
  public Optional<Integer> bestRound(int lastRound) {
    // Just after a change of the width, the model is not the one that was validated or tested.
    int last = isResized(lastRound) ? lastRound - 1 : lastRound;
    return near(last)
        .filter(_ -> run.usesValidation())
        .map(
            end ->
                scores.subMap(0, last).values().stream()
                    .filter(score -> run.isEvaluated(score.round()) && !isResized(score.round()))
                    .filter(score -> end.error() - score.error() > minGain(score.round(), last))
                    .min(Comparator.comparingDouble(ValidationScore::error))
                    .map(ValidationScore::round)
                    .orElse(last));
  }

  private double minGain(int round, int last) {
    return width(round).orElse(0) > width(last).orElse(0) ? MIN_GAIN_IF_WIDER : MIN_GAIN;
  }

  private boolean isResized(int round) {
    return !width(round).equals(width(round - 1));
  }

  /** Whether the sums of any round were of this kind. */
  public boolean has(Validity validity) {
    return controls.values().stream().anyMatch(control -> control.validity() == validity);
  }

  /** A score for people, such as {@code validation error 0.123}. */
  public String text(ValidationScore score) {
    return "validation error "
        + Figures.decimals(score.error(), 3)
        + (run.hasDifferentialPrivacy()
            ? " ± " + Figures.decimals(2 * score.standardError(), 3)
            : "")
        + (isReported() ? " (as reported)" : "");
  }

  /** All that {@link #changeAfter} has to say, oldest first. */
  public List<String> changes() {
    return controls.keySet().stream().flatMap(round -> changeAfter(round).stream()).toList();
  }

  /** What changed after a round, and why, as a sentence. */
  public Optional<String> changeAfter(int round) {
    RoundControl before = controls.get(round - 1);
    RoundControl now = controls.get(round);
    if (before == null || now == null) {
      return Optional.empty();
    }
    if (now.validity() == Validity.TOO_FEW && before.validity() != Validity.TOO_FEW) {
      return Optional.of(
          "A partner has too few people to set 50 aside for validation, so the run keeps its width of %d and a fixed schedule."
              .formatted(now.width()));
    }
    List<String> changes = new ArrayList<>();
    if (now.width() != before.width()) {
      double lead =
          Stream.of(before, now)
              .flatMap(one -> one.sums().stream())
              .mapToDouble(ValidationSums::lead)
              .average()
              .orElse(0);
      changes.add(
          now.width() > before.width()
              ? "the network grew from %d to %d neurons per layer, because the validation error still falls, and is %s higher with half of them"
                  .formatted(before.width(), now.width(), Figures.decimals(lead, 3))
              : "the network shrank from %d to %d neurons per layer, because half of them validate as well"
                  .formatted(before.width(), now.width()));
    }
    if (now.rate() < before.rate() && now.rate() > 0) {
      changes.add("the learning rate was halved, because the validation error did not fall");
    }
    return changes.isEmpty()
        ? Optional.empty()
        : Optional.of("After round %d, %s.".formatted(round, String.join("; ", changes)));
  }
}
