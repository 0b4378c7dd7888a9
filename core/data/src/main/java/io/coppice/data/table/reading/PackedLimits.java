package io.coppice.data.table.reading;

import dev.hardwood.metadata.ColumnChunk;
import dev.hardwood.metadata.ColumnMetaData;
import dev.hardwood.metadata.LogicalType;
import dev.hardwood.metadata.PhysicalType;
import dev.hardwood.metadata.RowGroup;
import dev.hardwood.reader.ParquetFileReader;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.HeapGuard;
import io.coppice.data.DataFiles;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.zip.CRC32;
import java.util.zip.CheckedInputStream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;

/**
 * The limits of Excel and Parquet files. They are checked before a library unpacks a file, because
 * a few bytes of it could fill the heap.
 */
final class PackedLimits {

  private static final int MAX_CELL_BYTES = 1_000_000;
  static final int MAX_PARQUET_COLUMNS = TableLimits.MAX_COLUMNS;

  /** Real spreadsheets unpack to about ten times their size. */
  private static final int MAX_TIMES = 100;

  /** Up to this size, a file may be packed however well. */
  private static final int MAX_SAFE_BYTES = 10_000_000;

  /** A text is in memory as the library's bytes, as a string, and while one becomes the other. */
  private static final int COPIES = 3;

  /** The bytes of {@code r="} after a blank, with which a cell's address begins. */
  private static final int ADDRESS = 0x20723d22;

  /** The bit that each of four letters has, unlike digits and quotation marks. */
  private static final int LETTERS = 0x40404040;

  private PackedLimits() {}

  /** Also verifies the checksums, because it reads every byte anyway. */
  static void checkExcel(Path file) throws IOException {
    try (ZipFile zip = new ZipFile(file.toFile())) {
      long unpacked = 0;
      for (ZipEntry entry : Collections.list(zip.entries())) {
        try (CheckedInputStream in =
            new CheckedInputStream(zip.getInputStream(entry), new CRC32())) {
          boolean isParsed = entry.getName().matches("(?i)xl/(worksheets/)?[^/]*\\.xml");
          long bytes = scan(file, in, isParsed, unpacked);
          DataFiles.checkSum(in, entry);
          unpacked += bytes;
          if (entry.getName().matches("(?i).*sharedStrings\\.xml")) {
            HeapGuard.check(file.toString(), bytes); // the library keeps them all
          }
        }
      }
    }
  }

  /** Returns the size of a part. It counts the bytes, because the archive may claim fewer. */
  private static long scan(Path file, InputStream in, boolean isParsed, long before)
      throws IOException {
    long size = Files.size(file);
    byte[] buffer = new byte[1 << 16];
    long bytes = 0;
    long sinceTag = 0;
    long latest = 0;
    for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
      for (int i = 0; isParsed && i < count; i++) {
        sinceTag = buffer[i] == '<' ? 0 : sinceTag + 1;
        latest = (latest << Byte.SIZE) | (buffer[i] & 0xff);
        // The library would fill a row up to a cell such as <c r="ZZZZZZ1">.
        if (sinceTag == "c r=\"ZZZZ".length()
            && (latest >>> Integer.SIZE) == ADDRESS
            && (latest & LETTERS) == LETTERS) {
          throw ExcelSheet.tooWide(file.toString());
        }
      }
      checkCell(file, sinceTag);
      bytes += count;
      checkUnpacked(file, size, before + bytes);
    }
    return bytes;
  }

  /**
   * Checks what a file's footer says.
   *
   * @param ignored the lists that become no columns
   */
  static void checkParquet(Path file, ParquetFileReader reader, List<String> ignored)
      throws IOException {
    long size = Files.size(file);
    long rows = reader.getFileMetaData().numRows();
    int columns = reader.getFileSchema().getRootNode().children().size();
    checkColumns(file, columns);
    double values = 0;
    long texts = 0;
    long largest = 0;
    for (RowGroup group : reader.getFileMetaData().rowGroups()) {
      List<ColumnChunk> chunks = group.columns();
      for (int c = 0; c < chunks.size(); c++) {
        ColumnMetaData chunk = chunks.get(c).metaData();
        values += ignored.contains(chunk.pathInSchema().topLevelName()) ? 0 : chunk.numValues();
        // Numbers do not count, because sparse ones pack far better than any text.
        long bytes = chunk.type() == PhysicalType.BYTE_ARRAY ? chunk.totalUncompressedSize() : 0;
        texts += bytes;
        largest = Math.max(largest, bytes);
        if (reader.getFileSchema().getColumn(c).logicalType() instanceof LogicalType.StringType) {
          checkCell(file, bytes / Math.max(1, chunk.numValues()));
        }
      }
    }
    checkColumns(file, (long) (values / Math.max(1, rows)));
    checkUnpacked(file, size, texts);
    DataFiles.checkSize(
        file.toString(), Float.BYTES * Math.max(values, (double) Math.max(1, columns) * rows));
    if (largest > MAX_SAFE_BYTES) {
      HeapGuard.check(file.toString(), COPIES * largest);
    }
  }

  static void checkColumns(Path file, long columns) {
    if (columns > MAX_PARQUET_COLUMNS) {
      throw new DataFormatException(
          "%s has more than %,d columns, counting each position of a list; leave some out.",
          file, MAX_PARQUET_COLUMNS);
    }
  }

  static void checkCell(Path file, long bytes) {
    if (bytes > MAX_CELL_BYTES) {
      throw new DataFormatException(
          "%s has a cell of more than %d MB; shorten it, or remove its column.",
          file, MAX_CELL_BYTES / 1_000_000);
    }
  }

  private static void checkUnpacked(Path file, long size, long bytes) {
    if (bytes > Math.max(MAX_SAFE_BYTES, MAX_TIMES * size)) {
      throw new DataFormatException(
          "%s unpacks to more than %d times its size; save it as CSV if you trust it.",
          file, MAX_TIMES);
    }
  }
}
