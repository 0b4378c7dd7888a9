package io.coppice.data.table.reading;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import io.coppice.data.DataSpec;
import io.coppice.data.Notes;
import io.coppice.data.table.TableBuilder;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.dhatim.fastexcel.reader.Cell;
import org.dhatim.fastexcel.reader.ReadableWorkbook;
import org.dhatim.fastexcel.reader.ReadingOptions;
import org.dhatim.fastexcel.reader.Row;
import org.dhatim.fastexcel.reader.Sheet;

/** A sheet of an Excel file. */
record ExcelSheet(Path file, String name, ExcelCells texts) implements Lines {

  private static final int MAX_COLUMNS = 16_384;

  private static final byte[] ZIP = {'P', 'K', 3, 4};

  /** Whether a file is from Excel, whatever its name is. */
  static boolean isOne(Path file) throws IOException {
    try (InputStream in = DataFiles.open(file)) {
      return Arrays.equals(in.readNBytes(ZIP.length), ZIP);
    }
  }

  /** The first sheet with a table. */
  static ExcelSheet first(Path file, TableBuilder table) throws IOException {
    PackedLimits.checkExcel(file);
    Notes notes = table.notes();
    try (ReadableWorkbook book = open(file)) {
      List<Sheet> sheets = book.getSheets().toList();
      String first =
          sheets.stream()
              .filter(ExcelSheet::hasTable)
              .findFirst()
              .map(Sheet::getName)
              .orElseThrow(() -> new DataFormatException(file + " has no sheet with a table."));
      List<String> others =
          sheets.stream().map(Sheet::getName).filter(name -> !name.equals(first)).toList();
      if (!others.isEmpty()) {
        notes.warn(
            "skipped-sheets",
            "%s: Only the sheet '%s' is read, not %s.",
            file,
            first,
            DataSpec.listed(others));
      }
      return new ExcelSheet(file, first, new ExcelCells(file, table.corrections()));
    }
  }

  static DataFormatException tooWide(String place) {
    return new DataFormatException(
        "%s has more columns than Excel allows, %,d.", place, MAX_COLUMNS);
  }

  private static ReadableWorkbook open(Path file) throws IOException {
    return new ReadableWorkbook(file.toFile(), new ReadingOptions(true, false));
  }

  private static boolean hasTable(Sheet sheet) {
    try (Stream<Row> rows = sheet.openStream()) {
      return rows.filter(row -> row.getPhysicalCellCount() > 1).limit(2).count() == 2;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public Stream<Line> read() throws IOException {
    ReadableWorkbook book = open(file);
    return book.findSheet(name)
        .orElseThrow()
        .openStream()
        .map(this::line)
        .filter(line -> line.width() > 0)
        .onClose(() -> Lines.close(book));
  }

  private Line line(Row row) {
    if (row.getCellCount() > MAX_COLUMNS) {
      throw tooWide(file + ":" + row.getRowNum());
    }
    Stream<Optional<Cell>> cells =
        IntStream.range(0, row.getCellCount()).mapToObj(row::getOptionalCell);
    return Line.of(row.getRowNum(), cells.map(cell -> cell.map(texts::text).orElse("")).toList());
  }
}
