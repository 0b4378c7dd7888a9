package io.coppice.serving;

/**
 * Gives the frames of a live source their times, and decides which to skip. Arrival times cannot do
 * that, because HLS and bad networks deliver frames in bursts. All times are in milliseconds.
 */
final class LiveClock {

  /** By how much a frame may be late, even if the source has never paused. */
  private static final long JITTER = 1000;

  private final long maxBacklog;

  /** By how much the work on recent frames took longer than they play. */
  private long backlog;

  /** By how much recent timestamps have fallen behind the time of day. */
  private double drift;

  private long longestWait;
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
      longestWait = Math.max(longestWait, waited);
      backlog = waited > played ? 0 : Math.max(0, backlog + idleSince - takenAt - played);
      // MJPEG has no timestamps, so ffmpeg invents 25 per second, however few frames come.
      long missing = Math.max(0, now - backlog - 2 * longestWait - JITTER - timeOfDay - played);
      drift = Math.max(0, drift + missing - played / 100.0); // no two clocks agree exactly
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
