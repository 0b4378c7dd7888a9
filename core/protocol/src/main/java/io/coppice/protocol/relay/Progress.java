package io.coppice.protocol.relay;

import io.coppice.common.Figures;
import java.time.Duration;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** Reports the progress and remaining time of a slow transfer. Quick transfers are not reported. */
final class Progress {

  private static final long FIRST = Duration.ofSeconds(10).toNanos();
  private static final long EVERY = Duration.ofMinutes(1).toNanos();

  private final String what;
  private final long total;
  private final Consumer<String> say;
  private final LongSupplier nanos;
  private final long start;
  private long due = FIRST;

  Progress(String what, long total, Consumer<String> say, LongSupplier nanos) {
    this.what = what;
    this.total = total;
    this.say = say;
    this.nanos = nanos;
    this.start = nanos.getAsLong();
  }

  void reached(long bytes) {
    long passed = nanos.getAsLong() - start;
    if (passed >= due && bytes > 0 && bytes < total) {
      due = passed + EVERY;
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
