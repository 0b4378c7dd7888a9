package io.coppice.data.table.reading;

import static io.coppice.common.Preconditions.format;

import io.coppice.common.user.DataFormatException;
import java.nio.file.Path;

/** The limits of a table in CSV, JSON or Avro. */
public final class TableLimits {

  /** Tables of all human genes have about 60,000. */
  static final int MAX_COLUMNS = 100_000;

  static final int MAX_ROW_CHARS = 5_000_000;

  /** This and the next complete the sentence "The row has ...". */
  static final String TOO_WIDE = format("more than the limit of %,d columns", MAX_COLUMNS);

  static final String TOO_LONG = format("more than the limit of %,d characters", MAX_ROW_CHARS);

  static final String UNCLOSED = TOO_LONG + "; is a quotation mark not closed?";

  private TableLimits() {}

  static void checkWidth(Path file, int columns) {
    if (columns > MAX_COLUMNS) {
      throw new DataFormatException("%s has %s.", file, TOO_WIDE);
    }
  }
}
