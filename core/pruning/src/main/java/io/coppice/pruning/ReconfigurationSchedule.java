package io.coppice.pruning;

import static io.coppice.common.Preconditions.checkArgument;

/** The rounds after which masks are decided, and how much of a layer a decision may change. */
public final class ReconfigurationSchedule {

  private ReconfigurationSchedule() {}

  /**
   * The rounds of adaptive pruning (PruneFL). The authors' code only decides in rounds that it
   * evaluates. So if the interval is not a multiple of the evaluation interval, the distance
   * between decisions is their least common multiple.
   *
   * @param evaluateEvery rounds between two evaluations, at least 1
   * @param reconfigureEvery rounds between two mask decisions, at least 1
   * @param last the last round of the run
   * @throws IllegalArgumentException if an interval is below 1
   */
  public static DecisionRounds adaptive(int evaluateEvery, int reconfigureEvery, int last) {
    checkArgument(
        evaluateEvery >= 1 && reconfigureEvery >= 1,
        "Intervals must be at least 1 round, not %d.",
        Math.min(evaluateEvery, reconfigureEvery));
    long first = (long) Math.ceilDiv(reconfigureEvery, evaluateEvery) * evaluateEvery;
    long every = (long) reconfigureEvery / gcd(reconfigureEvery, evaluateEvery) * evaluateEvery;
    // No run is long enough for a longer interval to matter.
    return new DecisionRounds(
        (int) Math.min(first, Integer.MAX_VALUE), (int) Math.min(every, Integer.MAX_VALUE), last);
  }

  private static int gcd(int a, int b) {
    return b == 0 ? a : gcd(b, a % b);
  }

  /**
   * Returns the fraction of each layer's active weights that a decision offers for removal: {@code
   * maxDecrease x 0.5^(round / halfLife)} (PruneFL).
   *
   * @param round from 0
   * @param maxDecrease the fraction in round 0, in [0, 1)
   * @param halfLife in rounds, above 0
   */
  public static double decrease(int round, double maxDecrease, double halfLife) {
    return maxDecrease * StrictMath.pow(0.5, round / halfLife);
  }
}
