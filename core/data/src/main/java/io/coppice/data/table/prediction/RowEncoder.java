package io.coppice.data.table.prediction;

import io.coppice.common.Diagnostic;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.data.MissingValues;
import io.coppice.data.PiecewiseLinearEncoding;
import io.coppice.data.Vocabulary;
import io.coppice.data.table.encoding.TableInputs;
import io.coppice.data.table.prediction.Row.Cell;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Preprocesses one sample of a table for a model, and finds what is odd about it. A sample is one
 * row, or the successive rows of a window. Immutable.
 */
public final class RowEncoder {

  /** A value is an outlier beyond this many standard deviations from the training mean. */
  private static final double FAR = 6;

  private final DataSpec model;
  private final int width;
  private final Map<String, Vocabulary> categories = new HashMap<>();
  private final Map<String, List<Feature.Input>> encodings = new HashMap<>();

  public RowEncoder(DataSpec model) {
    this.model = model;
    width = model.inputs();
    for (Feature feature : model.columns()) {
      switch (feature) {
        case Feature.Category own -> categories.put(own.name(), new Vocabulary(own.values()));
        case Feature.Number own -> encodings.put(own.name(), own.encoding());
      }
    }
  }

  /** Encodes a sample as {@link TableInputs} does, in the shape [inputs per row, rows]. */
  public float[] inputs(List<Row> rows) {
    int length = rows.size();
    float[] inputs = new float[width * length];
    for (int i = 0; i < length; i++) {
      int at = 0;
      for (Feature feature : model.columns()) {
        Cell cell = rows.get(i).cell(feature);
        if (feature instanceof Feature.Category category) {
          int known = categories.get(category.name()).indexOf(cell.text());
          inputs[(at + (known < 0 ? category.values().size() : known)) * length + i] = 1;
          at += category.inputs();
        } else {
          for (Feature.Input input : encodings.get(feature.name())) {
            inputs[at++ * length + i] = input.of(cell.number());
          }
        }
      }
    }
    if (!model.scaling().isNone()) {
      model.scaling().apply(inputs, 0, length);
    }
    return inputs;
  }

  /** The share of a sample's feature cells that are missing or unusable, in [0, 1]. */
  public double missing(List<Row> rows) {
    int missing = 0;
    for (Row row : rows) {
      for (Feature feature : model.columns()) {
        Cell cell = row.cell(feature);
        boolean isNumber = feature instanceof Feature.Number;
        missing += (isNumber ? Float.isNaN(cell.number()) : cell.text().isEmpty()) ? 1 : 0;
      }
    }
    return (double) missing / model.columns().size() / rows.size();
  }

  /** Why the prediction deserves less trust, such as {@code age is not a number}. */
  public List<Diagnostic> warnings(List<Row> rows) {
    Set<Diagnostic> warnings = new LinkedHashSet<>();
    if (missing(rows) > 0.5) {
      warnings.add(Diagnostic.warning("mostly-missing", "most values are missing"));
    }
    for (Row row : rows) {
      warnings.addAll(row.warnings());
      if (!row.absent().isEmpty()) {
        warnings.add(
            Diagnostic.warning("missing-fields", "has no field " + DataSpec.listed(row.absent())));
      }
      for (Feature feature : model.columns()) {
        check(feature, row.cell(feature)).ifPresent(warnings::add);
      }
    }
    return new ArrayList<>(warnings);
  }

  private Optional<Diagnostic> check(Feature feature, Cell cell) {
    boolean isText = !cell.text().isEmpty();
    return switch (feature) {
      case Feature.Number _
          when Float.isNaN(cell.number()) && isText && !MissingValues.isNoNumber(cell.text()) ->
          Optional.of(Diagnostic.warning("not-a-number", feature.name() + " is not a number"));
      case Feature.Number number when isFar(number, cell.number()) ->
          Optional.of(
              Diagnostic.warning(
                  "far-from-training", feature.name() + " is far from the training data"));
      case Feature.Category _
          when isText && !categories.get(feature.name()).contains(cell.text()) ->
          Optional.of(
              Diagnostic.warning("unknown-category", feature.name() + " has an unknown category"));
      default -> Optional.empty();
    };
  }

  /**
   * Whether a value is an outlier. One within the encoding's outer bin edges is not, which allows
   * for long tails.
   */
  static boolean isFar(Feature.Number trained, double value) {
    return (trained.isScaled() || trained.ramps().isPresent())
        && Math.abs(value - trained.mean()) > FAR * trained.deviation()
        && trained
            .ramps()
            .map(PiecewiseLinearEncoding::knots)
            .filter(knots -> value >= knots.getFirst() && value <= knots.getLast())
            .isEmpty();
  }
}
