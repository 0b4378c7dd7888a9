package io.coppice.learning.data;

import io.coppice.learning.random.SplitMix64;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * Samples of a table before their preparation. A sample is {@code length} rows from its start on,
 * so windows may overlap and take no further memory.
 *
 * @param classes the column with the classes
 * @param dividing a column that divides the data among agents, so it is no feature
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record TableSamples(
    Table table, ClassColumn classes, Optional<Column> dividing, int[] starts, int length)
    implements Samples {

  /** The samples with the classes that the table itself suggests. */
  static Dataset of(Table table, int[] starts) {
    ClassColumn classes = ClassColumn.of(table, Optional.empty());
    return new TableSamples(table, classes, Optional.empty(), starts, table.options().window())
        .labelled(Optional.empty());
  }

  /**
   * The same rows with the classes in another column.
   *
   * @param areNumbers whether a run predicts a number; empty if the values decide
   */
  Dataset labelled(ClassColumn column, Optional<Boolean> areNumbers) {
    return new TableSamples(table, column, dividing, starts, length).labelled(areNumbers);
  }

  private Dataset labelled(Optional<Boolean> areNumbers) {
    if (columns().isEmpty()) {
      throw new DataFormatException(ClassColumn.onlyOne(table));
    }
    int[] rows = IntStream.of(starts).map(start -> start + length - 1).toArray();
    Labels labels = classes.labels(table, rows, areNumbers);
    Dataset.Shape shape = new Dataset.Shape(columns().size(), 1, length, labels.outputs());
    List<Column> values = table.columns().stream().filter(c -> c.role() == Role.VALUES).toList();
    People people =
        new People(
            rows, sample -> content(sample, values), Optional.of(table), table.names(classes));
    return new Dataset(shape, this, labels, people).noting(table.notes().list());
  }

  /**
   * The label column of a private run. It also checks the run's features.
   *
   * @param rows one of each person
   * @throws DataFormatException if the run reads a column that names people, or one twice, or
   *     leaves the label to a guess
   */
  Column privateLabel(DataSpec spec, int[] rows) {
    Column label =
        ClassColumn.byTitle(table, spec.label())
            .orElseThrow(
                () ->
                    new DataFormatException(
                        "%s has no column %s for the classes; name yours with 'label: COLUMN' in %s.",
                        table.file(), spec.label().orElse("label"), TableOptions.FILE));
    List<Column> read = new ArrayList<>();
    spec.columns().forEach(feature -> table.find(feature.name()).ifPresent(read::add));
    if (table.options().label().isEmpty()) { // otherwise the owner has chosen it
      read.add(label);
    }
    Set<Column> seen = new HashSet<>();
    for (Column column : read) {
      if ((column.role() == Role.PEOPLE && column.isMostlyFilled(rows))
          || column.role() == Role.TOGETHER) {
        throw new DataFormatException(
            "%s: %s names people, so no private run may read it. If it does not, write 'keep: [%2$s]' in %s.",
            table.file(), column.name(), TableOptions.FILE);
      }
      if (!seen.add(column)) { // two readings could differ in a single row
        throw new DataFormatException(
            "The run reads %s twice; a private run may read it once.", column.name());
      }
    }
    return label;
  }

  /** The row that has a sample's label. */
  int lastRow(int sample) {
    return starts[sample] + length - 1;
  }

  /** A sum, so that the order of the columns does not matter. */
  long content(int sample, List<Column> columns) {
    long hash = 0;
    for (Column column : columns) {
      for (int i = 0; i < length; i++) {
        hash += SplitMix64.seed(column.name().hashCode(), i, column.hash(starts[sample] + i));
      }
    }
    return hash;
  }

  private List<Column> columns() {
    return table.columns().stream()
        .filter(column -> !classes.column().equals(Optional.of(column)))
        .filter(column -> !dividing.equals(Optional.of(column)))
        .toList();
  }

  @Override
  public void copy(int sample, float[] target, int offset) {
    int to = offset;
    for (Column column : columns()) {
      for (int row = starts[sample]; row < starts[sample] + length; row++) {
        target[to++] = column.number(row);
      }
    }
  }

  List<String> features() {
    return columns().stream().map(Column::name).toList();
  }

  /** The same samples, but nobody learns from a column. */
  TableSamples without(String column) {
    return new TableSamples(table, classes, Optional.of(table.column(column)), starts, length);
  }
}
