package io.coppice.serving;

import io.coppice.common.Figures;
import io.coppice.inference.Prediction;
import io.coppice.service.Health;
import io.coppice.service.HealthServer;
import io.coppice.service.Meters;
import io.micrometer.core.instrument.FunctionCounter;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.LongAdder;

/**
 * Counts the predictions of {@code coppice predict}, for its summary, health check and metrics.
 * Thread-safe.
 */
public final class PredictionMetrics {

  private final LongAdder plain = new LongAdder();
  private final LongAdder warned = new LongAdder();
  private final LongAdder unanswered = new LongAdder();
  private volatile Optional<String> fault = Optional.empty();
  private volatile long lag;

  void add(Prediction prediction) {
    (!prediction.isAnswered() ? unanswered : prediction.warnings().isEmpty() ? plain : warned)
        .increment();
  }

  /**
   * Sets or clears the reason why no predictions are possible now. Returns whether that starts or
   * ends an outage.
   */
  boolean setFault(Optional<String> why) {
    boolean isNews = fault.isPresent() != why.isPresent();
    fault = why;
    return isNews;
  }

  void setLag(long records) {
    lag = records;
  }

  /** Whether there were records, but none got a prediction. */
  public boolean areAllUnanswered() {
    return unanswered.sum() > 0 && plain.sum() + warned.sum() == 0;
  }

  public String summary() {
    long answered = plain.sum() + warned.sum();
    return "Answered: %s of %s%s.%s"
        .formatted(
            Figures.count(answered),
            Figures.count(answered + unanswered.sum()),
            warned.sum() == 0 ? "" : ", " + Figures.count(warned.sum()) + " of them with a warning",
            unanswered.sum() == 0 ? "" : " For the others, the column 'warning' gives the reason.");
  }

  /** Serves {@code /health} and {@code /prometheus}. */
  public void showOn(HealthServer server, Optional<CurrentModel> model) {
    Map.of("plain", plain, "warning", warned, "none", unanswered)
        .forEach(
            (kind, count) ->
                FunctionCounter.builder("coppice.predictions", count, LongAdder::sum)
                    .description("Records or frames, by the kind of their answer")
                    .tag("answer", kind)
                    .register(server.meters()));
    new Meters(server.meters())
        .gauge("coppice.predictions.lag", "Records that wait in the topic", () -> lag);
    server.show(
        "predict",
        () ->
            new Health(
                Map.of("model", model.map(CurrentModel::name).orElse("none")),
                fault.map(List::of).orElse(List.of())));
  }
}
