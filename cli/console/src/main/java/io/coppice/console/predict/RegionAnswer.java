package io.coppice.console.predict;

import io.coppice.learning.data.Moments;
import io.coppice.learning.data.Notation;
import io.coppice.learning.predict.Prediction;
import io.coppice.run.user.Figures;
import io.coppice.run.user.PlainText;
import java.util.function.Consumer;

/** The smoothed answer for a region, or for the whole frame. It tells when that changes. */
final class RegionAnswer {

  /** A number changes with nearly every frame, so it is shown only this often. */
  private static final long NUMBER_MILLIS = 1000;

  private final String prefix;
  private final Smoothing smoothing = new Smoothing();
  private String shown;
  private long shownAt;
  private Double probability;

  /**
   * @param name empty for the whole frame
   */
  RegionAnswer(String name) {
    prefix = name.isEmpty() ? "" : PlainText.line(name) + ": ";
  }

  /**
   * Counts a frame.
   *
   * @param changes gets a line if the answer has changed
   * @return the smoothed answer: a class, a number, or null for none
   */
  Object add(long millis, Prediction prediction, Consumer<String> changes) {
    Prediction winner = smoothing.add(millis, prediction);
    probability = winner.label() == null || winner.isUnknown() ? null : smoothing.mean();
    if (winner.value() == null) {
      show(millis, winner.isAnswered() ? PlainText.line(winner.label()) : "(no answer)", changes);
      return winner.label();
    }
    if (shown == null || Math.abs(millis - shownAt) >= NUMBER_MILLIS) {
      show(millis, Notation.plain(Moments.rounded(smoothing.mean(), 3)), changes);
    }
    return (float) smoothing.mean();
  }

  private void show(long millis, String answer, Consumer<String> changes) {
    if (!answer.equals(shown)) {
      changes.accept(
          prefix + answer + (probability == null ? "" : "  " + Figures.decimals(probability, 2)));
      shown = answer;
      shownAt = millis;
    }
  }

  /** Of the smoothed class; null without one. */
  Double probability() {
    return probability;
  }

  String caption() {
    return prefix + shown;
  }

  /** Tells the next answer even if it is the same. */
  void forget() {
    shown = null;
  }
}
