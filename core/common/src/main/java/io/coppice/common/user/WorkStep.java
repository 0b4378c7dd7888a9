package io.coppice.common.user;

import java.util.function.Function;

/**
 * A long piece of work, such as reading a table, whose progress a terminal may show. Only steps
 * that begin in a watched thread are shown, because background work must not disturb a question.
 */
public final class WorkStep implements AutoCloseable {

  /** Shows one step, until it is closed. */
  public interface Display {
    /** Takes the share of the work that is done, from 0 to 1. */
    void show(double fraction);

    void close();
  }

  private static final ThreadLocal<Function<String, Display>> DISPLAYS = new ThreadLocal<>();

  /** Null if nobody watches. */
  private final Display display;

  private final long total;
  private long done;

  /**
   * Begins a step.
   *
   * @param what such as {@code reading visits.csv}
   * @param total how often {@link #advance} is expected to be called
   */
  public WorkStep(String what, long total) {
    this.display = DISPLAYS.get() == null ? null : DISPLAYS.get().apply(what);
    this.total = total;
  }

  /** Shows the steps that this thread begins from now on, each on a new display. */
  public static void watch(Function<String, Display> displays) {
    DISPLAYS.set(displays);
  }

  /** Counts one more unit as done. Any thread may call it. */
  public void advance() {
    if (display != null) {
      synchronized (this) {
        display.show(Math.min(1, (double) ++done / total));
      }
    }
  }

  @Override
  public synchronized void close() {
    if (display != null) {
      display.close();
    }
  }
}
