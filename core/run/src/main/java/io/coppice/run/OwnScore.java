package io.coppice.run;

import io.coppice.common.Figures;
import io.coppice.learning.training.Evaluation;
import io.coppice.learning.training.NumberMetrics;

/**
 * How well a model does on one partner's own samples. It must never reach the log.
 *
 * @param quality a score of which 1 is perfect, such as accuracy or R², or the same in percent; NaN
 *     if there is none
 * @param loss a score of which lower is better; NaN if there is none, and infinite if the model's
 *     outputs are not numbers
 * @param samples how many samples were scored; 0 if that is unknown
 */
public record OwnScore(double quality, double loss, long samples, Skill skill) {

  /** Smaller drops of the quality happen in honest runs, when partners have different data. */
  private static final double MIN_DROP = 0.1;

  /** A model that has memorised the samples has a loss near 0, which any training multiplies. */
  private static final double MIN_RISE = 0.5;

  /** If guessing reaches this quality, a class is rare, and the quality alone says little. */
  private static final double IMBALANCED = 0.75;

  /** A loss must be lower than that of guessing by this share. */
  private static final double MIN_GAIN = 0.01;

  private static final int ASSUMED_SAMPLES = 100;

  /** Takes the accuracy or the R², and the loss. */
  public static OwnScore of(Evaluation result) {
    double quality =
        result.metrics() instanceof NumberMetrics numbers
            ? numbers.r2().orElse(Double.NaN)
            : result.accuracy();
    double loss = Double.isNaN(result.meanLoss()) ? Double.POSITIVE_INFINITY : result.meanLoss();
    return new OwnScore(
        quality, loss, result.samples(), Skill.of(result.metrics(), result.samples(), Skill.PROOF));
  }

  /** Whether a loss has more than doubled, and has risen by more than 0.5. */
  public static boolean isFarHigherLoss(double after, double before) {
    return after - before > Math.max(Math.abs(before), MIN_RISE);
  }

  /**
   * Whether this model is far worse than an earlier one on the same samples. Its error must have
   * doubled, beyond chance. The loss must agree, because an untrained model may happen to predict a
   * partner's most frequent class.
   */
  public boolean isFarBelow(OwnScore earlier) {
    if (Double.isNaN(quality + earlier.quality) || Double.isInfinite(loss)) {
      return isFarHigherLoss(loss, earlier.loss);
    }
    double perfect = perfect(earlier);
    double drop = (earlier.quality - quality) / perfect;
    double error = 1 - earlier.quality / perfect;
    boolean lossDisagrees = loss - earlier.loss < Math.abs(earlier.loss) / 2;
    return error < 0.5 && drop > Math.max(error, MIN_DROP + chance()) && !lossDisagrees;
  }

  /**
   * Judges scores whose baseline only the owner's script knows, by those of a model that ignores
   * its input. That model may be a poor guess, so beating it proves nothing.
   */
  public Skill against(OwnScore constant) {
    double gain = (quality - constant.quality) / perfect(constant);
    boolean hasLoss = Double.isFinite(loss + constant.loss);
    boolean lossFails = !hasLoss || constant.loss - loss <= MIN_GAIN * Math.abs(constant.loss);
    boolean isImbalanced = !hasLoss && constant.quality / perfect(constant) > IMBALANCED;
    boolean qualityFails =
        Double.isNaN(gain) ? hasLoss : isImbalanced ? gain < -0.5 : gain <= chance() / 2;
    return lossFails && qualityFails ? Skill.GUESSING : Skill.UNKNOWN;
  }

  private double perfect(OwnScore other) {
    return Math.max(quality, other.quality) > 1 ? 100 : 1;
  }

  /** Two standard errors of a share, at most. */
  private double chance() {
    return 1 / Math.sqrt((double) (samples > 0 ? samples : ASSUMED_SAMPLES));
  }

  /** Such as {@code score 0.950, loss 0.210}. */
  public String text() {
    String score = "score " + Figures.decimals(quality, 3);
    String rest = "loss " + Figures.decimals(loss, 3);
    return Double.isNaN(quality) ? rest : Double.isNaN(loss) ? score : score + ", " + rest;
  }
}
