package io.coppice.agent;

import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import java.time.Duration;

/**
 * How long an agent's transaction may stay open before the brokers abort it.
 *
 * <p>Readers of committed records wait for the oldest open transaction of a partition. So an agent
 * that dies while it submits holds up all later updates for this long. The limit is the time that
 * the largest update takes over a thin link, but at most the deadline of a round: later updates do
 * not count anyway.
 */
final class UploadTime {

  /** The default maximum of brokers ({@code transaction.max.timeout.ms}). */
  private static final Duration MAX = Duration.ofMinutes(15);

  /** A busy cluster may need this long for any update. */
  private static final Duration MIN = Duration.ofSeconds(5);

  private static final Duration BASE_TIME = Duration.ofSeconds(15);

  /** 1 Mbit/s. */
  private static final long THIN_LINK_BYTES_PER_SECOND = 125_000;

  /** 64 kbit/s. A run that measures its links must outlast such a fall to adapt to it. */
  private static final long FAILING_LINK_BYTES_PER_SECOND = 8_000;

  private UploadTime() {}

  /** Returns the transaction timeout for a run's agents, between 5 s and 15 min. */
  static Duration of(TrainingPlan run, DeviceLink link) {
    long bytes = largestUpdate(run);
    long thin =
        run.statesCostIn(run.decisions().last())
            ? FAILING_LINK_BYTES_PER_SECOND
            : THIN_LINK_BYTES_PER_SECOND;
    long upload = Math.max(bytes / thin, (long) link.seconds(bytes));
    return bound(
        upload, Duration.ofMillis(run.definition().getParticipation().getDeadlineMillis()));
  }

  /** Bytes of the largest delta plus any importance, but at least twice those of the delta. */
  static long largestUpdate(TrainingPlan run) {
    long delta = MaskPolicy.mostActiveParameters(run);
    return Float.BYTES * (delta + Math.max(delta, run.uploadValues(run.decisions().first())));
  }

  /**
   * @param seconds that the largest update takes on a thin link
   * @param deadline of a round
   */
  static Duration bound(long seconds, Duration deadline) {
    long useful = Math.min(BASE_TIME.plusSeconds(seconds).toMillis(), deadline.toMillis());
    return Duration.ofMillis(Math.clamp(useful, MIN.toMillis(), MAX.toMillis()));
  }
}
