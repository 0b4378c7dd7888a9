package io.coppice.learning.predict;

import io.coppice.common.Diagnostic;
import io.coppice.learning.export.Thresholds;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The weighted mean of the predictions for one track. */
final class Votes {

  /** A new class must lead by this factor, so that a close race does not flicker. */
  private static final double LEAD = 1.1;

  private final Map<String, Double> sums = new LinkedHashMap<>();
  private final Map<Diagnostic, Double> warnings = new LinkedHashMap<>();
  private double total;
  private int count;
  private String leader = "";
  private Prediction result = Prediction.EMPTY;

  void add(Prediction vote, double weight, Thresholds thresholds) {
    count++;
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
