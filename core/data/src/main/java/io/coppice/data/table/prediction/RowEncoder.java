package io.coppice.data.table.prediction;

import io.coppice.common.Diagnostic;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.data.MissingValues;
import io.coppice.data.PiecewiseLinearEncoding;
import io.coppice.data.Vocabulary;
import io.coppice.data.table.encoding.NumberInputs;
import io.coppice.data.table.encoding.TableInputs;
import io.coppice.data.table.prediction.Row.Cell;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Preprocesses one sample of a table for a model, and finds what is odd about it. A sample is one
 * row, or the successive rows of a window. Immutable.
 */
public final class RowEncoder {

  /** A value is an outlier beyond this many standard deviations from the training mean. */
  private static final double FAR = 6;

  /** What a cell is to the model. */
  enum Fit {
    FINE,
    MISSING,
    NO_NUMBER,
    FAR,
    UNKNOWN_CATEGORY
  }

  /** The rows of one sample, wherever they are stored. Features are counted as in the model. */
  interface Sample {
    int rows();

    Fit fit(int row, int feature);

    /** Why a row as a whole may have been misread. */
    List<Diagnostic> warnings(int row);
  }

  /**
   * What is odd about a sample.
   *
   * @param isEmpty whether all its features are missing or unusable
   * @param warnings why its prediction deserves less trust, such as {@code age is not a number}
   */
  public record Review(boolean isEmpty, List<Diagnostic> warnings) {
    private static final Review PLAIN = new Review(false, List.of());
  }

  private final DataSpec model;
  private final int width;
  private final Map<String, Vocabulary> categories = new HashMap<>();
  private final Map<String, NumberInputs> encodings = new HashMap<>();

  public RowEncoder(DataSpec model) {
    this.model = model;
    width = model.inputs();
    for (Feature feature : model.columns()) {
      switch (feature) {
        case Feature.Category own -> categories.put(own.name(), new Vocabulary(own.values()));
        case Feature.Number own -> encodings.put(own.name(), new NumberInputs(own));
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
          NumberInputs encoding = encodings.get(feature.name());
          encoding.write(cell.number(), inputs, at * length + i, length);
          at += encoding.size();
        }
      }
    }
    if (!model.scaling().isNone()) {
      model.scaling().apply(inputs, 0, length);
    }
    return inputs;
  }

  public Review review(List<Row> rows) {
    return review(
        new Sample() {
          @Override
          public int rows() {
            return rows.size();
          }

          @Override
          public Fit fit(int row, int feature) {
            Feature column = model.columns().get(feature);
            return RowEncoder.this.fit(column, rows.get(row).cell(column));
          }

          @Override
          public List<Diagnostic> warnings(int row) {
            return rows.get(row).allWarnings();
          }
        });
  }

  Review review(Sample sample) {
    int features = model.columns().size();
    int missing = 0;
    List<Diagnostic> warnings = new ArrayList<>();
    for (int row = 0; row < sample.rows(); row++) {
      warnings.addAll(sample.warnings(row));
      for (int f = 0; f < features; f++) {
        Fit fit = sample.fit(row, f);
        missing += fit == Fit.MISSING || fit == Fit.NO_NUMBER ? 1 : 0;
        if (fit != Fit.FINE && fit != Fit.MISSING) {
          warnings.add(warning(fit, model.columns().get(f).name()));
        }
      }
    }
    if (2L * missing > (long) features * sample.rows()) {
      warnings.addFirst(Diagnostic.warning("mostly-missing", "most values are missing"));
    }
    return warnings.isEmpty()
        ? Review.PLAIN
        : new Review(missing == features * sample.rows(), warnings.stream().distinct().toList());
  }

  private static Diagnostic warning(Fit fit, String column) {
    return switch (fit) {
      case NO_NUMBER -> Diagnostic.warning("not-a-number", column + " is not a number");
      case FAR ->
          Diagnostic.warning("far-from-training", column + " is far from the training data");
      default -> Diagnostic.warning("unknown-category", column + " has an unknown category");
    };
  }

  /** Judges a cell that is {@linkplain Cell#withoutGaps no code for a missing value}. */
  Fit fit(Feature feature, Cell cell) {
    if (feature instanceof Feature.Number number && !Float.isNaN(cell.number())) {
      return fit(number, cell.number());
    }
    if (cell.text().isEmpty()) {
      return Fit.MISSING;
    }
    if (feature instanceof Feature.Number) {
      return MissingValues.isNoNumber(cell.text()) ? Fit.MISSING : Fit.NO_NUMBER;
    }
    return categories.get(feature.name()).contains(cell.text()) ? Fit.FINE : Fit.UNKNOWN_CATEGORY;
  }

  /** Judges a number, which may be a code for a missing value. */
  static Fit fit(Feature.Number feature, float number) {
    return Float.isNaN(feature.value(number))
        ? Fit.MISSING
        : isFar(feature, number) ? Fit.FAR : Fit.FINE;
  }

  /**
   * Whether a value is an outlier. One within the encoding's outer bin edges is not, which allows
   * for long tails.
   */
  private static boolean isFar(Feature.Number trained, double value) {
    return (trained.isScaled() || trained.ramps().isPresent())
        && Math.abs(value - trained.mean()) > FAR * trained.deviation()
        && trained
            .ramps()
            .map(PiecewiseLinearEncoding::knots)
            .filter(knots -> value >= knots.getFirst() && value <= knots.getLast())
            .isEmpty();
  }
}
