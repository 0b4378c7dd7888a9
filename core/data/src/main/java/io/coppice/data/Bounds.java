package io.coppice.data;

import io.coppice.common.Numbers;
import java.util.Optional;
import java.util.function.IntToDoubleFunction;
import java.util.function.IntToLongFunction;

/**
 * The range to which the values of one network input are clipped.
 *
 * @param high the upper limit, at least {@code low}
 */
public record Bounds(float low, float high) {

  public static final Bounds NONE = new Bounds(Float.NEGATIVE_INFINITY, Float.POSITIVE_INFINITY);

  /**
   * The range from the fifth-lowest to the fifth-highest person's value, so that it reveals no
   * individual's extreme. Empty if fewer than five people have a value.
   *
   * @param values gives each sample's value, or NaN if it is missing
   * @param persons the person id of each sample
   */
  public static Optional<Bounds> of(IntToDoubleFunction values, long[] persons) {
    return of(Numbers.floats(persons.length, values), persons);
  }

  /** As {@link #of(IntToDoubleFunction, long[])}. */
  public static Optional<Bounds> of(float[] values, long[] persons) {
    return of(values, persons.length, i -> persons[i]);
  }

  /** As {@link #of(IntToDoubleFunction, long[])}, if each value is of another person. */
  public static Optional<Bounds> of(float[] values) {
    return of(values, values.length, i -> i);
  }

  private static Optional<Bounds> of(float[] values, int count, IntToLongFunction persons) {
    Finder finder = new Finder();
    for (int i = 0; i < count; i++) {
      if (!Float.isNaN(values[i])) {
        finder.add(persons.applyAsLong(i), values[i]);
      }
    }
    return finder.find();
  }

  /** Whether a value is within the bounds. NaN is not. */
  public boolean contain(float value) {
    return value >= low && value <= high;
  }

  /** How many values are within the bounds. */
  public int count(float[] values) {
    int count = 0;
    for (float value : values) {
      count += contain(value) ? 1 : 0;
    }
    return count;
  }

  /**
   * Clips a value. NaN counts as 0, because a malicious operator could otherwise expose one person,
   * by choosing a scaling that turns only their value into NaN.
   */
  float clamp(float value) {
    return Math.clamp(Float.isNaN(value) ? 0 : value, low, high);
  }

  /**
   * Returns bounds three times as wide. Values beyond them are outliers: a single one could
   * dominate the standard deviation.
   */
  public Bounds widened() {
    float span = high > low ? high - low : 0;
    return new Bounds(low - span, high + span);
  }

  /** Widens the bounds so that they include {@code -size} and {@code size}. */
  Bounds including(float size) {
    return new Bounds(Math.min(low, -size), Math.max(high, size));
  }

  /** Finds the values of the fifth-lowest and fifth-highest person in one pass, for winsorising. */
  static final class Finder {

    private final Top highest = new Top();
    private final Top lowest = new Top();

    void add(long person, float value) {
      float number = Float.isNaN(value) ? 0 : value;
      highest.add(person, number);
      lowest.add(person, -number);
    }

    /** The bounds; empty with fewer than five people. */
    Optional<Bounds> find() {
      if (highest.count < RareValueSuppression.MIN_PEOPLE) {
        return Optional.empty();
      }
      float high = highest.values[highest.least];
      return Optional.of(new Bounds(Math.min(-lowest.values[lowest.least], high), high));
    }
  }

  /** The five people with the highest values. */
  private static final class Top {

    private final long[] persons = new long[RareValueSuppression.MIN_PEOPLE];
    private final float[] values = new float[persons.length];
    private int count;

    /** The index of the lowest of these five values. */
    private int least;

    void add(long person, float value) {
      if (count < values.length || value > values[least]) {
        take(person, value);
      }
    }

    private void take(long person, float value) {
      int at = 0;
      while (at < count && persons[at] != person) {
        at++;
      }
      if (at < count) {
        values[at] = Math.max(values[at], value);
      } else {
        at = count < values.length ? count++ : least;
        persons[at] = person;
        values[at] = value;
      }
      for (int i = 0; i < count; i++) {
        least = values[i] < values[least] ? i : least;
      }
    }
  }
}
