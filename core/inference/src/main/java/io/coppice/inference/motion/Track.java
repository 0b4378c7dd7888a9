package io.coppice.inference.motion;

import io.coppice.data.image.Box;

/** The boxes of one moving object in successive frames. Times are in milliseconds. */
public final class Track {

  /** A flickering patch jumps once or twice. An object advances again and again. */
  private static final int MIN_ADVANCES = 3;

  /** What an advance counts for without an outline, as of a shadow or of a faint object. */
  private static final double FAINT = 0.34;

  /** After this time in one place, its speed is only noise. */
  private static final long RESTING_MILLIS = 3000;

  /** An object that enters the picture is reported when it is inside, or after this time. */
  private static final long ENTERING_MILLIS = 500;

  /** A new track must travel this share of the picture's longer side. */
  private static final double MIN_TRAVEL = 0.015;

  /**
   * An object that stays in one place for this long becomes background. So false tracks end, too.
   */
  private static final long PARKED_MILLIS = 60_000;

  /** Its speed is a mean over this time. */
  private static final long SPEED_MILLIS = 500;

  private final Box first;
  private final long start;

  /** Where and when it was last seen alone. */
  private Box last;

  private long lastAt;
  private int frames = 1;

  /** A place whose centre it has covered ever since a time. */
  private Box place;

  private long placeAt;

  /** How far it has come from its first box, in pixels, and in how many advances. */
  private double farthest;

  private double advances;

  boolean hasOutline;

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
    place = found;
    placeAt = millis;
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

  /** Whether it has stayed in one place for a minute. It then ends with this frame. */
  public boolean isParked() {
    return lastAt - placeAt > PARKED_MILLIS;
  }

  /** See {@link Blob#hasOutline}. */
  public boolean hasOutline() {
    return hasOutline;
  }

  long aloneAt() {
    return lastAt;
  }

  /** Where it would be if it had kept its speed. */
  Box expected(long millis) {
    if (lastAt - placeAt > RESTING_MILLIS) {
      return last;
    }
    int x = (int) Math.round(across * (millis - lastAt));
    int y = (int) Math.round(down * (millis - lastAt));
    return new Box(last.left() + x, last.top() + y, last.right() + x, last.bottom() + y);
  }

  void moveTo(Box found, long millis) {
    double passed = Math.max(1, millis - lastAt);
    double rate = Math.clamp(passed / SPEED_MILLIS, 1.0 / frames++, 1);
    across += rate * (shiftAcross(last, found) / passed - across);
    down += rate * (shiftDown(last, found) / passed - down);
    if (2 * Math.abs(shiftAcross(place, found)) > found.width()
        || 2 * Math.abs(shiftDown(place, found)) > found.height()) {
      place = found;
      placeAt = millis;
    }
    last = found;
    box = found;
    lastAt = millis;
    seenAt = millis;
  }

  /** Between the centres of two boxes. */
  static double distance(Box from, Box to) {
    return Math.hypot(shiftAcross(from, to), shiftDown(from, to));
  }

  private static double shiftAcross(Box from, Box to) {
    return (to.left() - from.left() + to.right() - from.right()) / 2.0;
  }

  private static double shiftDown(Box from, Box to) {
    return (to.top() - from.top() + to.bottom() - from.bottom()) / 2.0;
  }

  /**
   * Counts its newest move, and returns whether it is an object. A lamp, a clock in the picture and
   * leaves change, but stay in place.
   *
   * @param step pixels by which a box may be off
   */
  boolean confirm(Box picture, int step) {
    double travel =
        Math.hypot(
            travel(first.left(), first.right(), last.left(), last.right(), picture.right()),
            travel(first.top(), first.bottom(), last.top(), last.bottom(), picture.bottom()));
    if (travel >= farthest + step) {
      farthest = travel;
      advances += hasOutline ? 1 : FAINT;
    }
    return advances >= MIN_ADVANCES
        && travel >= Math.max(2 * step, MIN_TRAVEL * picture.longerSide())
        && (!last.touches(picture) || lastAt - start >= ENTERING_MILLIS);
  }

  /**
   * How far both edges have moved the same way, because a patch that only grows is no object. While
   * it enters the picture, its one visible edge counts half.
   */
  private static double travel(int from, int to, int newFrom, int newTo, int border) {
    if ((from == 0 && newFrom == 0) || (to == border && newTo == border)) {
      return Math.max(0, (newTo - newFrom) - (to - from)) / 2.0;
    }
    return Math.clamp(
        0, Math.min(newFrom - from, newTo - to), Math.max(newFrom - from, newTo - to));
  }
}
