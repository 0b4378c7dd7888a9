package io.coppice.aggregator.observe;

import io.coppice.common.Failures;
import io.coppice.common.Figures;
import io.coppice.common.user.UserError;
import java.time.Duration;
import java.util.Optional;
import java.util.function.LongSupplier;

/**
 * Notices an instance that is fenced again and again. One fence is normal after a rebalance or a
 * restart of a broker. Commits in between prove nothing, because small transactions still succeed.
 * Thread-safe.
 */
public final class Fences {

  private static final int REPEATED = 3;

  /** Fences that are further apart have nothing to do with each other. */
  private static final Duration MEMORY = Duration.ofMinutes(5);

  /** An instance that commits has recovered after this time without a fence. */
  private static final Duration RECOVERY = Duration.ofMinutes(1);

  private final LongSupplier nanoClock;
  private int count;
  private long fencedAt;
  private boolean hasCommitted;
  private String reason;

  Fences(LongSupplier nanoClock) {
    this.nanoClock = nanoClock;
  }

  /** Counts a transaction that the brokers have refused. */
  public synchronized void fenced(Duration age, Duration timeout, Exception refusal) {
    count = isWithin(MEMORY) ? count + 1 : 1;
    fencedAt = nanoClock.getAsLong();
    hasCommitted = false;
    reason =
        age.compareTo(timeout) > 0
            ? ("Its last transaction took %s s, but transaction.timeout.ms is %d. Check the load"
                    + " of this machine and of the brokers, and the brokers' quotas.")
                .formatted(Figures.decimals(age.toMillis() / 1e3, 1), timeout.toMillis())
            : "The brokers say: " + UserError.sentence(Failures.root(refusal));
  }

  public synchronized void committed() {
    hasCommitted = true;
  }

  synchronized Optional<String> fault() {
    return count >= REPEATED && isWithin(hasCommitted ? RECOVERY : MEMORY)
        ? Optional.of(
            "Kafka has fenced the aggregator %d times, so it repeats its work. %s"
                .formatted(count, reason))
        : Optional.empty();
  }

  private boolean isWithin(Duration time) {
    return nanoClock.getAsLong() - fencedAt < time.toNanos();
  }
}
