package io.coppice.serving;

import io.coppice.inference.Prediction;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;

/**
 * Smooths a video's predictions by a majority vote over the frames of the last half second. Votes
 * respect the user's decision thresholds, which averaging the probabilities would not.
 */
final class Smoothing {

  private static final long WINDOW_MILLIS = 500;

  private record Vote(long millis, Prediction prediction) {}

  private final Deque<Vote> votes = new ArrayDeque<>();
  private Prediction winner = Prediction.none("no-frame", "no frame yet");

  /**
   * Adds a frame's vote, and returns a prediction with the class to show. A new class needs more
   * than twice the votes of the old one, so a close race does not flicker.
   */
  Prediction add(long millis, Prediction frame) {
    // Compares the absolute difference, because clocks may go back.
    votes.removeIf(vote -> Math.abs(millis - vote.millis) >= WINDOW_MILLIS);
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

  /**
   * The mean probability of the class to show, or the mean predicted number. The last result of
   * {@link #add} must have had a class or a number.
   */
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
