package io.coppice.pruning;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.model.DecisionRounds;

/**
 * Iterative magnitude pruning to a given density, a baseline of PruneFL's authors ({@code
 * bases/fl/simulation/iterative.py} of their code). The first half of a run has 20 intervals. After
 * each of them every layer loses the same fraction of its active weights ({@link
 * MagnitudePruning}).
 *
 * <p>Counts are truncated, so a layer ends slightly above its density: below {@code density x
 * weights + (1 - density) / rate}, unless weights tie. A layer of fewer than {@code 1 / rate}
 * weights loses none.
 */
public final class IterativePruning {

  /** Number of prunings in a run. */
  public static final int PRUNINGS = 20;

  private IterativePruning() {}

  /**
   * The rounds after which a run is pruned: every {@code trunc(rounds / 2 / 20)}, 20 times.
   *
   * @throws IllegalArgumentException if the run is too short for so many prunings
   */
  public static DecisionRounds rounds(int rounds) {
    int every = rounds / (2 * PRUNINGS);
    checkArgument(
        every >= 1,
        "Iterative pruning prunes %d times in the first half of a run, so the run needs at"
            + " least %d rounds, not %d.",
        PRUNINGS,
        2 * PRUNINGS,
        rounds);
    return new DecisionRounds(every, every, every * PRUNINGS);
  }

  /**
   * The fraction of a layer's active weights that each pruning removes, to end at a given density:
   * {@code 1 - density^(1 / prunings)}.
   *
   * @param density in (0, 1]
   * @param prunings at least 1
   * @throws IllegalArgumentException if the density is out of range
   */
  public static double rate(double density, int prunings) {
    MagnitudePruning.checkDensity(density);
    return 1 - StrictMath.pow(density, 1.0 / prunings);
  }
}
