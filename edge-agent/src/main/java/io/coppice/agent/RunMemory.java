package io.coppice.agent;

import io.coppice.protocol.RefusedException;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.RunCosts;
import io.coppice.schemas.AbsenceReason;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Counts the heap that a device's open runs need. A run that does not fit is refused before the
 * agent joins. Otherwise it would end the process in some later round, and with it all other runs.
 */
public final class RunMemory {

  private static final long MB = 1 << 20;

  /**
   * The least growth of the heap that forces a garbage collection. With less, a small heap would be
   * fully collected in every round.
   */
  private static final long MIN_GROWTH = 12 * MB;

  private final LongSupplier freeHeap;

  /** Megabytes by run id. */
  private final Map<String, Long> open = new HashMap<>();

  private final Map<String, Long> refused = new HashMap<>();

  /** Megabytes for all runs together. */
  private long room;

  /**
   * @param freeHeap in bytes; asked while no run is open
   */
  RunMemory(LongSupplier freeHeap) {
    this.freeHeap = freeHeap;
  }

  /** The heap that neither the program nor its data need. */
  static long freeHeap() {
    Runtime java = Runtime.getRuntime();
    java.gc();
    return java.maxMemory() - java.totalMemory() + java.freeMemory();
  }

  /**
   * From now on, collects garbage whenever the heap has clearly grown. By itself, the serial
   * collector lets old garbage pile up until the heap has its greatest size.
   */
  static void keepHeapNear(long bytes) {
    Runtime java = Runtime.getRuntime();
    boolean hasGrown = java.totalMemory() > bytes + Math.max(bytes / 10, MIN_GROWTH);
    if (hasGrown) {
      java.gc();
    }
    // The mark sinks slowly. Otherwise each round would climb to its peak in many collections.
    long next = hasGrown ? Math.max(java.totalMemory(), bytes - bytes / 20) : bytes;
    CompletableFuture.delayedExecutor(250, TimeUnit.MILLISECONDS).execute(() -> keepHeapNear(next));
  }

  /** The heap that an agent reserves for a run, in MiB. */
  public static long megabytes(TrainingPlan run) {
    return Math.ceilDiv(RunCosts.agentHeap(run), MB);
  }

  /**
   * Counts a run until it is released.
   *
   * @return a sentence on what it needs
   * @throws RefusedException if it does not fit beside the other open runs
   */
  synchronized String reserve(TrainingPlan run) {
    if (open.isEmpty()) {
      room = freeHeap.getAsLong() / MB;
    }
    open.remove(run.id());
    long need = megabytes(run);
    String sentence =
        String.format(
            "Run %s needs about %d MB of memory; Java has %d MB for runs, and other runs take %d MB",
            run.id(), need, room, taken());
    if (need + taken() > room) {
      refused.put(run.id(), need);
      throw new RefusedException(
          AbsenceReason.NETWORK,
          "%s: give it more, such as with COPPICE_JAVA_OPTS=-Xmx%dm.",
          sentence,
          (Runtime.getRuntime().maxMemory() / MB + need + taken() - room) * 11 / 10);
    }
    open.put(run.id(), need);
    return sentence + ".";
  }

  synchronized void release(TrainingPlan run) {
    open.remove(run.id());
  }

  /** Whether a refused run fits by now, because others have ended. True only once. */
  synchronized boolean hasRoomNow(TrainingPlan run) {
    Long need = refused.get(run.id());
    return need != null && need + taken() <= room && refused.remove(run.id(), need);
  }

  /** Returns a snapshot of the {@link #megabytes} that each open run has reserved, by run id. */
  public synchronized Map<String, Long> open() {
    return Map.copyOf(open);
  }

  private long taken() {
    return open.values().stream().mapToLong(Long::longValue).sum();
  }
}
