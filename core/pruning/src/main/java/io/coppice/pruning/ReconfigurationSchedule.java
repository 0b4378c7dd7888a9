package io.coppice.pruning;

/** How much of a layer a mask decision may change. */
public final class ReconfigurationSchedule {

  private ReconfigurationSchedule() {}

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
