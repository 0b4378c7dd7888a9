package io.coppice.console.common;

import io.coppice.run.user.PlainText;
import java.io.PrintWriter;
import org.jline.utils.AttributedString;

/**
 * The output of every command. Records, files and names are written by strangers, so nothing in
 * them may control the terminal: their control characters appear as text.
 */
public final class PlainWriter extends PrintWriter {

  public PlainWriter(PrintWriter out) {
    super(out, true);
  }

  /** Prints a line, on a terminal in its colours. */
  public void println(AttributedString line) {
    String text = PlainText.line(line.toString());
    if (text.contentEquals(line) && System.console() != null && System.console().isTerminal()) {
      text = line.toAnsi();
    }
    super.write(text, 0, text.length());
    println();
  }

  /** Replaces the line that the cursor is in, and returns to its start. */
  public void redraw(String line) {
    String text = "\r" + PlainText.line(line) + "\r";
    super.write(text, 0, text.length());
    flush();
  }

  @Override
  public void write(int character) {
    write(Character.toString(character));
  }

  @Override
  public void write(char[] text, int offset, int length) {
    write(new String(text, offset, length));
  }

  @Override
  public void write(String text, int offset, int length) {
    String plain = PlainText.lines(text.substring(offset, offset + length));
    super.write(plain, 0, plain.length());
  }
}
