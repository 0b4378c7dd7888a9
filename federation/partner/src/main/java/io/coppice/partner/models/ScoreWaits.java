package io.coppice.partner.models;

import io.coppice.common.user.DataFormatException;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;

/**
 * Remembers how long a partner has waited for the test scores of finished runs, and what it has
 * chosen without them. It counts elapsed time only, because a device's date may be wrong, or jump.
 * Both survive restarts. Used by one thread.
 */
final class ScoreWaits {

  /**
   * A choice that later scores may change.
   *
   * @param run identifies the run
   * @param figures how many of the run's scores and masks the partner had
   * @param round the round that it chose; empty if that was not verified, or its scores ruled it
   *     out
   */
  record Provisional(String run, long figures, Optional<Integer> round) {}

  /**
   * @param millis the time waited so far, by run
   * @param provisional by series, because a later run's model supersedes an earlier one's
   */
  private record State(Map<String, Long> millis, Map<String, Provisional> provisional) {}

  private final PartnerHome home;
  private final LongSupplier nanos;
  private final Map<String, Long> lastLook = new HashMap<>();
  private final State state;

  /**
   * @param nanos a monotonic clock, such as {@link System#nanoTime}
   */
  ScoreWaits(PartnerHome home, LongSupplier nanos) {
    this.home = home;
    this.nanos = nanos;
    state = read().orElseGet(() -> new State(new HashMap<>(), new HashMap<>()));
  }

  private Optional<State> read() {
    try {
      return home.readJson(PartnerFiles.AWAITED_SCORES, State.class, "");
    } catch (DataFormatException _) {
      return Optional.empty(); // the waits start over
    }
  }

  /** The time since the first call for this run, without the time in which no process ran. */
  Duration waited(String run) {
    long now = nanos.getAsLong();
    Long before = lastLook.put(run, now);
    if (before != null) {
      state.millis.merge(run, Duration.ofNanos(now - before).toMillis(), Long::sum);
      home.writeJson(PartnerFiles.AWAITED_SCORES, state);
    }
    return Duration.ofMillis(state.millis.getOrDefault(run, 0L));
  }

  /** Ends the wait for a run. If more of its scores arrive, a new wait begins. */
  void end(String run) {
    lastLook.remove(run);
    if (state.millis.remove(run) != null) {
      home.writeJson(PartnerFiles.AWAITED_SCORES, state);
    }
  }

  /** Replaces the provisional choice of a series; empty if its newest choice is final. */
  void choose(String series, Optional<Provisional> choice) {
    if (!choice.equals(Optional.ofNullable(state.provisional.get(series)))) {
      state.provisional.compute(series, (_, _) -> choice.orElse(null));
      home.writeJson(PartnerFiles.AWAITED_SCORES, state);
    }
  }

  Optional<Provisional> provisional(String run) {
    return state.provisional.values().stream().filter(choice -> choice.run.equals(run)).findAny();
  }
}
