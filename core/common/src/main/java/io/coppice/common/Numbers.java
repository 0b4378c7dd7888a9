package io.coppice.common;

import java.util.Arrays;
import java.util.function.IntPredicate;
import java.util.function.IntToDoubleFunction;

/** What the JDK lacks for numbers. */
public final class Numbers {

  private Numbers() {}

  /** An array with the value for each index in turn, rounded to float32. */
  public static float[] floats(int count, IntToDoubleFunction values) {
    float[] floats = new float[count];
    for (int i = 0; i < count; i++) {
      floats[i] = (float) values.applyAsDouble(i);
    }
    return floats;
  }

  /** The middle value, or the mean of the two middle ones. */
  public static double median(double[] values) {
    double[] sorted = Arrays.stream(values).sorted().toArray();
    return (sorted[(sorted.length - 1) / 2] + sorted[sorted.length / 2]) / 2;
  }

  /** The largest number in a range that passes a test which all smaller ones pass, or the first. */
  public static int largest(int first, int last, IntPredicate test) {
    int found = first;
    for (int high = last; found < high; ) {
      int middle = Math.ceilDiv(found + high, 2);
      if (test.test(middle)) {
        found = middle;
      } else {
        high = middle - 1;
      }
    }
    return found;
  }
}
