package io.coppice.engine;

import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;

/**
 * The processor time of the calling thread. Other processes on the machine do not disturb it much,
 * which they do with wall time.
 */
public final class CpuClock {

  private static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();
  private static final boolean COUNTED =
      THREADS.isCurrentThreadCpuTimeSupported() && THREADS.isThreadCpuTimeEnabled();

  private CpuClock() {}

  /**
   * Nanoseconds from an arbitrary start. Wall time if the machine does not count a thread's own
   * time.
   */
  public static long nanos() {
    return COUNTED ? THREADS.getCurrentThreadCpuTime() : System.nanoTime();
  }
}
