package io.coppice.data.table.reading;

import java.io.IOException;
import java.io.Reader;

/**
 * Collapses each run of spaces and tabs into one space, so that a CSV parser can read aligned
 * columns.
 */
final class SingleBlanks extends Reader {

  private final Reader in;

  private char last = '\n';

  SingleBlanks(Reader in) {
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
        char c = target[i] == '\t' ? ' ' : target[i];
        if (c != ' ' || (last != ' ' && last != '\n' && last != '\r')) {
          target[offset + kept++] = c;
          last = c;
        }
      }
    }
    return kept;
  }
}
