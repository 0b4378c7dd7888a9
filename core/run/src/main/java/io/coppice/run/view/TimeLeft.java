package io.coppice.run.view;

import java.util.Arrays;
import java.util.OptionalDouble;

/** Estimates the remaining time of a run from its rounds so far. */
public final class TimeLeft {

  private static final int NEWEST_ROUNDS = 10;

  /** Older rounds are not comparable: the mask or the machine's load has changed since. */
  private static final int MOST_COMPARED = 50;

  private TimeLeft() {}

  /** Mean duration of the newest rounds; 0 if there are none. */
  public static double recentSecondsPerRound(RunView view) {
    double[] rounds = view.seconds();
    return Arrays.stream(rounds)
        .skip(Math.max(0, rounds.length - NEWEST_ROUNDS))
        .average()
        .orElse(0);
  }

  /** Remaining seconds; empty before round 0 has closed. */
  public static OptionalDouble seconds(RunView view) {
    double[] rounds = view.seconds();
    int left = view.lastRound() - view.lastClosedRound();
    return rounds.length == 0
        ? OptionalDouble.empty()
        : OptionalDouble.of(left * usualSeconds(rounds));
  }

  /**
   * The expected time of a round: the median of the newer half. The first rounds are slow because
   * the JVM still compiles, and so are a few with a mask decision.
   *
   * @param rounds seconds of each round so far
   */
  static double usualSeconds(double... rounds) {
    int compared = Math.min(MOST_COMPARED, (rounds.length + 1) / 2);
    double[] newer = Arrays.copyOfRange(rounds, rounds.length - compared, rounds.length);
    Arrays.sort(newer);
    return (newer[compared / 2] + newer[(compared - 1) / 2]) / 2;
  }
}
