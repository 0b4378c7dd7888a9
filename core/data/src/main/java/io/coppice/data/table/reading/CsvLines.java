package io.coppice.data.table.reading;

import de.siegmar.fastcsv.reader.AbstractBaseCsvCallbackHandler;
import io.coppice.common.user.DataFormatException;
import java.util.Arrays;

/** Makes a {@link Line} of each record of one CSV parser, within the {@link TableLimits}. */
public final class CsvLines extends AbstractBaseCsvCallbackHandler<Line> {

  private final String source;
  private char[] chars = new char[256];
  private int[] ends = new int[32];
  private int length;

  /**
   * @param source the file, for messages
   */
  public CsvLines(String source) {
    this.source = source;
  }

  @Override
  protected void handleBegin(long line) {
    length = 0;
  }

  @Override
  protected void handleField(int field, char[] buffer, int offset, int count, boolean isQuoted) {
    if (field >= TableLimits.MAX_COLUMNS || length - field + count > TableLimits.MAX_ROW_CHARS) {
      throw new DataFormatException(
          "%s:%s has %s",
          source,
          getStartingLineNumber(),
          field >= TableLimits.MAX_COLUMNS ? TableLimits.TOO_WIDE + "." : TableLimits.UNCLOSED);
    }
    chars = length + count < chars.length ? chars : Arrays.copyOf(chars, 2 * (length + count));
    ends = field < ends.length ? ends : Arrays.copyOf(ends, 2 * field);
    System.arraycopy(buffer, offset, chars, length, count);
    ends[field] = length + count;
    chars[length + count] = ' ';
    length += count + 1;
  }

  @Override
  protected void handleEmpty() {
    handleField(0, chars, 0, 0, false);
  }

  @Override
  protected Line buildRecord() {
    return new Line(
        getStartingLineNumber(),
        Arrays.copyOf(chars, length),
        Arrays.copyOf(ends, getFieldCount()));
  }
}
