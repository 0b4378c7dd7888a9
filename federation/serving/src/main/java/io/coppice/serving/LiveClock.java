package io.coppice.serving;

/**
 * Gives the frames of a live source their times, and decides which to skip. Arrival times cannot do
 * that, because HLS and bad networks deliver frames in bursts. All times are in milliseconds.
 */
final class LiveClock {

  /** How late a frame may be before the clock is corrected, even if the source has never paused. */
  private static final long JITTER = 1000;

  /** How fast {@link #longestWait} decays, as a share of the video time that passes. */
  private static final double FADING = 0.05;

  private final long maxBacklog;

  /** By how much the processing of recent frames has exceeded their duration in the video. */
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
   * @param maxBacklog how far processing may fall behind before frames are skipped
   */
  LiveClock(long start, long maxBacklog) {
    this.millis = start;
    this.maxBacklog = maxBacklog;
  }

  /**
   * Advances to the next frame.
   *
   * @param stamp its timestamp in the stream
   * @param idleSince when the work on the previous frame ended, since the epoch
   * @param now the current time since the epoch
   */
  void next(long stamp, long idleSince, long now) {
    if (hasStarted) {
      long played = Math.max(0, stamp - lastStamp);
      long waited = now - idleSince;
      double faded = Math.clamp(longestWait - waited, 0, FADING * played);
      longestWait = Math.max(longestWait - faded, (double) waited);
      backlog = waited > played ? 0 : Math.max(0, backlog + idleSince - takenAt - played);
      // Adds time that the timestamps lack. MJPEG has none, so ffmpeg assumes 25 frames per second,
      // however few arrive.
      long missing =
          Math.max(0, now - backlog - Math.round(2 * longestWait) - JITTER - timeOfDay - played);
      // Does not count as drift what the decay of an old stall adds, or a difference of 1 % between
      // the two clocks.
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

  /** When the frame would have arrived without bursts, since the epoch. Never in the future. */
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
