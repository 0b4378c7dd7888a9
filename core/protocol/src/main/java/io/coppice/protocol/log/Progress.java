package io.coppice.protocol.log;

import io.coppice.common.Figures;
import java.time.Duration;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * Reports the progress and remaining time of a slow transfer or check. Quick ones are not reported.
 */
public final class Progress {

  private static final long FIRST = Duration.ofSeconds(10).toNanos();
  private static final long EVERY = Duration.ofMinutes(1).toNanos();

  private final String what;
  private final long total;
  private final Consumer<String> say;
  private final LongSupplier nanos;
  private final long start;
  private long due = FIRST;

  /** Starts the clock for a task of {@code total} bytes or rounds. */
  public Progress(String what, long total, Consumer<String> say, LongSupplier nanos) {
    this.what = what;
    this.total = total;
    this.say = say;
    this.nanos = nanos;
    this.start = nanos.getAsLong();
  }

  /** Notes how many rounds are checked, including a fraction of the current one. */
  public void checked(double rounds) {
    long passed = nanos.getAsLong() - start;
    if (isDue(passed, rounds)) {
      say.accept(
          "%s: %d %%, about %s left."
              .formatted(
                  what,
                  (int) (100 * rounds / total),
                  Figures.clock(Math.ceil(passed / 1e9 * (total - rounds) / rounds))));
    }
  }

  private boolean isDue(long passed, double done) {
    boolean isDue = passed >= due && done > 0 && done < total;
    due = isDue ? passed + EVERY : due;
    return isDue;
  }

  /** Notes how many bytes are transferred. */
  public void reached(long bytes) {
    long passed = nanos.getAsLong() - start;
    if (isDue(passed, bytes)) {
      double perSecond = bytes * 1e9 / passed;
      say.accept(
          "%s: %s of %s at %d kbit/s, about %s left."
              .formatted(
                  what,
                  Figures.bytes(bytes),
                  Figures.bytes(total),
                  Math.round(perSecond / 125),
                  Figures.clock(Math.ceil((total - bytes) / perSecond))));
    }
  }
}
