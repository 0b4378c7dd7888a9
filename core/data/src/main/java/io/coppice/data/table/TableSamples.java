package io.coppice.data.table;

import io.coppice.common.random.SplitMix64;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Labels;
import io.coppice.data.MissingValues;
import io.coppice.data.SampleGroups;
import io.coppice.data.Samples;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.function.IntToLongFunction;
import java.util.stream.IntStream;

/**
 * Samples of a table before preprocessing. A sample is {@code length} rows from its start on, so
 * windows may overlap and take no further memory.
 */
public abstract class TableSamples implements Samples {

  private final Table table;
  private final LabelColumn classes;
  private final Optional<Column> dividing;
  private final int[] starts;
  private final int length;

  protected TableSamples(
      Table table, LabelColumn classes, Optional<Column> dividing, int[] starts, int length) {
    this.table = table;
    this.classes = classes;
    this.dividing = dividing;
    this.starts = starts;
    this.length = length;
  }

  /** Returns other samples of the same table. */
  protected abstract TableSamples with(
      LabelColumn classes, Optional<Column> dividing, int[] starts, int length);

  public Table table() {
    return table;
  }

  public LabelColumn classes() {
    return classes;
  }

  /**
   * A column by which the data are partitioned among agents, and which is therefore not a feature.
   */
  public Optional<Column> dividing() {
    return dividing;
  }

  /** The first row of each sample. Do not change it. */
  public int[] starts() {
    return starts;
  }

  /** The rows in a sample. */
  public int length() {
    return length;
  }

  /** The rows behind data that are not yet preprocessed; empty for images and arrays. */
  public static Optional<TableSamples> of(Dataset data) {
    return data.samples() instanceof TableSamples rows ? Optional.of(rows) : Optional.empty();
  }

  /** Returns a sample for each row of a time series. Other data stay as they are. */
  public static Dataset withoutWindows(Dataset data) {
    TableSamples windows = of(data).orElse(null);
    if (windows == null || windows.starts.length == windows.table.rows()) {
      return data;
    }
    Dataset rows =
        windows
            .with(windows.classes, windows.dividing, windows.table.allRows(), 1)
            .labelled(Optional.of(data.target().isPresent()));
    // A whole table also keeps the rows outside all windows, so that whether a row is counted does
    // not depend on other rows.
    return data.size() == windows.starts.length
        ? rows
        : rows.subset(windows.rows(data.positions()));
  }

  /** The rows of some samples, each once. */
  public int[] rows(int[] samples) {
    BitSet rows = new BitSet();
    for (int sample : samples) {
      rows.set(starts[sample], starts[sample] + length);
    }
    return rows.stream().toArray();
  }

  /**
   * Returns these rows with the classes in another column.
   *
   * @param areNumbers whether a run is a regression; empty if the values decide
   */
  Dataset labelled(LabelColumn column, Optional<Boolean> areNumbers) {
    return with(column, dividing, starts, length).labelled(areNumbers);
  }

  protected final Dataset labelled(Optional<Boolean> areNumbers) {
    if (columns().isEmpty()) {
      throw new DataFormatException(LabelColumn.onlyOne(table));
    }
    int[] rows = IntStream.of(starts).map(start -> start + length - 1).toArray();
    Labels labels = classes.labels(table, rows, areNumbers);
    Dataset.Shape shape = new Dataset.Shape(columns().size(), 1, length, labels.outputs());
    // Hash the unmapped cells, so that editing the mapping does not make a person look new.
    List<Column> values = values();
    List<String> titles = values.stream().map(Column::title).toList();
    SampleGroups people =
        new NamedPeople(rows, content(values, titles), Optional.of(table), table.names(classes));
    return new Dataset(shape, this, labels, people).noting(table.notes().list());
  }

  /**
   * The label column of a run with secure aggregation. It also checks the run's features.
   *
   * @param rows one row of each person
   * @throws DataFormatException if the run reads a column that identifies people, or one twice, or
   *     leaves the label to a guess
   */
  public Column privateLabel(DataSpec spec, int[] rows) {
    Column label =
        LabelColumn.byTitle(table, spec.label())
            .orElseThrow(
                () ->
                    new DataFormatException(
                        "%s has no label column %s; name yours with 'label: COLUMN' in %s.",
                        table.file(), spec.label().orElse("label"), TableOptions.FILE));
    List<Column> read = new ArrayList<>();
    spec.columns().forEach(feature -> table.find(feature.name()).ifPresent(read::add));
    if (table.options().label().isEmpty()) { // a label that the owner chose needs no check
      read.add(label);
    }
    Set<Column> seen = new HashSet<>();
    for (Column column : read) {
      if ((column.role() == ColumnRole.PEOPLE && column.isMostlyFilled(rows))
          || column.role() == ColumnRole.TOGETHER) {
        throw new DataFormatException(
            "%s: %s identifies people, so no private run may read it. If it does not, add 'keep:"
                + " [%2$s]' to %s.",
            table.file(), column.name(), TableOptions.FILE);
      }
      // Two encodings of one column could differ in a single row, and so expose it.
      if (!seen.add(column)) {
        throw new DataFormatException(
            "The run reads %s twice; a private run may read it once.", column.name());
      }
    }
    return label;
  }

  private List<Column> values() {
    return table.columns().stream()
        .filter(c -> c.role() == ColumnRole.VALUES && table.isInFile(c))
        .map(Column::original)
        .toList();
  }

  /** The original names ("titles") of the columns that describe a row, without its label. */
  public List<String> featureTitles() {
    Optional<String> label = classes.column().map(Column::title);
    return values().stream()
        .map(Column::title)
        .filter(title -> !label.equals(Optional.of(title)))
        .toList();
  }

  /** The row that has a sample's label. */
  public int lastRow(int sample) {
    return starts[sample] + length - 1;
  }

  /**
   * Hashes a sample's cells. It sums their hashes, so that the order of the columns does not
   * matter.
   */
  private IntToLongFunction content(List<Column> columns, List<String> names) {
    Column[] read = columns.toArray(Column[]::new);
    long[] seeds = new long[read.length * length];
    Arrays.setAll(seeds, at -> SplitMix64.seed(names.get(at / length).hashCode(), at % length));
    return sample -> {
      long hash = 0;
      for (int i = 0; i < length; i++) {
        for (int c = 0; c < read.length; c++) {
          hash += SplitMix64.extended(seeds[c * length + i], read[c].hash(starts[sample] + i));
        }
      }
      return hash;
    };
  }

  /** What the files call these columns. Those that are declared missing are left out. */
  public List<String> titles(List<String> names) {
    return names.stream().map(table::column).filter(table::isInFile).map(Column::title).toList();
  }

  /**
   * A hash of each sample that does not depend on how columns are renamed.
   *
   * @param titles the columns to hash, from {@link #titles} of this or an earlier version of the
   *     table
   * @param isMapped whether to hash the cells after the owner's {@link Mapping}, or as the files
   *     have them
   * @throws DataFormatException if a column is missing
   */
  public IntToLongFunction hashes(List<String> titles, boolean isMapped) {
    List<Column> read =
        titles.stream().map(table::inFile).map(c -> isMapped ? c : c.original()).toList();
    return content(read, titles);
  }

  public boolean has(String column) {
    return table.find(column).isPresent();
  }

  /** Whether a mapping translates words or classes. */
  public boolean hasMappedWords() {
    return table.columns().stream().anyMatch(column -> column.original() != column);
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

  @Override
  public List<String> features() {
    return columns().stream().map(Column::name).toList();
  }

  @Override
  public Optional<Samples> without(String column) {
    return Optional.of(with(classes, Optional.of(table.column(column)), starts, length));
  }

  @Override
  public BitSet leftOutRows() {
    return length == 1 ? (BitSet) table.leftOut().clone() : new BitSet();
  }

  @Override
  public OptionalLong hash(int sample, List<String> columns) {
    List<Column> read = columns.stream().map(table::column).toList();
    return OptionalLong.of(
        content(read, read.stream().map(Column::name).toList()).applyAsLong(sample));
  }

  @Override
  public Optional<Dataset> labelledBy(Optional<String> label, boolean isNumber) {
    return Optional.of(
        labelled(label.isEmpty() ? classes : LabelColumn.of(table, label), Optional.of(isNumber)));
  }

  @Override
  public IntFunction<String> privateLabels(Dataset data, DataSpec spec) {
    Column label = privateLabel(spec, firstRows(data)).listing(spec.classes());
    IntPredicate isGap = hasLabelGap(spec);
    return i ->
        isGap.test(i) ? "" : LabelColumn.name(table, label, lastRow(i), spec.target().isPresent());
  }

  @Override
  public Labels labelsOf(DataSpec spec, Labels found) {
    Optional<Column> listed = classes.column().map(label -> label.listing(spec.classes()));
    int[] rows = IntStream.range(0, starts.length).map(this::lastRow).toArray();
    return listed.equals(classes.column())
        ? found
        : new LabelColumn(listed, classes.remark()).labels(table, rows, Optional.of(false));
  }

  @Override
  public IntPredicate hasLabelGap(DataSpec spec) {
    Optional<Column> found = LabelColumn.byTitle(table, spec.label());
    if (found.isEmpty() || spec.labelGaps().isEmpty()) {
      return _ -> false;
    }
    Column label = found.get().listing(spec.classes());
    MissingValues gaps = MissingValues.with(spec.labelGaps()).except(spec.classes());
    return i ->
        gaps.contain(label.hasWords() ? label.text(lastRow(i)) : "", label.number(lastRow(i)));
  }

  /** One row for each person in the data, as {@link Dataset#sources} counts them. */
  public int[] firstRows(Dataset data) {
    long[] sources = data.sources();
    return IntStream.range(0, sources.length)
        .filter(i -> sources[i] == i)
        .map(i -> lastRow(data.position(i)))
        .toArray();
  }

  /** The title of the label's column, if it is known. */
  public Optional<String> label() {
    return classes.column().map(Column::name);
  }

  /**
   * Whether a column that is useless here could be a feature at other sites. Identifiers cannot.
   */
  public boolean mayHelpElsewhere(String column) {
    return table.column(column).role() == ColumnRole.VALUES && !ColumnRole.isLikelyName(column);
  }

  /** Whether nobody has chosen the label. */
  public boolean isLabelGuessed() {
    return table.options().label().isEmpty();
  }

  /** Labels the training data by the one column that the test data lack, as in competitions. */
  public static Dataset withLabelMissingIn(Dataset test, Dataset train) {
    return of(train)
        .flatMap(
            rows ->
                of(test)
                    .flatMap(others -> LabelColumn.missingIn(others.table, rows.table))
                    .map(column -> rows.labelled(column, Optional.empty())))
        .map(train::relabelled)
        .orElse(train);
  }
}
