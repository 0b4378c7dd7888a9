package io.coppice.service;

import io.coppice.common.Backoff;
import io.coppice.common.user.UserError;
import io.coppice.schemas.RunContext;
import io.micrometer.core.instrument.Counter;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A thread that restarts its work after a failure, until the work ends by itself or is stopped.
 * What is left to do follows from the log, so starting over is always safe.
 *
 * <p>The pauses grow. From the second failure in a row, the worker reports a fault until its work
 * makes progress.
 */
public class RestartingWorker<W extends RestartingWorker.Work> implements AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(RestartingWorker.class);
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(30);

  /** One attempt. */
  public abstract static class Work implements Runnable {

    protected volatile boolean stopped;
    private volatile Runnable onProgress = () -> {};

    /** Call this when all that was due is done, so that the earlier failures are over. */
    protected final void progressed() {
      onProgress.run();
    }

    /** Makes {@link #run} return soon. */
    public void stop() {
      stopped = true;
    }

    /** Why it refuses to work. Starting over would not help. */
    public Optional<String> refusal() {
      return Optional.empty();
    }
  }

  private final Thread thread;
  private final Supplier<RunContext> context;
  private final Supplier<W> attempts;
  private final Counter failures;
  private final Backoff backoff = new Backoff();
  private final CountDownLatch stopping = new CountDownLatch(1);
  private volatile W current;
  private volatile String fault;

  /**
   * @param name of the thread, and in log lines
   * @param context of its log lines
   * @param failures counts the attempts that failed
   */
  public RestartingWorker(
      String name, Supplier<RunContext> context, Supplier<W> attempts, Counter failures) {
    this.thread = new Thread(new ReleasingTask(this::supervise), name);
    this.context = context;
    this.attempts = attempts;
    this.failures = failures;
  }

  /** Starts the work and returns at once. */
  public final void start() {
    thread.start();
  }

  private void supervise() {
    try (RunContext _ = context.get()) {
      boolean done = false;
      while (!done && !isStopped()) {
        done = attempt();
      }
      fault = null;
    }
  }

  /** Returns whether there is nothing left to do. */
  private boolean attempt() {
    try {
      current = attempts.get();
      ((Work) current).onProgress = backoff::reset;
      if (!isStopped()) {
        current.run();
      }
      return true;
    } catch (RuntimeException | Error e) {
      if (isStopped()) {
        LOG.debug("{} failed while stopping", thread.getName(), e);
        return true;
      }
      failures.increment();
      boolean isRepeated = backoff.isFailing();
      Duration pause = backoff.nextPause();
      fault = thread.getName() + ": " + UserError.sentence(e);
      LOG.error("{} failed and starts over: {}", thread.getName(), e.getMessage(), e);
      pause(pause);
      if (!isRepeated) {
        fault = null;
      }
      return false;
    }
  }

  private void pause(Duration pause) {
    try {
      var _ = stopping.await(pause.toMillis(), TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      stopping.countDown();
    }
  }

  private boolean isStopped() {
    return stopping.getCount() == 0;
  }

  /** The newest attempt; empty before the first. */
  protected final Optional<W> current() {
    return Optional.ofNullable(current);
  }

  /** Why the last attempt failed, in one sentence; empty while the work is being done. */
  public Optional<String> fault() {
    return current()
        .flatMap(Work::refusal)
        .or(
            () ->
                fault != null && backoff.isFailing()
                    ? Optional.ofNullable(fault)
                    : Optional.empty());
  }

  /** Whether there is work left. */
  public final boolean isAlive() {
    return thread.isAlive();
  }

  /** Waits until the work is done or stopped. */
  public final void join() throws InterruptedException {
    thread.join();
  }

  /** Makes the work end soon; {@link #close} waits for it. */
  public final void stop() {
    stopping.countDown();
    current().ifPresent(Work::stop);
  }

  @Override
  public final void close() {
    stop();
    try {
      thread.join(CLOSE_TIMEOUT.toMillis()); // with a Duration, it would have to be started
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
