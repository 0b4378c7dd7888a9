package io.coppice.data;

import io.coppice.common.Diagnostic;
import java.util.Arrays;
import java.util.List;

/**
 * The preprocessing that is suggested for a run, derived from data.
 *
 * @param notes what the user should know before using it
 */
public record Proposal(DataSpec spec, List<Diagnostic> notes) {

  static Proposal of(Dataset data) {
    Notes notes = new Notes();
    DataSpec spec = data.target().isPresent() ? forNumber(data, notes) : forClasses(data, notes);
    return new Proposal(spec, notes.list());
  }

  private static DataSpec forClasses(Dataset data, Notes notes) {
    List<String> classes = data.labels().names();
    Labels.noteCombined(classes, notes);
    List<String> rare = List.copyOf(data.labelled().rareClasses());
    notes.warnIf(
        !rare.isEmpty() && data.size() >= RareValueSuppression.MIN_COUNTED,
        "class-name-revealed",
        "Fewer than five people have class %s. A run's public definition will show that name, and"
            + " a count of five instead of the true one.",
        DataSpec.listed(rare));
    return data.samples().propose(data, classes, notes);
  }

  private static DataSpec forNumber(Dataset data, Notes notes) {
    DataSpec spec = data.samples().propose(data, List.of(), notes);
    Dataset known = data.labelled();
    double[] numbers = new double[known.size()];
    Arrays.setAll(numbers, i -> Double.parseDouble(known.className(i)));
    boolean isTrial = numbers.length < RareValueSuppression.MIN_COUNTED;
    return spec.predicting(
        Moments.target(isTrial ? numbers : Moments.withoutOutliers(numbers, known.sources())));
  }
}
