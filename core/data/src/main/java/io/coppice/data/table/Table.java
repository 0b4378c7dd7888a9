package io.coppice.data.table;

import io.coppice.common.Figures;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.data.Notation;
import io.coppice.data.Notes;
import io.coppice.data.image.ImageFile;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The rows of one or more files with the same columns. All columns are kept, because each training
 * run chooses its own. A column's "title" is its name in the file, before any renaming. Each row
 * may have an image.
 */
/*
 *  How a table becomes network inputs: Datasets finds the files, TableReader fills a TableBuilder,
 *  TablePreparation applies the owner's options, and TableSamples adds the labels. Preprocessing
 *  then encodes the rows with TableInputs.
 *
 *  TableReview suggests the preprocessing of each column. ColumnRole tells identifiers from
 *  features, and NamedPeople keeps the rows of one person together.
 */
public final class Table {

  /**
   * One of the table's files.
   *
   * @param place the prefix of a row's number in messages
   * @param start its first row in the table
   */
  record Part(Path file, String place, int start) {}

  /**
   * What the readers have found besides the cells.
   *
   * @param leftOut the skipped rows of the files, by position from 0
   * @param deleted how many rows each column has marked as deleted, by its title
   * @param marked the columns that the files' metadata declare to be class labels
   */
  record Origin(
      List<Part> parts,
      Map<String, FileFormat> formats,
      BitSet leftOut,
      Map<String, Integer> deleted,
      Set<String> marked,
      List<String> classLines,
      Set<String> shortLines,
      List<String> brokenRows,
      Corrections corrections) {}

  private final TableOptions options;
  private final Origin origin;
  private final List<Part> parts;
  private final Notes notes;
  private final Map<String, Column> columns;

  /**
   * All columns by their title in the file, even ignored or untitled ones, which may identify
   * people.
   */
  private final Map<String, Column> all;

  private final int rows;

  /** The number of each row in its file. */
  private long[] lines;

  /** Each row's image; null for one that was not found. Empty for a table without images. */
  private final List<ImageFile> images;

  /** The title of the column that named the images. */
  private Optional<String> imageTitle = Optional.empty();

  private Optional<TimeColumn> time = Optional.empty();
  private List<TimeColumn> unorderedTimes = List.of();
  private double[] coarseIntervals = {};
  private final List<Column> seriesColumns = new ArrayList<>();
  private boolean isReordered;

  /**
   * @param named the titles of the {@link #columns}
   * @param lines may be longer than there are rows
   */
  Table(
      TableOptions options,
      Origin origin,
      Map<String, Column> all,
      Collection<String> named,
      long[] lines,
      int rows,
      List<ImageFile> images) {
    this.options = options;
    this.origin = origin;
    this.parts = origin.parts;
    this.notes = origin.corrections.notes();
    this.all = new LinkedHashMap<>(all);
    this.columns = new LinkedHashMap<>();
    named.forEach(title -> columns.put(title, all.get(title)));
    this.lines = lines;
    this.rows = rows;
    this.images = Collections.unmodifiableList(images);
  }

  /**
   * Returns this table without the column that names image files. It must not be prepared yet.
   *
   * @param files the image of each row, or none if the table only describes them
   */
  public Table withImages(Column names, List<ImageFile> files) {
    Table table = new Table(options, origin, all, columns.keySet(), lines, rows, files);
    table.imageTitle = Optional.of(names.title());
    table.columns.remove(names.name());
    table.all.remove(names.name());
    return table;
  }

  Origin origin() {
    return origin;
  }

  Optional<String> imageTitle() {
    return imageTitle;
  }

  /** The titles of the columns that any file has, including ignored and nameless ones. */
  Set<String> titles() {
    return all.keySet();
  }

  public Corrections corrections() {
    return origin.corrections;
  }

  /** A column as a run with this feature reads it. */
  public Column readAs(Column column, Feature feature) {
    Column cells = corrections().undoFor(feature, column);
    return feature instanceof Feature.Category category ? cells.listing(category.values()) : cells;
  }

  public TableOptions options() {
    return options;
  }

  public Mapping mapping() {
    return options.mapping();
  }

  /** Whether the owner ignores the column with this title. */
  public boolean isHidden(String title) {
    return options.ignore().stream().anyMatch(title::equalsIgnoreCase);
  }

  /** Notes and warnings for the user about how the table was read. */
  public Notes notes() {
    return notes;
  }

  /** Locations of lines that look like the labels of a transposed table. */
  public List<String> classLines() {
    return origin.classLines;
  }

  /** The {@linkplain #line lines} of rows to predict with fewer cells than the header. */
  public Set<String> shortLines() {
    return origin.shortLines;
  }

  /** The detected formats, by file name. Parquet and Avro need none. */
  public Map<String, FileFormat> formats() {
    return origin.formats;
  }

  /** The location and fault of each row that does not fit the {@link AgreedSchema}. */
  public List<String> brokenRows() {
    return origin.brokenRows;
  }

  public List<ImageFile> images() {
    return images;
  }

  /**
   * The column that the files' metadata declare to be the class label; empty unless there is
   * exactly one.
   */
  Optional<String> marked() {
    return origin.marked.size() == 1 ? origin.marked.stream().findFirst() : Optional.empty();
  }

  /** The first file, for messages. */
  public Path file() {
    return parts.getFirst().file();
  }

  boolean hasSeveralFiles() {
    return parts.size() > 1;
  }

  Path file(int row) {
    return part(row).file();
  }

  /** The titled columns, except ignored ones and those that name image files. */
  public List<Column> columns() {
    return List.copyOf(columns.values());
  }

  /** The columns that all files have, including ignored and nameless ones. */
  public List<Column> allColumns() {
    return all.values().stream().filter(column -> column.size() == rows).toList();
  }

  public Optional<Column> find(String title) {
    String name = Notation.composed(title);
    Stream<String> alike = columns.keySet().stream().filter(name::equalsIgnoreCase);
    return Optional.ofNullable(columns.get(name)).or(() -> alike.findFirst().map(columns::get));
  }

  /**
   * Finds a column.
   *
   * @throws DataFormatException if there is none
   */
  public Column column(String name) {
    if (find(name).isEmpty()) {
      throw new DataFormatException("%s has no column %s; it has %s.", file(), name, listed());
    }
    return find(name).get();
  }

  /**
   * A column's text in the sample that ends at row {@code last}. It must be the same in all rows of
   * that sample.
   */
  String cell(int last, String name) {
    Column column = column(name);
    if (!column.hasWords()) {
      throw new DataFormatException("%s: %s has too many different values.", file(), name);
    }
    int start = last + 1 - options.window();
    if (column.varies(last, options.window())) {
      throw new DataFormatException(
          "%sThe next %d rows are one sample, but differ in %s; write a file for each value.",
          place(start), options.window(), name);
    }
    return column.text(last);
  }

  /** Names of columns for a message. */
  String listed() {
    return DataSpec.listed(List.copyOf(columns.keySet()));
  }

  public int rows() {
    return rows;
  }

  public int[] allRows() {
    return IntStream.range(0, rows).toArray();
  }

  /** The skipped rows of the files, by position from 0. */
  BitSet leftOut() {
    return origin.leftOut;
  }

  /** Where a row comes from, as the start of a message. */
  public String place(int row) {
    return part(row).place() + lines[row] + ": ";
  }

  /** The file of a row and its line there, such as {@code a.csv:17}. */
  public String line(int row) {
    return file(row).getFileName() + ":" + lines[row];
  }

  private Part part(int row) {
    return parts.reversed().stream().filter(p -> row >= p.start()).findFirst().orElseThrow();
  }

  /** When each row was recorded, if a column tells it. */
  public Optional<TimeColumn> time() {
    return time;
  }

  /** The sampling interval around a row of a series whose times repeat; NaN if it is unknown. */
  public double coarseInterval(int row) {
    return coarseIntervals[row];
  }

  /** The plain times that neither rise nor fall in the files: durations, or shuffled clocks. */
  List<TimeColumn> unorderedTimes() {
    return unorderedTimes;
  }

  void setTimes(Optional<TimeColumn> ordering, List<TimeColumn> unordered) {
    time = ordering;
    unorderedTimes = unordered;
  }

  /** Takes one of the {@link #unorderedTimes} for a clock. */
  void addClock(TimeColumn clock) {
    time = time.or(() -> Optional.of(clock));
    if (!mapping().isForNewRows()) {
      keepFromInputs(clock.column());
    }
  }

  /** Whether the rows have another order than in the files. */
  public boolean isReordered() {
    return isReordered;
  }

  /**
   * Treats a numeric clock like dates. Recordings often follow one script, so a model would learn
   * the label from the clock, and fail on a device that has run for longer.
   */
  void keepFromInputs(Column clock) {
    if (!clock.isNumber() || ColumnRole.isCounter(clock.title()) || isHidden(clock.title())) {
      return;
    }
    if (clock.declared().isEmpty() && clock.agreed().isEmpty()) {
      clock.setRole(ColumnRole.DATES);
    } else if (clock.role() == ColumnRole.VALUES) {
      notes.warnItem(
          "clock-as-input",
          "These columns seem to be clocks, but are inputs, so the model may fail at other times: %s. Give them {kind: date} in the schema, or add 'keep: [COLUMN]' to data.yaml.",
          clock.title());
    }
  }

  /** The columns in which all rows of a window agree, such as the machine. */
  public List<Column> seriesColumns() {
    return seriesColumns;
  }

  /** The name of a file, once for each of its rows. */
  private Stream<String> fileNames(int part) {
    String name = parts.get(part).file().getFileName().toString();
    return Collections.nCopies(end(part) - parts.get(part).start(), name).stream();
  }

  private int end(int part) {
    return part + 1 < parts.size() ? parts.get(part + 1).start() : rows;
  }

  /** Finds a column whose text was kept, even if it is ignored. */
  public Optional<Column> any(String name) {
    return Optional.ofNullable(all.get(name)).filter(c -> c.size() == rows && c.hasWords());
  }

  /**
   * The columns that identify people or things, likeliest first. Ignored ones count, too.
   *
   * @param label the label column, which is never returned, even if its classes are people
   */
  public List<Column> names(LabelColumn label) {
    Stream<String> files =
        IntStream.range(0, parts.size() > 1 ? parts.size() : 0).boxed().flatMap(this::fileNames);
    return Stream.concat(all.values().stream(), Stream.of(NamedPeople.inPaths(files)))
        .filter(column -> column.size() == rows && column.hasWords())
        .filter(
            column ->
                column.role().isName()
                    || (options.keep().contains(column.title())
                        && ColumnRole.surelyNamesPeople(column)))
        .filter(column -> column.filled() > 0 && column != label.column().orElse(null))
        .sorted(
            Comparator.comparing(
                    (Column column) -> column.role().isName() ? column.role() : ColumnRole.PEOPLE)
                .thenComparing(column -> column.different() + column.missing()))
        .toList();
  }

  /**
   * The column that identifies people: the one in the {@link AgreedSchema}, or else the best of
   * these {@link #names}.
   *
   * @throws DataFormatException if the table lacks the column in that schema
   */
  Optional<Column> person(List<Column> names) {
    Optional<AgreedSchema> agreed =
        options
            .agreed()
            .filter(
                earlier ->
                    earlier.columns().keySet().stream()
                        .allMatch(title -> options.guess(title).isPresent()));
    if (agreed.isEmpty() || options.together().isPresent()) {
      return NamedPeople.among(names);
    }
    if (agreed.get().person().isEmpty()) {
      return NamedPeople.among(
          names.stream()
              .filter(
                  column -> column.role() == ColumnRole.PEOPLE && options.mentions(column.title()))
              .toList());
    }
    String title = agreed.get().person().get();
    Optional<Column> found =
        any(title)
            .or(() -> names.stream().filter(column -> column.title().equals(title)).findFirst());
    if (found.isEmpty()) {
      throw AgreedSchema.misfit(file(), "it lacks " + title + ", which identifies people");
    }
    return found;
  }

  /**
   * Whether a column's many distinct numbers could be unrecognised pseudonyms. False if another
   * column clearly identifies people, because categories of fewer than five people are then
   * suppressed.
   */
  public boolean mayHavePseudonyms(Column column) {
    return column.hasManyNumbers()
        && person(names(LabelColumn.of(this, Optional.empty())))
            .filter(
                person ->
                    person.role() != ColumnRole.THINGS
                        && person.different() >= ColumnRole.MANY
                        && person.filled() >= CellMarks.NUMBERS * rows)
            .isEmpty();
  }

  /** Finds the columns by their new names from now on. */
  void indexColumns() {
    List<Column> renamed = columns();
    columns.clear();
    renamed.forEach(column -> columns.put(column.name(), column));
  }

  void replace(Column column, Column translated) {
    columns.put(column.name(), translated);
    all.replace(column.title(), column, translated);
  }

  /** Adds an empty column that the files lack. */
  void addAbsent(String name) {
    Column column = new Column(name, false);
    column.follow(options.readingBy(Optional.empty(), options.reading()));
    IntStream.range(0, rows).forEach(_ -> column.add("", Float.NaN));
    columns.put(name, column);
  }

  public boolean isInFile(Column column) {
    return all.get(column.title()) == column;
  }

  /**
   * A column of the files, even if it is ignored: by its title, or else by its mapped name.
   *
   * @throws DataFormatException if there is none
   */
  Column inFile(String title) {
    return Optional.ofNullable(all.get(title))
        .or(() -> all.values().stream().filter(c -> c.title().equalsIgnoreCase(title)).findFirst())
        .filter(column -> column.size() == rows)
        .or(() -> find(title).filter(this::isInFile))
        .orElseThrow(() -> new DataFormatException("%s has no column %s.", file(), title));
  }

  /**
   * Sorts any time series, and returns the first row of each sample. A sample is a row, or a window
   * of successive rows.
   *
   * @throws DataFormatException if there are none
   */
  public int[] sampleStarts() {
    for (Column column : columns()) {
      if (column.limits() > 0 && column.isNumber()) {
        notes.addItem(
            "Values such as <2.0 are replaced by their limit: %s.",
            column.name() + " (" + Figures.count(column.limits(), "row") + ")");
      }
    }
    IntStream.Builder starts = IntStream.builder();
    int start = 0;
    for (int length : series()) {
      for (int row = 0; row + options.window() <= length; row += options.stride()) {
        starts.add(start + row);
      }
      start += length;
    }
    int[] samples = starts.build().toArray();
    if (samples.length == 0 || columns.isEmpty()) {
      throw new DataFormatException(
          "%s has %d rows and %d columns; it needs a label column, a feature, and rows for at least"
              + " one sample (%d).",
          file(), rows, columns.size(), options.window());
    }
    return samples;
  }

  /** Brings the rows of each time series together, and returns their lengths. */
  private List<Integer> series() {
    IntStream files = IntStream.range(0, parts.size());
    if (options.window() == 1 || columns.isEmpty()) {
      return files.mapToObj(p -> end(p) - parts.get(p).start()).toList();
    }
    List<List<Integer>> series =
        TimeSeries.in(
            this,
            files
                .mapToObj(p -> IntStream.range(parts.get(p).start(), end(p)).boxed().toList())
                .toList());
    int[] order = series.stream().flatMap(List::stream).mapToInt(row -> row).toArray();
    allColumns().forEach(column -> column.reorder(order));
    time = time.map(column -> column.reordered(order));
    time.ifPresent(column -> coarseIntervals = CoarseClock.intervals(column.times()));
    isReordered = !Arrays.equals(order, allRows());
    lines = Arrays.stream(order).mapToLong(row -> lines[row]).toArray();
    return series.stream().map(List::size).toList();
  }
}
