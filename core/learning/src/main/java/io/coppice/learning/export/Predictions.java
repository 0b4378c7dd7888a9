package io.coppice.learning.export;

import static io.coppice.common.Preconditions.format;

import io.coppice.data.Dataset;
import io.coppice.data.Notation;
import io.coppice.data.Target;
import io.coppice.engine.nn.LayerStack;
import io.coppice.learning.training.ClassMetrics;
import io.coppice.learning.training.Evaluator;
import io.coppice.learning.training.Predictor;
import java.util.Arrays;
import java.util.Comparator;
import java.util.DoubleSummaryStatistics;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.IntToDoubleFunction;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** What a model says about each sample of a data set, and how right that is where labels exist. */
public final class Predictions {

  /** Standard errors that chance explains. */
  public static final double CHANCE = 2;

  /** Confidence and accuracy of a calibrated model differ by at most this. */
  private static final double CALIBRATED = 0.05;

  /** Guessing is perfect on data of one class, which would leave no margin. */
  private static final double MIN_BRIER_OF_GUESSING = 0.1;

  private final Dataset inputs;
  private final int[] predicted;
  private final double[][] values;

  /** Answers with the class weights left in. They show more about rare classes. */
  private final int[] favoured;

  /**
   * @param data as they were read; they need no labels
   * @throws IllegalArgumentException if they do not fit the model
   */
  public Predictions(TrainedModel model, Dataset data) {
    this(model, data, Thresholds.NONE);
  }

  /** Predicts a data set, with answers that follow the thresholds. */
  public Predictions(TrainedModel model, Dataset data, Thresholds thresholds) {
    LayerStack stack = model.architecture().stack();
    inputs = data.preprocessToPredict(model.data(), stack.input());
    predicted = new int[inputs.size()];
    favoured = new int[inputs.size()];
    values = new double[inputs.size()][];
    int batch = inputs.size() == 1 ? 1 : Evaluator.batchSize(stack);
    try (Predictor predictor = model.predictor(batch)) {
      for (int i = 0; i < inputs.size(); i++) {
        int at = i % batch;
        if (at == 0) {
          predictor.read(inputs, i, Math.min(batch, inputs.size() - i));
          predictor.compute();
        }
        values[i] = values(predictor, at, inputs.target());
        predicted[i] = thresholds.answer(values[i], predictor.predicted(at));
        favoured[i] = predictor.favoured(at);
      }
    }
  }

  /** Like {@link #values(int)}, for a sample of the batch that a predictor has just computed. */
  public static double[] values(Predictor predictor, int sample, Optional<Target> target) {
    return target.isPresent()
        ? new double[] {target.get().number(predictor.logit(sample, 0))}
        : IntStream.range(0, predictor.classes())
            .mapToDouble(label -> predictor.probability(sample, label))
            .toArray();
  }

  /** The samples as the network took them. */
  public Dataset inputs() {
    return inputs;
  }

  /** The number of a sample's predicted class. */
  public int predicted(int sample) {
    return predicted[sample];
  }

  /** The probability of each class, or only the predicted number in its unit. Not copied. */
  public double[] values(int sample) {
    return values[sample];
  }

  /** The probability of the predicted class. */
  public double confidence(int sample) {
    return values[sample][predicted[sample]];
  }

  /** The samples with a label that the model knows. */
  public int[] labelled() {
    return IntStream.range(0, inputs.size()).filter(inputs::isKnown).toArray();
  }

  /**
   * For a labelled sample: 1 if the class is wrong, else 0. For a number, the absolute error in its
   * unit.
   */
  public double error(int sample) {
    if (inputs.target().isPresent()) {
      return Math.abs(values[sample][0] - inputs.target().get().number(inputs.targetValue(sample)));
    }
    return inputs.isKnown(sample) && predicted[sample] == inputs.label(sample) ? 0 : 1;
  }

  /**
   * The sum of the predicted numbers over that of the true ones. Empty unless the labels are
   * amounts: none negative, and not all 0.
   */
  public OptionalDouble totalRatio() {
    Target target = inputs().target().orElseThrow();
    DoubleSummaryStatistics truth =
        IntStream.of(labelled())
            .mapToDouble(i -> target.number(inputs().targetValue(i)))
            .summaryStatistics();
    double rounding = 1e-5 * target.deviation();
    return truth.getMin() > -rounding && truth.getMax() > rounding
        ? OptionalDouble.of(
            IntStream.of(labelled()).mapToDouble(i -> values(i)[0]).sum() / truth.getSum())
        : OptionalDouble.empty();
  }

  /** The mean {@link #error} of labelled samples; NaN without any. */
  public double meanError(int[] samples) {
    return Arrays.stream(samples).mapToDouble(this::error).average().orElse(Double.NaN);
  }

  /** The mean {@link #confidence}; NaN without samples. */
  public double meanConfidence(int[] samples) {
    return Arrays.stream(samples).mapToDouble(this::confidence).average().orElse(Double.NaN);
  }

  /**
   * By how much mean confidence and accuracy may differ: 0.05, or two standard errors of few
   * samples.
   */
  public static double tolerance(int samples) {
    return Math.max(CALIBRATED, 1 / Math.sqrt(samples));
  }

  /** The labelled samples by true class, then by predicted class. */
  public int[][] confusion() {
    return confusion(i -> predicted[i]);
  }

  private int[][] confusion(IntUnaryOperator answer) {
    int[][] counts = new int[inputs.classes()][inputs.classes()];
    Arrays.stream(labelled()).forEach(i -> counts[inputs.label(i)][answer.applyAsInt(i)]++);
    return counts;
  }

  /**
   * The numbers of two classes that are clearly more often taken for each other than recognised.
   */
  public Optional<List<Integer>> swappedLabels() {
    int[][] counts = inputs.target().isPresent() ? new int[0][] : confusion(i -> favoured[i]);
    double[] sizes = Stream.of(counts).mapToDouble(row -> IntStream.of(row).sum()).toArray();
    for (int a = 0; a < counts.length; a++) {
      for (int b = 0; b < a; b++) {
        double excess =
            (counts[a][b] - counts[a][a]) / sizes[a] + (counts[b][a] - counts[b][b]) / sizes[b];
        if (excess > CHANCE * Math.sqrt(1 / sizes[a] + 1 / sizes[b])) {
          return Optional.of(List.of(b, a));
        }
      }
    }
    return Optional.empty();
  }

  /**
   * By how many standard errors these predictions are worse than another model's on the same data.
   * The worst of three paired tests counts: of the {@link #error}, of the probabilities (Brier
   * score), and, if a class is rare, of the balanced error.
   *
   * @param other may lack the last classes
   * @param margin an excess error that does not count: in accuracy, or in standard deviations of
   *     the target
   * @param skillMargin an excess Brier score that does not count, as a share of what guessing the
   *     class frequencies scores
   */
  public double worseThan(Predictions other, double margin, double skillMargin) {
    double allowed = margin * inputs.target().map(Target::deviation).orElse(1.0);
    double worst = standardErrors(i -> error(i) - other.error(i) - allowed);
    if (inputs.target().isPresent()) {
      return worst;
    }
    ClassMetrics metrics = classMetrics();
    List<Integer> sizes = metrics.samples();
    if (metrics.rare().isPresent()) {
      IntToDoubleFunction balanced =
          i ->
              (balancedError(i, sizes) - other.balancedError(i, sizes) - margin)
                  / sizes.get(inputs.label(i));
      worst = Math.max(worst, standardErrors(balanced));
    }
    double guessing =
        1 - IntStream.range(0, sizes.size()).mapToDouble(c -> Math.pow(metrics.share(c), 2)).sum();
    double allowedBrier = skillMargin * Math.max(guessing, MIN_BRIER_OF_GUESSING);
    return Math.max(worst, standardErrors(i -> brier(i) - other.brier(i) - allowedBrier));
  }

  /** McNemar's statistic, on the summed differences of each person. */
  private double standardErrors(IntToDoubleFunction difference) {
    long[] sources = inputs.sources();
    Map<Long, Double> excess = new HashMap<>();
    for (int i : labelled()) {
      excess.merge(sources[i], difference.applyAsDouble(i), Double::sum);
    }
    double squares = excess.values().stream().mapToDouble(x -> x * x).sum();
    return squares == 0
        ? 0
        : excess.values().stream().mapToDouble(x -> x).sum() / Math.sqrt(squares);
  }

  /** The error of the answer that would be best if all classes were equally frequent. */
  private int balancedError(int sample, List<Integer> sizes) {
    int answer =
        IntStream.range(0, Math.min(sizes.size(), values[sample].length))
            .filter(c -> sizes.get(c) > 0)
            .boxed()
            .max(Comparator.comparingDouble(c -> values[sample][c] / sizes.get(c)))
            .orElse(-1);
    return inputs.isKnown(sample) && answer == inputs.label(sample) ? 0 : 1;
  }

  /** The squared distance of the probabilities from the truth; NaN counts as a sure mistake. */
  private double brier(int sample) {
    double right = inputs.isKnown(sample) ? values[sample][inputs.label(sample)] : 0;
    double score = 1 - 2 * right + Arrays.stream(values[sample]).map(p -> p * p).sum();
    return Double.isNaN(score) ? 2 : score;
  }

  /** The {@link #score(int[])}, and for classes the mean Brier score, of which lower is better. */
  public String scores(int[] samples) {
    return inputs.target().isPresent()
        ? score(samples)
        : format(
            "Brier score %.4f at %s",
            Arrays.stream(samples).mapToDouble(this::brier).average().orElse(Double.NaN),
            score(samples));
  }

  /** The classification metrics, without AUC. Needs at least one labelled sample. */
  public ClassMetrics classMetrics() {
    return classMetrics(Thresholds.NONE);
  }

  /** What {@link #classMetrics()} would be with thresholds. */
  public ClassMetrics classMetrics(Thresholds thresholds) {
    int[][] counts = confusion(i -> thresholds.answer(values[i], predicted[i]));
    Function<IntFunction<Integer>, List<Integer>> byClass =
        count -> IntStream.range(0, counts.length).mapToObj(count).toList();
    return new ClassMetrics(
        byClass.apply(c -> IntStream.of(counts[c]).sum()),
        byClass.apply(c -> Stream.of(counts).mapToInt(row -> row[c]).sum()),
        byClass.apply(c -> counts[c][c]),
        OptionalDouble.empty());
  }

  /** How good the answers to labelled samples are, such as {@code AUC 0.9812, accuracy 0.9485}. */
  public String score(int[] samples) {
    if (inputs.target().isPresent()) {
      return format("mean absolute error %s", Notation.plain(meanError(samples), 4));
    }
    OptionalDouble auc =
        inputs.classes() == 2
            ? ClassMetrics.aucOf(
                Arrays.stream(samples).filter(inputs::isKnown).toArray(),
                i -> Math.log(values[i][1] / values[i][0]),
                inputs::label)
            : OptionalDouble.empty();
    return (auc.isPresent() ? format("AUC %.4f, ", auc.getAsDouble()) : "")
        + format("accuracy %.4f", 1 - meanError(samples));
  }

  /** Describes how good the answers to all labelled samples are, as {@link #score(int[])} does. */
  public String score() {
    return score(labelled());
  }
}
