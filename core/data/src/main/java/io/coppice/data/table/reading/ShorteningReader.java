package io.coppice.data.table.reading;

import java.io.IOException;
import java.io.Reader;

/** Leaves some characters of another reader out. */
abstract class ShorteningReader extends Reader {

  private final Reader in;

  ShorteningReader(Reader in) {
    this.in = in;
  }

  /** Moves the characters that stay to the start of a range, and returns their number. */
  abstract int shorten(char[] text, int offset, int count);

  @Override
  public final int read(char[] target, int offset, int length) throws IOException {
    int kept = 0;
    while (kept == 0) {
      int count = in.read(target, offset, length);
      if (count <= 0) {
        return count;
      }
      kept = shorten(target, offset, count);
    }
    return kept;
  }

  @Override
  public final void close() throws IOException {
    in.close();
  }
}
