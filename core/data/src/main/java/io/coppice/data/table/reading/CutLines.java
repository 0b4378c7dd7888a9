package io.coppice.data.table.reading;

import java.io.IOException;
import java.io.Reader;

/**
 * Cuts each line off just past the limit for a row. So a line of any length fits into memory, and
 * is still seen to be too long.
 */
final class CutLines extends Reader {

  private final Reader in;

  private long column;

  CutLines(Reader in) {
    this.in = in;
  }

  @Override
  public void close() throws IOException {
    in.close();
  }

  @Override
  public int read(char[] target, int offset, int length) throws IOException {
    int kept = 0;
    while (kept == 0) {
      int count = in.read(target, offset, length);
      if (count <= 0) {
        return count;
      }
      for (int i = offset; i < offset + count; i++) {
        column = target[i] == '\n' || target[i] == '\r' ? 0 : column + 1;
        if (column <= TableLimits.MAX_ROW_CHARS + 1) {
          target[offset + kept++] = target[i];
        }
      }
    }
    return kept;
  }
}
