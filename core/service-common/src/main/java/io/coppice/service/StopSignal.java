package io.coppice.service;

import io.coppice.common.user.UserError;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Tells a command about SIGINT and SIGTERM. The process stays alive until the command has cleaned
 * up, and then ends with the signal's exit code.
 */
public final class StopSignal implements AutoCloseable {

  private static final CompletableFuture<Void> GIVEN_TO_ALL = new CompletableFuture<>();

  private final CountDownLatch given = new CountDownLatch(1);
  private final CountDownLatch closed = new CountDownLatch(1);
  private final Thread hook;

  public StopSignal() {
    this(() -> {}, Long.MAX_VALUE);
  }

  /**
   * @param onSignal may run in any thread
   * @param mostSeconds after which the process ends, even if the command has not cleaned up
   */
  public StopSignal(Runnable onSignal, long mostSeconds) {
    hook = new Thread(() -> giveAndWait(onSignal, mostSeconds), "shutdown");
    Runtime.getRuntime().addShutdownHook(hook);
    var _ = GIVEN_TO_ALL.thenRun(() -> give(onSignal));
  }

  /** Stops all commands of this process like a signal, but leaves their exit code to them. */
  public static void giveToAll() {
    GIVEN_TO_ALL.complete(null);
  }

  private void give(Runnable onSignal) {
    if (closed.getCount() > 0) {
      given.countDown();
      onSignal.run();
    }
  }

  private void giveAndWait(Runnable onSignal, long mostSeconds) {
    give(onSignal);
    try {
      closed.await(mostSeconds, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  public boolean isGiven() {
    return given.getCount() == 0;
  }

  /**
   * Retries until the things that a command needs exist, such as the topics right after {@code
   * docker compose up}.
   *
   * @param err receives each new reason for waiting
   */
  public <T> T untilThere(PrintWriter err, Callable<T> action) throws Exception {
    String told = "";
    while (true) {
      try {
        return action.call();
      } catch (UserError missing) {
        if (!missing.mayCome() || isGiven()) {
          throw missing;
        }
        if (!missing.getMessage().equals(told)) {
          told = missing.getMessage();
          err.println(told + " Waiting ...");
          err.flush();
        }
        given.await(1, TimeUnit.SECONDS);
      }
    }
  }

  public void await() throws InterruptedException {
    given.await();
  }

  /** Waits for the signal; returns whether it has come. */
  public boolean await(Duration atMost) throws InterruptedException {
    return given.await(atMost.toMillis(), TimeUnit.MILLISECONDS);
  }

  /** To be called when everything is closed. */
  @Override
  public void close() {
    closed.countDown();
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException e) {
      given.countDown(); // the signal has arrived: the hook runs and need not wait
    }
  }
}
