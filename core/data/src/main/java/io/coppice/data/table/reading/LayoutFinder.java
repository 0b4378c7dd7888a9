package io.coppice.data.table.reading;

import static io.coppice.common.Preconditions.format;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.CellText;
import io.coppice.data.MissingValues;
import io.coppice.data.Notation;
import io.coppice.data.Notes;
import io.coppice.data.table.CellMarks;
import io.coppice.data.table.FileFormat;
import io.coppice.data.table.TableOptions;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Detects the header and the decimal mark of a file from all its lines, unless options override
 * them. It can give its {@link #layout} at any time, by the lines that it has seen so far.
 */
final class LayoutFinder {

  private static final int MIN_LINES = 5;

  /**
   * If more than this share of the rows is wider than the header, the detected layout must be
   * wrong.
   */
  private static final double MAX_TOO_WIDE = 0.05;

  private final Lines source;
  private final Path file;

  /** The first lines of the file. */
  private final List<Line> lines;

  /** Number of columns. */
  private final int width;

  private final TableOptions options;

  /** The file, if nothing proves its encoding. */
  private final Optional<TextFile> guessed;

  private final MissingValues missingValues;

  /** The first line that is as wide as the table: the names of the columns, or data. */
  private final int top;

  private final Line first;
  private final CellText[] firstCells;
  private final int firstWidth;
  private final CellMarks[] evidence;
  private final boolean[] isRepeated;

  /** The lines that repeat the first one, as the headers of concatenated files do. */
  private final List<Long> repeated = new ArrayList<>();

  private Line firstTooWide;
  private int tooWide;
  private long lastSeen;
  private final Set<FileFormat.Quirk> quirks = EnumSet.noneOf(FileFormat.Quirk.class);
  private int rows;

  // What the latest call of layout has concluded.
  private CellMarks[] marks;
  private boolean hasSubheader;
  private List<String> units;
  private Notation notation;

  /**
   * Begins with the lines of a sample.
   *
   * @param text the file, unless it comes in cells like Excel and JSON
   * @throws DataFormatException if it is empty, or as {@link #see} does
   */
  LayoutFinder(FileSample sample, Optional<TextFile> text, TableOptions options) {
    this.source = sample.source();
    this.file = source.file();
    this.lines = sample.lines();
    this.width = sample.width();
    this.options = options;
    this.guessed = text.filter(TextFile::isGuessed);
    this.missingValues = MissingValues.with(options.gaps());
    if (lines.isEmpty()) {
      throw new DataFormatException("%s is empty; its first line must name the columns.", file);
    }
    this.top =
        IntStream.range(0, lines.size())
            .filter(i -> lines.get(i).width() >= width && !isComment(i))
            .findFirst()
            .orElse(0);
    this.evidence = Stream.generate(CellMarks::new).limit(width).toArray(CellMarks[]::new);
    this.isRepeated = new boolean[width];
    this.first = lines.get(top);
    this.firstCells = IntStream.range(0, width).mapToObj(first::text).toArray(CellText[]::new);
    this.firstWidth = first.width();
    this.lastSeen = first.number();
    lines.stream().limit(top + 1L).forEach(line -> quirks.addAll(line.quirks(0)));
    see(lines);
  }

  Lines source() {
    return source;
  }

  private boolean isComment(int line) {
    return lines.get(line).cell(0).startsWith("#");
  }

  /**
   * The layout that the lines so far show.
   *
   * @param notes collects notes for the user about the file
   * @throws DataFormatException if many lines are too wide, or the decimal mark is ambiguous
   */
  TableLayout layout(Notes notes) {
    guessed.ifPresent(
        text ->
            notes.warnItem(
                "guessed-encoding",
                "These files are not UTF-8, so they are read as "
                    + text.charset().name().replace("windows", "Windows")
                    + ": %s. To change that, set 'encoding:' in data.yaml.",
                file.toString()));
    if (tooWide > 0) {
      checkFewAreTooWide(notes);
    }
    hasSubheader = false;
    units = Arrays.stream(evidence).map(CellMarks::unit).toList();
    marks = Arrays.stream(evidence).map(CellMarks::withoutUnit).toArray(CellMarks[]::new);
    notation = options.notation().or(source::notation).orElseGet(this::findNotation);
    boolean isNamed = options.header().orElseGet(() -> !isData());
    int named = isNamed && hasMoreNames(top + 1, notes) ? top + 1 : top;
    List<String> names = isNamed ? names(named) : namesAbove();
    if (isNamed && !repeated.isEmpty()) {

      notes.addItem(
          "Skipped lines that repeat the header: %s.",
          format("%,d from %s:%d on", repeated.size(), file, repeated.getFirst()));
    }
    int start = isNamed || names.isEmpty() ? named : top - 1;
    int separator = FileSample.SEPARATOR.matcher(lines.getFirst().cell(0)).matches() ? 1 : 0;
    if (start > separator) {
      notes.warnItem(
          "skipped-preamble",
          "Skipped the lines above the table, which starts at %s.",
          file + ":" + lines.get(start).number());
    }
    if (names.isEmpty()) {
      names = IntStream.rangeClosed(1, width).mapToObj(i -> "column " + i).toList();
      notes.warn(
          "no-header",
          "%s:%d looks like data, so the columns are called 'column 1' to 'column %d'. If that line"
              + " is the header, add 'header: true' to %s.",
          file,
          lines.get(top).number(),
          width,
          TableOptions.FILE);
    }
    List<String> unique = TableLayout.unique(names, notes);
    for (int c = 0; c < marks.length; c++) {
      if (marks[c].isMixed(notation)) {
        notes.warnItem(
            "mixed-percentages",
            "Only some numbers have a percent sign, and it is ignored: %s.",
            unique.get(c));
      }
    }
    Optional<Long> classLine =
        lines.stream().filter(LayoutFinder::hasClasses).map(Line::number).findFirst();
    int skipped = isNamed ? named + 1 : top;

    FileFormat found =
        new FileFormat(
            source.encoding(),
            source.separator(),
            notation,
            isNamed ? named : -1,
            hasSubheader ? skipped + 1 : skipped,
            unique,
            units,
            quirks);
    long subheader = hasSubheader ? lines.get(top + 1).number() : -1;
    Predicate<Line> isNoRow =
        line ->
            line.number() == subheader || (line.hasCellsOf(first) ? isNamed : line.width() > width);
    return new TableLayout(found, unique, units, skipped, isNoRow, classLine);
  }

  private static boolean hasClasses(Line line) {
    List<String> cells = line.cells().stream().skip(1).filter(cell -> !cell.isBlank()).toList();
    return different(cells) > 1 && 4 * different(cells) <= cells.size();
  }

  /**
   * Looks at the next lines, except those of the sample.
   *
   * @throws DataFormatException if one has a quotation mark that is not closed
   */
  void see(List<Line> block) {
    Line[] unseen = block.stream().filter(line -> line.number() > lastSeen).toArray(Line[]::new);
    for (Line line : unseen) {
      seeWhole(line);
    }
    for (int c = 0; c < width; c++) {
      seeColumn(unseen, c);
    }
  }

  private void seeWhole(Line line) {
    lastSeen = line.number();
    rows++;
    checkQuotes(line);
    Set<FileFormat.Quirk> found = line.quirks(line.width() == 0 ? 0 : firstWidth);
    if (!found.isEmpty()) {
      quirks.addAll(found);
    }
    if (line.hasCellsOf(first)) {
      repeated.add(line.number());
    } else if (line.width() > width && tooWide++ == 0) {
      firstTooWide = line;
    }
  }

  private void seeColumn(Line[] block, int c) {
    for (Line line : block) {
      CellText text = line.text(c);
      if (!missingValues.contain(text, Float.NaN) && !MissingValues.isNoNumber(text)) {
        evidence[c].add(text, line.number());
        isRepeated[c] = isRepeated[c] || (text.is(firstCells[c]) && !line.hasCellsOf(first));
      }
    }
  }

  /** Refuses an unclosed quotation mark in a text file. */
  private void checkQuotes(Line line) {
    if (line.size() < width
        && source.notation().isEmpty()
        && line.cells().stream().anyMatch(cell -> cell.indexOf('\n') >= 0)) {
      throw new DataFormatException(
          "%s:%d: a quotation mark is not closed, so the cell continues on the next lines.",
          file, line.number());
    }
  }

  private void checkFewAreTooWide(Notes notes) {
    String problem =
        format(
            "%s:%d has %d cells, but there are %d columns.",
            file, firstTooWide.number(), firstTooWide.width(), width);
    if (tooWide > MAX_TOO_WIDE * rows) {
      throw new DataFormatException(
          "%s Put quotes around cells that contain the separator.", problem);
    }
    notes.warn("malformed-rows", "Skipped %,d of %,d rows. %s", tooWide, rows, problem);
  }

  /**
   * What a line has in the columns of numbers.
   *
   * @param words cells that are neither numbers nor missing values
   */
  private record Cells(List<Float> numbers, int words) {}

  private Cells cells(int line) {
    List<Float> numbers = new ArrayList<>();
    int words = 0;
    for (int c = 0; c < marks.length; c++) {
      CellText text = lines.get(line).text(c);
      float number = notation.number(text.without(units.get(c)));
      if (marks[c].isNumber(notation) && !missingValues.contain(text, number)) {
        if (!Float.isNaN(number)) {
          numbers.add(number);
        } else if (!MissingValues.isNoNumber(text)) {
          words++;
        }
      }
    }
    return new Cells(numbers, words);
  }

  /**
   * Whether the first line holds data: it has numbers in columns of numbers, or words that occur
   * again below. Consecutive numbers and years count as column names.
   */
  private boolean isData() {
    Cells cells = cells(top);
    boolean hasRepeated =
        IntStream.range(0, marks.length)
            .anyMatch(c -> isRepeated[c] && !marks[c].isNumber(notation));
    return cells.numbers.isEmpty()
        ? cells.words == 0 && hasRepeated
        : cells.words < cells.numbers.size() && (hasRepeated || !areNames(cells.numbers));
  }

  private static boolean areNames(List<Float> numbers) {
    boolean count =
        IntStream.range(1, numbers.size()).allMatch(i -> numbers.get(i) == numbers.get(i - 1) + 1);
    boolean areYears =
        numbers.stream().allMatch(year -> year % 1 == 0 && year >= 1900 && year < 2100);
    return numbers.size() > 1 && (count || areYears);
  }

  /**
   * Whether the second line is the real header, because it has more distinct names. Another line of
   * text there, such as units, is skipped.
   */
  private boolean hasMoreNames(int below, Notes notes) {
    if (lines.size() - top < MIN_LINES) {
      return false;
    }
    Line line = lines.get(below);
    Cells cells = cells(below);
    long filled = line.cells().stream().filter(cell -> !cell.isBlank()).count();
    if (!cells.numbers.isEmpty() || cells.words == 0 || cells.words == 1 && filled > 1) {
      return false;
    }
    if (line.size() >= width && different(names(below)) > different(names(top))) {
      return true;
    }

    hasSubheader = true;
    notes.warnItem(
        "skipped-subheader",
        "Skipped a line below the header that seems to hold units or further names: %s.",
        file + ":" + line.number());
    return false;
  }

  private static long different(List<String> names) {
    return names.stream().filter(name -> !name.isEmpty()).distinct().count();
  }

  private Notation findNotation() {
    ToLongFunction<Notation> proofs = n -> sum(column -> column.proofs(n));
    ToLongFunction<Notation> hints = n -> sum(column -> column.hints(n));
    for (ToLongFunction<Notation> votes : List.of(proofs, hints)) {
      long point = votes.applyAsLong(Notation.POINT);
      long comma = votes.applyAsLong(Notation.COMMA);
      if (point != comma) {
        return point > comma ? Notation.POINT : Notation.COMMA;
      }
    }
    // A table with commas between its cells rarely has them as decimal marks.
    for (int c = 0; c < marks.length && !source.separator().equals(","); c++) {
      if (marks[c].doubt().isPresent()) {
        throw new DataFormatException(question(c, marks[c].doubt().get()));
      }
    }
    return Notation.POINT;
  }

  private long sum(ToLongFunction<CellMarks> votes) {
    return Arrays.stream(marks).mapToLong(votes).sum();
  }

  private String question(int column, CellMarks.Doubt doubt) {
    return format(
        "%s:%d: %s is %s. Is that %s or %s? Write 'decimal: \".\"' or 'decimal: \",\"' in %s.",
        file,
        doubt.line(),
        lines.get(top).cell(column),
        doubt.text(),
        Notation.plain(Notation.POINT.number(doubt.text())),
        Notation.plain(Notation.COMMA.number(doubt.text())),
        options.fileFor(file));
  }

  private List<String> names(int line) {
    return TableLayout.titles(lines.get(line), width);
  }

  /** The names in a comment above a first line of data. */
  private List<String> namesAbove() {
    if (top == 0 || !isComment(top - 1)) {
      return List.of();
    }
    List<String> above = new ArrayList<>(names(top - 1));
    above.set(0, above.getFirst().replaceFirst("^#+\\s*", ""));
    return above.size() == width ? above : List.of();
  }
}
