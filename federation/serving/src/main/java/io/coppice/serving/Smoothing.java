package io.coppice.serving;

import io.coppice.inference.Prediction;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;

/**
 * A majority vote over the frames of the last half second. Votes respect thresholds, which the mean
 * of probabilities would not.
 */
final class Smoothing {

  private static final long WINDOW_MILLIS = 500;

  private record Vote(long millis, Prediction prediction) {}

  private final Deque<Vote> votes = new ArrayDeque<>();
  private Prediction winner = Prediction.none("no-frame", "no frame yet");

  /**
   * Counts a frame, and returns a prediction with the class to show. A new one needs more than
   * twice the votes of the old one, so a close race does not flicker.
   */
  Prediction add(long millis, Prediction frame) {
    votes.removeIf(vote -> Math.abs(millis - vote.millis) >= WINDOW_MILLIS); // clocks may go back
    votes.add(new Vote(millis, frame));
    if (count(frame) > 2 * count(winner)) {
      winner = frame;
    }
    return winner;
  }

  private long count(Prediction like) {
    return votes.stream()
        .map(Vote::prediction)
        .filter(
            vote ->
                vote.isAnswered() == like.isAnswered()
                    && Objects.equals(vote.label(), like.label()))
        .count();
  }

  /** The mean probability of the class to show, or the mean number. There must be an answer. */
  double mean() {
    return votes.stream()
        .map(Vote::prediction)
        .filter(Prediction::isAnswered)
        .mapToDouble(
            vote -> vote.value() != null ? vote.value() : vote.probabilities().get(winner.label()))
        .average()
        .orElseThrow();
  }
}
