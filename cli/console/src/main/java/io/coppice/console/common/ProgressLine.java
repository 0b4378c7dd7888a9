package io.coppice.console.common;

import io.coppice.common.Figures;
import io.coppice.common.user.WorkStep;
import java.util.Locale;

/**
 * Shows the progress of a long computation in one line of a terminal. Without a terminal it shows
 * nothing.
 */
public final class ProgressLine implements AutoCloseable, WorkStep.Display {

  /** Shorter computations need no progress line. */
  private static final long PATIENCE_NANOS = 1_000_000_000L;

  private static final long INTERVAL_NANOS = 200_000_000L;
  private static final int BAR_WIDTH = 30;

  private final PlainWriter terminal;
  private final String what;
  private final boolean isTerminal;
  private final long started = System.nanoTime();
  private long due = started + PATIENCE_NANOS;
  private int width;

  /**
   * @param terminal takes the line
   * @param what the task, such as {@code export}
   */
  public ProgressLine(PlainWriter terminal, String what) {
    this.terminal = terminal;
    this.what = what;
    this.isTerminal = terminal.isOnTerminal();
  }

  /**
   * Shows a fraction.
   *
   * @param fraction in [0, 1]
   */
  @Override
  public void show(double fraction) {
    if (!isTerminal || System.nanoTime() < due) {
      return;
    }
    String line = line(fraction);
    terminal.redraw(line + " ".repeat(Math.max(0, width - line.length())));
    width = line.length();
    due = System.nanoTime() + INTERVAL_NANOS;
  }

  private String line(double fraction) {
    int full = (int) (BAR_WIDTH * fraction);
    double seconds = (System.nanoTime() - started) / 1e9;
    return String.format(
        Locale.ROOT,
        "%s %s%s %3.0f %%%s",
        what,
        "█".repeat(full),
        "·".repeat(BAR_WIDTH - full),
        100 * fraction,
        fraction > 0 ? "   " + Figures.clock(seconds * (1 - fraction) / fraction) + " left" : "");
  }

  /**
   * Wipes the line, so that something else can be printed. The next {@link #show} draws it again.
   */
  public void wipe() {
    if (width > 0) {
      terminal.redraw(" ".repeat(width));
      width = 0;
      due = 0;
    }
  }

  /** Prints a line that stays, with or without a terminal. */
  public void println(String line) {
    wipe();
    terminal.println(line);
  }

  @Override
  public void close() {
    wipe();
  }
}
