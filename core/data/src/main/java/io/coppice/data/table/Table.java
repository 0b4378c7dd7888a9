package io.coppice.data.table;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.NearMiss;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.HeapGuard;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.data.Notation;
import io.coppice.data.Notes;
import io.coppice.data.Vocabulary;
import io.coppice.data.image.ImageFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.IntFunction;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The rows of one or more files with the same columns. All columns are kept, because each training
 * run chooses its own. A column's "title" is its name in the file, before any renaming. Each row
 * may have an image.
 */
/*
 *  How a table becomes network inputs: Datasets finds the files, TableReader fills a Table, and
 *  TableSamples adds the labels. Dataset.preprocess then encodes the rows with TableInputs.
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
  private record Part(Path file, String place, int start) {}

  /** If a larger share of a column is outside its schema, the schema is probably wrong. */
  private static final double MANY_OUTSIDE = 0.1;

  /** The memory that checks and training need for each row, besides its cells. */
  private static final int BYTES_PER_ROW = 150;

  private static final int BYTES_PER_CELL = Float.BYTES + Integer.BYTES;
  private static final int CHECKED_ROWS = 256;
  private static final int MIN_CHECKED_CELLS = 100_000;

  private final TableOptions options;

  private final boolean mayNameImages;
  private final Map<String, Column> columns = new LinkedHashMap<>();
  private final List<Part> parts = new ArrayList<>();
  private final Notes notes = new Notes();

  /**
   * All columns by their title in the file, even ignored or untitled ones, which may identify
   * people.
   */
  private final Map<String, Column> all = new LinkedHashMap<>();

  /** The number of each row in its file. */
  private long[] lines = new long[16];

  private int rows;

  /** The columns of the current file, by position. */
  private final List<Column> targets = new ArrayList<>();

  /** The skipped rows of the files, by position from 0. */
  private final BitSet leftOut = new BitSet();

  /** The positions of the current file's columns that can mark a row as deleted. */
  private int[] markers = {};

  /** How many rows each such column has marked, by its title. */
  private final Map<String, Integer> deleted = new LinkedHashMap<>();

  /** The number of rows read so far, including skipped ones. */
  private int position;

  /** Each row's image; null for one that was not found. Empty for a table without images. */
  private final List<ImageFile> images = new ArrayList<>();

  /** The columns that the files' metadata declare to be class labels. */
  private final Set<String> marked = new HashSet<>();

  /** The titles of the columns that name images. */
  private final Set<String> removed = new HashSet<>();

  private final List<String> classLines = new ArrayList<>();
  private final Set<String> shortLines = new HashSet<>();
  private Optional<TimeColumn> time = Optional.empty();
  private List<TimeColumn> unorderedTimes = List.of();
  private double[] coarseIntervals = {};
  private final Corrections corrections;
  private final List<Column> seriesColumns = new ArrayList<>();
  private boolean isReordered;
  private final Map<String, FileFormat> formats = new LinkedHashMap<>();
  private final List<String> brokenRows = new ArrayList<>();

  public Table(TableOptions options, boolean mayNameImages) {
    this.mayNameImages = mayNameImages;

    this.options = options;
    this.corrections = new Corrections(options.reading(), notes);
  }

  public Corrections corrections() {
    return corrections;
  }

  /** A column as a run with this feature reads it. */
  public Column readAs(Column column, Feature feature) {
    Column cells = corrections.undoFor(feature, column);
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
    return classLines;
  }

  /** The {@linkplain #line lines} of rows to predict with fewer cells than the header. */
  public Set<String> shortLines() {
    return shortLines;
  }

  /** The detected formats, by file name. Parquet and Avro need none. */
  public Map<String, FileFormat> formats() {
    return formats;
  }

  /** The location and fault of each row that does not fit the {@link AgreedSchema}. */
  public List<String> brokenRows() {
    return brokenRows;
  }

  public List<ImageFile> images() {
    return images;
  }

  /**
   * The column that the files' metadata declare to be the class label; empty unless there is
   * exactly one.
   */
  Optional<String> marked() {
    return marked.size() == 1 ? marked.stream().findFirst() : Optional.empty();
  }

  public void mark(String column) {
    marked.add(column);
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
    return leftOut;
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
   * Finds the time column. Ignored columns count, because users often exclude times as features.
   */
  private void findTime() {
    List<Column> others = columns();
    Optional<Column> label = LabelColumn.byTitle(this, Optional.empty());
    allColumns().stream().filter(column -> column != label.orElse(null)).forEach(this::findSerial);
    Optional<Column> machine =
        options.together().filter(_ -> options.window() > 1).flatMap(this::any);
    IntUnaryOperator machines = row -> machine.isPresent() ? machine.get().word(row) : 0;
    List<TimeColumn> times =
        TimeColumn.among(
            allColumns().stream()
                .filter(column -> column != label.orElse(null))
                .filter(column -> !column.isNumber() || !options.keep().contains(column.title()))
                .filter(
                    column ->
                        options.window() > 1
                            || DateParts.isOne(column)
                            || !ColumnRole.isSurvivalTime(column, others))
                .toList(),
            machines,
            notes);
    List<TimeColumn> found = times.stream().filter(clock -> clock.canOrder(machines)).toList();
    unorderedTimes = times.stream().filter(clock -> !clock.canOrder(machines)).toList();
    time = found.stream().findFirst();
    if (options.window() > 1 && !mapping().isForNewRows()) {
      found.forEach(clock -> keepFromInputs(clock.column()));
    }
    time.ifPresent(
        column ->
            notes.warnIf(
                column.missing() > 0,
                "missing-times",
                "%,d of %,d rows have no readable %s, so they get the time of the row above.",
                column.missing(),
                rows,
                column.column().name()));
  }

  /** Treats a spreadsheet's serial dates like other dates, unless a schema says otherwise. */
  private void findSerial(Column column) {
    boolean isOpen =
        column.declared().isEmpty()
            && !column.wantsNumbers()
            && (column.role() == ColumnRole.VALUES || column.role() == ColumnRole.ROWS);
    if ((isOpen || column.role() == ColumnRole.DATES)
        && SerialDates.areIn(column)
        && corrections.allow("the serial dates in " + column.title())
        && (column.agreed().isEmpty() || column.role() == ColumnRole.DATES)) {
      column.readAsSerialDates();
    }
  }

  /**
   * Treats a numeric clock like dates. Recordings often follow one script, so a model would learn
   * the label from the clock, and fail on a device that has run for longer.
   */
  private void keepFromInputs(Column clock) {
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

  /**
   * Begins a file.
   *
   * @param place the prefix of a row's number in messages
   * @param header names of all columns, in the order of the cells; empty for those without a name
   * @throws DataFormatException if there are other columns than in the first file
   */
  public void begin(Path file, String place, List<String> header) {
    List<String> names = new ArrayList<>();
    Set<String> titles = new HashSet<>(header);
    targets.clear();
    for (String title : header) {
      String name =
          find(title)
              .map(Column::name)
              .filter(found -> !titles.contains(found))
              .orElse(Notation.composed(title));
      // Pandas writes the index of its rows as a first column without a name.
      String key = name.isEmpty() ? "nameless column " + (targets.size() + 1) : name;
      targets.add(all.computeIfAbsent(key, this::newColumn));
      if (!name.isEmpty() && !options.ignore().contains(name)) {
        names.add(name);
      }
    }
    if (parts.isEmpty()) {
      names.forEach(name -> columns.put(name, all.get(name)));
    }
    Path first = parts.isEmpty() ? file : file();
    Set<String> found = new HashSet<>(names);
    if (!parts.isEmpty() && columns.keySet().stream().noneMatch(found::contains)) {
      throw new DataFormatException(
          "%s and %s have no column in common; put all columns into one file.", file, first);
    }
    columns.keySet().forEach(name -> checkHas(file, found, name, first));
    names.forEach(name -> checkHas(first, columns.keySet(), name, file));
    long nameless = header.stream().filter(String::isEmpty).count();
    if (nameless > 0) {
      notes.warnItem(
          "unnamed-columns", "Skipped columns without a name: %s.", nameless + " in " + file);
    }
    parts.add(new Part(file, place, rows));
    markers =
        IntStream.range(0, header.size())
            .filter(c -> !mapping().isForNewRows() && ChangeLog.isDeletionMarker(header.get(c)))
            .filter(c -> !options.isChosen(header.get(c)))
            .toArray();
  }

  /**
   * Leaves out the next row if a column marks it as deleted. The caller then adds none of its
   * cells.
   *
   * @param cells gives the row's cell at each column position
   */
  public boolean skipsDeleted(IntFunction<?> cells) {
    for (int marker : markers) {
      if (ChangeLog.meansDeleted(cells.apply(marker))) {
        deleted.merge(targets.get(marker).title(), 1, Integer::sum);
        leaveOut();
        return true;
      }
    }
    return false;
  }

  private void noteDeleted() {
    if (rows == 0 && !deleted.isEmpty()) {
      throw new AllRowsErasedException(file());
    }
    deleted.forEach(
        (title, count) ->
            notes.warn(
                "deleted-rows",
                "Left out %s that %s marks as deleted. The file must not hold their earlier versions. If they are not erased, add 'keep: [%2$s]' to data.yaml.",
                Figures.count(count, "row"),
                title));
  }

  private Column newColumn(String name) {
    boolean isChosen = options.groupsBy(name);
    Column column = new Column(name, mayNameImages || isChosen || ColumnRole.mayName(name));
    column.follow(options);
    return column;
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

  private void checkHas(Path file, Set<String> names, String name, Path other) {
    if (!names.contains(name)) {
      throw new DataFormatException(
          "%s has no column %s, but %s has; to leave it out, write 'ignore: [%s]' in %s.",
          file, name, other, name, options.fileFor(file));
    }
  }

  /** Adds a row of typed values, such as numbers and booleans. */
  public void addRow(long line, IntFunction<?> cells) {
    for (int c = 0; c < targets.size(); c++) {
      add(c, cells.apply(c));
    }
    endRow(line);
  }

  private void add(int position, Object cell) {
    switch (cell) {
      case null -> add(position, "", Float.NaN);
      case Number number -> add(position, Notation.text(number), number.floatValue());
      // Spelt as in pandas, so that it matches another partner's CSV file.
      case Boolean flag -> add(position, flag ? "True" : "False", flag ? 1 : 0);
      default -> {
        String text = cell.toString().strip();
        add(position, text, Notation.POINT.number(text));
      }
    }
  }

  /**
   * Adds a cell of text.
   *
   * @param number the cell's numeric value; NaN if the text is not a number
   */
  public void add(int position, String text, float number) {
    Column target = targets.get(position);
    String word = Float.isNaN(number) ? Notation.composed(text) : text;
    String serial = Float.isNaN(number) && target.wantsNumbers() ? corrections.serial(text) : text;
    if (!serial.equals(text)) {
      add(position, serial, Notation.POINT.number(serial));
    } else if (target.missingValues().contain(word, number)) {
      target.addMissing(word, number);
    } else {
      target.add(word, Float.isInfinite(number) ? Float.NaN : number);
    }
  }

  /**
   * Ends a row.
   *
   * @param line its number in the file
   */
  public void endRow(long line) {
    if (rows % CHECKED_ROWS == 0) { // check repeatedly, because text cells keep allocating
      checkMemory(rows, 0);
    }
    lines[rows++] = line;
    position++;
    expect(1);
  }

  /**
   * Makes room for further rows. Arrays that grow step by step would leave three times their size
   * as garbage.
   *
   * @throws DataFormatException if the memory is too small
   */
  public void expect(long further) {
    if (rows + further > lines.length) {
      long room = Math.max(rows + further + 1, lines.length * 3L / 2);
      checkMemory(room, (room - rows) * BYTES_PER_CELL * all.size());
      lines = Arrays.copyOf(lines, Math.toIntExact(room));
      targets.forEach(column -> column.reserve(lines.length));
    }
  }

  private void checkMemory(long count, long bytes) {
    if (count * all.size() >= MIN_CHECKED_CELLS) {
      HeapGuard.check(parts.getLast().file().toString(), bytes + count * BYTES_PER_ROW);
    }
  }

  /** Records that the next row of the file is skipped. */
  public void leaveOut() {
    leftOut.set(position++);
  }

  /** Removes a column that is not a feature, such as the names of image files. */
  public void remove(Column column) {
    removed.add(column.title());
    columns.remove(column.name());
    all.remove(column.name());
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
   * Applies the owner's options, mapping and schema. Call it once, after the last row.
   *
   * @throws DataFormatException if they do not fit the table
   */
  public void finish() {
    all.values().forEach(Column::finish);
    noteDeleted();
    if (!mapping().isForNewRows()) {
      ChangeLog.check(this);
    }
    checkNamed("ignore", mapping().isForNewRows() ? List.of() : options.ignore());
    checkNamed(
        options.identifier().isPresent() ? "identifier" : "together",
        options.together().stream().toList());
    checkNamed("keep", options.keep());
    if (!mapping().isForNewRows()) {
      checkNoInnerOptions();
      checkNamed("schema", described());
    }
    mapping().applyTo(this);
    options.agreed().ifPresent(agreed -> agreed.check(this));
    if (!mapping().isForNewRows()) {
      applySchema();
    }
    findTime();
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

  /** Refuses an options file inside a partition folder, because only the one above them is read. */
  private void checkNoInnerOptions() {
    for (Part part : parts) {
      Path inner = part.file().resolveSibling(TableOptions.FILE);
      if (!inner.equals(options.fileFor(part.file())) && Files.exists(inner)) {
        throw new DataFormatException(
            "%s is not read; move its options to %s.", inner, options.fileFor(part.file()));
      }
    }
  }

  /** The schema's columns that the files must have. Test data may lack the label. */
  private List<String> described() {
    List<String> labels = options.label().map(List::of).orElse(LabelColumn.DEFAULT_NAMES);
    boolean lacksLabel = LabelColumn.byTitle(this, Optional.empty()).isEmpty();
    List<String> unknown =
        all.keySet().stream().filter(name -> options.guess(name).isEmpty()).toList();
    return options.schema().columns().keySet().stream()
        .filter(title -> !mapping().isDeclaredMissing(title) && !removed.contains(title))
        .filter(title -> !(lacksLabel && labels.contains(title)))
        .filter(title -> all.containsKey(title) || !isDropped(title, unknown))
        .toList();
  }

  /**
   * Whether a column was removed since an earlier version of the table, and not just misspelt. That
   * is tolerated, because some runs may not need the column.
   *
   * @param unknown the titles that no earlier version had
   */
  private boolean isDropped(String title, List<String> unknown) {
    return options.guess(title).isPresent() && NearMiss.of(title, unknown).isEmpty();
  }

  private void noteUnlistedClasses(Column label) {
    List<String> values = label.declared().map(ColumnSchema::values).orElse(List.of());
    Vocabulary listed = new Vocabulary(values);
    Map<String, Integer> counts = values.isEmpty() ? Map.of() : label.original().counts();
    for (String name : new TreeSet<>(counts.keySet())) {
      if (!listed.contains(name)) {
        notes.warnItem(
            "unlisted-classes",
            "The schema lacks these classes, so a run from it skips their rows: %s.",
            name + " (" + Figures.count(counts.get(name), "row") + ")");
      }
    }
  }

  /** Limits the features to their declared ranges and categories. */
  private void applySchema() {
    Optional<Column> label = LabelColumn.byTitle(this, Optional.empty());
    label.ifPresent(this::noteUnlistedClasses);
    for (Column column : columns()) {
      if (column.declared().filter(schema -> schema.kind().role == ColumnRole.VALUES).isEmpty()
          || label.equals(Optional.of(column))) {
        continue;
      }
      int changed =
          column.role() == ColumnRole.VALUES
              ? column.restrict(mapping().translation(column.name()))
              : 0;
      if (changed > 0) {
        notes.add(
            Diagnostic.warningOrInfo(
                    changed > MANY_OUTSIDE * rows,
                    "outside-schema",
                    "Values outside the schema are clipped, or treated as 'other': %s.",
                    Diagnostic.ITEMS)
                .withItems(List.of(column.name() + " (" + Figures.count(changed, "row") + ")")));
      }
    }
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

  private void checkNamed(String option, List<String> names) {
    for (String name : names) {
      if (!all.containsKey(name)) {
        throw new DataFormatException(
            "%s: '%s' names a column %s, which %s lacks.%s",
            Files.exists(options.fileFor(file())) ? options.fileFor(file()) : "The run's schema",
            option,
            name,
            file(),
            mapping().replaces(name)
                ? " Use the column's name in the file, not the mapped one."
                : NearMiss.of(name, all.keySet())
                    .map(meant -> " Did you mean " + meant + "?")
                    .orElse(""));
      }
    }
  }
}
