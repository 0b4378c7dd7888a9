package io.coppice.data.table.prediction;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.data.MissingValues;
import io.coppice.data.Notation;
import io.coppice.data.table.ChangeLog;
import io.coppice.data.table.Column;
import io.coppice.data.table.LabelColumn;
import io.coppice.data.table.Table;
import io.coppice.data.table.TableBuilder;
import io.coppice.data.table.TableOptions;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.checks.MappingAdvice;
import io.coppice.data.table.encoding.EncodableSamples;
import io.coppice.data.table.prediction.Row.Cell;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * Reads records one at a time. Their cells mean the same as in a {@link Table} with the same
 * options, but no cell depends on a later record.
 */
public final class RowReader {

  private final DataSpec model;
  private final TableOptions options;

  /** The missing values of the columns, by their name in the model. */
  private final Map<String, MissingValues> missingByColumn = new HashMap<>();

  private final Map<String, Feature> exact = new HashMap<>();
  private final Map<String, Feature> alike = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
  private final Map<String, UnaryOperator<String>> translations = new HashMap<>();

  /** The decimal mark; empty until a cell has shown which one is used. */
  private Optional<Notation> notation = Optional.of(Notation.POINT);

  /** A reader with the default options. Only such a reader is thread-safe. */
  public RowReader(DataSpec model) {
    this(model, TableOptions.DEFAULTS);
  }

  public RowReader(DataSpec model, TableOptions options) {
    this.model = model;
    this.options = options;

    for (String title : options.schema().columns().keySet()) {
      missingByColumn.put(options.mapping().name(title), options.missingValues(title));
    }
    for (Feature feature : model.columns()) {
      MissingValues missing =
          missingByColumn.getOrDefault(feature.name(), MissingValues.with(options.gaps()));
      missingByColumn.put(
          feature.name(),
          feature instanceof Feature.Category category
              ? missing.except(category.values())
              : missing);
      exact.put(feature.name(), feature);
      alike.putIfAbsent(feature.name(), feature);
      translations.put(feature.name(), options.mapping().translation(feature.name()));
    }
  }

  int columns() {
    return exact.size();
  }

  TableOptions options() {
    return options;
  }

  /** Sets the CSV separator. Unless it is a comma, the decimal mark must be given or detected. */
  void separatedBy(char separator) {
    notation = options.notation().or(() -> separator == ',' ? notation : Optional.empty());
  }

  /** The model's column that a field fills, if any. */
  Optional<Feature> column(String title, Map<String, ?> fields) {
    if (options.ignore().stream().anyMatch(title::equalsIgnoreCase)) {
      return Optional.empty();
    }
    String name = options.mapping().name(Notation.composed(title));
    return Optional.ofNullable(exact.get(name))
        .or(() -> Optional.ofNullable(alike.get(name)).filter(f -> !fields.containsKey(f.name())));
  }

  /**
   * Reads a record.
   *
   * @param fields the record's values by field name: numbers, booleans, strings or null
   * @throws DataFormatException if two fields fill the same column
   */
  public Row read(Map<String, ?> fields) {
    Row row =
        new Row(
            HashMap.newHashMap(exact.size()),
            new LinkedHashMap<>(),
            new ArrayList<>(),
            new ArrayList<>());
    fields.forEach(
        (title, value) -> {
          Optional<Feature> column = column(title, fields);
          if (column.isEmpty()) {
            row.others().put(title, value);
          } else if (row.cells().put(column.get().name(), cell(column.get(), value, row)) != null) {
            throw new DataFormatException("has two fields for %s", column.get().name());
          }
        });
    for (Feature feature : model.columns()) {
      String name = feature.name();
      if (!row.cells().containsKey(name) && !options.mapping().isDeclaredMissing(name)) {
        row.absent().add(name);
      }
    }
    return row;
  }

  /**
   * Extracts the row from a Kafka record, as training would. From the record's key, it takes only
   * fields that the model reads.
   *
   * @param key gives the fields of the record's key. It is asked only if the value lacks a column
   * @throws DataFormatException if the record deletes its row; the caller must prefix the message
   *     with the record's name
   */
  public Map<String, Object> unwrap(Map<String, Object> fields, Supplier<Map<String, Object>> key) {
    Predicate<String> isRead = title -> column(title, fields).isPresent();
    Map<String, Object> row = ChangeLog.row(fields, Map.of(), isRead);
    if (exact.keySet().stream().allMatch(name -> row.get(name) != null)) {
      return row;
    }
    Map<String, Object> used = new HashMap<>(key.get());
    used.keySet().removeIf(isRead.negate());
    return used.isEmpty() ? row : ChangeLog.row(fields, used, isRead);
  }

  private Cell cell(Feature column, Object value, Row row) {
    Cell found =
        switch (value) {
          case null -> Cell.MISSING;
          case Number number -> new Cell(Notation.text(number), number.floatValue());
          case Boolean flag -> new Cell(flag ? "True" : "False", flag ? 1 : 0);
          default -> {
            String text = Notation.composed(value.toString().strip());
            float number = number(column, text, row);
            yield new Cell(Column.plain(text, number), number);
          }
        };
    if (missingByColumn.get(column.name()).contain(found.text(), found.number())) {
      return Cell.MISSING;
    }
    String text = translations.get(column.name()).apply(found.text());
    float number = text.equals(found.text()) ? found.number() : Notation.POINT.number(text);
    return new Cell(text, Float.isInfinite(number) ? Float.NaN : number);
  }

  /** Parses a number. The first unambiguous one decides the decimal mark for the stream. */
  private float number(Feature column, String text, Row row) {
    if (notation.isPresent() || column instanceof Feature.Category) {
      return notation.orElse(Notation.POINT).number(text);
    }
    float point = Notation.POINT.number(text);
    float comma = Notation.COMMA.number(text);
    if (Float.isNaN(point) != Float.isNaN(comma)) {
      notation = Optional.of(Float.isNaN(point) ? Notation.COMMA : Notation.POINT);
      return notation.get().number(text);
    }
    if (Float.compare(point, comma) != 0) {
      row.warn("ambiguous-number", column.name() + " was read as " + Notation.plain(point));
    }
    return point;
  }

  /**
   * Says which column a record lacks, and which line of data.yaml would map it.
   *
   * @param source what to call the record's origin
   * @param fields the fields of a record in which {@link #read} found a column missing
   */
  public String advice(String source, Map<String, ?> fields) {
    TableBuilder row = new TableBuilder(options, false);
    List<String> titles = List.copyOf(fields.keySet());
    try {
      row.begin(Path.of(source), source + ":", titles);
      row.addRow(1, c -> fields.get(titles.get(c)));
      Table table = row.build();
      options.mapping().applyTo(table);
      TableSamples sample =
          new EncodableSamples(table, LabelColumn.NONE, Optional.empty(), new int[1], 1);
      model.columns().forEach(feature -> MappingAdvice.require(sample, feature, model.columns()));
      return source + " lacks a column of the model.";
    } catch (DataFormatException e) {
      return e.getMessage();
    }
  }
}
