package io.coppice.common;

import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * Exponential backoff: the pause before a retry doubles from one second up to half a minute. It
 * starts at one second again after two minutes without a failure. Safe for use by many threads.
 */
public final class Backoff {

  private static final Duration FIRST_PAUSE = Duration.ofSeconds(1);
  private static final Duration MAX_PAUSE = Duration.ofSeconds(30);

  /** Longer than the longest pause plus an attempt that ends in a timeout. */
  private static final Duration RECOVERY = Duration.ofMinutes(2);

  private final LongSupplier nanoClock;
  private Duration pause = Duration.ZERO;
  private long failedAt;

  public Backoff() {
    this(System::nanoTime);
  }

  Backoff(LongSupplier nanoClock) {
    this.nanoClock = nanoClock;
  }

  /** Counts a failure, and returns how long to wait before the next attempt. */
  public synchronized Duration nextPause() {
    Duration next = isFailing() ? pause.multipliedBy(2) : FIRST_PAUSE;
    pause = next.compareTo(MAX_PAUSE) < 0 ? next : MAX_PAUSE;
    failedAt = nanoClock.getAsLong();
    return pause;
  }

  /** Whether the last failure is less than two minutes old, and {@link #reset} has not followed. */
  public synchronized boolean isFailing() {
    return pause.isPositive() && nanoClock.getAsLong() - failedAt < RECOVERY.toNanos();
  }

  /** Forgets the failures, because the work has made progress. */
  public synchronized void reset() {
    pause = Duration.ZERO;
  }
}
