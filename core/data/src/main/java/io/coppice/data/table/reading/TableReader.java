package io.coppice.data.table.reading;

import static io.coppice.common.Preconditions.format;

import de.siegmar.fastcsv.reader.CsvParseException;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import io.coppice.data.Dataset;
import io.coppice.data.Notes;
import io.coppice.data.table.AgreedSchema;
import io.coppice.data.table.ChangeLog;
import io.coppice.data.table.FileFormat;
import io.coppice.data.table.Table;
import io.coppice.data.table.TableOptions;
import io.coppice.data.table.encoding.EncodableSamples;
import io.coppice.data.table.reading.Lines.Line;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.Charset;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Reads tables from text, Excel, JSON, Avro and {@linkplain ParquetReader Parquet}. {@link
 * TableLayout} finds out how a file is written.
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

  private TableReader() {}

  /**
   * Reads files as one table.
   *
   * @throws DataFormatException naming file, row and column of the mistake
   */
  public static Table read(List<Path> files, TableOptions options, boolean mayNameImages) {
    Table table = new Table(options, mayNameImages);
    List<String> fields = fields(files, table);
    for (Path file : files) {
      if (file.toString().matches("(?i).*\\.parquet")) {
        ParquetReader.read(file, table);
      } else if (file.toString().matches(AVRO)) {
        AvroRows.read(file, fields, table);
      } else {
        read(file, fields, table);
      }
    }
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

  /**
   * Finishes a table, and returns its samples: rows, windows or images.
   *
   * @throws DataFormatException if there are none, or the owner's options do not fit
   */
  public static Dataset samples(Table table) {
    table.finish();
    return table.images().isEmpty() ? EncodableSamples.of(table) : ImageTable.read(table);
  }

  /**
   * The union of the fields of all JSON and Avro files, because producers omit nulls, and schemas
   * evolve.
   */
  private static List<String> fields(List<Path> files, Table table) {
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

  private static void read(Path file, List<String> fields, Table table) {
    try {
      TableLayout layout = layout(file, fields, table);
      table.formats().put(file.getFileName().toString(), layout.fileFormat());
      table.begin(file, file + ":", layout.header());
      table.expect(layout.rows());
      layout.classLine().ifPresent(line -> table.classLines().add(file + ":" + line));
      List<Long> empty = new ArrayList<>();
      try (Stream<Line> lines = layout.lines().read()) {
        lines.skip(layout.skipped()).forEach(line -> row(line, layout, table, empty));
      }
      if (!empty.isEmpty()) {
        table
            .notes()
            .addItem(
                "Skipped empty rows: %s.",
                format("%,d from %s:%d on", empty.size(), file, empty.getFirst()));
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
   * The layout stored when the data's owner consented to training, or else a newly detected one.
   */
  private static TableLayout layout(Path file, List<String> fields, Table table)
      throws IOException {
    TableOptions options = table.options();
    Optional<Lines> cells =
        file.toString().matches(JSON)
            ? Optional.of(new JsonRows(file, fields, options.agreed().isPresent()))
            : ExcelSheet.isOne(file)
                ? Optional.of(ExcelSheet.first(file, table))
                : Optional.empty();
    List<FileFormat> stored =
        options.agreed().map(schema -> schema.formatsFor(file)).orElse(List.of());
    List<FileFormat> agreed =
        stored.stream()
            .filter(format -> format.hasText() == cells.isEmpty() && format.agreesWith(options))
            .toList();
    for (FileFormat format : agreed) {
      AgreedLayout known = new AgreedLayout(format);
      Optional<TableLayout> layout = known.layout(cells.orElseGet(() -> known.lines(file)), table);
      if (layout.isPresent()) {
        return layout.get();
      }
    }
    if (!agreed.isEmpty()) {
      throw AgreedSchema.misfit(file, "it has another header, separator or encoding");
    }
    Optional<Charset> guessed =
        stored.stream()
            .filter(format -> format.hasText() && !format.encoding().startsWith("UTF"))
            .map(format -> Charset.forName(format.encoding()))
            .findFirst();
    return cells.isPresent()
        ? TableLayout.of(cells.get(), options, table.notes())
        : TableLayout.of(
            TextFile.open(file, options.encoding().map(Charset::forName), guessed),
            options,
            table.notes());
  }

  /** Turns a failure of the CSV parser into an error for the user, with the line number. */
  private static DataFormatException refusal(Path file, CsvParseException e) {
    String line = e.getMessage().replaceFirst("(?s).*?(?:line (\\d+).*|$)", "$1");
    return switch (e.getCause()) {
      case DataFormatException own -> own;
      case OutOfMemoryError memory -> DataFormatException.tooLarge(file.toString(), memory);
      case null, default ->
          new DataFormatException(
              e,
              "%s:%s has %s",
              file,
              line.isEmpty() ? "1" : line,
              e.getMessage().endsWith(" fields")
                  ? TableLimits.TOO_WIDE + "."
                  : TableLimits.TOO_LONG + "; is a quotation mark not closed?");
    };
  }

  private static void row(Line line, TableLayout layout, Table table, List<Long> empty) {
    if (line.width() == 0) {
      empty.add(line.number());
    }
    if (line.width() == 0 || layout.noRows().contains(line.number())) {
      table.leaveOut();
      return;
    }
    if (table.skipsDeleted(line::cell)) {
      return;
    }
    for (int c = 0; c < layout.header().size(); c++) {
      String text = line.cell(c);
      table.add(c, text, layout.number(c, text));
    }
    table.endRow(line.number());
    if (table.mapping().isForNewRows()
        && layout.lines().notation().isEmpty() // other formats leave out empty cells
        && line.cells().size() < layout.header().size()) {
      table.shortLines().add(table.line(table.rows() - 1));
    }
  }
}
