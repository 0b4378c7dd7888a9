package io.coppice.learning.data.table;

import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.Feature;
import io.coppice.learning.data.Notation;
import io.coppice.learning.data.Notes;
import io.coppice.learning.data.PiecewiseLinearEncoding;
import io.coppice.learning.data.Vocabulary;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.DoubleSummaryStatistics;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Rows that a model is asked about: what identifies them, and how they differ from its training
 * data.
 */
public final class NewRows {

  /** Fewer samples say nothing about a distribution. */
  public static final int LEAST_FOR_DRIFT = 30;

  /** Standard deviations between the training mean and a value that is far from it. */
  private static final double FAR = 6;

  /** The standardised mean difference that counts as drift: Cohen's medium effect. */
  private static final double DRIFT = 0.5;

  private final TableSamples samples;
  private final DataSpec model;
  private final Map<Feature, Column> read = new LinkedHashMap<>();
  private final Map<String, Vocabulary> words = new HashMap<>();
  private final List<Column> others;

  /**
   * @throws DataFormatException if the table lacks a column of the model
   */
  public NewRows(TableSamples samples, DataSpec model) {
    this.samples = samples;
    this.model = model;
    for (Feature feature : model.columns()) {
      read.put(feature, samples.needed(feature, model.columns()));
      if (feature instanceof Feature.Category(String name, List<String> values)) {
        words.put(name, new Vocabulary(values));
      }
    }
    // A category may tell the machine that a window is from.
    others =
        samples.table().allColumns().stream()
            .filter(
                column ->
                    !read.containsValue(column)
                        || (samples.length() > 1 && words.containsKey(column.name())))
            .toList();
  }

  /**
   * One sample of successive rows in memory. Their cells mean the same as in a file.
   *
   * @throws DataFormatException if a row lacks a column of the model
   */
  public static NewRows of(List<? extends Map<String, ?>> rows, DataSpec model) {
    List<String> names = model.columns().stream().map(Feature::name).toList();
    Table table = new Table(TableOptions.DEFAULTS, false);
    table.begin(Path.of("rows"), "row ", names);
    for (Map<String, ?> row : rows) {
      for (int c = 0; c < names.size(); c++) {
        table.add(c, row.get(key(row, names.get(c))));
      }
      table.endRow(table.rows() + 1L);
    }
    ClassColumn none = new ClassColumn(Optional.empty(), "");
    return new NewRows(
        new TableSamples(table, none, Optional.empty(), new int[1], rows.size()), model);
  }

  /** A misspelt key must not pass for a missing value. */
  private static String key(Map<String, ?> row, String column) {
    if (row.containsKey(column)) {
      return column;
    }
    return row.keySet().stream()
        .filter(key -> Notation.composed(key).equalsIgnoreCase(column))
        .findFirst()
        .orElseThrow(
            () ->
                new DataFormatException(
                    "The row has no column %s; give null if its value is missing.", column));
  }

  /** A sample as the network takes it. */
  public float[] inputs(int sample) {
    float[] inputs = new float[model.inputs() * samples.length()];
    TableInputs.of(samples, model.columns()).copy(sample, inputs, 0);
    if (!model.scaling().isNone()) {
      model.scaling().apply(inputs, 0, samples.length());
    }
    return inputs;
  }

  /**
   * The columns that the model does not read. A few rows cannot show which of them is the
   * identifier.
   */
  public List<String> titles() {
    return others.stream().filter(Column::hasWords).map(Column::name).toList();
  }

  /** The cells under the {@link #titles}, in the last row of a sample. */
  public List<String> cells(int sample) {
    return others.stream()
        .filter(Column::hasWords)
        .map(column -> column.text(samples.lastRow(sample)))
        .toList();
  }

  /** The file and line of a sample's last row, such as {@code a.csv:17}. */
  public String line(int sample) {
    return samples.table().line(samples.lastRow(sample));
  }

  private IntStream rows(int sample) {
    return IntStream.rangeClosed(samples.starts()[sample], samples.lastRow(sample));
  }

  /** The share of a sample's cells that give the model no value, in [0, 1]. */
  public double missing(int sample) {
    long missing = 0;
    for (var entry : read.entrySet()) {
      Column column = entry.getValue();
      boolean isNumber = entry.getKey() instanceof Feature.Number;
      missing +=
          rows(sample)
              .filter(
                  row ->
                      isNumber ? Float.isNaN(column.number(row)) : column.word(row) == Column.EMPTY)
              .count();
    }
    return (double) missing / read.size() / samples.length();
  }

  /** Why the answer to a sample deserves less trust; at most one phrase per column. */
  public List<String> doubts(int sample) {
    List<String> doubts = new ArrayList<>();
    if (missing(sample) > 0.5) {
      doubts.add("most values are missing");
    }
    read.forEach(
        (feature, column) ->
            rows(sample)
                .mapToObj(row -> doubt(feature, column, row))
                .filter(doubt -> !doubt.isEmpty())
                .limit(1)
                .forEach(doubt -> doubts.add(feature.name() + " " + doubt)));
    return doubts;
  }

  private String doubt(Feature feature, Column column, int row) {
    return switch (feature) {
      case Feature.Number _ when column.isText(row) -> "is not a number";
      case Feature.Number number when isFar(number, column.number(row)) ->
          "is far from the training data";
      case Feature.Category _
          when column.word(row) != Column.EMPTY
              && !words.get(feature.name()).contains(column.text(row)) ->
          "has an unknown word";
      default -> "";
    };
  }

  /** Knots show how far a long tail reaches. */
  private static boolean isFar(Feature.Number trained, double value) {
    return (trained.isScaled() || trained.ramps().isPresent())
        && Math.abs(value - trained.mean()) > FAR * trained.deviation()
        && trained
            .ramps()
            .map(PiecewiseLinearEncoding::knots)
            .filter(knots -> value >= knots.getFirst() && value <= knots.getLast())
            .isEmpty();
  }

  /** Sentences on columns whose mean has drifted, and on those that cannot be copied. */
  public List<String> notes() {
    Notes notes = new Notes();
    List<String> drifted = new ArrayList<>();
    read.forEach(
        (feature, column) -> {
          if (feature instanceof Feature.Number trained && trained.isScaled()) {
            DoubleSummaryStatistics found =
                Arrays.stream(column.numbers(samples.table().allRows()))
                    .filter(value -> !isFar(trained, value))
                    .summaryStatistics();
            double independent = (double) found.getCount() / samples.length();
            double shift = Math.abs(found.getAverage() - trained.mean()) / trained.deviation();
            if (independent >= LEAST_FOR_DRIFT && shift > DRIFT + 2 / Math.sqrt(independent)) {
              drifted.add(
                  "%s from %s to %s"
                      .formatted(
                          trained.name(),
                          Notation.plain(trained.mean(), 3),
                          Notation.plain(found.getAverage(), 3)));
            }
          }
        });
    notes.addIf(
        !drifted.isEmpty(),
        "Warning: These means have drifted from the training data: %s.",
        DataSpec.listed(drifted));
    List<String> lost =
        others.stream().filter(column -> !column.hasWords()).map(Column::name).toList();
    notes.addIf(
        !lost.isEmpty(),
        "Too many different values to copy: %s. To keep an identifier, end its title with _id.",
        DataSpec.listed(lost));
    return notes.list();
  }
}
