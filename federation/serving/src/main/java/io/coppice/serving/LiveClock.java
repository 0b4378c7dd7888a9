package io.coppice.serving;

/**
 * Gives the frames of a live source their times, and decides which to skip. Arrival times cannot do
 * that, because HLS and bad networks deliver frames in bursts. All times are in milliseconds.
 */
final class LiveClock {

  /** By how much a frame may be late, even if the source has never paused. */
  private static final long JITTER = 1000;

  /** By how much the longest wait fades, as a share of the time that plays. */
  private static final double FADING = 0.05;

  private final long maxBacklog;

  /** By how much the work on recent frames took longer than they play. */
  private long backlog;

  /** By how much recent timestamps have fallen behind the time of day. */
  private double drift;

  /** The longest recent wait for a frame. It fades, so that one stall does not count forever. */
  private double longestWait;

  private long lastStamp;
  private long takenAt;
  private long millis;
  private long timeOfDay;
  private boolean hasStarted;

  /**
   * @param start the first frame's {@link #millis}
   */
  LiveClock(long start, long maxBacklog) {
    this.millis = start;
    this.maxBacklog = maxBacklog;
  }

  /**
   * Takes the next frame.
   *
   * @param stamp its timestamp in the stream
   * @param idleSince when the work on the last frame ended, since 1970
   * @param now since 1970
   */
  void next(long stamp, long idleSince, long now) {
    if (hasStarted) {
      long played = Math.max(0, stamp - lastStamp);
      long waited = now - idleSince;
      double faded = Math.clamp(longestWait - waited, 0, FADING * played);
      longestWait = Math.max(longestWait - faded, (double) waited);
      backlog = waited > played ? 0 : Math.max(0, backlog + idleSince - takenAt - played);
      // MJPEG has no timestamps, so ffmpeg invents 25 per second, however few frames come.
      long missing =
          Math.max(0, now - backlog - Math.round(2 * longestWait) - JITTER - timeOfDay - played);
      // Making up for an old stall is no drift, and no two clocks agree exactly.
      drift = Math.max(0, drift + missing - 2 * faded - played / 100.0);
      millis += played + missing;
      timeOfDay = Math.min(now, timeOfDay + played + missing);
    } else {
      timeOfDay = now;
      hasStarted = true;
    }
    lastStamp = stamp;
    takenAt = now;
  }

  /** The frame's time for tracking and smoothing. It advances as in a file, also within a burst. */
  long millis() {
    return millis;
  }

  /** When the frame would have arrived without bursts, since 1970. Never in the future. */
  long timeOfDay() {
    return timeOfDay;
  }

  /** Whether the frame must be skipped to keep up. */
  boolean isBehind() {
    return backlog > maxBacklog;
  }

  /** Whether frames keep arriving more slowly than they play. Skipping does not help then. */
  boolean isStarved() {
    return drift > JITTER;
  }
}
