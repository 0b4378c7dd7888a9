package io.coppice.learning.data.table;

import de.siegmar.fastcsv.reader.CsvParseException;
import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.Notes;
import io.coppice.learning.data.table.Lines.Line;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.Charset;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * Reads tables from text, Excel, JSON and {@linkplain ParquetReader Parquet}. {@link TableLayout}
 * finds out how a file is written.
 */
public final class TableReader {

  private TableReader() {}

  /**
   * Reads files as one table.
   *
   * @throws DataFormatException naming file, row and column of the mistake
   */
  public static Table read(List<Path> files, TableOptions options, boolean mayNameImages) {
    Table table = new Table(options, mayNameImages);
    for (Path file : files) {
      if (file.toString().matches("(?i).*\\.parquet")) {
        ParquetReader.read(file, options, table);
      } else {
        read(file, options, table);
      }
    }
    return table;
  }

  private static void read(Path file, TableOptions options, Table table) {
    try {
      TableLayout layout = layout(file, options, table.notes());
      table.begin(file, file + ":", layout.header());
      layout.classLine().ifPresent(line -> table.classLines().add(file + ":" + line));
      List<Long> empty = new ArrayList<>();
      try (Stream<Line> lines = layout.lines().read()) {
        lines.skip(layout.skipped()).forEach(line -> row(line, layout, table, empty));
      }
      if (!empty.isEmpty()) {
        table
            .notes()
            .add("Left out: empty rows (%,d, first %s:%d).", empty.size(), file, empty.getFirst());
      }

    } catch (CsvParseException e) {
      throw refusal(file, e);
    } catch (UncheckedIOException e) {
      throw DataFormatException.unreadable(file.toString(), e.getCause());
    } catch (IOException e) {
      throw DataFormatException.unreadable(file.toString(), e);
    }
  }

  private static TableLayout layout(Path file, TableOptions options, Notes notes)
      throws IOException {
    if (file.toString().matches("(?i).*\\.(json|jsonl|ndjson)(\\.gz)?")) {
      return TableLayout.of(JsonRows.open(file), options, notes);
    }
    return ExcelSheet.isOne(file)
        ? TableLayout.of(ExcelSheet.first(file, notes), options, notes)
        : TableLayout.of(
            TextFile.open(file, options.encoding().map(Charset::forName)), options, notes);
  }

  /** The parser wraps every failure, and says in which line its row starts. */
  private static DataFormatException refusal(Path file, CsvParseException e) {
    String line = e.getMessage().replaceFirst("(?s).*?(?:line (\\d+).*|$)", "$1");
    return switch (e.getCause()) {
      case DataFormatException own -> own;
      case OutOfMemoryError memory -> DataFormatException.tooLarge(file.toString(), memory);
      case null, default ->
          new DataFormatException(
              e,
              "%s:%s has too many cells, or one that is too long; is a quotation mark not closed?",
              file,
              line.isEmpty() ? "1" : line);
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
    for (int c = 0; c < layout.header().size(); c++) {
      String text = line.cell(c);
      table.add(c, text, layout.number(c, text));
    }
    table.endRow(line.number());
  }
}
