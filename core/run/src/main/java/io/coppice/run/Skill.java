package io.coppice.run;

import io.coppice.learning.export.Predictions;
import io.coppice.learning.training.ClassMetrics;
import io.coppice.learning.training.Metrics;
import io.coppice.learning.training.NumberMetrics;
import java.util.function.Supplier;

/**
 * Whether a model beats guessing on one partner's own samples. It must never reach the log.
 * Guessing means answers that ignore the input, such as the mean or the most frequent class.
 */
public enum Skill {
  BETTER,
  GUESSING,
  /** There is no score, or the samples are too few to tell. */
  UNKNOWN;

  /** The standard errors by which a model must beat guessing: a one-sided test at 5 %. */
  public static final double PROOF = 1.65;

  /**
   * The same if the run has scored the model, too, so that a small site need not prove it alone.
   */
  public static final double CONFIRMATION = 1;

  /** With fewer samples, or fewer outside the largest class, only a gross failure counts. */
  private static final int MIN_NUMBERS = 30;

  private static final int MIN_OF_OTHER_CLASSES = 10;

  /** Fewer samples than this say nothing. */
  private static final int MIN_SAMPLES = 10;

  /** Asks another source if this one cannot tell. */
  public Skill or(Supplier<Skill> other) {
    return this == UNKNOWN ? other.get() : this;
  }

  public static Skill of(boolean isBetter) {
    return isBetter ? BETTER : GUESSING;
  }

  /**
   * Judges numbers by R², and classes by Cohen's kappa or the AUC, because a good model may never
   * name a rare class.
   *
   * @param errors how many standard errors count as chance
   */
  public static Skill of(Metrics metrics, long samples, double errors) {
    if (samples < MIN_SAMPLES) {
      return UNKNOWN;
    }
    return switch (metrics) {
      case NumberMetrics numbers when numbers.r2().isEmpty() -> UNKNOWN;
      case NumberMetrics numbers -> ofNumbers(numbers.r2().orElseThrow(), samples, errors);
      case ClassMetrics classes -> ofClasses(classes, samples, errors);
    };
  }

  /** With probabilities, it also counts how well they rank the largest class against the rest. */
  public static Skill of(Predictions answers, double errors) {
    int samples = answers.labelled().length;
    if (samples < MIN_SAMPLES) {
      return UNKNOWN;
    }
    if (answers.inputs().target().isPresent()) {
      return answers.r2().stream()
          .mapToObj(r2 -> ofNumbers(r2, samples, errors))
          .findAny()
          .orElse(UNKNOWN);
    }
    ClassMetrics classes = answers.classMetrics();
    Skill skill = ofClasses(classes, samples, errors);
    return skill == GUESSING && beatsDice(classes)
        ? of(answers.againstRest(classes.largest()).beatsChance(errors))
        : skill;
  }

  private static Skill ofNumbers(double r2, long samples, double errors) {
    // A correlation has a standard error of 1 / sqrt(samples). NaN fails both comparisons.
    return samples < MIN_NUMBERS && r2 > -1 ? UNKNOWN : of(r2 > errors * errors / (double) samples);
  }

  private static Skill ofClasses(ClassMetrics classes, long samples, double errors) {
    if (samples - classes.samples().get(classes.largest()) >= MIN_OF_OTHER_CLASSES) {
      return of(beatsDice(classes) && classes.beatsChance(errors));
    }
    double dice = 1.0 / classes.samples().size();
    double chance = Predictions.CHANCE * Math.sqrt(dice * (1 - dice) / (double) samples);
    return classes.accuracy() < dice - chance ? GUESSING : UNKNOWN;
  }

  /** A good ranking does not excuse answers that are wrong as often as random ones. */
  private static boolean beatsDice(ClassMetrics classes) {
    return classes.accuracy() > 1.0 / classes.samples().size();
  }
}
