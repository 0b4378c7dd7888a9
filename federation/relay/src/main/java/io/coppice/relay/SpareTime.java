package io.coppice.relay;

import java.time.Duration;

/**
 * Lowers the relay's prices for bytes while only partners that exceed their share use it. As soon
 * as another partner is active, they pay in full again, so that a flood cannot delay it. Not
 * thread-safe.
 *
 * <p>All times are those of {@link System#nanoTime}.
 */
final class SpareTime {

  /**
   * The lowered prices still exceed the work, so that a flood leaves time for the host's services.
   */
  static final int DISCOUNT = 4;

  /** How long a partner within its share counts as active. It covers the gaps of a dialogue. */
  static final long ACTIVE = Duration.ofMillis(250).toNanos();

  /** One partner's recent use of the relay. */
  final class Account {

    /** When it would be due at full prices. */
    private long due = origin;

    /** Records some work with a full price in nanoseconds, and returns what it costs now. */
    long charge(long price, long now) {
      due = Math.min(Math.max(due, now - slack) + price, now + slack);
      if (due - now <= 0) {
        reservedUntil = now + ACTIVE;
      }
      return reservedUntil - now > 0 ? price : price / DISCOUNT;
    }
  }

  private final long slack;
  private final long origin;
  private long reservedUntil;

  /**
   * @param slack the most credit, and the most debt, of a partner, in nanoseconds
   */
  SpareTime(long slack, long now) {
    this.slack = slack;
    this.origin = now - slack;
    this.reservedUntil = now;
  }
}
