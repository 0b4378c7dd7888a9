package io.coppice.data;

import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.HeapGuard;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;

/**
 * Stops a parser at a limit, or before it fills the heap. A parser's memory grows with the bytes
 * that it reads, so this works without knowing the parser.
 */
public final class GuardedInput extends FilterInputStream {

  /** No parser makes more than about 20 MB of so many bytes. */
  private static final int STEP = 1 << 18;

  private final String where;
  private long count;
  private long nextCheck = 4 * STEP;
  private long end = Long.MAX_VALUE;
  private String refusal = "";
  private boolean isCopied;

  /**
   * @param where names the file in error messages
   */
  public GuardedInput(InputStream in, String where) {
    super(in);
    this.where = where;
  }

  /**
   * Allows only so many further bytes, in place of any earlier limit.
   *
   * @param problem the rest of a sentence that starts with the file's name
   */
  public GuardedInput limit(long further, String problem) {
    end = count + further;
    refusal = problem;
    return this;
  }

  @Override
  public int read() throws IOException {
    int next = in.read();
    add(next < 0 ? 0 : 1);
    return next;
  }

  @Override
  public int read(byte[] target, int offset, int length) throws IOException {
    int found = in.read(target, offset, length);
    add(Math.max(0, found));
    return found;
  }

  @Override
  public byte[] readAllBytes() throws IOException {
    isCopied = true; // the pieces are copied into one array at the end
    return super.readAllBytes();
  }

  private void add(int bytes) {
    count += bytes;
    if (count > end) {
      throw new DataFormatException("%s %s", where, refusal);
    }
    if (count >= nextCheck) {
      nextCheck = count + STEP;
      HeapGuard.check(where, isCopied ? count : 0);
    }
  }
}
