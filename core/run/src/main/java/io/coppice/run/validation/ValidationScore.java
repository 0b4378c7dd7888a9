package io.coppice.run.validation;

/**
 * How a model does on the rows that the partners hold out.
 *
 * @param round the round after which the model was scored; -1 for the initial model
 * @param error the model's error divided by that of guessing, so 0 is perfect and 1 is no better
 *     than guessing
 * @param standardError the uncertainty of {@code error}, mainly from the privacy noise. Without
 *     noise it is a cautious estimate, because the number of held-out people is secret
 * @param guessError the error of guessing, which is the unit of the other two; it depends on the
 *     held-out labels
 */
public record ValidationScore(int round, double error, double standardError, double guessError) {

  /**
   * Smaller differences between errors do not matter, even if they are statistically significant.
   */
  private static final double TOLERANCE = 0.03;

  /** The error in a unit that is the same in all runs of a series. */
  public double absoluteError() {
    return error * guessError;
  }

  /**
   * False if the standard error is so large that the score must not decide anything. That is the
   * case if the noise exceeds a quarter of the validation sums' norm.
   */
  public boolean isConclusive() {
    return 4 * standardError <= Math.hypot(1, error);
  }

  /**
   * Returns this score with the standard error of a difference between two equally noisy scores.
   */
  public ValidationScore forComparison() {
    return new ValidationScore(round, error, Math.sqrt(2) * standardError, guessError);
  }

  /** Whether this error exceeds another one by more than chance and a small tolerance. */
  public boolean isClearlyAbove(double other) {
    return error - other > TOLERANCE + 2.5 * standardError;
  }
}
