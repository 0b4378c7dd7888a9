package io.coppice.data.table.prediction;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.data.Notes;
import io.coppice.data.table.Column;
import io.coppice.data.table.Table;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.checks.MappingAdvice;
import io.coppice.data.table.checks.SamplingRate;
import io.coppice.data.table.prediction.Row.Cell;
import io.coppice.data.table.prediction.RowEncoder.Fit;
import io.coppice.data.table.prediction.RowEncoder.Review;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The rows of a table that a model is to predict: what identifies them, and how they differ from
 * the model's training data.
 */
public final class NewRows {

  private final TableSamples samples;
  private final DataSpec model;
  private final Map<Feature, Column> read = new LinkedHashMap<>();
  private final RowEncoder encoder;
  private final List<Column> others;
  private final List<Column> copied;
  private final Feature[] features;
  private final Column[] columns;

  /** For each categorical feature, what each of its column's words is to the model. */
  private final Fit[][] fits;

  /**
   * Finds the model's columns in a table.
   *
   * @throws DataFormatException if the table lacks a column of the model
   */
  public NewRows(TableSamples samples, DataSpec model) {
    this.samples = samples;
    this.model = model;
    encoder = new RowEncoder(model);
    Set<Column> categories = new HashSet<>();
    for (Feature feature : model.columns()) {
      read.put(feature, MappingAdvice.require(samples, feature, model.columns()));
      if (feature instanceof Feature.Category) {
        categories.add(read.get(feature));
      }
    }
    Set<Column> used = new HashSet<>(read.values());
    // For windows, also copy categorical features, which may identify the machine.
    others =
        samples.table().allColumns().stream()
            .filter(
                column ->
                    !used.contains(column) || (samples.length() > 1 && categories.contains(column)))
            .toList();
    read.replaceAll((feature, column) -> samples.table().readAs(column, feature));
    copied = others.stream().filter(Column::hasWords).toList();
    features = model.columns().toArray(Feature[]::new);
    columns = Stream.of(features).map(read::get).toArray(Column[]::new);
    fits = Stream.of(features).map(this::fitsOfWords).toArray(Fit[][]::new);
  }

  private Fit[] fitsOfWords(Feature feature) {
    List<String> words =
        feature instanceof Feature.Category ? read.get(feature).dictionary() : List.of();
    return words.stream()
        .map(word -> encoder.fit(feature, new Cell(word, Float.NaN).withoutGaps(feature)))
        .toArray(Fit[]::new);
  }

  /**
   * The columns to copy beside the predictions. They include all that the model does not read,
   * because a few rows cannot show which one is the identifier.
   */
  public List<String> titles() {
    return copied.stream().map(Column::name).toList();
  }

  /** The cells under the {@link #titles}, in the last row of a sample. */
  public List<String> cells(int sample) {
    List<String> cells = new ArrayList<>(copied.size());
    copied.forEach(column -> cells.add(column.text(samples.lastRow(sample))));
    return cells;
  }

  /** The file and line of a sample's last row, such as {@code a.csv:17}. */
  public String line(int sample) {
    return samples.table().line(samples.lastRow(sample));
  }

  /** The rows of a sample, from the table's row {@code start} on. */
  private final class Rows implements RowEncoder.Sample {
    private final int start;

    Rows(int start) {
      this.start = start;
    }

    @Override
    public int rows() {
      return samples.length();
    }

    @Override
    public Fit fit(int row, int feature) {
      Column column = columns[feature];
      if (!(features[feature] instanceof Feature.Number trained)) {
        return fits[feature][column.word(start + row)];
      }
      float number = column.number(start + row);
      return Float.isNaN(number) && column.hasWords()
          ? encoder.fit(trained, new Cell(column.text(start + row), number))
          : RowEncoder.fit(trained, number);
    }

    @Override
    public List<Diagnostic> warnings(int row) {
      Table table = samples.table();
      return !table.shortLines().isEmpty() && table.shortLines().contains(table.line(start + row))
          ? List.of(Diagnostic.warning("short-row", "has fewer cells than the header"))
          : List.of();
    }
  }

  /** What is odd about a sample. */
  public Review review(int sample) {
    Review found = encoder.review(new Rows(samples.starts()[sample]));
    if (model.interval().isEmpty()
        || !SamplingRate.differs(samples, sample, model.interval().get())) {
      return found;
    }
    List<Diagnostic> warnings = new ArrayList<>(found.warnings());
    warnings.add(
        Diagnostic.warning(SamplingRate.CODE, "has another sampling rate than the training data"));
    return new Review(found.isEmpty(), warnings);
  }

  /**
   * Sentences on columns whose mean has drifted, and on those that cannot be copied beside the
   * predictions.
   */
  public List<Diagnostic> notes() {
    Notes notes = new Notes();
    Drift drift = new Drift(model, samples.length());
    drift.addAll(read);
    drift.warning().ifPresent(notes::add);
    List<String> lost =
        others.stream().filter(column -> !column.hasWords()).map(Column::name).toList();
    notes.addIf(
        !lost.isEmpty(),
        "Too many different values to copy: %s. To keep an identifier, end its title with _id.",
        DataSpec.listed(lost));
    return notes.list();
  }
}
