package io.coppice.protocol.privacy;

import io.coppice.protocol.RunDefinition;
import io.coppice.schemas.TrainingRun;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.function.DoublePredicate;

/**
 * The privacy accountant of runs with differential privacy. It calibrates the Gaussian noise to a
 * run's epsilon, and converts the privacy loss of several rounds or runs back to an epsilon.
 */
/*
 * Each round publishes a sum with Gaussian noise, to which one record adds a vector of limited L2
 * norm, the sensitivity. That is Gaussian differential privacy (Dong, Roth and Su, 2022), where mu
 * is the sensitivity divided by the noise's standard deviation. The squares of mu add up exactly
 * over rounds and runs, even if an attacker chooses each round after seeing the last. Balle and
 * Wang (2018) give the conversion from mu to epsilon.
 */
public final class GaussianAccountant {

  public static final double DELTA = 1e-5;

  private GaussianAccountant() {}

  /**
   * The privacy loss of one round, as mu squared. Mu is the sensitivity divided by the noise's
   * standard deviation.
   */
  public static double muSquaredPerRound(RunDefinition run) {
    return muSquared(run.definition().getPrivacy().getEpsilon()) / run.definition().getRounds();
  }

  /**
   * The privacy loss of a whole run as mu squared, including that of any histograms from which its
   * preprocessing was derived.
   */
  public static double muSquared(TrainingRun run) {
    Double statistics = run.getPrivacy().getStatisticsEpsilon();
    return muSquared(run.getPrivacy().getEpsilon())
        + (statistics == null ? 0 : muSquared(statistics));
  }

  /** The largest norm that a record may add to a round's sum, in {@link FixedPoint} units. */
  public static double sensitivity(RunDefinition run, int round) {
    return run.sensitivity(round) / FixedPoint.deltaUnit(run);
  }

  /** The standard deviation of the noise that each keeper adds, in {@link FixedPoint} units. */
  public static double deviation(RunDefinition run, int round) {
    return sensitivity(run, round) / Math.sqrt(muSquaredPerRound(run));
  }

  /**
   * The headroom that a sum needs for the noise of all keepers. It is at least eight standard
   * deviations, because mu is at least epsilon / 5. The formula avoids functions whose last bit
   * could differ between implementations.
   */
  static double room(RunDefinition defined) {
    TrainingRun run = defined.definition();
    double draws = (double) run.getRounds() * run.getPrivacy().getKeepers().size();
    return 40 * defined.sensitivity(0) * Math.sqrt(draws) / run.getPrivacy().getEpsilon();
  }

  /** The privacy loss, as mu squared, that corresponds to an epsilon at {@link #DELTA}. */
  public static double muSquared(double epsilon) {
    double mu = least(tried -> delta(tried, epsilon) > DELTA);
    return mu * mu;
  }

  /** The epsilon that a privacy loss, given as mu squared, guarantees at this delta. */
  public static double epsilon(double muSquared, double delta) {
    return muSquared == 0 ? 0 : least(tried -> delta(Math.sqrt(muSquared), tried) <= delta);
  }

  /** The epsilon at {@link #DELTA}, as text. It is rounded up, so it never promises too much. */
  public static String epsilonText(double muSquared) {
    double epsilon = epsilon(muSquared, DELTA);
    return BigDecimal.valueOf(epsilon * (1 - 1e-9))
        .setScale(epsilon < 2 ? 2 : 1, RoundingMode.UP)
        .stripTrailingZeros()
        .toPlainString();
  }

  /**
   * The highest accuracy of a membership inference attack, from 0.5 to 1: how often an attacker can
   * guess whether a record was used, if both cases are equally likely.
   */
  public static double rightGuesses(double muSquared) {
    return 1 - tail(Math.sqrt(muSquared) / 2);
  }

  /** {@link #rightGuesses} as a percentage that is rounded up, such as {@code 80 %}. */
  public static String rightGuessesText(double muSquared) {
    return (int) Math.ceil(100 * rightGuesses(muSquared)) + " %";
  }

  /**
   * Finds by bisection the least number that meets a condition. The condition must hold for all
   * larger numbers, too.
   */
  private static double least(DoublePredicate holds) {
    double low = 0;
    double high = 0x1p20;
    for (int step = 0; step < 80; step++) {
      double middle = (low + high) / 2;
      if (holds.test(middle)) {
        high = middle;
      } else {
        low = middle;
      }
    }
    return high;
  }

  /**
   * The delta that mu guarantees at an epsilon: F(-a) - e^epsilon F(-a - mu), rearranged to avoid
   * overflow. F is the standard normal distribution function, and a = epsilon / mu - mu / 2.
   */
  private static double delta(double mu, double epsilon) {
    double a = epsilon / mu - mu / 2;
    return tail(a) - density(a) * millsRatio(a + mu);
  }

  private static double density(double x) {
    return StrictMath.exp(-x * x / 2) / Math.sqrt(2 * Math.PI);
  }

  /** The probability that a standard normal number is above x. */
  private static double tail(double x) {
    return x < 0 ? 1 - tail(-x) : density(x) * millsRatio(x);
  }

  /**
   * The Mills ratio of the standard normal distribution, tail divided by density. It uses a series
   * or a continued fraction (Abramowitz and Stegun, 26.2.11 and 26.2.14).
   */
  private static double millsRatio(double x) {
    double rest = 0;
    for (int n = 100; n > 0; n--) {
      rest = x < 3 ? x * x / (2 * n + 1) * (1 + rest) : n / (x + rest);
    }
    return x < 3 ? 0.5 / density(x) - x * (1 + rest) : 1 / (x + rest);
  }
}
