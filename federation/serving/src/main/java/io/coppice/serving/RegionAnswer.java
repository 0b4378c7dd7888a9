package io.coppice.serving;

import io.coppice.common.Figures;
import io.coppice.common.PlainText;
import io.coppice.data.Notation;
import io.coppice.inference.Prediction;
import java.util.function.Consumer;

/**
 * The smoothed prediction for a region, or for the whole frame. It reports an event when that
 * changes.
 */
final class RegionAnswer {

  /** A predicted number changes with nearly every frame, so it is reported only this often. */
  private static final long NUMBER_MILLIS = 1000;

  private final String name;
  private final String prefix;
  private final Smoothing smoothing = new Smoothing();
  private String shown;
  private long shownAt;
  private Double probability;

  /**
   * @param name empty for the whole frame
   */
  RegionAnswer(String name) {
    this.name = name;
    prefix = name.isEmpty() ? "" : PlainText.line(name) + ": ";
  }

  /**
   * Adds a frame's prediction.
   *
   * @param changes gets an event if the smoothed prediction has changed
   * @return the smoothed prediction: a class, a number, or null for none
   */
  Object add(long millis, Prediction prediction, Consumer<VideoEvent> changes) {
    Prediction winner = smoothing.add(millis, prediction);
    probability = winner.label() == null || winner.isUnknown() ? null : smoothing.mean();
    if (winner.value() == null) {
      String text = winner.isAnswered() ? PlainText.line(winner.label()) : "(no answer)";
      show(millis, text, winner.label(), changes);
      return winner.label();
    }
    if (shown == null || Math.abs(millis - shownAt) >= NUMBER_MILLIS) {
      show(millis, Notation.plain(smoothing.mean(), 3), (float) smoothing.mean(), changes);
    }
    return (float) smoothing.mean();
  }

  private void show(long millis, String answer, Object value, Consumer<VideoEvent> changes) {
    if (!answer.equals(shown)) {
      String text = probability == null ? "" : "  " + Figures.decimals(probability, 2);
      changes.accept(
          new VideoEvent("changes", prefix + answer + text)
              .with("region", name.isEmpty() ? null : name)
              .with("class", value)
              .with("probability", PredictionWriter.rounded(probability)));
      shown = answer;
      shownAt = millis;
    }
  }

  /** The probability of the smoothed class; null without one. */
  Double probability() {
    return probability;
  }

  String caption() {
    return prefix + shown;
  }

  /** Makes the next prediction an event, even if it is unchanged. */
  void forget() {
    shown = null;
  }
}
