package io.coppice.service;

import java.lang.ref.Cleaner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * Collects garbage whenever the heap has clearly grown. By itself, the serial collector lets old
 * garbage pile up until the heap has its greatest size.
 */
public final class HeapGuard {

  private static final Cleaner COLLECTIONS = Cleaner.create();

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
    keepNear(Runtime.getRuntime().totalMemory(), megabytes << 20);
  }

  private static void keepNear(long bytes, long minGrowth) {
    Runtime java = Runtime.getRuntime();
    boolean hasGrown = java.totalMemory() > bytes + Math.max(bytes / 10, minGrowth);
    if (hasGrown) {
      java.gc();
    }
    // The mark sinks slowly. Otherwise each round would climb to its peak in many collections.
    long next = hasGrown ? Math.max(java.totalMemory(), bytes - bytes / 20) : bytes;
    // The heap grows only at a collection, which this garbage reveals. So an idle process sleeps.
    Executor soon = CompletableFuture.delayedExecutor(250, TimeUnit.MILLISECONDS);
    COLLECTIONS.register(new Object(), () -> soon.execute(() -> keepNear(next, minGrowth)));
  }
}
