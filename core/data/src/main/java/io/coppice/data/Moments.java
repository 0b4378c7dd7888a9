package io.coppice.data;

import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Computes means and standard deviations. They are rounded, because users copy them between files.
 */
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
    for (double number : numbers) {
      moments.add(number, 1);
    }
    return moments;
  }

  /** The moments of the cells within the bounds. */
  public static Moments of(float[] cells, Bounds kept) {
    Moments moments = new Moments();
    for (float cell : cells) {
      if (kept.contain(cell)) {
        moments.add(cell, 1);
      }
    }
    return moments;
  }

  /** How many numbers there were. */
  public long count() {
    return count;
  }

  /**
   * Drops missing values and the outliers of a few people, so that published statistics do not
   * reveal them.
   *
   * @param numbers NaN for a missing value
   * @param persons the person that each number belongs to
   * @return none if fewer than five people have one
   */
  static double[] withoutOutliers(double[] numbers, long[] persons) {
    return Bounds.of(i -> numbers[i], persons).map(Bounds::widened).stream()
        .flatMapToDouble(
            usual -> Arrays.stream(numbers).filter(x -> usual.clamp((float) x) == (float) x))
        .toArray();
  }

  /** Uses Welford's method, which needs one pass, and is numerically stable for large means. */
  private void add(double number, long times) {
    double distance = number - mean;
    count += times;
    mean += distance * times / count;
    squares += distance * times * (number - mean);
  }

  /** The mean, rounded at the fifth significant digit of the standard deviation. */
  public double mean() {
    BigDecimal scale = BigDecimal.valueOf(deviation());
    int decimals = scale.scale() - scale.precision() + DIGITS;
    return new BigDecimal(mean).setScale(decimals, RoundingMode.HALF_EVEN).doubleValue();
  }

  /** The standard deviation; 1 for a constant feature, so that scaling does not divide by 0. */
  public double deviation() {
    double deviation = Math.sqrt(squares / count);
    return deviation > 1e-6 * Math.abs(mean) ? rounded(deviation, DIGITS) : 1;
  }

  /** The scaling that standardises these regression targets. */
  public static Target target(double[] numbers) {
    Moments rounded = of(numbers);
    return new Target(rounded.mean(), rounded.deviation(), "");
  }

  public static double rounded(double value, int digits) {
    return new BigDecimal(value).round(new MathContext(digits)).doubleValue();
  }
}
