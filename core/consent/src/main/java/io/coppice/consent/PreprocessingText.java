package io.coppice.consent;

import io.coppice.common.Figures;
import io.coppice.consent.Agreement.Preprocessing;
import io.coppice.consent.Agreement.Purpose;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.data.PiecewiseLinearEncoding;
import io.coppice.data.table.schema.ExpectedSchema;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;

/**
 * Describes a run's preprocessing or a schema to the data owner. The text is for display only, so
 * rewording it does not affect stored consent.
 */
final class PreprocessingText {

  private static final int WIDTH = 100;

  private final Optional<Preprocessing> before;
  private final Preprocessing now;
  private final List<String> changes = new ArrayList<>();

  private PreprocessingText(Optional<Preprocessing> before, Preprocessing now) {
    this.before = before;
    this.now = now;
  }

  /**
   * Returns a line for each part of the preprocessing that differs from {@code before}, or for
   * every part if that is empty.
   */
  static List<String> changes(Optional<Preprocessing> before, Preprocessing now) {
    PreprocessingText text = new PreprocessingText(before, now);
    text.addPurpose();
    text.addLabel();
    text.addSamples();
    text.addColumns();
    return text.changes;
  }

  private void add(Function<Preprocessing, ?> part, String line) {
    if (!before.map(part).equals(Optional.of(now).map(part))) {
      changes.add(line);
    }
  }

  private void addPurpose() {
    if (before.isPresent() || now.purpose() == Purpose.TRAINING) {
      return;
    }
    changes.add("statistics: histograms of all partners together, with noise");
    changes.add(
        "training: one run may derive its preprocessing from them, without another question");
  }

  private void addLabel() {
    DataSpec spec = now.data();
    String values =
        spec.target()
            .map(target -> numbers(target.mean(), target.deviation()))
            .orElse(words("classes", spec.classes()));
    add(
        steps ->
            List.of(
                steps.data().label(),
                steps.data().classes(),
                steps.data().target(),
                steps.data().labelGaps()),
        "label"
            + spec.label().map(name -> " " + name).orElse("")
            + ": "
            + values
            + gaps(spec.labelGaps()));
  }

  private void addSamples() {
    DataSpec spec = now.data();
    add(steps -> steps.data().leftOut(), "share of other classes: at most " + spec.leftOut());
    if (spec.columns().isEmpty()) {
      add(Preprocessing::input, "size of a sample: " + now.input());
      add(
          steps -> steps.data().pictures().orElse(null),
          "pictures: " + spec.imageFit().name().toLowerCase(Locale.ROOT));
    } else {
      add(steps -> steps.input().getLast(), "rows per sample: " + now.input().getLast());
    }
    if (!spec.means().isEmpty()) {
      add(
          steps -> List.of(steps.data().means(), steps.data().deviations()),
          "scaling of all inputs: " + numbers(spec.means(), spec.deviations()));
    }
    if (!now.networkScaling().equals(before.map(Preprocessing::networkScaling).orElse(List.of()))) {
      changes.add(
          "scaled by the network: "
              + now.networkScaling().stream()
                  .map(scaling -> scaling.factors() + " x + " + scaling.shifts())
                  .toList());
    }
  }

  private void addColumns() {
    List<Feature> earlier = before.map(steps -> steps.data().columns()).orElse(List.of());
    List<String> names = now.data().columns().stream().map(Feature::name).toList();
    List<String> gone = new ArrayList<>(earlier.stream().map(Feature::name).toList());
    if (!names.equals(gone)) {
      changes.add(words("columns", names));
    }
    now.data().columns().stream()
        .filter(column -> !earlier.contains(column))
        .forEach(column -> changes.add("column " + column.name() + ": " + encoding(column)));
    gone.removeAll(names);
    if (!gone.isEmpty()) {
      changes.add("no longer read: " + String.join(", ", gone));
    }
  }

  private String encoding(Feature column) {
    return switch (column) {
      case Feature.Number number ->
          numbers(number.mean(), number.deviation())
              + gaps(number.gaps())
              + (number.fill().isPresent() ? ", missing values as " + number.filling() : "")
              + number.ramps().map(PreprocessingText::ramps).orElse("");
      case Feature.Category category ->
          words("categories", category.values()) + gaps(category.gaps());
    };
  }

  private static String gaps(List<?> codes) {
    return codes.isEmpty() ? "" : ", missing if one of " + codes;
  }

  private static String ramps(PiecewiseLinearEncoding ramps) {
    return ", as %d piecewise-linear inputs from %s to %s%s"
        .formatted(
            ramps.means().size(),
            ramps.knots().getFirst(),
            ramps.knots().getLast(),
            (ramps.linear() ? " and a linear input" : "")
                + (ramps.marksMissing() ? " and a mark if missing" : ""));
  }

  private static String numbers(Object mean, Object deviation) {
    return "numbers with mean " + mean + " and deviation " + deviation;
  }

  private static String words(String what, List<String> words) {
    return Figures.count(words.size()) + " " + what + " (" + String.join(", ", words) + ")";
  }

  /** Formats a schema's columns for the terminal, grouped by kind. */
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
