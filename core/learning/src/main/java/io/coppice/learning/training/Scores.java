package io.coppice.learning.training;

import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import java.nio.IntBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.IntPredicate;
import java.util.stream.Gatherers;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Scores models on the same samples, and says how certain their differences are.
 *
 * @param samples as inputs of the network
 * @param offsets the {@link Loss#offsets} of all models to score
 */
public record Scores(Dataset samples, Architecture network, Loss loss, List<Double> offsets) {

  private static final int RESAMPLES = 400;

  /**
   * The fewest independent groups, and samples of a class, for a bootstrap. With fewer, its
   * intervals are too narrow.
   */
  private static final int MIN_GROUPS = 10;

  private static final int MIN_OF_CLASS = 5;

  /** A confidence interval of 95 %. */
  public record Interval(double low, double high) {}

  /** The name of the score. Higher is better. */
  public String metric() {
    return samples.target().isPresent() ? "R²" : network.classes() == 2 ? "AUC" : "accuracy";
  }

  /** A model's outputs, as {@code [samples, classes]}. */
  public float[] outputs(Weights model) {
    int batch = Evaluator.batchSize(network.stack(), model.mask());
    return new Predictor(network, loss, model, batch).calibrated(offsets).outputs(samples);
  }

  /** The score of {@link #outputs}; NaN if it is undefined, such as the AUC of a single class. */
  public double of(float[] outputs) {
    return of(outputs, _ -> true);
  }

  /** The score of {@link #outputs} on the chosen samples; NaN if it is undefined. */
  public double of(float[] outputs, IntPredicate chosen) {
    return of(outputs, IntStream.range(0, samples.size()).filter(chosen).toArray());
  }

  private double of(float[] outputs, int[] chosen) {
    if (chosen.length == 0) {
      return Double.NaN;
    }
    return switch (metrics(outputs, chosen)) {
      case NumberMetrics numbers -> numbers.r2().orElse(Double.NaN);
      case ClassMetrics classes ->
          network.classes() == 2 ? classes.auc().orElse(Double.NaN) : classes.accuracy();
    };
  }

  /** Returns all metrics of {@link #outputs} on the chosen samples, of which there must be some. */
  public Metrics metrics(float[] outputs, int[] chosen) {
    MetricsCollector collector = MetricsCollector.of(samples, chosen.length, network.classes());
    for (int sample : chosen) {
      collector.add(outputs, sample * network.classes(), samples.targetValue(sample));
    }
    return collector.metrics();
  }

  /**
   * By how much one model's score exceeds another's. The paired percentile bootstrap (Efron and
   * Tibshirani, 1993) draws whole groups, such as all rows of a patient.
   *
   * @return empty if the samples are too few
   */
  public Optional<Interval> gain(float[] outputs, float[] baseline) {
    return gain(outputs, baseline, samples.groups());
  }

  /**
   * Like {@link #gain(float[], float[])}, on the chosen samples. It resamples blocks of
   * neighbouring rows, because those often belong to one person or machine that no column names.
   */
  public Optional<Interval> gain(float[] outputs, float[] baseline, IntPredicate chosen) {
    List<int[]> groups =
        Stream.of(samples.groups()).filter(group -> chosen.test(group[0])).toList();
    int size = Math.max(1, groups.size() / MIN_GROUPS);
    return gain(
        outputs,
        baseline,
        groups.stream()
            .gather(Gatherers.windowFixed(size))
            .map(block -> block.stream().flatMapToInt(Arrays::stream).toArray())
            .toArray(int[][]::new));
  }

  private Optional<Interval> gain(float[] outputs, float[] baseline, int[][] groups) {
    if (groups.length < MIN_GROUPS || lacksClass(groups)) {
      return Optional.empty();
    }
    Random random = new Random(0);
    double[] gains =
        Stream.generate(() -> resample(groups, random))
            .limit(RESAMPLES)
            .mapToDouble(drawn -> of(outputs, drawn) - of(baseline, drawn))
            .filter(Double::isFinite)
            .sorted()
            .toArray();
    if (gains.length < 0.95 * RESAMPLES) {
      return Optional.empty();
    }
    int tail = gains.length / 40;
    Interval found = new Interval(gains[tail], gains[gains.length - 1 - tail]);
    // The rule of three: models that agree on all n groups may still differ on a share of 3 / n of
    // new ones.
    double unseen = found.low() == found.high() ? 3.0 / groups.length : 0;
    return Optional.of(new Interval(found.low() - unseen, found.high() + unseen));
  }

  /**
   * One bootstrap resample: draws as many groups as there are, with replacement, and returns their
   * samples.
   */
  private static int[] resample(int[][] groups, Random random) {
    int[][] drawn = new int[groups.length][];
    int size = 0;
    for (int g = 0; g < drawn.length; g++) {
      drawn[g] = groups[random.nextInt(0, groups.length)];
      size += drawn[g].length;
    }
    IntBuffer samples = IntBuffer.allocate(size);
    for (int[] group : drawn) {
      samples.put(group);
    }
    return samples.array();
  }

  private boolean lacksClass(int[][] groups) {
    int[] all = Stream.of(groups).flatMapToInt(Arrays::stream).toArray();
    int second = IntStream.of(all).map(samples::label).sum();
    return network.classes() == 2 && Math.min(second, all.length - second) < MIN_OF_CLASS;
  }
}
