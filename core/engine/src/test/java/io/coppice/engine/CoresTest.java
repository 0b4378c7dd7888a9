package io.coppice.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Phaser;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated
class CoresTest {

  private static final long MILLI = 1_000_000;

  /** Runs an action on two threads, which wait for each other before and after it. */
  private static void onBothCores(Runnable action) {
    Phaser both = new Phaser(2);
    Cores.splittingAll(
        2,
        () ->
            Cores.forEach(
                2,
                2,
                _ -> {
                  both.arriveAndAwaitAdvance();
                  try {
                    action.run();
                  } finally {
                    both.arriveAndAwaitAdvance();
                  }
                }));
  }

  /** The threads that take part in a loop that is slow enough for any helper to arrive. */
  private static Set<Thread> threadsOfLoop(long work) {
    Set<Thread> threads = ConcurrentHashMap.newKeySet();
    Cores.forEach(
        8,
        work,
        _ -> {
          threads.add(Thread.currentThread());
          LockSupport.parkNanos(5 * MILLI);
        });
    return threads;
  }

  @Test
  void smallLoopStaysInItsThread() {
    assertThat(threadsOfLoop(100_000)).containsOnly(Thread.currentThread());
  }

  @Test
  void loopGetsNoHelperWhileAllCoresAreBusy() {
    onBothCores(() -> assertThat(threadsOfLoop(Long.MAX_VALUE)).hasSize(1));
  }

  @Test
  void limitCapsTheThreadsButAddsNone() {
    Cores.splittingAll(
        4,
        () -> {
          Cores.limit(1);
          assertThat(threadsOfLoop(Long.MAX_VALUE)).containsOnly(Thread.currentThread());
          Cores.limit(100_000);
          assertThat(Cores.count()).isEqualTo(Runtime.getRuntime().availableProcessors());
        });
  }

  @Test
  void callerGetsTheFailureOfAHelper() {
    Thread caller = Thread.currentThread();
    Runnable failsInHelper =
        () -> {
          if (!caller.equals(Thread.currentThread())) {
            throw new StackOverflowError();
          }
        };
    assertThatThrownBy(() -> onBothCores(failsInHelper)).isInstanceOf(StackOverflowError.class);
    onBothCores(() -> {}); // would hang if the failure had kept a core
  }

  @Test
  void interruptSurvivesALoop() {
    Thread.currentThread().interrupt();
    onBothCores(() -> {});
    assertThat(Thread.interrupted()).isTrue();
  }

  @Test
  void clockCountsTheMeanOfTheThreads() {
    Thread caller = Thread.currentThread();
    long start = CpuClock.nanos();
    onBothCores(
        () -> {
          long end = CpuClock.nanos() + (caller.equals(Thread.currentThread()) ? 0 : 400 * MILLI);
          while (CpuClock.nanos() < end) {
            Thread.onSpinWait();
          }
        });
    assertThat(CpuClock.nanos() - start).isBetween(200 * MILLI, 390 * MILLI);
  }
}
