package io.coppice.learning.data;

import static io.coppice.common.Preconditions.illegal;

import com.fasterxml.jackson.annotation.JsonInclude;

/**
 * A number to predict. The network learns {@code (number - mean) / deviation}.
 *
 * @param deviation above 0
 * @param unit for people; may be empty
 */
@JsonInclude(JsonInclude.Include.NON_EMPTY)
public record Target(double mean, double deviation, String unit) {

  /**
   * @throws IllegalArgumentException if a number is not finite, or the deviation not above 0
   */
  public Target {
    unit = unit == null ? "" : unit;
    if (!Double.isFinite(mean) || !(deviation > 0 && deviation < Double.POSITIVE_INFINITY)) {
      throw illegal(
          "The target has mean %s and deviation %s; they must be finite, and the deviation"
              + " above 0.",
          mean, deviation);
    }
  }

  float scaled(double number) {
    return (float) ((number - mean) / deviation);
  }

  /** The number that an output of the network means. */
  public double number(float output) {
    return mean + deviation * output;
  }
}
