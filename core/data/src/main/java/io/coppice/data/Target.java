package io.coppice.data;

import static io.coppice.common.Preconditions.checkArgument;

import com.fasterxml.jackson.annotation.JsonInclude;

/**
 * The scaling of a regression target. The network learns {@code (number - mean) / deviation}.
 *
 * @param deviation the standard deviation, above 0
 * @param unit the unit of measurement, for display only; may be empty
 */
@JsonInclude(JsonInclude.Include.NON_EMPTY)
public record Target(double mean, double deviation, String unit) {

  /**
   * Validates the components.
   *
   * @throws IllegalArgumentException if a number is not finite, or the deviation not above 0
   */
  public Target {
    unit = unit == null ? "" : unit;
    checkArgument(
        Double.isFinite(mean) && deviation > 0 && deviation < Double.POSITIVE_INFINITY,
        "The target has mean %s and deviation %s; they must be finite, and the deviation"
            + " above 0.",
        mean,
        deviation);
  }

  /**
   * A target of which only the range is known. The range is taken as the mean ± 2 standard
   * deviations.
   */
  public static Target ofRange(double low, double high) {
    return new Target((low + high) / 2, (high - low) / 4, "");
  }

  /** Returns a copy with another unit. */
  public Target in(String other) {
    return new Target(mean, deviation, other);
  }

  float scaled(double number) {
    return (float) ((number - mean) / deviation);
  }

  /** Converts a network's output back to the target's unit. */
  public double number(float output) {
    return mean + deviation * output;
  }
}
