package io.coppice.console.common;

import io.coppice.common.Diagnostic;
import io.coppice.common.PlainText;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.Set;
import org.jline.utils.AttributedString;

/**
 * The output of every command. Records, files and names are written by strangers, so nothing in
 * them may control the terminal: their control characters appear as text, except in {@link
 * #forData}.
 *
 * <p>A {@link Diagnostic} that is a warning stands out on a terminal.
 */
public final class PlainWriter extends PrintWriter {

  public static final Path STANDARD_OUTPUT = Path.of("/dev/stdout");
  public static final Path STANDARD_ERROR = Path.of("/dev/stderr");

  /** The bits of a file's mode that give its type, and their value for a terminal. */
  private static final int TYPE = 0xf000;

  private static final int CHARACTER_DEVICE = 0x2000;

  /** Bold and red. The partners' archive has no library for terminals. */
  private static final String WARNING = "\033[1;31m%s\033[0m";

  private static final String SUCCESS = "\033[1;32m%s\033[0m";

  /** Replaces the cursor's line. Wrapping is off meanwhile, because a wrapped line would stay. */
  private static final String STATUS = "\r\033[K\033[?7l%s\033[?7h\r";

  private final Set<Diagnostic> held = new LinkedHashSet<>();
  private final PrintWriter raw;
  private final Path stream;
  private boolean isHolding;

  /** What {@link #status} has drawn; empty once other output has replaced it. */
  private String status = "";

  public PlainWriter(PrintWriter out) {
    this(out, STANDARD_OUTPUT);
  }

  /**
   * @param stream names the stream behind {@code out}
   */
  public PlainWriter(PrintWriter out, Path stream) {
    super(out, true);
    this.raw = out;
    this.stream = stream;
  }

  /** The writer for CSV, JSON or YAML. A file or a pipe gets each character as it is. */
  public PrintWriter forData() {
    return isRedirected() ? raw : this;
  }

  /** {@link #isTerminal} cannot tell, because it is false whenever the input is redirected. */
  private boolean isRedirected() {
    try {
      return ((int) Files.getAttribute(stream, "unix:mode") & TYPE) != CHARACTER_DEVICE;
    } catch (IOException | UnsupportedOperationException _) {
      return false;
    }
  }

  /** Whether this writer may use colours, and redraw lines. */
  boolean isOnTerminal() {
    return isTerminal() && !isRedirected();
  }

  /** Keeps warnings back until {@link #printWarnings}, so that each comes once, and last. */
  public synchronized void holdWarnings() {
    isHolding = true;
  }

  /** Prints the warnings that were kept back. Later ones are printed at once. */
  public synchronized void printWarnings() {
    isHolding = false;
    if (!held.isEmpty()) {
      println();
    }
    held.forEach(this::println);
    held.clear();
  }

  @Override
  public synchronized void println(Object line) {
    if (!(line instanceof Diagnostic warning && warning.isWarning())) {
      println(String.valueOf(line));
    } else if (isHolding) {
      held.add(warning);
    } else {
      String text = PlainText.lines(warning.toString());
      printRaw(isOnTerminal() ? WARNING.formatted(text) : text);
    }
  }

  @Override
  public PrintWriter format(String format, Object... values) {
    write(format.formatted(values));
    flush();
    return this;
  }

  /** Prints a line, on a terminal in its colours. */
  public void println(AttributedString line) {
    String text = PlainText.line(line.toString());
    if (text.contentEquals(line) && isOnTerminal()) {
      text = line.toAnsi();
    }
    printRaw(text);
  }

  /** Prints the result of a check as one line, on a terminal in green or red. */
  public void printVerdict(boolean isGood, String verdict) {
    String text = PlainText.line(verdict);
    printRaw(isOnTerminal() ? (isGood ? SUCCESS : WARNING).formatted(text) : text);
  }

  public static boolean isTerminal() {
    return System.console() != null && System.console().isTerminal();
  }

  private void printRaw(String line) {
    writeRaw(line + System.lineSeparator());
    flush();
  }

  private void writeRaw(String text) {
    synchronized (lock) {
      status("");
      super.write(text, 0, text.length());
    }
  }

  /** Shows a line on a terminal until the next output, from whichever thread, replaces it. */
  public void status(String line) {
    synchronized (lock) {
      if (!line.equals(status)) {
        status = line;
        String text = STATUS.formatted(PlainText.line(line));
        super.write(text, 0, text.length());
        flush();
      }
    }
  }

  @Override
  public void println() {
    printRaw("");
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
    writeRaw(PlainText.lines(text.substring(offset, offset + length)));
  }
}
