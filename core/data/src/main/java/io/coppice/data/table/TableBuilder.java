package io.coppice.data.table;

import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.HeapGuard;
import io.coppice.data.CellText;
import io.coppice.data.Notation;
import io.coppice.data.Notes;
import io.coppice.data.image.ImageFile;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/** Collects the cells of one or more files, row by row, and turns them into a {@link Table}. */
public final class TableBuilder {

  /** The memory that checks and training need for each row, besides its cells. */
  private static final int BYTES_PER_ROW = 150;

  private static final int BYTES_PER_CELL = Float.BYTES + Integer.BYTES;
  private static final int CHECKED_ROWS = 256;
  private static final int MIN_CHECKED_CELLS = 100_000;

  private final TableOptions options;
  private final boolean mayNameImages;
  private final Notes notes = new Notes();
  private final Corrections corrections;
  private final Map<String, Column> all = new LinkedHashMap<>();

  /** The titles of the columns that are neither nameless nor ignored. */
  private final Set<String> named = new LinkedHashSet<>();

  private final List<Table.Part> parts = new ArrayList<>();
  private final Map<String, FileFormat> formats = new LinkedHashMap<>();
  private final BitSet leftOut = new BitSet();
  private final Map<String, Integer> deleted = new LinkedHashMap<>();
  private final Set<String> marked = new HashSet<>();
  private final List<String> classLines = new ArrayList<>();
  private final Set<String> shortLines = new HashSet<>();
  private final List<String> brokenRows = new ArrayList<>();
  private final List<ImageFile> images = new ArrayList<>();
  private long[] lines = new long[16];
  private int rows;

  /** The number of rows read so far, including skipped ones. */
  private int position;

  /** The columns of the current file, by position. */
  private final List<Column> targets = new ArrayList<>();

  /** The positions of the current file's columns that can mark a row as deleted. */
  private int[] markers = {};

  /** The number of the current file's columns without a name. */
  private long nameless;

  public TableBuilder(TableOptions options, boolean mayNameImages) {
    this.options = options;
    this.mayNameImages = mayNameImages;
    this.corrections = new Corrections(options.reading(), notes);
  }

  public TableOptions options() {
    return options;
  }

  public Notes notes() {
    return notes;
  }

  public Corrections corrections() {
    return corrections;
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
          known(title).filter(found -> !titles.contains(found)).orElse(Notation.composed(title));
      // Pandas writes the index of its rows as a first column without a name.
      String key = name.isEmpty() ? "nameless column " + (targets.size() + 1) : name;
      targets.add(all.computeIfAbsent(key, this::newColumn));
      if (!name.isEmpty() && !options.ignore().contains(name)) {
        names.add(name);
      }
    }
    if (parts.isEmpty()) {
      named.addAll(names);
    }
    Path first = parts.isEmpty() ? file : parts.getFirst().file();
    Set<String> found = new HashSet<>(names);
    if (!parts.isEmpty() && named.stream().noneMatch(found::contains)) {
      throw new DataFormatException(
          "%s and %s have no column in common; put all columns into one file.", file, first);
    }
    named.forEach(name -> checkHas(file, found, name, first));
    names.forEach(name -> checkHas(first, named, name, file));
    nameless = header.stream().filter(String::isEmpty).count();
    parts.add(new Table.Part(file, place, rows));
    markers =
        IntStream.range(0, header.size())
            .filter(
                c -> !options.mapping().isForNewRows() && ChangeLog.isDeletionMarker(header.get(c)))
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

  /** The title of an earlier file's column, which may differ in case. */
  private Optional<String> known(String title) {
    String name = Notation.composed(title);
    return named.contains(name)
        ? Optional.of(name)
        : named.stream().filter(name::equalsIgnoreCase).findFirst();
  }

  private Column newColumn(String name) {
    boolean isChosen = options.groupsBy(name);
    Column column = new Column(name, mayNameImages || isChosen || ColumnRole.mayName(name));
    column.follow(options);
    return column;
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
    addLine(line);
  }

  private void add(int position, Object cell) {
    switch (cell) {
      case null -> add(position, CellText.EMPTY, Float.NaN);
      case Number number -> add(position, CellText.of(Notation.text(number)), number.floatValue());
      // Spelt as in pandas, so that it matches another partner's CSV file.
      case Boolean flag -> add(position, CellText.of(flag ? "True" : "False"), flag ? 1 : 0);
      default -> {
        CellText text = CellText.of(cell.toString().strip());
        add(position, text, Notation.POINT.number(text));
      }
    }
  }

  /**
   * Adds the next cell of a column, as text.
   *
   * @param number the cell's numeric value; NaN if the text is not a number
   */
  public void add(int position, CellText text, float number) {
    Column target = targets.get(position);
    if (Float.isNaN(number) && corrections.hasSerials() && target.wantsNumbers()) {
      String serial = corrections.serial(text.toString());
      if (!serial.contentEquals(text)) {
        add(position, serial);
        return;
      }
    }
    CellText word = Float.isNaN(number) ? text.composed() : text;
    if (target.missingValues().contain(word, number)) {
      target.addMissing(word, number);
    } else {
      target.add(word, Float.isInfinite(number) ? Float.NaN : number);
    }
  }

  /**
   * Adds a row. Each column must get its cell before the file ends.
   *
   * @param line its number in the file
   */
  public void addLine(long line) {
    // Check repeatedly, because text cells keep allocating. A wide table does so in fewer rows.
    if (rows % Math.clamp(MIN_CHECKED_CELLS / (all.size() + 1), 1, CHECKED_ROWS) == 0) {
      // All columns may double in the same row, and each then frees its old arrays.
      var growth = targets.stream().mapToLong(Column::bytesToGrow).summaryStatistics();
      checkMemory(rows, (growth.getSum() + Math.max(0, growth.getMax())) / 2);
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

  /** Ends the current file. */
  public void end() {
    if (nameless > 0) {
      notes.warnItem(
          "unnamed-columns",
          "Skipped columns without a name: %s.",
          nameless + " in " + parts.getLast().file());
    }
  }

  /** Adds the image of the next row. */
  public void addImage(ImageFile image) {
    images.add(image);
  }

  /** Records that a file's metadata declare a column to hold the classes. */
  public void markAsLabel(String column) {
    marked.add(column);
  }

  public void noteFormat(Path file, FileFormat format) {
    formats.put(file.getFileName().toString(), format);
  }

  /** Adds one of the {@link Table#classLines}. */
  public void noteClassLine(String place) {
    classLines.add(place);
  }

  /** Makes the latest row one of the {@link Table#shortLines}. */
  public void noteShortRow() {
    shortLines.add(parts.getLast().file().getFileName() + ":" + lines[rows - 1]);
  }

  /** Adds one of the {@link Table#brokenRows}. */
  public void noteBrokenRow(String fault) {
    brokenRows.add(fault);
  }

  /** The table as its files have it, before {@link TablePreparation}. Add nothing afterwards. */
  public Table build() {
    all.values().forEach(Column::finish);
    Table.Origin origin =
        new Table.Origin(
            List.copyOf(parts),
            Collections.unmodifiableMap(formats),
            leftOut,
            deleted,
            marked,
            List.copyOf(classLines),
            Collections.unmodifiableSet(shortLines),
            List.copyOf(brokenRows),
            corrections);
    return new Table(options, origin, all, named, lines, rows, images);
  }
}
