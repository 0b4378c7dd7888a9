package io.coppice.agent;

import io.coppice.schemas.RoundOpened;
import java.util.function.LongSupplier;

/**
 * How long an agent may compute for the open round, so that its update is in time. Only durations
 * count, because the clocks of small devices are often wrong.
 */
final class TimeLimit {

  /**
   * An agent always gets this share of the deadline. If it has lost more while it waited, others
   * probably have, too, and the round waits for its quorum.
   */
  private static final double MIN_SHARE = 0.25;

  /** An agent plans to finish within this share of the deadline. The rest is a safety margin. */
  private static final double WORKING_SHARE = 0.75;

  private final LongSupplier nanos;
  private double deadline;
  private long openedAt;
  private double upload;

  TimeLimit(LongSupplier nanos) {
    this.nanos = nanos;
  }

  void opened(RoundOpened round) {
    openedAt = nanos.getAsLong();
    deadline = (round.getDeadlineAt().toEpochMilli() - round.getOpenedAt().toEpochMilli()) / 1e3;
  }

  /** Notes how many seconds the last update took from the device into the log. */
  void uploaded(double seconds) {
    upload = seconds;
  }

  /** Notes that an upload was abandoned after so many seconds, so a whole one takes longer. */
  void gaveUp(double seconds) {
    upload = Math.max(upload, seconds);
  }

  /** Seconds from the opening of the round to its deadline. */
  double deadline() {
    return deadline;
  }

  /** Seconds since the agent has seen the round open. */
  double elapsed() {
    return (nanos.getAsLong() - openedAt) / 1e9;
  }

  /** Whether an agent that has computed for so many seconds may continue. */
  boolean allows(double seconds) {
    return seconds < MIN_SHARE * deadline || elapsed() + upload < WORKING_SHARE * deadline;
  }
}
