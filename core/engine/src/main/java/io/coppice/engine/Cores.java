package io.coppice.engine;

import static io.coppice.common.Preconditions.checkArgument;

import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntConsumer;

/**
 * Spreads the loops of large layers over the processor's cores. All networks of a process share the
 * cores, so a loop gets only those that no other loop is using.
 *
 * <p>Each value is computed by one thread, and a loop's parts depend only on {@link #count}. So
 * results do not depend on timing.
 */
public final class Cores {

  /** A loop's iterations from {@code from} to {@code to}, exclusive. */
  interface Part {
    void compute(int from, int to);
  }

  /** The time to move one value through memory, expressed in multiplications. */
  static final int WORK_PER_VALUE = 16;

  /** The least multiplications in a part, so that it takes clearly longer than waking a thread. */
  private static final long MIN_PART_WORK = 1 << 22;

  /**
   * With two parts per core, a fast core can take over a part from a slow one. More parts would
   * read the input too often.
   */
  private static final int PARTS_PER_CORE = 2;

  private static final Executor HELPERS =
      Executors.newCachedThreadPool(Thread.ofPlatform().daemon().name("layers-", 1).factory());

  /** The number of threads that are running a loop, or have been reserved for one. */
  private static final AtomicInteger BUSY = new AtomicInteger();

  private static volatile int count = Runtime.getRuntime().availableProcessors();
  private static volatile long minPartWork = MIN_PART_WORK;

  private Cores() {}

  /**
   * The number of cores that networks may use, within a container's CPU limit and {@link #limit}.
   */
  public static int count() {
    return count;
  }

  /**
   * Lets the networks of this process use at most the given number of cores.
   *
   * @throws IllegalArgumentException if {@code most} is below 1
   */
  public static void limit(int most) {
    checkArgument(most >= 1, "The number of threads is %d; it must be at least 1.", most);
    count = Math.min(most, Runtime.getRuntime().availableProcessors());
  }

  /**
   * Runs a test during which even the smallest loops are split among the given number of threads.
   */
  static synchronized void splittingAll(int threads, Runnable test) {
    int before = count;
    count = threads;
    minPartWork = 1;
    try {
      test.run();
    } finally {
      count = before;
      minPartWork = MIN_PART_WORK;
    }
  }

  /** Runs an action for each channel in parallel. It is meant for little arithmetic per value. */
  static void forEachChannel(FeatureMaps maps, IntConsumer action) {
    forEach(maps.shape().channels(), (long) WORK_PER_VALUE * maps.size(), action);
  }

  /** Runs a loop over an array in parallel parts. It is meant for little arithmetic per value. */
  static void splitArray(int length, Part part) {
    split(length, (long) WORK_PER_VALUE * length, part);
  }

  /** Like {@link #split}, for one iteration at a time. */
  static void forEach(int iterations, long work, IntConsumer action) {
    split(
        iterations,
        work,
        (from, to) -> {
          for (int i = from; i < to; i++) {
            action.accept(i);
          }
        });
  }

  /**
   * Runs a loop in parallel parts, so its iterations must write to different memory. Returns or
   * throws only after all parts have ended, even if the thread is interrupted.
   *
   * @param work the number of multiplications in the whole loop. A small loop stays in the calling
   *     thread
   */
  static void split(int iterations, long work, Part part) {
    int cores = count;
    int parts = (int) Math.min(work / minPartWork, Math.min(iterations, PARTS_PER_CORE * cores));
    if (cores == 1 || parts < 2) {
      part.compute(0, iterations);
      return;
    }
    int busy = BUSY.getAndUpdate(others -> others + Math.clamp(cores - others, 1, parts));
    int threads = Math.clamp(cores - busy, 1, parts);
    try {
      new Loop(iterations, parts, part).runOn(threads);
    } finally {
      BUSY.addAndGet(-threads);
    }
  }

  /**
   * One parallel loop. The calling thread computes parts, too, so it never waits for a pool thread
   * that has not started yet.
   */
  private static final class Loop {
    private final long iterations;
    private final int parts;
    private final Part part;
    private final AtomicInteger next = new AtomicInteger();
    private final Semaphore ended = new Semaphore(0);
    private final AtomicLong cpuNanos = new AtomicLong();
    private volatile Throwable failure;

    Loop(int iterations, int parts, Part part) {
      this.iterations = iterations;
      this.parts = parts;
      this.part = part;
    }

    void runOn(int threads) {
      for (int i = 1; i < threads; i++) {
        HELPERS.execute(this::takeParts);
      }
      long start = CpuClock.nanos();
      takeParts();
      long own = CpuClock.nanos() - start;
      ended.acquireUninterruptibly(parts);
      CpuClock.adjust(cpuNanos.get() / threads - own);
      if (failure instanceof Error error) {
        throw error;
      } else if (failure instanceof RuntimeException exception) {
        throw exception;
      }
    }

    private void takeParts() {
      for (int i = next.getAndIncrement(); i < parts; i = next.getAndIncrement()) {
        try {
          long start = CpuClock.nanos();
          part.compute((int) (iterations * i / parts), (int) (iterations * (i + 1) / parts));
          cpuNanos.addAndGet(CpuClock.nanos() - start);
        } catch (RuntimeException | Error e) {
          failure = e;
        } finally {
          ended.release();
        }
      }
    }
  }
}
