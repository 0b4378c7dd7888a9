package io.coppice.service;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Collects garbage whenever the heap has clearly grown. By itself, the serial collector lets old
 * garbage pile up until the heap has its greatest size.
 */
public final class HeapGuard {

  /** A process that allocates less between two looks is idle, and is looked at less often. */
  private static final long IDLE_BYTES = 100_000;

  private HeapGuard() {}

  /** Whether Coppice's launcher has started this process, and not a user's own program. */
  public static boolean ownsProcess() {
    return System.getProperty("coppice.launcher") != null;
  }

  /**
   * Watches the heap until the process ends.
   *
   * @param megabytes the least growth that forces a collection
   */
  public static void start(long megabytes) {
    keepNear(Runtime.getRuntime().totalMemory(), megabytes << 20, 0);
  }

  private static void keepNear(long bytes, long minGrowth, long freeBefore) {
    Runtime java = Runtime.getRuntime();
    boolean hasGrown = java.totalMemory() > bytes + Math.max(bytes / 10, minGrowth);
    if (hasGrown) {
      java.gc();
    }
    // The mark sinks slowly. Otherwise each round would climb to its peak in many collections.
    long next = hasGrown ? Math.max(java.totalMemory(), bytes - bytes / 20) : bytes;
    long free = java.freeMemory();
    boolean isIdle = Math.abs(free - freeBefore) < IDLE_BYTES;
    CompletableFuture.delayedExecutor(isIdle ? 1000 : 250, TimeUnit.MILLISECONDS)
        .execute(() -> keepNear(next, minGrowth, free));
  }
}
