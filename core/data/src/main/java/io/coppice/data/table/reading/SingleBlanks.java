package io.coppice.data.table.reading;

import java.io.Reader;

/**
 * Collapses each run of spaces and tabs into one space, so that a CSV parser can read aligned
 * columns.
 */
final class SingleBlanks extends ShorteningReader {

  private char last = '\n';

  SingleBlanks(Reader in) {
    super(in);
  }

  @Override
  int shorten(char[] text, int offset, int count) {
    int kept = 0;
    for (int i = offset; i < offset + count; i++) {
      char c = text[i] == '\t' ? ' ' : text[i];
      if (c != ' ' || (last != ' ' && last != '\n' && last != '\r')) {
        text[offset + kept++] = c;
        last = c;
      }
    }
    return kept;
  }
}
