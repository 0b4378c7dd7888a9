package io.coppice.data.table.reading;

import java.io.Reader;

/**
 * Cuts each line off just past the limit for a row. So a line of any length fits into memory, and
 * is still seen to be too long.
 */
final class CutLines extends ShorteningReader {

  private long column;

  CutLines(Reader in) {
    super(in);
  }

  @Override
  int shorten(char[] text, int offset, int count) {
    int kept = 0;
    for (int i = offset; i < offset + count; i++) {
      column = text[i] == '\n' || text[i] == '\r' ? 0 : column + 1;
      if (column <= TableLimits.MAX_ROW_CHARS + 1) {
        text[offset + kept++] = text[i];
      }
    }
    return kept;
  }
}
