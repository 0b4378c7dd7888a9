package io.coppice.testing;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Waits for conditions in tests. All share one limit, which is far longer than a busy machine
 * needs.
 */
public final class Await {

  public static final Duration LIMIT = Duration.ofMinutes(4);

  /** A pause is a tenth of the time waited so far: looking often would slow down a long wait. */
  private static final long SHORTEST_PAUSE_MILLIS = 40;

  private static final long MAX_PAUSE_MILLIS = 250;

  private Await() {}

  /**
   * Waits until a condition holds.
   *
   * @param what describes the condition, such as {@code round 7 is closed}
   * @param lastWords says what everybody did last, in case the condition never holds
   */
  public static void until(String what, BooleanSupplier condition, Supplier<String> lastWords) {
    long start = System.nanoTime();
    while (!condition.getAsBoolean()) {
      long waited = Duration.ofNanos(System.nanoTime() - start).toMillis();
      if (waited > LIMIT.toMillis()) {
        throw withThreads(
            "Waited %d s in vain until %s. The last output was:%n%s"
                .formatted(LIMIT.toSeconds(), what, lastWords.get()));
      }
      pause(Duration.ofMillis(Math.clamp(waited / 10, SHORTEST_PAUSE_MILLIS, MAX_PAUSE_MILLIS)));
    }
  }

  /** A failure that shows where each thread is that runs Coppice's code. */
  private static AssertionError withThreads(String message) {
    AssertionError failure = new AssertionError(message);
    for (var thread : Thread.getAllStackTraces().entrySet()) {
      StackTraceElement[] stack = thread.getValue();
      if (Stream.of(stack).anyMatch(frame -> frame.getClassName().startsWith("io.coppice."))) {
        Throwable place = new Throwable("thread " + thread.getKey().getName());
        place.setStackTrace(stack);
        failure.addSuppressed(place);
      }
    }
    return failure;
  }

  /**
   * Waits for an answer to a GET on a port of 127.0.0.1, and returns its body.
   *
   * @param wanted whether the test waits for this body
   */
  public static String answer(
      int port, String path, Predicate<String> wanted, Supplier<String> lastWords) {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path)).build();
    AtomicReference<String> last = new AtomicReference<>("no answer");
    try (HttpClient http = HttpClient.newHttpClient()) {
      until(
          "the answer to " + path + " is what is wanted",
          () -> {
            try {
              last.set(http.send(request, HttpResponse.BodyHandlers.ofString()).body());
              return wanted.test(last.get());
            } catch (IOException e) {
              return false; // not up yet
            } catch (InterruptedException e) {
              throw new AssertionError(e);
            }
          },
          () -> last.get() + "\n" + lastWords.get());
    }
    return last.get();
  }

  /** Lets time pass, such as that of a timeout. */
  public static void pause(Duration time) {
    try {
      Thread.sleep(time);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AssertionError(e);
    }
  }
}
