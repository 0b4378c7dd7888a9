package io.coppice.run.settings;

import static io.coppice.common.Preconditions.unless;

import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.engine.nn.LayerStack;
import io.coppice.run.LogData;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.TrainingRun;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Limits on the data of private runs without differential privacy. They make it harder to
 * reconstruct samples from sums, but guarantee nothing.
 */
public final class DisclosureLimits {

  /**
   * The fewest samples that an agent must have, and use in a round. In our attacks, every image was
   * recovered from sums of single samples, and none from sums of this many.
   */
  public static final int MIN_SAMPLES = 50;

  /**
   * The largest ratio of two classes' shares. Class weights go with the inverse square root of the
   * share, so one sample can count at most ten times as much as another.
   */
  public static final double MAX_UNEVEN = 100;

  /**
   * How many standard deviations an input's mean may be from the run's mean. Partners' data differ,
   * but rarely this much.
   */
  private static final int FAR_DEVIATIONS = 6;

  /**
   * The largest share of the inputs' mean square that their means may account for; centred inputs
   * have 0. In our attacks on a sum of 150 digits, a share of 0.4 exposed two of them, 0.7 eight,
   * and 0.95 twenty.
   */
  private static final double MAX_COMMON = 0.6;

  /**
   * The largest root mean square of the inputs. In our attacks on a sum of digits, 3 exposed one of
   * them, and 11 exposed twenty-seven.
   */
  private static final double LARGEST_VALUE = 5;

  private static final int SCALING_SAMPLES = 1000;

  private DisclosureLimits() {}

  /**
   * The reason why an agent must not train on data with this run's scaling; empty if there is none.
   * If samples hardly differ, or have huge values, few of them activate each neuron of a linear
   * layer. That neuron's update then exposes them.
   *
   * @param fitted the agent's preprocessed data
   */
  public static Optional<String> scalingFault(Dataset fitted, TrainingRun run) {
    float[] sample = new float[fitted.sampleSize()];
    double[] means = new double[sample.length];
    double[] squares = new double[sample.length];
    boolean[] isScaled = new boolean[sample.length]; // false for one-hot inputs
    int step = 1 + fitted.size() / SCALING_SAMPLES;
    int count = Math.ceilDiv(fitted.size(), step);
    LayerStack network = TrainingPlan.architecture(run).stack();
    for (int s = 0; s < fitted.size(); s += step) {
      fitted.copySample(s, sample, 0);
      for (int i = 0; i < sample.length; i++) {
        isScaled[i] |= sample[i] != 0 && sample[i] != 1;
      }
      network.scaleInput(sample);
      for (int i = 0; i < sample.length; i++) {
        means[i] += (double) sample[i] / count;
        squares[i] += (double) sample[i] * sample[i] / count;
      }
    }
    int[] scaled = IntStream.range(0, sample.length).filter(i -> isScaled[i]).toArray();
    double common = Arrays.stream(scaled).mapToDouble(i -> means[i] * means[i]).sum();
    double all = Arrays.stream(scaled).mapToDouble(i -> squares[i]).sum();
    // A column's piecewise-linear inputs count as one. Otherwise their number would dilute the mean
    // square, and hide a huge input.
    List<Feature> columns = LogData.read(run).columns();
    int numbers =
        columns.isEmpty()
            ? scaled.length
            : Math.min(scaled.length, columns.size() * fitted.width());
    boolean areApart = common <= MAX_COMMON * all && all <= numbers * LARGEST_VALUE * LARGEST_VALUE;
    return farInput(means, fitted)
        .or(
            () ->
                unless(
                    areApart || Settings.beginsWithConvolution(run),
                    "The run does not scale this data to mean 0 and deviation 1, so sums could show"
                        + " single samples: set data.means and data.deviations."));
  }

  private static Optional<String> farInput(double[] means, Dataset fitted) {
    Map<Integer, Double> hidden = fitted.samples().mediansBehindRamps(fitted.positions());
    int channels = fitted.channels();
    int plane = means.length / channels;
    return IntStream.range(0, channels)
        .filter(
            channel -> {
              int from = channel * plane;
              double mean = Arrays.stream(means, from, from + plane).sum() / plane;
              return !(Math.abs(mean) <= FAR_DEVIATIONS)
                  || Math.abs(hidden.getOrDefault(channel, 0.0)) > FAR_DEVIATIONS;
            })
        .mapToObj(
            channel ->
                String.format(
                    "%s is more than %d deviations from the run's mean, so sums"
                        + " could show single samples: check its unit.",
                    fitted.samples().channelName(channel), FAR_DEVIATIONS))
        .findFirst();
  }
}
