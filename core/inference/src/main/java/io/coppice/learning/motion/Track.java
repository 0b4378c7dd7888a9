package io.coppice.learning.motion;

import io.coppice.learning.data.image.Box;

/** The boxes of one moving object in successive frames. Times are in milliseconds. */
public final class Track {

  /** Noise and flicker do not last this many frames. */
  private static final int MIN_FRAMES = 3;

  /** An object that enters the picture is reported when it is inside, or after this time. */
  private static final long ENTERING_MILLIS = 500;

  private final Box first;
  private final long start;

  /** Where and when it was last seen alone. */
  private Box last;

  private long lastAt;
  private int frames = 1;

  /** Pixels per millisecond. */
  private double across;

  private double down;

  /** When it was last seen, also while it touched another object. */
  long seenAt;

  /** What it covers in the newest frame; null if it is not seen. */
  Box box;

  boolean isAlone = true;
  int number;

  Track(Box found, long millis) {
    first = found;
    last = found;
    box = found;
    start = millis;
    lastAt = millis;
    seenAt = millis;
  }

  /** From 1, in the order in which objects have appeared. */
  public int number() {
    return number;
  }

  public boolean isSeen() {
    return box != null;
  }

  /** Where it is, or was last seen. */
  public Box box() {
    return isSeen() ? box : last;
  }

  /** False while its box holds other objects, too. */
  public boolean isAlone() {
    return isAlone;
  }

  long aloneAt() {
    return lastAt;
  }

  /** Where it would be if it had kept its speed. */
  Box expected(long millis) {
    int x = (int) Math.round(across * (millis - lastAt));
    int y = (int) Math.round(down * (millis - lastAt));
    return new Box(last.left() + x, last.top() + y, last.right() + x, last.bottom() + y);
  }

  void moveTo(Box found, long millis) {
    double passed = Math.max(1, millis - lastAt);
    double rate = Math.max(0.2, 1.0 / frames++);
    across +=
        rate * (shift(last.left(), last.right(), found.left(), found.right()) / passed - across);
    down += rate * (shift(last.top(), last.bottom(), found.top(), found.bottom()) / passed - down);
    last = found;
    box = found;
    lastAt = millis;
    seenAt = millis;
  }

  /** Between the centres of two boxes. */
  static double distance(Box from, Box to) {
    return Math.hypot(
        shift(from.left(), from.right(), to.left(), to.right()),
        shift(from.top(), from.bottom(), to.top(), to.bottom()));
  }

  private static double shift(int from, int to, int newFrom, int newTo) {
    return (newFrom - from + newTo - to) / 2.0;
  }

  /**
   * Whether it is an object. A lamp, a clock in the picture and leaves change, but stay in place.
   *
   * @param step pixels by which a box may be off
   */
  boolean hasTravelled(Box picture, int step) {
    return frames >= MIN_FRAMES
        && distance(first, last) >= Math.max(2 * step, Math.min(last.width(), last.height()) / 4.0)
        && (!last.touches(picture) || lastAt - start >= ENTERING_MILLIS);
  }
}
