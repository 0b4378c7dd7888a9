package io.coppice.service;

import io.coppice.common.user.UserError;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Repeats tasks, each in a thread of its own, because one may wait for a person or a link for days.
 */
public final class PeriodicTasks implements AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(PeriodicTasks.class);

  /** A task that reads a terminal cannot be interrupted. */
  private static final Duration MAX_STOP_TIME = Duration.ofSeconds(3);

  private final List<Thread> threads = new CopyOnWriteArrayList<>();
  private final Consumer<String> onFailure;
  private volatile boolean isClosed;

  /**
   * @param onFailure is told of a failure once, until its task succeeds again
   */
  public PeriodicTasks(Consumer<String> onFailure) {
    this.onFailure = onFailure;
  }

  /** Runs a task after each pause. */
  public void every(Duration pause, Runnable task) {
    Runnable loop = new ReleasingTask(() -> repeat(pause, task));
    threads.add(Thread.ofPlatform().name("periodic-task").daemon().start(loop));
  }

  private void repeat(Duration pause, Runnable task) {
    Set<String> told = new HashSet<>();
    while (!isClosed) {
      try {
        Thread.sleep(pause);
        task.run();
        told.clear();
      } catch (InterruptedException e) {
        return;
      } catch (RuntimeException | OutOfMemoryError e) {
        if (!isClosed && told.add(UserError.sentence(e))) {
          LOG.warn("a periodic task has failed", e);
          report(UserError.sentence(e));
        }
      }
    }
  }

  private void report(String failure) {
    try {
      onFailure.accept(failure);
    } catch (RuntimeException e) {
      LOG.warn("the failure cannot be told", e); // a full disk must not end the task for good
    }
  }

  public boolean isClosed() {
    return isClosed;
  }

  /** Interrupts the tasks, and waits a few seconds for their end. */
  @Override
  public void close() {
    isClosed = true;
    threads.forEach(Thread::interrupt);
    try {
      for (Thread thread : threads) {
        thread.join(MAX_STOP_TIME);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
