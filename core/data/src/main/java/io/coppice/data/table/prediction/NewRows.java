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
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;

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
    Set<Column> features = new HashSet<>(read.values());
    // For windows, also copy categorical features, which may identify the machine.
    others =
        samples.table().allColumns().stream()
            .filter(
                column ->
                    !features.contains(column)
                        || (samples.length() > 1 && categories.contains(column)))
            .toList();
    read.replaceAll((feature, column) -> samples.table().readAs(column, feature));
  }

  /**
   * The columns to copy beside the predictions. They include all that the model does not read,
   * because a few rows cannot show which one is the identifier.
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

  private Row row(int row) {
    Map<String, Cell> cells = new HashMap<>();
    read.forEach(
        (feature, column) ->
            cells.put(
                feature.name(),
                new Cell(column.hasWords() ? column.text(row) : "", column.number(row))));
    Table table = samples.table();
    Row found = new Row(cells, Map.of(), List.of(), new ArrayList<>());
    if (!table.shortLines().isEmpty() && table.shortLines().contains(table.line(row))) {
      found.warn("short-row", "has fewer cells than the header");
    }
    return found;
  }

  private List<Row> rows(int sample) {
    return IntStream.rangeClosed(samples.starts()[sample], samples.lastRow(sample))
        .mapToObj(this::row)
        .toList();
  }

  /** Whether all of a sample's features are missing or unusable. */
  public boolean isEmpty(int sample) {
    return encoder.missing(rows(sample)) == 1;
  }

  /** Why the prediction for a sample deserves less trust. */
  public List<Diagnostic> warnings(int sample) {
    List<Diagnostic> found = new ArrayList<>(encoder.warnings(rows(sample)));
    if (model.interval().filter(time -> SamplingRate.differs(samples, sample, time)).isPresent()) {
      found.add(
          Diagnostic.warning(
              SamplingRate.CODE, "has another sampling rate than the training data"));
    }
    return found;
  }

  /**
   * Sentences on columns whose mean has drifted, and on those that cannot be copied beside the
   * predictions.
   */
  public List<Diagnostic> notes() {
    Notes notes = new Notes();
    Drift drift = new Drift(model, samples.length());
    IntStream.range(0, samples.table().rows()).mapToObj(this::row).forEach(drift::add);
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
