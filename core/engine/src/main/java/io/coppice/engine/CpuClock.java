package io.coppice.engine;

import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;

/**
 * The processor time of the calling thread. Other processes on the machine do not disturb it much,
 * which they do with wall time. A loop on several {@link Cores} counts as the mean of their times.
 */
public final class CpuClock {

  private static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();
  private static final boolean COUNTED =
      THREADS.isCurrentThreadCpuTimeSupported() && THREADS.isThreadCpuTimeEnabled();

  private static final ThreadLocal<Long> ADJUSTMENT = ThreadLocal.withInitial(() -> 0L);

  private CpuClock() {}

  /**
   * Nanoseconds from an arbitrary start. Wall time if the machine does not count a thread's own
   * time.
   */
  public static long nanos() {
    return COUNTED ? THREADS.getCurrentThreadCpuTime() + ADJUSTMENT.get() : System.nanoTime();
  }

  /** Moves the calling thread's clock forward or back. */
  static void adjust(long nanos) {
    ADJUSTMENT.set(ADJUSTMENT.get() + nanos);
  }
}
