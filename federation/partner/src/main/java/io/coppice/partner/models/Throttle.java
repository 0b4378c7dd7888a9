package io.coppice.partner.models;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.concurrent.CancellationException;

/**
 * Limits the share of time spent on a repeated task, by requiring a pause after each execution. Not
 * thread-safe.
 */
final class Throttle {

  /** A pause is this many times as long as the work before it. */
  private static final int PAUSE_FACTOR = 20;

  /** Caps the pause, because the measured time may include a long wait for a training run. */
  private static final Duration MAX_PAUSE = Duration.ofHours(1);

  private final InstantSource clock;
  private Instant opensAt = Instant.MIN;

  Throttle(InstantSource clock) {
    this.clock = clock;
  }

  boolean isOpen() {
    return !clock.instant().isBefore(opensAt);
  }

  /**
   * Runs the work now. {@link #isOpen} is then false until the pause ends, even if the work failed.
   * Cancelled work causes no pause, because it is still due.
   */
  void run(Runnable work) {
    Instant start = clock.instant();
    boolean isCancelled = false;
    try {
      work.run();
    } catch (CancellationException e) {
      isCancelled = true;
      throw e;
    } finally {
      Duration pause =
          Duration.between(start, clock.instant()).multipliedBy(isCancelled ? 0 : PAUSE_FACTOR);
      opensAt = clock.instant().plus(pause.compareTo(MAX_PAUSE) < 0 ? pause : MAX_PAUSE);
    }
  }
}
