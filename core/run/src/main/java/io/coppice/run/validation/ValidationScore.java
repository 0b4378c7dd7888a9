package io.coppice.run.validation;

/**
 * How a model does on the rows that the partners hold out.
 *
 * @param round the model's; -1 for the initial one
 * @param error 0 is perfect, and 1 is guessing
 * @param standardError of the noise; without noise, a cautious estimate, because no sum counts the
 *     people
 * @param guessError the unit of both; it depends on the held-out labels
 */
public record ValidationScore(int round, double error, double standardError, double guessError) {

  /** Smaller differences are of no interest, however certain they are. */
  private static final double TOLERANCE = 0.03;

  /** The error in a unit that is the same in all runs of a series. */
  public double absoluteError() {
    return error * guessError;
  }

  /** False if the noise is more than a quarter of the sums. Such a score decides nothing. */
  public boolean isConclusive() {
    return 4 * standardError <= Math.hypot(1, error);
  }

  /** Returns this score with the standard error of its difference from an equally noisy one. */
  public ValidationScore forComparison() {
    return new ValidationScore(round, error, Math.sqrt(2) * standardError, guessError);
  }

  /** Whether chance can hardly explain that this error is above another one. */
  public boolean isClearlyAbove(double other) {
    return error - other > TOLERANCE + 2.5 * standardError;
  }
}
