package io.coppice.learning.export;

import static io.coppice.common.Preconditions.format;

import io.coppice.common.user.WorkStep;
import io.coppice.data.Dataset;
import io.coppice.data.Notation;
import io.coppice.data.Preprocessing;
import io.coppice.data.Target;
import io.coppice.engine.nn.LayerStack;
import io.coppice.learning.training.ClassMetrics;
import io.coppice.learning.training.Evaluator;
import io.coppice.learning.training.Predictor;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.DoubleSummaryStatistics;
import java.util.HashMap;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.IntToDoubleFunction;
import java.util.function.IntUnaryOperator;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A model's predictions for each sample of a data set. For labelled samples it also computes
 * scores, biases, and paired comparisons with other models.
 */
public final class Predictions {

  /** A difference of up to this many standard errors counts as chance. */
  public static final double CHANCE = 2;

  /** The mean confidence and the accuracy of a calibrated model differ by at most this. */
  private static final double CALIBRATED = 0.05;

  /**
   * A floor for the Brier score of guessing. On data of one class that score is 0, and margins
   * relative to it would vanish.
   */
  private static final double MIN_BRIER_OF_GUESSING = 0.1;

  /** The tolerated bias of a regression, in standard deviations of the true values. */
  private static final double BIAS_OF_NUMBERS = 0.25;

  /** For amounts, such as costs, the bias must also be within this share of the true mean. */
  private static final double BIAS_OF_AMOUNTS = 0.2;

  /**
   * A target still counts as an amount if its negative values, such as refunds, are below this
   * share of the total.
   */
  private static final double MAX_REFUNDS = 0.1;

  /**
   * The tolerated bias of a class's mean probability is half of the class's share, within these
   * bounds. The lower one applies only with more than two classes, where some rare class is always
   * off.
   */
  private static final double MIN_BIAS_OF_CLASS = 0.01;

  private static final double MAX_BIAS_OF_CLASS = 0.1;

  /** With fewer samples of a class, its mean probability is not compared with its frequency. */
  private static final int MIN_OF_CLASS = 5;

  /**
   * How far a model's mean prediction is from the true mean.
   *
   * @param output the index of the class whose probability is meant; 0 for regression
   * @param predicted the mean probability, or the mean prediction in the target's unit
   * @param actual the share of the class, or the mean of the true values
   * @param tolerance the largest harmless difference
   * @param standardError of the difference; all samples of one person count as one observation
   */
  public record Bias(
      int output, double predicted, double actual, double tolerance, double standardError) {

    /** Whether the bias exceeds its tolerance by more than chance explains. */
    public boolean isClear() {
      return size() > tolerance + CHANCE * standardError;
    }

    /** Whether the bias differs from 0 by more than chance explains. */
    public boolean isSignificant() {
      return size() > CHANCE * standardError;
    }

    /** Returns the absolute difference. */
    public double size() {
      return Math.abs(predicted - actual);
    }
  }

  private final Dataset inputs;
  private final int[] predicted;
  private final double[][] values;

  /**
   * The predicted classes before the correction for class weights. They name rare classes more
   * often, which helps to detect swapped labels.
   */
  private final int[] favoured;

  /**
   * Predicts a data set.
   *
   * @param data raw samples, before preprocessing; they need no labels
   * @throws IllegalArgumentException if they do not fit the model
   */
  public Predictions(TrainedModel model, Dataset data) {
    this(model, data, Thresholds.NONE);
  }

  /** Predicts a data set, and chooses each class by the decision thresholds. */
  public Predictions(TrainedModel model, Dataset data, Thresholds thresholds) {
    LayerStack stack = model.architecture().stack();
    inputs = new Preprocessing(model.data()).toPredict(data, stack.input());
    predicted = new int[inputs.size()];
    favoured = new int[inputs.size()];
    values = new double[inputs.size()][];
    int batch = inputs.size() == 1 ? 1 : Evaluator.batchSize(stack, model.mask());
    Predictor predictor = model.predictor(batch);
    try (WorkStep step = new WorkStep("predicting", inputs.size())) {
      for (int i = 0; i < inputs.size(); i++) {
        int at = i % batch;
        if (at == 0) {
          predictor.read(inputs, i, Math.min(batch, inputs.size() - i));
          predictor.compute();
        }
        values[i] = values(predictor, at, inputs.target());
        predicted[i] = thresholds.answer(values[i], predictor.predicted(at));
        favoured[i] = predictor.favoured(at);
        step.advance();
      }
    }
  }

  /** Like {@link #values(int)}, for a sample of the batch that a predictor has just computed. */
  public static double[] values(Predictor predictor, int sample, Optional<Target> target) {
    return target.isPresent()
        ? new double[] {target.get().number(predictor.logit(sample, 0))}
        : predictor.probabilities(sample);
  }

  /** The preprocessed samples. */
  public Dataset inputs() {
    return inputs;
  }

  /** The index of a sample's predicted class. */
  public int predicted(int sample) {
    return predicted[sample];
  }

  /**
   * The probability of each class; for regression, only the prediction in the target's unit. The
   * array is not copied.
   */
  public double[] values(int sample) {
    return values[sample];
  }

  /** The probability of the predicted class. */
  public double confidence(int sample) {
    return values[sample][predicted[sample]];
  }

  /** The indexes of the samples whose label the model knows. */
  public int[] labelled() {
    return IntStream.range(0, inputs.size()).filter(inputs::isKnown).toArray();
  }

  /**
   * The error of a labelled sample: 1 if the class is wrong, else 0. For regression, the absolute
   * error in the target's unit.
   */
  public double error(int sample) {
    if (inputs.target().isPresent()) {
      return Math.abs(values[sample][0] - inputs.target().get().number(inputs.targetValue(sample)));
    }
    return inputs.isKnown(sample) && predicted[sample] == inputs.label(sample) ? 0 : 1;
  }

  /**
   * The sum of the predicted values divided by the sum of the true ones. Empty unless the labels
   * are amounts: none negative, and not all 0.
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

  /**
   * Returns the outputs whose mean prediction is further from the true mean than is harmless. It
   * does not test significance. This is calibration in the large (Van Calster et al., 2019).
   */
  public List<Bias> biases() {
    int[] labelled = labelled();
    long[] sources = inputs.clusters();
    List<Bias> found = new ArrayList<>();
    for (int output = 0; labelled.length > 0 && output < values[0].length; output++) {
      int c = output;
      IntToDoubleFunction truth = i -> truth(i, c);
      double[] truths = IntStream.of(labelled).mapToDouble(truth).toArray();
      double actual = DoubleStream.of(truths).average().orElseThrow();
      double mean = meanValue(c);
      Map<Long, Double> residuals = new HashMap<>();
      for (int i : labelled) {
        double residual = values[i][c] - truth(i, c) - (mean - actual);
        residuals.merge(sources[i], residual, Double::sum);
      }
      double standardError =
          Math.sqrt(residuals.values().stream().mapToDouble(x -> x * x).sum()) / labelled.length;
      Bias bias = new Bias(c, mean, actual, harmlessBias(truths, actual), standardError);
      if (bias.size() > bias.tolerance) {
        found.add(bias);
      }
    }
    return found;
  }

  private double harmlessBias(double[] truths, double mean) {
    if (inputs.target().isEmpty()) {
      return mean * truths.length < MIN_OF_CLASS - 0.5
          ? Double.POSITIVE_INFINITY
          : Math.clamp(
              Math.min(mean, 1 - mean) / 2,
              inputs.classes() > 2 ? MIN_BIAS_OF_CLASS : 0,
              MAX_BIAS_OF_CLASS);
    }
    double variance = DoubleStream.of(truths).map(x -> (x - mean) * (x - mean)).average().orElse(0);
    double ofNumbers = BIAS_OF_NUMBERS * Math.sqrt(variance);
    double refunds = -DoubleStream.of(truths).filter(x -> x < 0).sum() / truths.length;
    return refunds < MAX_REFUNDS * mean ? Math.min(ofNumbers, BIAS_OF_AMOUNTS * mean) : ofNumbers;
  }

  /**
   * Returns a bias that exceeds another model's by more than its tolerance. A site that differs
   * from the others shows the same bias under both models, so it passes.
   *
   * <p>The bias must be clear, or the models must be two tolerances apart. Few samples hardly show
   * the true mean of skewed amounts, but they do show how far the models differ.
   *
   * @param other on the same data; it may lack the last classes
   */
  public Optional<Bias> biasBeyond(Predictions other) {
    // With more than two classes, a clearly better Brier score outweighs a small bias.
    boolean isSharper =
        inputs.classes() > 2 && standardErrors(i -> brier(i) - other.brier(i)) < -CHANCE;
    for (Bias bias : biases()) {
      if (bias.output < other.values[0].length && !(isSharper && bias.size() < MAX_BIAS_OF_CLASS)) {
        double theirs = other.meanValue(bias.output);
        if (bias.size() - Math.abs(theirs - bias.actual) > bias.tolerance
            && (bias.isClear() || Math.abs(bias.predicted - theirs) > 2 * bias.tolerance)) {
          return Optional.of(bias);
        }
      }
    }
    return Optional.empty();
  }

  /**
   * Whether this model is at least as biased as another one, in each of that model's given biases.
   */
  public boolean hasAtLeast(List<Bias> biases) {
    return biases.stream()
        .allMatch(
            bias ->
                bias.output >= values[0].length
                    || Math.abs(meanValue(bias.output) - bias.actual) >= bias.size());
  }

  private double meanValue(int output) {
    return IntStream.of(labelled()).mapToDouble(i -> values[i][output]).average().orElse(0);
  }

  /**
   * The ideal output for a labelled sample: the true value in the target's unit, or 1 if {@code
   * output} is its class, else 0.
   */
  public double truth(int sample, int output) {
    return inputs.target().isPresent()
        ? inputs.target().get().number(inputs.targetValue(sample))
        : inputs.label(sample) == output ? 1 : 0;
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
   * By how much mean confidence and accuracy may differ: 0.05, or two standard errors if that is
   * more.
   */
  public static double tolerance(int samples) {
    return Math.max(CALIBRATED, 1 / Math.sqrt(samples));
  }

  /** The confusion matrix of the labelled samples, as {@code [true class][predicted class]}. */
  public int[][] confusion() {
    return confusion(i -> predicted[i]);
  }

  private int[][] confusion(IntUnaryOperator answer) {
    int[][] counts = new int[inputs.classes()][inputs.classes()];
    Arrays.stream(labelled()).forEach(i -> counts[inputs.label(i)][answer.applyAsInt(i)]++);
    return counts;
  }

  /**
   * Finds two classes whose labels appear to be swapped: the model confuses them clearly more often
   * than it recognises them. Returns their indexes.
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
   * <p>A regression should predict the mean, but absolute errors reward the median. So they count
   * only if the squared errors are higher, too, and the other model is not clearly more biased.
   *
   * @param other may lack the last classes
   * @param margin a tolerated excess error: in accuracy, or in standard deviations of the target
   * @param skillMargin a tolerated excess Brier score or squared error, as a share of what guessing
   *     scores
   */
  public double worseThan(Predictions other, double margin, double skillMargin) {
    double allowed = margin * inputs.target().map(Target::deviation).orElse(1.0);
    double worst = standardErrors(i -> error(i) - other.error(i) - allowed);
    if (inputs.target().isPresent()) {
      IntToDoubleFunction squares = i -> Math.pow(error(i), 2) - Math.pow(other.error(i), 2);
      double allowedSquare = skillMargin * Math.pow(inputs.target().get().deviation(), 2);
      double ofSquares = standardErrors(i -> squares.applyAsDouble(i) - allowedSquare);
      boolean isFair = !(standardErrors(squares) <= 0) && other.biasBeyond(this).isEmpty();
      return isFair ? Math.max(worst, ofSquares) : ofSquares;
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

  /**
   * The sum of paired differences in units of its standard error, as in McNemar's test. All samples
   * of one person count as one observation.
   */
  private double standardErrors(IntToDoubleFunction difference) {
    long[] sources = inputs.clusters();
    Map<Long, Double> excess = new HashMap<>();
    for (int i : labelled()) {
      excess.merge(sources[i], difference.applyAsDouble(i), Double::sum);
    }
    double squares = excess.values().stream().mapToDouble(x -> x * x).sum();
    return squares == 0
        ? 0
        : excess.values().stream().mapToDouble(x -> x).sum() / Math.sqrt(squares);
  }

  /** The 0/1 error of the prediction that would be best if all classes were equally frequent. */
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

  /** The classification metrics under decision thresholds, without AUC. */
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

  /** The metrics of telling one class from all others, with the AUC of its probability. */
  public ClassMetrics againstRest(int label) {
    int[] all = labelled();
    IntUnaryOperator truth = i -> inputs.label(i) == label ? 1 : 0;
    IntUnaryOperator answer = i -> predicted[i] == label ? 1 : 0;
    Function<IntStream, List<Integer>> count =
        sides -> {
          IntSummaryStatistics ones = sides.summaryStatistics();
          return List.of((int) (ones.getCount() - ones.getSum()), (int) ones.getSum());
        };
    return new ClassMetrics(
        count.apply(IntStream.of(all).map(truth)),
        count.apply(IntStream.of(all).map(answer)),
        count.apply(
            IntStream.of(all).filter(i -> truth.applyAsInt(i) == answer.applyAsInt(i)).map(truth)),
        ClassMetrics.aucOf(all, i -> Math.log(values[i][label] / (1 - values[i][label])), truth));
  }

  /** R² on the labelled samples of a regression; empty if all true values are the same. */
  public OptionalDouble r2() {
    double[] truths = IntStream.of(labelled()).mapToDouble(i -> truth(i, 0)).toArray();
    double mean = DoubleStream.of(truths).average().orElse(0);
    return DoubleStream.of(truths).allMatch(x -> x == truths[0])
        ? OptionalDouble.empty()
        : OptionalDouble.of(
            1 - squaredError() / DoubleStream.of(truths).map(x -> (x - mean) * (x - mean)).sum());
  }

  /** Describes the score on these labelled samples, such as {@code AUC 0.9812, accuracy 0.9485}. */
  public String score(int[] samples) {
    if (inputs.target().isPresent()) {
      return format("mean absolute error %s", Notation.plain(meanError(samples), 4));
    }
    OptionalDouble auc = auc(samples);
    return (auc.isPresent() ? format("AUC %.4f, ", auc.getAsDouble()) : "")
        + format("accuracy %.4f", 1 - meanError(samples));
  }

  /** Describes the score on all labelled samples, as {@link #score(int[])} does. */
  public String score() {
    return score(labelled());
  }

  private OptionalDouble auc(int[] samples) {
    return inputs.classes() == 2
        ? ClassMetrics.aucOf(
            Arrays.stream(samples).filter(inputs::isKnown).toArray(),
            i -> Math.log(values[i][1] / values[i][0]),
            inputs::label)
        : OptionalDouble.empty();
  }

  /**
   * Returns how much worse these predictions are than another model's on the same labelled samples.
   * For classes, that is the drop in accuracy or in AUC, whichever is larger. For regression, it is
   * the relative growth of the absolute or the squared error, whichever is larger.
   */
  public double lossAgainst(Predictions other) {
    int[] samples = labelled();
    double excess = meanError(samples) - other.meanError(samples);
    return inputs.target().isPresent()
        ? Math.max(excess / other.meanError(samples), squaredError() / other.squaredError() - 1)
        : Math.max(excess, other.auc(samples).orElse(0) - auc(samples).orElse(0));
  }

  private double squaredError() {
    return Arrays.stream(labelled()).mapToDouble(i -> error(i) * error(i)).sum();
  }
}
