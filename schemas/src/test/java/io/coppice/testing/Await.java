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

/**
 * Waits for conditions in tests. All share one limit, which is far longer than a busy machine
 * needs.
 */
public final class Await {

  public static final Duration LIMIT = Duration.ofMinutes(4);

  private static final Duration PAUSE = Duration.ofMillis(40);

  private Await() {}

  /**
   * Waits until a condition holds.
   *
   * @param what describes the condition, such as {@code round 7 is closed}
   * @param lastWords says what everybody did last, in case the condition never holds
   */
  public static void until(String what, BooleanSupplier condition, Supplier<String> lastWords) {
    long end = System.nanoTime() + LIMIT.toNanos();
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() > end) {
        throw new AssertionError(
            "Waited %d s in vain until %s. The last output was:%n%s"
                .formatted(LIMIT.toSeconds(), what, lastWords.get()));
      }
      pause(PAUSE);
    }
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
