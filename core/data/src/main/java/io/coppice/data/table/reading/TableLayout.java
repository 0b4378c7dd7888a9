package io.coppice.data.table.reading;

import static io.coppice.common.Preconditions.format;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.MissingValues;
import io.coppice.data.Notation;
import io.coppice.data.Notes;
import io.coppice.data.table.CellMarks;
import io.coppice.data.table.FileFormat;
import io.coppice.data.table.TableOptions;
import io.coppice.data.table.reading.Lines.Line;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Where a file has its header and data rows, and how it writes numbers. This is detected from the
 * whole file, unless options override it.
 *
 * @param header names of the columns; empty for those without a name
 * @param units the unit that follows each column's numbers, such as "cm"; empty for most
 * @param skipped the number of lines before the first data row
 * @param rows an upper bound for the number of rows
 * @param noRows the line numbers of later lines that are not data
 * @param classLine a line with few different cells, like the labels of a transposed table
 */
record TableLayout(
    Lines lines,
    FileFormat fileFormat,
    List<String> header,
    List<String> units,
    long skipped,
    long rows,
    Set<Long> noRows,
    Optional<Long> classLine) {

  /** A first line for Excel: {@code sep=;}. */
  private static final Pattern SEPARATOR = Pattern.compile("(?i)sep=.?");

  /** The comma comes after others, because it may be a decimal mark. */
  private static final List<Character> SEPARATORS = List.of('\t', ';', '|', ',', TextFile.BLANK);

  /** A separator that never occurs, to read whole lines. */
  private static final char NONE = '\u0001';

  private static final int SAMPLE = 1000;

  /** A wide table has a sample of fewer lines, because a thousand would fill the memory. */
  private static final int SAMPLE_BYTES = 16_000_000;

  private static final long CELL_BYTES = 48;

  private static final int MIN_LINES = 5;

  /** Share of the lines that must have the same number of cells. */
  private static final double REGULAR = 0.9;

  /**
   * If more than this share of the rows is wider than the header, the detected layout must be
   * wrong.
   */
  private static final double MAX_TOO_WIDE = 0.05;

  /**
   * The lines at the beginning of a file.
   *
   * @param width the usual number of cells in a line
   * @param share the fraction of the lines that have this width
   */
  private record Sample(Lines source, List<Line> lines, int width, double share) {

    /** Whether a separator cuts the lines regularly, and not in the middle of quoted texts. */
    boolean isRegular() {
      long torn =
          lines.stream()
              .filter(line -> line.cells().stream().anyMatch(CsvRecords::hasOddQuotes))
              .count();
      return width > 1 && share >= REGULAR && torn <= (1 - REGULAR) * lines.size();
    }

    static Sample of(Lines source) throws IOException {
      List<Line> lines = new ArrayList<>();
      try (Stream<Line> all = source.read()) {
        long size = 0;
        Iterator<Line> rest = all.iterator();
        while (lines.size() < SAMPLE && size < SAMPLE_BYTES && rest.hasNext()) {
          lines.add(rest.next());
          size += lines.getLast().cells().stream().mapToLong(c -> CELL_BYTES + c.length()).sum();
        }
      }
      Map<Integer, Integer> counts = new TreeMap<>(Comparator.reverseOrder());
      lines.forEach(line -> counts.merge(line.cells().size(), 1, Integer::sum));
      int most = counts.keySet().stream().max(Comparator.comparing(counts::get)).orElse(0);
      int count = counts.getOrDefault(most, 0);
      int width =
          lines.stream()
              .filter(line -> line.cells().size() == most)
              .mapToInt(Line::width)
              .max()
              .orElse(0);
      // Some tools leave out the separators of empty cells at the end.
      int first = lines.isEmpty() ? 0 : lines.getFirst().width();
      if (first > width && counts.get(first) != null && counts.get(first) > 2) {
        width = first;
      }
      return new Sample(source, lines, width, count / (double) Math.max(1, lines.size()));
    }
  }

  /**
   * Finds the layout of a text file.
   *
   * @param notes collects notes for the user about the file
   * @throws DataFormatException if it is empty, or its decimal mark is ambiguous
   */
  static TableLayout of(TextFile file, TableOptions options, Notes notes) throws IOException {
    if (file.isGuessed()) {
      notes.warnItem(
          "guessed-encoding",
          "These files are not UTF-8, so they are read as "
              + file.charset().name().replace("windows", "Windows")
              + ": %s. To change that, set 'encoding:' in data.yaml.",
          file.path().toString());
    }
    return new Finder(sample(file, options), options, notes).find();
  }

  /** The number in a cell; NaN if it is not a number. */
  float number(int column, String text) {
    return fileFormat.notation().number(CellMarks.withoutUnit(text, units.get(column)));
  }

  /** Finds the layout of a file that is already split into cells, such as Excel or JSON. */
  static TableLayout of(Lines lines, TableOptions options, Notes notes) throws IOException {
    return new Finder(Sample.of(lines), options, notes).find();
  }

  /** Tells columns of the same name apart. */
  static List<String> unique(List<String> names, Notes notes) {
    Set<String> used = new HashSet<>();
    Map<String, Integer> repeats = new HashMap<>();
    List<String> unique = new ArrayList<>();
    for (String name : names) {
      String free = name;
      while (!free.isEmpty() && !used.add(free)) {
        free = name + " (" + (1 + repeats.merge(name, 1, Integer::sum)) + ")";
      }
      if (!free.equals(name)) {
        notes.warnItem(
            "duplicate-columns",
            "Some columns have the same name as another one, and were renamed: %s.",
            free);
      }
      unique.add(free);
    }
    return unique;
  }

  static List<String> titles(Line header, int width) {
    return header.cells().stream()
        .map(name -> Notation.composed(name).replaceAll("\\s+", " ").strip())
        .limit(width)
        .toList();
  }

  private static Sample sample(TextFile file, TableOptions options) throws IOException {
    if (options.separator().isPresent()) {
      return Sample.of(file.lines(options.separator().get().charAt(0)));
    }
    Sample whole = Sample.of(file.lines(NONE));
    if (!whole.lines().isEmpty()) {
      String first = whole.lines().getFirst().cells().getFirst();
      if (first.length() > 4 && SEPARATOR.matcher(first).lookingAt()) {
        return Sample.of(file.lines(first.charAt(4)));
      }
    }
    List<Sample> samples = new ArrayList<>();
    for (char separator : SEPARATORS) {
      Sample sample = Sample.of(file.lines(separator));
      if (sample.isRegular()) {
        return sample;
      }
      samples.add(sample);
    }
    return samples.stream()
        .filter(sample -> sample.width() > 1)
        .max(Comparator.comparing(Sample::share))
        .orElse(whole);
  }

  /** Reads the whole file once, to detect the header and the decimal mark. */
  private static final class Finder {

    private final Lines source;
    private final Path file;

    /** The first lines of the file. */
    private final List<Line> lines;

    /** Number of columns. */
    private final int width;

    private final TableOptions options;
    private final Notes notes;
    private final MissingValues missingValues;

    /** The first line that is as wide as the table: the names of the columns, or data. */
    private final int top;

    private final CellMarks[] marks;
    private final boolean[] isRepeated;
    private final Set<Long> noRows = new HashSet<>();
    private final Set<FileFormat.Quirk> quirks = EnumSet.noneOf(FileFormat.Quirk.class);
    private int rows;
    private boolean hasSubheader;
    private List<String> units;
    private Notation notation;

    Finder(Sample sample, TableOptions options, Notes notes) {
      this.source = sample.source();
      this.file = source.file();
      this.lines = sample.lines();
      this.width = sample.width();
      this.options = options;
      this.notes = notes;
      this.missingValues = MissingValues.with(options.gaps());
      if (lines.isEmpty()) {
        throw new DataFormatException("%s is empty; its first line must name the columns.", file);
      }
      this.top =
          IntStream.range(0, lines.size())
              .filter(i -> lines.get(i).width() >= width && !isComment(i))
              .findFirst()
              .orElse(0);
      this.marks = Stream.generate(CellMarks::new).limit(width).toArray(CellMarks[]::new);
      this.isRepeated = new boolean[width];
    }

    private boolean isComment(int line) {
      return lines.get(line).cell(0).startsWith("#");
    }

    TableLayout find() throws IOException {
      List<Long> repeated = readAll();
      units = Arrays.stream(marks).map(CellMarks::unit).toList();
      Arrays.setAll(marks, c -> marks[c].withoutUnit());
      notation = options.notation().or(source::notation).orElseGet(this::findNotation);
      boolean isNamed = options.header().orElseGet(() -> !isData());
      int named = isNamed && hasMoreNames(top + 1) ? top + 1 : top;
      List<String> names = isNamed ? names(named) : namesAbove();
      if (isNamed && !repeated.isEmpty()) {
        noRows.addAll(repeated);
        notes.addItem(
            "Skipped lines that repeat the header: %s.",
            format("%,d from %s:%d on", repeated.size(), file, repeated.getFirst()));
      }
      int start = isNamed || names.isEmpty() ? named : top - 1;
      int separator = SEPARATOR.matcher(lines.getFirst().cell(0)).matches() ? 1 : 0;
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
      List<String> unique = unique(names, notes);
      for (int c = 0; c < marks.length; c++) {
        if (marks[c].isMixed(notation)) {
          notes.warnItem(
              "mixed-percentages",
              "Only some numbers have a percent sign, and it is ignored: %s.",
              unique.get(c));
        }
      }
      Optional<Long> classLine =
          lines.stream().filter(Finder::hasClasses).map(Line::number).findFirst();
      int skipped = isNamed ? named + 1 : top;
      lines.stream()
          .limit(top + 1L)
          .forEach(line -> quirks.addAll(FileFormat.Quirk.of(line.cells(), 0)));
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
      return new TableLayout(source, found, unique, units, skipped, rows + 1L, noRows, classLine);
    }

    private static boolean hasClasses(Line line) {
      List<String> cells = line.cells().stream().skip(1).filter(cell -> !cell.isBlank()).toList();
      return different(cells) > 1 && 4 * different(cells) <= cells.size();
    }

    /** Looks at all cells, and returns the lines that repeat the first one. */
    private List<Long> readAll() throws IOException {
      Line first = lines.get(top);
      List<Long> repeated = new ArrayList<>(); // headers of concatenated files
      Line tooWide = null;
      try (Stream<Line> whole = source.read()) {
        for (Iterator<Line> rest = whole.skip(top + 1L).iterator(); rest.hasNext(); rows++) {
          Line line = rest.next();
          checkQuotes(line);
          quirks.addAll(FileFormat.Quirk.of(line.cells(), line.width() == 0 ? 0 : first.width()));
          boolean isSame = line.cells().equals(first.cells());
          if (isSame) {
            repeated.add(line.number());
          } else if (line.width() > width) {
            tooWide = tooWide == null ? line : tooWide;
            noRows.add(line.number());
          }
          int cells = Math.min(line.cells().size(), width);
          for (int c = 0; c < cells; c++) {
            String text = line.cell(c);
            if (!missingValues.contain(text, Float.NaN) && !MissingValues.isNoNumber(text)) {
              marks[c].add(text, line.number());
              isRepeated[c] = isRepeated[c] || !isSame && text.equals(first.cell(c));
            }
          }
        }
      }
      if (tooWide != null) {
        checkFewAreTooWide(tooWide);
      }
      return repeated;
    }

    /** Refuses an unclosed quotation mark in a text file. */
    private void checkQuotes(Line line) {
      if (line.cells().size() < width
          && source.notation().isEmpty()
          && line.cells().stream().anyMatch(cell -> cell.indexOf('\n') >= 0)) {
        throw new DataFormatException(
            "%s:%d: a quotation mark is not closed, so the cell continues on the next lines.",
            file, line.number());
      }
    }

    private void checkFewAreTooWide(Line first) {
      String problem =
          format(
              "%s:%d has %d cells, but there are %d columns.",
              file, first.number(), first.width(), width);
      if (noRows.size() > MAX_TOO_WIDE * rows) {
        throw new DataFormatException(
            "%s Put quotes around cells that contain the separator.", problem);
      }
      notes.warn("malformed-rows", "Skipped %,d of %,d rows. %s", noRows.size(), rows, problem);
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
        String text = lines.get(line).cell(c);
        float number = notation.number(CellMarks.withoutUnit(text, units.get(c)));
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
          IntStream.range(1, numbers.size())
              .allMatch(i -> numbers.get(i) == numbers.get(i - 1) + 1);
      boolean areYears =
          numbers.stream().allMatch(year -> year % 1 == 0 && year >= 1900 && year < 2100);
      return numbers.size() > 1 && (count || areYears);
    }

    /**
     * Whether the second line is the real header, because it has more distinct names. Another line
     * of text there, such as units, is skipped.
     */
    private boolean hasMoreNames(int below) {
      if (lines.size() - top < MIN_LINES) {
        return false;
      }
      Line line = lines.get(below);
      Cells cells = cells(below);
      long filled = line.cells().stream().filter(cell -> !cell.isBlank()).count();
      if (!cells.numbers.isEmpty() || cells.words == 0 || cells.words == 1 && filled > 1) {
        return false;
      }
      if (line.cells().size() >= width && different(names(below)) > different(names(top))) {
        return true;
      }
      noRows.add(line.number());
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
      return titles(lines.get(line), width);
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
}
