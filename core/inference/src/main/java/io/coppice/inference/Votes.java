package io.coppice.inference;

import io.coppice.common.Diagnostic;
import io.coppice.learning.export.Thresholds;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** The weighted mean of the predictions for one track. */
final class Votes {

  /** A new class must lead by this factor, so that a close race does not flicker. */
  private static final double LEAD = 1.1;

  /** The votes that make the leading class steady. A vote on a cut-off object counts half. */
  private static final int STEADY = 4;

  /** The weight of a vote while the object is at the edge of the picture, and may be cut off. */
  private static final double CUT_OFF = 0.05;

  private final Map<String, Double> sums = new LinkedHashMap<>();
  private final Map<Diagnostic, Double> warnings = new LinkedHashMap<>();
  private final Map<String, Integer> ballots = new HashMap<>();
  private double total;
  private int count;
  private double agreeing;
  private String leader = "";
  private Prediction result = Prediction.EMPTY;

  /**
   * @param size of the object, because a near one shows more than a distant one
   */
  void add(Prediction vote, double size, boolean isCutOff, Thresholds thresholds) {
    String before = result.label();
    average(vote, isCutOff ? CUT_OFF * size : size, thresholds);
    ballots.merge(vote.label(), 1, Integer::sum);
    count++;
    if (!Objects.equals(before, result.label())) {
      agreeing = 0;
    }
    if (Objects.equals(vote.label(), result.label())) {
      agreeing += isCutOff ? 0.5 : 1;
    }
  }

  boolean isSteady() {
    return agreeing >= STEADY;
  }

  /** Whether at least two votes are for the leading class. */
  boolean isConfirmed() {
    return ballots.getOrDefault(result.label(), 0) >= 2;
  }

  private void average(Prediction vote, double weight, Thresholds thresholds) {
    if (!vote.isAnswered()) {
      result = total == 0 ? vote : result;
      return;
    }
    total += weight;
    vote.probabilities().forEach((name, p) -> sums.merge(name, weight * p, Double::sum));
    vote.diagnostics().forEach(warning -> warnings.merge(warning, weight, Double::sum));
    Map<String, Double> means = new LinkedHashMap<>();
    sums.forEach((name, sum) -> means.put(name, sum / total));
    String best =
        means.entrySet().stream().max(Map.Entry.comparingByValue()).orElseThrow().getKey();
    leader = means.get(best) > LEAD * means.getOrDefault(leader, 0.0) ? best : leader;
    List<String> names = List.copyOf(means.keySet());
    double[] probabilities = means.values().stream().mapToDouble(p -> p).toArray();
    leader = names.get(thresholds.answer(probabilities, names.indexOf(leader)));
    List<Diagnostic> usual =
        warnings.keySet().stream().filter(warning -> 2 * warnings.get(warning) > total).toList();
    result =
        new Prediction(
            usual.contains(Prediction.UNLIKE) ? Prediction.UNKNOWN : leader,
            means,
            null,
            new WarningTexts(usual));
  }

  int count() {
    return count;
  }

  /** Has the warnings that most votes had. */
  Prediction result() {
    return result;
  }
}
