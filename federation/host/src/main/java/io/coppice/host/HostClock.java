package io.coppice.host;

import io.coppice.common.Diagnostic;
import io.coppice.protocol.RunDefinition;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Optional;

/** Names the host's clock when it has gone back, because runs then wait without another sign. */
final class HostClock {

  private Instant latest = Instant.EPOCH;

  Optional<Diagnostic> check(Instant now) {
    latest = now.isAfter(latest) ? now : latest;
    if (!now.plusMillis(RunDefinition.CLOCK_SLACK_MILLIS).isBefore(latest)) {
      return Optional.empty();
    }
    return Optional.of(
        Diagnostic.warning(
            "clock-went-back",
            "The host's clock went back from %s, so runs may wait until that time. See docs/field.md#the-hosts-clock.",
            latest.truncatedTo(ChronoUnit.SECONDS)));
  }

  /** Kafka refuses records from the future with a message that does not mention the clock. */
  static String explain(String fault) {
    return fault.contains("The timestamp should be within")
        ? fault
            + ". The host's clock is behind the log: docs/field.md#the-hosts-clock says what to do."
        : fault;
  }
}
