package io.coppice.run.view;

import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.schemas.RoundClosed;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * Measures rounds, from one close to the next. Time in which nobody could work does not count:
 * before the run was resumed, or before the first contributor had joined again.
 */
public final class RoundClock {

  private final Map<String, Instant> joins = new HashMap<>();
  private final Map<Integer, Duration> durations = new HashMap<>();
  private Instant ready = Instant.MIN;

  /** Takes the next event of the run's ledger. */
  public void take(LedgerEvent event) {
    switch (event) {
      case LedgerEvent.Joined(var joined) -> joins.put(joined.getAgentId(), joined.getAcceptedAt());
      case LedgerEvent.Resumed(var resumed) -> ready = resumed.getResumedAt();
      case LedgerEvent.Opened(var opened) when durations.isEmpty() -> ready = opened.getOpenedAt();
      case LedgerEvent.Closed(var closed) -> {
        durations.put(closed.getRound(), Duration.between(start(closed), closed.getClosedAt()));
        ready = closed.getClosedAt();
      }
      default -> {}
    }
  }

  private Instant start(RoundClosed closed) {
    Instant firstJoin =
        closed.getContributors().stream()
            .map(contributor -> joins.getOrDefault(contributor.getAgentId(), Instant.MIN))
            .min(Comparator.naturalOrder())
            .orElse(Instant.MIN);
    return Collections.max(List.of(ready, firstJoin));
  }

  /** The seconds of each of so many closed rounds, from round 0. */
  public double[] firstSeconds(int rounds) {
    return IntStream.range(0, rounds).mapToDouble(this::seconds).toArray();
  }

  /** Duration of a closed round in seconds. */
  double seconds(int round) {
    return durations.get(round).toMillis() / 1e3;
  }
}
