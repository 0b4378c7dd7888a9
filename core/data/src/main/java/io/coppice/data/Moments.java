package io.coppice.data;

import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Means and deviations with few digits, because people copy them between files. */
public final class Moments {

  private static final int DIGITS = 5;

  private long count;
  private double mean;
  private double squares;

  /** Scales each channel to mean 0 and deviation 1. */
  public static PixelScaling of(Dataset data) {
    int plane = data.sampleSize() / data.channels();
    List<Moments> channels = Stream.generate(Moments::new).limit(data.channels()).toList();
    float[] sample = new float[data.sampleSize()];
    for (int i = 0; i < data.size(); i++) {
      data.copySample(i, sample, 0);
      for (int v = 0; v < sample.length; v++) {
        channels.get(v / plane).add(sample[v], 1);
      }
    }
    return new PixelScaling(
        channels.stream().map(Moments::mean).toList(),
        channels.stream().map(Moments::deviation).toList());
  }

  /** The moments of a histogram whose counts are all positive. */
  public static Moments of(Map<Double, Long> counts) {
    Moments moments = new Moments();
    counts.forEach(moments::add);
    return moments;
  }

  public static Moments of(double[] numbers) {
    Moments moments = new Moments();
    Arrays.stream(numbers).forEach(number -> moments.add(number, 1));
    return moments;
  }

  /**
   * The numbers that a definition's figures may rest on: all but missing values and the wild ones
   * of a few people.
   *
   * @param numbers NaN for a missing value
   * @param persons of each number
   * @return none if fewer than five people have one
   */
  public static double[] withoutOutliers(double[] numbers, long[] persons) {
    return Bounds.of(i -> numbers[i], persons).map(Bounds::widened).stream()
        .flatMapToDouble(
            usual -> Arrays.stream(numbers).filter(x -> usual.clamp((float) x) == (float) x))
        .toArray();
  }

  /** Welford's method needs one pass, and large means do not swallow the deviation. */
  private void add(double number, long times) {
    double distance = number - mean;
    count += times;
    mean += distance * times / count;
    squares += distance * times * (number - mean);
  }

  /** With the digits that matter beside the deviation, however large it is. */
  public double mean() {
    BigDecimal scale = BigDecimal.valueOf(deviation());
    int decimals = scale.scale() - scale.precision() + DIGITS;
    return new BigDecimal(mean).setScale(decimals, RoundingMode.HALF_EVEN).doubleValue();
  }

  /** 1 for a constant feature. It has no information and becomes 0, except for rounding. */
  public double deviation() {
    double deviation = Math.sqrt(squares / count);
    return deviation > 1e-6 * Math.abs(mean) ? rounded(deviation, DIGITS) : 1;
  }

  /** Scales numbers to predict to mean 0 and deviation 1. */
  public static Target target(double[] numbers) {
    Moments rounded = of(numbers);
    return new Target(rounded.mean(), rounded.deviation(), "");
  }

  public static double rounded(double value, int digits) {
    return new BigDecimal(value).round(new MathContext(digits)).doubleValue();
  }
}
