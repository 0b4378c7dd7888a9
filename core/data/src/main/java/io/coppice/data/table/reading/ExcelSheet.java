package io.coppice.data.table.reading;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import io.coppice.data.DataSpec;
import io.coppice.data.Notation;
import io.coppice.data.Notes;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.math.BigDecimal;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.CRC32;
import java.util.zip.CheckedInputStream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.dhatim.fastexcel.reader.Cell;
import org.dhatim.fastexcel.reader.ReadableWorkbook;
import org.dhatim.fastexcel.reader.ReadingOptions;
import org.dhatim.fastexcel.reader.Row;
import org.dhatim.fastexcel.reader.Sheet;

/** A sheet of an Excel file. */
record ExcelSheet(Path file, String name) implements Lines {

  private static final int MAX_COLUMNS = 16_384;
  private static final double MAX_BYTES = 4e9;

  private static final byte[] ZIP = {'P', 'K', 3, 4};

  /**
   * Matches date formats. Excel stores dates as plain numbers, so only the cell's format reveals
   * them.
   */
  private static final Pattern DATE = Pattern.compile("[ydh]|YY|DD|HH");

  /** Whether a file is from Excel, whatever its name is. */
  static boolean isOne(Path file) throws IOException {
    try (InputStream in = DataFiles.open(file)) {
      return Arrays.equals(in.readNBytes(ZIP.length), ZIP);
    }
  }

  /** The first sheet with a table. */
  static ExcelSheet first(Path file, Notes notes) throws IOException {
    checkSums(file);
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
      return new ExcelSheet(file, first);
    }
  }

  private static void checkSums(Path file) throws IOException {
    try (ZipFile zip = new ZipFile(file.toFile())) {
      if (zip.stream().mapToDouble(ZipEntry::getSize).sum() > MAX_BYTES) {
        throw new DataFormatException("%s unpacks to more than 4 GB; save it as CSV.", file);
      }
      for (ZipEntry entry : Collections.list(zip.entries())) {
        try (CheckedInputStream in =
            new CheckedInputStream(zip.getInputStream(entry), new CRC32())) {
          in.skipNBytes(entry.getSize());
          DataFiles.checkSum(in, entry);
        }
      }
    }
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
      throw new DataFormatException(
          "%s:%d has more columns than Excel allows, %d.", file, row.getRowNum(), MAX_COLUMNS);
    }
    Stream<Optional<Cell>> cells =
        IntStream.range(0, row.getCellCount()).mapToObj(row::getOptionalCell);
    return new Line(
        row.getRowNum(), cells.map(cell -> cell.map(ExcelSheet::text).orElse("")).toList());
  }

  private static String text(Cell cell) {
    return switch (cell.getType()) {
      case EMPTY, ERROR -> "";
      case BOOLEAN -> cell.asBoolean() ? "True" : "False";
      case NUMBER -> isDate(cell) ? cell.asDate().toString() : plain(cell.asNumber());
      case STRING, FORMULA ->
          cell.getValue() instanceof BigDecimal number ? plain(number) : cell.getText();
    };
  }

  /** Formats a number as a double, because a crafted exponent could expand to a billion digits. */
  private static String plain(BigDecimal number) {
    double value = number.doubleValue();
    return Double.isInfinite(value) ? String.valueOf(value) : Notation.plain(value);
  }

  private static boolean isDate(Cell cell) {
    String format = cell.getDataFormatString();
    return format != null && DATE.matcher(format.replaceAll("\"[^\"]*\"|\\[[^\\]]*]", "")).find();
  }
}
