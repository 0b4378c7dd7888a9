package io.coppice.data.table.reading;

import static io.coppice.common.Preconditions.format;

import de.siegmar.fastcsv.reader.CsvParseException;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.WorkStep;
import io.coppice.data.CellText;
import io.coppice.data.DataFiles;
import io.coppice.data.Dataset;
import io.coppice.data.Notation;
import io.coppice.data.Notes;
import io.coppice.data.table.AgreedSchema;
import io.coppice.data.table.ChangeLog;
import io.coppice.data.table.FileFormat;
import io.coppice.data.table.Table;
import io.coppice.data.table.TableBuilder;
import io.coppice.data.table.TableOptions;
import io.coppice.data.table.TablePreparation;
import io.coppice.data.table.encoding.EncodableSamples;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.Charset;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Reads tables from text, Excel, JSON, Avro and {@linkplain ParquetReader Parquet}. {@link
 * LayoutFinder} finds out how a file is written.
 */
/*
 * Any line can change a file's layout, but usually the first thousand show it. So the rows are
 * added by that guess while the finder looks on. Only if it then disagrees, all files are read again.
 */
public final class TableReader {

  private static final String JSON = "(?i).*\\.(json|jsonl|ndjson)(\\.gz)?";
  private static final String AVRO = "(?i).*\\.avro";

  /** Spark moves a column into the names of folders, such as {@code ward=east}. */
  private static final Pattern FOLDER_KEY = Pattern.compile("(?<![\\w.-])([\\w.-]++)=[^/]*");

  /**
   * Partition keys of Kafka's sink connectors. They were never columns, so they need no warning.
   */
  private static final String USUAL_KEYS = "partition|topic|year|month|day|hour|minute|date|dt";

  private static final int BLOCK_LINES = 2000;
  private static final int BLOCK_CHARS = 500_000;

  private final TableBuilder table;

  /** The finders that have seen a whole file, in this pass or the one before. */
  private final Map<Path, LayoutFinder> finders;

  /** Whether all guesses have held. After a wrong one, this pass only detects layouts. */
  private boolean isRight = true;

  private TableReader(TableBuilder table, Map<Path, LayoutFinder> finders) {
    this.table = table;
    this.finders = finders;
  }

  /**
   * Reads files as one table.
   *
   * @throws DataFormatException naming file, row and column of the mistake
   */
  public static Table read(List<Path> files, TableOptions options, boolean mayNameImages) {
    Map<Path, LayoutFinder> finders = new HashMap<>();
    Supplier<Optional<Table>> pass =
        () -> new TableReader(new TableBuilder(options, mayNameImages), finders).read(files);
    Table table = pass.get().or(pass).orElseThrow();
    files.stream()
        .map(file -> Objects.toString(options.relative(file).getParent(), ""))
        .flatMap(folders -> FOLDER_KEY.matcher(folders).results())
        .map(folder -> folder.group(1))
        .distinct()
        .filter(key -> !key.matches(USUAL_KEYS) && table.any(key).isEmpty())
        .forEach(
            key ->
                table
                    .notes()
                    .warnItem(
                        "folder-keys-ignored",
                        "Folder names are not read as columns, and the files themselves lack %s.",
                        key));
    return table;
  }

  /** Reads all files once; empty if a layout was guessed wrongly. */
  private Optional<Table> read(List<Path> files) {
    List<String> fields = fields(files);
    for (Path file : files) {
      boolean isParquet = file.toString().matches("(?i).*\\.parquet");
      if (!isParquet && !file.toString().matches(AVRO)) {
        read(file, fields);
      } else if (isRight && isParquet) {
        ParquetReader.read(file, table);
      } else if (isRight) {
        AvroRows.read(file, fields, table);
      }
    }
    return isRight ? Optional.of(table.build()) : Optional.empty();
  }

  /**
   * Prepares a table, and returns its samples: rows, windows or images.
   *
   * @throws DataFormatException if there are none, or the owner's options do not fit
   */
  public static Dataset samples(Table table) {
    TablePreparation.apply(table);
    return table.images().isEmpty() ? EncodableSamples.of(table) : ImageTable.read(table);
  }

  /**
   * The union of the fields of all JSON and Avro files, because producers omit nulls, and schemas
   * evolve.
   */
  private List<String> fields(List<Path> files) {
    TableOptions options = table.options();
    Notes notes = table.notes();
    List<Set<String>> byFile = new ArrayList<>();
    for (Path file : files) {
      try {
        DataFiles.checkUnpacked(file);
        Runnable onTombstone = () -> ChangeLog.checkTombstone(file, options);
        if (file.toString().matches(AVRO)) {
          byFile.add(AvroRows.columns(file, onTombstone));
        } else if (file.toString().matches(JSON)) {
          byFile.add(JsonRows.keysIn(file, files.size() == 1, onTombstone, table));
        }
      } catch (IOException e) {
        throw DataFormatException.unreadable(file.toString(), e);
      } catch (RuntimeException e) { // iterators wrap the parser's errors
        throw !(e instanceof DataFormatException) && e.getCause() instanceof IOException cause
            ? DataFormatException.unreadable(file.toString(), cause)
            : e;
      }
    }
    byFile.removeIf(Set::isEmpty);
    List<String> all = byFile.stream().flatMap(Set::stream).distinct().toList();
    files.forEach(file -> TableLimits.checkWidth(file, all.size()));
    all.stream()
        .filter(name -> !byFile.stream().allMatch(titles -> titles.contains(name)))
        .forEach(
            name ->
                notes.warnItem(
                    "files-lack-columns",
                    "Some files lack these columns, so their values are treated as missing: %s.",
                    name));
    return all;
  }

  private void read(Path file, List<String> fields) {
    try {
      Optional<Lines> cells =
          file.toString().matches(JSON)
              ? Optional.of(new JsonRows(file, fields, table.options().agreed().isPresent()))
              : ExcelSheet.isOne(file)
                  ? Optional.of(ExcelSheet.first(file, table))
                  : Optional.empty();
      if (finders.containsKey(file)) {
        LayoutFinder known = finders.get(file);
        readBy(known.layout(table.notes()), cells.orElse(known.source()));
      } else if (!readAsAgreed(file, cells)) {
        readDetecting(finder(file, cells));
      }
    } catch (CsvParseException e) {
      throw refusal(file, e);
    } catch (UncheckedIOException e) {
      throw DataFormatException.unreadable(file.toString(), e.getCause());
    } catch (IOException e) {
      throw DataFormatException.unreadable(file.toString(), e);
    }
  }

  /**
   * Reads a file in the format that was stored when the data's owner consented, if there is one.
   */
  private boolean readAsAgreed(Path file, Optional<Lines> cells) throws IOException {
    List<FileFormat> agreed =
        stored(file).stream()
            .filter(
                format -> format.hasText() == cells.isEmpty() && format.agreesWith(table.options()))
            .toList();
    for (FileFormat format : agreed) {
      AgreedLayout known = new AgreedLayout(format);
      Lines lines = cells.orElseGet(() -> known.lines(file));
      Optional<TableLayout> layout = known.layout(lines, table);
      if (layout.isPresent()) {
        readBy(layout.get(), lines);
        return true;
      }
    }
    if (!agreed.isEmpty()) {
      throw AgreedSchema.misfit(file, "it has another header, separator or encoding");
    }
    return false;
  }

  private List<FileFormat> stored(Path file) {
    return table.options().agreed().map(schema -> schema.formatsFor(file)).orElse(List.of());
  }

  private LayoutFinder finder(Path file, Optional<Lines> cells) throws IOException {
    TableOptions options = table.options();
    if (cells.isPresent()) {
      return new LayoutFinder(FileSample.of(cells.get()), Optional.empty(), options);
    }
    Optional<Charset> guessed =
        stored(file).stream()
            .filter(format -> format.hasText() && !format.encoding().startsWith("UTF"))
            .map(format -> Charset.forName(format.encoding()))
            .findFirst();
    TextFile text = TextFile.open(file, options.encoding().map(Charset::forName), guessed);
    return new LayoutFinder(FileSample.of(text, options), Optional.of(text), options);
  }

  private void readBy(TableLayout layout, Lines lines) throws IOException {
    if (isRight) {
      begin(lines.file(), layout);
      end(lines.file(), layout, addRows(lines, Optional.of(layout), _ -> {}));
    }
  }

  private void readDetecting(LayoutFinder finder) throws IOException {
    Path file = finder.source().file();
    Optional<TableLayout> guess = isRight ? beginByGuess(finder) : Optional.empty();
    List<Long> empty = addRows(finder.source(), guess, finder::see);
    TableLayout layout = finder.layout(table.notes());
    finders.put(file, finder);
    isRight = guess.filter(layout::readsLike).isPresent();
    if (isRight) {
      end(file, layout, empty);
    }
  }

  /** Empty if the first lines are ambiguous or do not fit. Later ones may settle that. */
  private Optional<TableLayout> beginByGuess(LayoutFinder finder) {
    try {
      TableLayout guess = finder.layout(new Notes());
      begin(finder.source().file(), guess);
      return Optional.of(guess);
    } catch (DataFormatException _) {
      return Optional.empty();
    }
  }

  private void begin(Path file, TableLayout layout) {
    table.begin(file, file + ":", layout.header());
  }

  /**
   * Shows all lines to an observer, and adds them to the table if there is a layout. Returns the
   * numbers of the empty rows.
   */
  private List<Long> addRows(
      Lines source, Optional<TableLayout> layout, Consumer<List<Line>> observer)
      throws IOException {
    long count = source.count();
    layout.ifPresent(_ -> table.expect(count));
    List<Long> empty = new ArrayList<>();
    long above = layout.map(TableLayout::skipped).orElse(Long.MAX_VALUE);
    try (WorkStep step = new WorkStep("reading " + source.file().getFileName(), count);
        Stream<Line> lines = source.read()) {
      Iterator<Line> rest = lines.iterator();
      while (rest.hasNext()) {
        List<Line> block = nextBlock(rest);
        observer.accept(block);
        if (above < block.size()) {
          addBlock(block.subList((int) Math.max(0, above), block.size()), layout.get(), empty);
        }
        above -= block.size();
        block.forEach(_ -> step.advance());
      }
    }
    return empty;
  }

  /** Lines are handled in blocks, column by column, so that a column's words stay in the cache. */
  private static List<Line> nextBlock(Iterator<Line> rest) {
    List<Line> block = new ArrayList<>();
    for (long chars = 0; chars < BLOCK_CHARS && block.size() < BLOCK_LINES && rest.hasNext(); ) {
      block.add(rest.next());
      chars += block.getLast().length();
    }
    return block;
  }

  private void end(Path file, TableLayout layout, List<Long> empty) {
    table.end();
    table.noteFormat(file, layout.fileFormat());
    layout.classLine().ifPresent(line -> table.noteClassLine(file + ":" + line));
    if (!empty.isEmpty()) {
      table
          .notes()
          .addItem(
              "Skipped empty rows: %s.",
              format("%,d from %s:%d on", empty.size(), file, empty.getFirst()));
    }
  }

  /** Turns a failure of the CSV parser into an error for the user, with the line number. */
  private static DataFormatException refusal(Path file, CsvParseException e) {
    String line = e.getMessage().replaceFirst("(?s).*?(?:line (\\d+).*|$)", "$1");
    return switch (e.getCause()) {
      case DataFormatException own -> own;
      case OutOfMemoryError memory -> DataFormatException.tooLarge(file.toString(), memory);
      case null, default ->
          new DataFormatException(
              e, "%s:%s has %s", file, line.isEmpty() ? "1" : line, TableLimits.UNCLOSED);
    };
  }

  private void addBlock(List<Line> block, TableLayout layout, List<Long> empty) {
    List<Line> rows = new ArrayList<>();
    for (Line line : block) {
      if (line.width() == 0) {
        empty.add(line.number());
      }
      if (layout.isNoRow().test(line) || line.width() == 0) {
        table.leaveOut();
      } else if (!table.skipsDeleted(line::cell)) {
        rows.add(line);
        table.addLine(line.number());
        if (line.size() < layout.header().size()
            && layout.fileFormat().hasText() // other formats leave out empty cells
            && table.options().mapping().isForNewRows()) {
          table.noteShortRow();
        }
      }
    }
    for (int c = 0; c < layout.header().size(); c++) {
      addCells(rows, c, layout);
    }
  }

  private void addCells(List<Line> rows, int column, TableLayout layout) {
    Notation notation = layout.fileFormat().notation();
    String unit = layout.units().get(column);
    for (Line row : rows) {
      CellText text = row.text(column);
      table.add(column, text, notation.number(text.without(unit)));
    }
  }
}
