package io.coppice.run.view;

import java.time.Instant;
import java.util.Arrays;
import java.util.Optional;
import java.util.OptionalDouble;

/** Estimates the remaining time of a run from its rounds so far. */
public final class TimeLeft {

  private static final int NEWEST_ROUNDS = 10;

  /**
   * The most rounds in an estimate. Older ones are not comparable, because the mask or the
   * machine's load has changed since.
   */
  private static final int MAX_COMPARED = 50;

  /**
   * A round may take this many times the usual time, as with a mask decision, before the run counts
   * as stalled.
   */
  private static final int SLOWEST = 4;

  private static final int GRACE_SECONDS = 10;

  /**
   * The fewest rounds for an estimate. The first ones may take fifty times as long as later ones,
   * because programs are starting.
   */
  private static final int MIN_ROUNDS = 5;

  /** After rounds of this many seconds in all, the start no longer matters, and two are enough. */
  private static final int LONG_SECONDS = 120;

  private TimeLeft() {}

  /** Mean duration of the newest rounds; 0 if there are none. */
  public static double recentSecondsPerRound(RunView view) {
    double[] rounds = view.seconds();
    return Arrays.stream(rounds)
        .skip(Math.max(0, rounds.length - NEWEST_ROUNDS))
        .average()
        .orElse(0);
  }

  /** The time from which a run counts as stalled, unless another round opens before. */
  static Optional<Instant> stallsAt(RunView view) {
    double[] rounds = view.seconds();
    return view.newestRound()
        .map(
            round ->
                rounds.length == 0
                    ? round.getDeadlineAt()
                    : round
                        .getOpenedAt()
                        // An int, so that absurd times in a forged ledger cannot overflow.
                        .plusSeconds((int) stallSeconds(rounds)));
  }

  private static double stallSeconds(double[] rounds) {
    return GRACE_SECONDS + SLOWEST * usualSeconds(rounds);
  }

  private static boolean areTooFew(double[] rounds) {
    return rounds.length < (Arrays.stream(rounds).sum() < LONG_SECONDS ? MIN_ROUNDS : 2);
  }

  /**
   * Like {@link #seconds(RunView)}, for a device whose clock may differ from the operator's.
   *
   * @param closed the seconds of each closed round
   * @param rounds the number of rounds in all
   * @param waited the seconds since the last round closed
   */
  public static OptionalDouble seconds(double[] closed, int rounds, double waited) {
    return areTooFew(closed) || waited > stallSeconds(closed)
        ? OptionalDouble.empty()
        : OptionalDouble.of((rounds - closed.length) * usualSeconds(closed));
  }

  /** Remaining seconds; empty in the first rounds, and while the run is stalled. */
  public static OptionalDouble seconds(RunView view) {
    return seconds(view, Instant.now());
  }

  static OptionalDouble seconds(RunView view, Instant now) {
    double[] rounds = view.seconds();
    int left = view.lastRound() - view.lastClosedRound();
    return areTooFew(rounds) || stallsAt(view).filter(now::isAfter).isPresent()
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
    int compared = Math.min(MAX_COMPARED, (rounds.length + 1) / 2);
    double[] newer = Arrays.copyOfRange(rounds, rounds.length - compared, rounds.length);
    Arrays.sort(newer);
    return (newer[compared / 2] + newer[(compared - 1) / 2]) / 2;
  }
}
