package io.coppice.run.settings;

import static io.coppice.learning.Preconditions.checkArgument;
import static io.coppice.learning.Preconditions.unless;

import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.Feature;
import io.coppice.learning.nn.LayerStack;
import io.coppice.run.LogData;
import io.coppice.run.RunDefinition;
import io.coppice.run.user.Digests;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.TrainingRun;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * What an agent or a keeper takes part in. Its owner can name the one definition that it has read.
 *
 * @param definition the first digits of its digest; empty for any
 * @param samples that an agent must have, and use in a round, before it joins a private run
 */
public record Consent(Optional<String> definition, int samples) {

  /**
   * Samples that an agent must have, and use in a round. From sums of single samples, every image
   * could be recovered; from this many, none.
   */
  public static final int LEAST_SAMPLES = 50;

  /** Largest ratio of two class shares. Weights are its root, so a sample may count tenfold. */
  public static final double MOST_UNEVEN = 100;

  /** Takes part in every run, except for private ones that start from weights of somebody. */
  public static final Consent ANY = new Consent(Optional.empty(), LEAST_SAMPLES);

  /** Takes part in every run: for a trial, in which one person is everybody. */
  public static final Consent TRIAL = new Consent(Optional.of(""), LEAST_SAMPLES);

  private static final int LEAST_DIGITS = 16;

  /** Partners differ, but the means of their data are rarely so far apart. */
  private static final int FAR_DEVIATIONS = 6;

  /**
   * Share of the inputs' squares that all samples have in common. At 0.4, a sum of 150 digits
   * showed two of them, at 0.7 eight, at 0.95 twenty.
   */
  private static final double MOST_COMMON = 0.6;

  /** Root of the inputs' mean square. At 3, a sum showed one digit, at 11 twenty-seven. */
  private static final double LARGEST_VALUE = 5;

  private static final int SCALING_SAMPLES = 1000;

  /**
   * Consent to one definition.
   *
   * @param digits of its digest
   * @throws IllegalArgumentException if these are no digits of a digest
   */
  public static Consent to(String digits) {
    String lower = digits.toLowerCase(Locale.ROOT);
    checkArgument(
        lower.matches("[0-9a-f]{16,64}"),
        "'%s' is not a digest; it must be %d to 64 hexadecimal digits, from 'coppice run show'.",
        digits,
        LEAST_DIGITS);
    return new Consent(Optional.of(lower), LEAST_SAMPLES);
  }

  /** The same, with another number of samples. */
  public Consent withSamples(int least) {
    return new Consent(definition, least);
  }

  /** The digest that people compare. */
  public static String digest(TrainingRun run) {
    return Digests.hex(ContentDigest.of(run));
  }

  /** Why a run is none to take part in, in one sentence; empty if it is. */
  public Optional<String> refusal(TrainingRun run) {
    String digest = digest(run);
    if (definition.isPresent() && !digest.startsWith(definition.get())) {
      return Optional.of(
          "Run %s has the definition %s, but --definition allows only %s."
              .formatted(run.getRunId(), digest.substring(0, LEAST_DIGITS), definition.get()));
    }
    if (run.getPrivacy() == null || RunDefinition.hasDifferentialPrivacy(run)) {
      return Optional.empty(); // noise protects against any settings and any weights
    }
    if (run.getModel() != null && definition.isEmpty() && !KnownNetwork.isIn(run)) {
      return Optional.of(
          ("Private run %s has a network of its own, whose weights could make sums show single"
                  + " samples: read 'coppice run show %s', and allow it with --definition %s.")
              .formatted(run.getRunId(), run.getRunId(), digest.substring(0, LEAST_DIGITS)));
    }
    int used =
        RunDefinition.hasExactSums(run) // exact sums are over all samples
            ? samples
            : run.getTraining().getLocalSteps() * run.getTraining().getBatchSize();
    return Rules.refusal(run)
        .or(() -> tooFew("Run " + run.getRunId() + " uses only %d samples of an agent", used));
  }

  /**
   * Why an agent must not take part in a private run.
   *
   * @param own the people in its data, without those that the run leaves out
   */
  public Optional<String> refusal(int own) {
    return tooFew("The run can use only %d samples of different people", own);
  }

  /**
   * Why an agent must not train on data that a private run has scaled. If samples hardly differ, or
   * have huge values, each neuron of a linear layer answers to few of them.
   *
   * @param fitted the agent's data, as inputs of the network
   */
  public static Optional<String> scalingFault(Dataset fitted, TrainingRun run) {
    float[] sample = new float[fitted.imageSize()];
    double[] means = new double[sample.length];
    double[] squares = new double[sample.length];
    boolean[] isScaled = new boolean[sample.length]; // words are inputs of 0 and 1
    int step = 1 + fitted.size() / SCALING_SAMPLES;
    int count = Math.ceilDiv(fitted.size(), step);
    LayerStack network = RunDefinition.architecture(run).stack();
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
    boolean areApart =
        common <= MOST_COMMON * all && all <= numbers * LARGEST_VALUE * LARGEST_VALUE;
    return farInput(means, fitted)
        .or(
            () ->
                unless(
                    areApart || Settings.beginsWithConvolution(run),
                    "The run does not scale this data to mean 0 and deviation 1, so sums could show"
                        + " single samples: set data.means and data.deviations."));
  }

  private static Optional<String> farInput(double[] means, Dataset fitted) {
    Map<Integer, Double> hidden = fitted.samples().meansBehindRamps(fitted.positions());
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

  private Optional<String> tooFew(String what, int found) {
    return unless(
        found >= samples,
        what + "; in a private run there must be at least %d, or the sum could show them.",
        found,
        samples);
  }
}
