package io.coppice.engine;

import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;

/**
 * Measures the CPU time of the calling thread, because other processes disturb it much less than
 * wall time. A loop that runs on several {@link Cores} counts as the mean CPU time of its threads.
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
