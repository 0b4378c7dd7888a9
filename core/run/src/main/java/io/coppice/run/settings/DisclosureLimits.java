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
 * Limits on the data of private runs without noise. They make attacks harder, but guarantee
 * nothing.
 */
public final class DisclosureLimits {

  /**
   * Samples that an agent must have, and use in a round. From sums of single samples, every image
   * could be recovered; from this many, none.
   */
  public static final int MIN_SAMPLES = 50;

  /** Largest ratio of two class shares. Weights are its root, so a sample may count tenfold. */
  public static final double MAX_UNEVEN = 100;

  /** Partners differ, but the means of their data are rarely so far apart. */
  private static final int FAR_DEVIATIONS = 6;

  /**
   * Share of the inputs' squares that all samples have in common. At 0.4, a sum of 150 digits
   * showed two of them, at 0.7 eight, at 0.95 twenty.
   */
  private static final double MAX_COMMON = 0.6;

  /** Root of the inputs' mean square. At 3, a sum showed one digit, at 11 twenty-seven. */
  private static final double LARGEST_VALUE = 5;

  private static final int SCALING_SAMPLES = 1000;

  private DisclosureLimits() {}

  /**
   * Why an agent must not train on data that a private run has scaled. If samples hardly differ, or
   * have huge values, each neuron of a linear layer answers to few of them.
   *
   * @param fitted the agent's data, as inputs of the network
   */
  public static Optional<String> scalingFault(Dataset fitted, TrainingRun run) {
    float[] sample = new float[fitted.sampleSize()];
    double[] means = new double[sample.length];
    double[] squares = new double[sample.length];
    boolean[] isScaled = new boolean[sample.length]; // words are inputs of 0 and 1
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
    // All ramps of a column count as one input. Otherwise they would hide a huge one.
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
