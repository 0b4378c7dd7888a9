package io.coppice.consent;

import io.coppice.common.Figures;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.Feature;
import io.coppice.learning.data.PiecewiseLinearEncoding;
import io.coppice.learning.data.table.ExpectedSchema;
import io.coppice.learning.nn.LayerSpec;
import io.coppice.run.RunDefinition;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Describes to an owner how runs read its data. {@link PreprocessingConsent} keeps these lines with
 * the answers.
 */
final class PreprocessingText {

  private static final int WIDTH = 100;

  private PreprocessingText() {}

  static Stream<String> of(RunDefinition run) {
    DataSpec spec = run.dataSpec();
    if (run.countsRawValues() && !run.hasDifferentialPrivacy()) {
      return of(spec);
    }
    List<String> lines = new ArrayList<>();
    if (run.countsRawValues()) {
      lines.add("statistics: histograms of all partners together, with noise");
      lines.add("training: may take one set of knots from them, without another question");
    }
    lines.add(
        "label"
            + spec.label().map(name -> " " + name).orElse("")
            + ": "
            + spec.target()
                .map(target -> numbers(target.mean(), target.deviation()))
                .orElse(words("classes", spec.classes())));
    lines.add("share of other classes: at most " + spec.leftOut());
    List<Integer> input = run.definition().getArchitecture().getInputShape();
    lines.add(
        spec.columns().isEmpty()
            ? "size of a sample: " + input
            : "rows per sample: " + input.getLast());
    spec.pictures().ifPresent(format -> lines.add("pictures: " + word(format.fit())));
    if (!spec.means().isEmpty()) {
      lines.add("scaling of all inputs: " + numbers(spec.means(), spec.deviations()));
    }
    networkScaling(run).forEach(scaling -> lines.add("scaled by the network: " + scaling));
    if (!spec.columns().isEmpty()) {
      lines.add(words("columns", spec.columns().stream().map(Feature::name).toList()));
    }
    for (Feature column : spec.columns()) {
      lines.add(
          "column "
              + column.name()
              + ": "
              + switch (column) {
                case Feature.Number number ->
                    numbers(number.mean(), number.deviation())
                        + (number.fill().isPresent() ? ", gaps as " + number.filling() : "")
                        + number.ramps().map(PreprocessingText::ramps).orElse("");
                case Feature.Category category -> words("words", category.values());
              });
    }
    return lines.stream();
  }

  /** A network from a file may scale its input itself. */
  static List<String> networkScaling(RunDefinition run) {
    try {
      return run.architecture().stack().layers().stream()
          .takeWhile(LayerSpec.Scaling.class::isInstance)
          .map(LayerSpec.Scaling.class::cast)
          .map(scaling -> scaling.factors() + " x + " + scaling.shifts())
          .toList();
    } catch (IllegalArgumentException e) {
      return List.of(); // the agent refuses a network that it cannot compute
    }
  }

  /** Nobody reads 32 knots. The hash only shows which column has changed. */
  private static String ramps(PiecewiseLinearEncoding ramps) {
    return ", as %d ramps from %s to %s%s (%08x)"
        .formatted(
            ramps.means().size(),
            ramps.knots().getFirst(),
            ramps.knots().getLast(),
            (ramps.linear() ? " and a linear input" : "")
                + (ramps.marksMissing() ? " and a mark if missing" : ""),
            List.of(ramps.knots(), ramps.means(), ramps.deviation()).hashCode());
  }

  private static Stream<String> of(DataSpec counted) {
    return Stream.concat(
        Stream.of(
            "statistics: how often values occur at all partners together, in groups of five people",
            "noise: none, so no epsilon covers these counts and frequent words",
            "training: may take one set of words and knots from them, without another question",
            "label "
                + counted.label().orElse("")
                + ": "
                + (counted.target().isPresent() ? "numbers" : words("classes", counted.classes()))),
        counted.columns().stream()
            .map(
                column ->
                    "column "
                        + column.name()
                        + (column instanceof Feature.Number
                            ? ": numbers"
                            : ": words and numbers")));
  }

  static List<String> changes(List<String> before, List<String> now) {
    Set<String> subjects = now.stream().map(line -> line.split(":")[0]).collect(Collectors.toSet());
    List<String> gone =
        before.stream()
            .filter(line -> line.contains(":"))
            .map(line -> line.split(":")[0])
            .filter(subject -> !subjects.contains(subject))
            .toList();
    List<String> changes = new ArrayList<>(now);
    changes.removeAll(Set.copyOf(before));
    if (!gone.isEmpty()) {
      changes.add("no longer: " + String.join(", ", gone));
    }
    return changes;
  }

  /**
   * A line in the words that people know. The stored lines keep theirs, because they are compared
   * with those of earlier answers.
   */
  static String readable(String line) {
    return line.replaceFirst("^(column .*?: [\\d,]+) words \\(", "$1 categories (")
        .replaceFirst("^(column .*: )words and numbers$", "$1categories and numbers")
        .replaceFirst("^(noise: .*) frequent words$", "$1 frequent categories")
        .replaceFirst(
            "^training: .* knots from them, .*",
            "training: one run may derive its preprocessing from them, without another question")
        .replaceFirst("^(column .*?: numbers .*), gaps as ", "$1, missing values as ")
        .replaceFirst("^(column .*?: numbers .*, as \\d+) ramps ", "$1 piecewise-linear inputs ");
  }

  static String word(Enum<?> value) {
    return value.name().toLowerCase(Locale.ROOT);
  }

  private static String numbers(Object mean, Object deviation) {
    return "numbers with mean " + mean + " and deviation " + deviation;
  }

  private static String words(String what, List<String> words) {
    return Figures.count(words.size()) + " " + what + " (" + String.join(", ", words) + ")";
  }

  /** A schema in lines for a terminal. */
  static List<String> shown(ExpectedSchema schema) {
    List<String> lines =
        new ArrayList<>(
            List.of(
                "Runs may use your data as follows (rare categories are not listed; data.yaml changes this):"));
    schema
        .shown()
        .forEach(
            (kind, columns) -> {
              StringBuilder line =
                  new StringBuilder("  %-11s %s".formatted(kind, columns.getFirst()));
              for (String column : columns.subList(1, columns.size())) {
                line.append(',');
                if (line.length() + column.length() > WIDTH) {
                  lines.add(line.toString());
                  line = new StringBuilder(" ".repeat(13));
                }
                line.append(' ').append(column);
              }
              lines.add(line.toString());
            });
    return lines;
  }
}
