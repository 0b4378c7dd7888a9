package io.coppice.console.predict;

import java.util.ArrayDeque;
import java.util.Deque;

/**
 * A majority vote over the frames of the last half second. Votes respect class weights, which the
 * mean of probabilities would not.
 */
final class Smoothing {
  /** In place of a class, for a frame without an answer. */
  static final int NONE = -1;

  private static final long WINDOW_MILLIS = 500;

  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Vote(long millis, int label, double[] values) {}

  private final Deque<Vote> votes = new ArrayDeque<>();
  private int winner = NONE;

  /**
   * Counts a frame, and returns the class to show. A new one needs more than twice the votes of the
   * old one, so a close race does not flicker.
   *
   * @param values by class; empty for {@link #NONE}
   */
  int add(long millis, int label, double[] values) {
    votes.removeIf(vote -> Math.abs(millis - vote.millis) >= WINDOW_MILLIS); // clocks may go back
    votes.add(new Vote(millis, label, values));
    if (label != winner && count(label) > 2 * count(winner)) {
      winner = label;
    }
    return winner;
  }

  private long count(int label) {
    return votes.stream().filter(vote -> vote.label == label).count();
  }

  /** The mean value of the class to show, which must not be {@link #NONE}. */
  double mean() {
    return votes.stream()
        .filter(vote -> vote.label != NONE)
        .mapToDouble(vote -> vote.values[winner])
        .average()
        .orElseThrow();
  }
}
