package io.coppice.partner.models;

import static io.coppice.common.Preconditions.format;

import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Notation;
import io.coppice.data.Target;
import io.coppice.data.table.Column;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.checks.SchemaSkew;
import io.coppice.learning.export.Predictions;
import io.coppice.learning.export.TrainedModel;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntToDoubleFunction;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;

/**
 * One summary statistic of a partner's exported data, such as a model's error on them. Comparing it
 * between two exports shows damaged labels or changed units.
 *
 * @param subject the class or column; empty for the model's error, and for a predicted number
 * @param tolerance the largest change of the value that does no harm, however certain it is
 */
record ExportFigure(
    Kind kind, String subject, double value, double standardError, double tolerance) {

  /**
   * The z-score above which a change is significant. It is high, because each export has many
   * figures.
   */
  private static final double CHANCE = 4;

  /** A harmless bias, relative to a class's share or to the standard deviation of numbers. */
  private static final double BIAS_TOLERANCE = 0.15;

  /** The model may lose this share of its lead over guessing, as it does on rows new to it. */
  private static final double SKILL_TOLERANCE = 0.25;

  /**
   * The mean predicted probability of a class on its own samples may fall by this share. It is
   * large, because models overfit small classes most.
   */
  private static final double CLASS_TOLERANCE = 0.6;

  private static final double MIN_ERROR_TOLERANCE = 0.02;

  /** Multiplies the gap between validation and training error, because that is only an estimate. */
  private static final double OVERFITTING_MARGIN = 1.25;

  /** Keeps the relative error finite if all labels are equal. */
  private static final double MIN_GUESS_ERROR = 0.001;

  /** Miles and kilometres differ by more than this factor. */
  private static final double SMALLEST_UNIT_FACTOR = 1.5;

  /** Even in a widely spread column, a factor beyond this means a misplaced decimal mark. */
  private static final double DECIMAL_FACTOR = 8;

  private static final double UNKNOWN_TOLERANCE = 0.1;
  private static final double MISSING_TOLERANCE = 0.5;

  /** With fewer values, the standard error is itself too uncertain. */
  private static final int MIN_VALUES = 10;

  enum Kind {
    /** The mean logarithm of a column's absolute values, without zeros. Another unit shifts it. */
    MAGNITUDE,
    /** The share of a column's cells that are unknown categories, or beyond the model's range. */
    UNKNOWN,
    /** The share of a column's cells that are empty, or the number 0. */
    MISSING,
    /** The share of the samples that have no label. */
    UNLABELLED,
    /** The mean label minus the mean prediction (calibration in the large). */
    BIAS,
    /** The squared error (for classes, the Brier score), divided by that of guessing the mean. */
    ERROR,
    /** One minus the mean probability of a class on its own samples. It shows exchanged classes. */
    CLASS_ERROR;

    boolean describesColumn() {
      return this == MAGNITUDE || this == UNKNOWN || this == MISSING;
    }

    /** Whether a fall is suspect, too. */
    boolean isTwoSided() {
      return this == MAGNITUDE || this == BIAS || this == ERROR;
    }
  }

  /** Whether this is the same statistic as an earlier one, and has clearly changed since. */
  boolean hasChangedFrom(ExportFigure earlier) {
    double change = value - earlier.value;
    return kind == earlier.kind
        && subject.equals(earlier.subject)
        && (change > 0 || kind.isTwoSided())
        && Math.abs(change) > earlier.tolerance
        && Math.abs(change) > CHANCE * Math.hypot(standardError, earlier.standardError);
  }

  /**
   * Widens the tolerance of an error that is below the model's validation error. A model that
   * overfits does far better on its training rows than on the sound rows that replace them.
   */
  ExportFigure toleratingErrorsUpTo(double validationError) {
    double rise = OVERFITTING_MARGIN * (validationError - value) + CHANCE * standardError;
    return kind == Kind.ERROR && rise > tolerance
        ? new ExportFigure(kind, subject, value, standardError, rise)
        : this;
  }

  /** Describes the change for the owner, as a clause. */
  String changeFrom(ExportFigure earlier) {
    double change = value - earlier.value;
    return switch (kind) {
      case MAGNITUDE ->
          format(
              "the values of %s are about %s times as large as before, so check their unit",
              subject, Notation.plain(Math.exp(change), 2));
      case UNKNOWN ->
          format(
              "%.0f %% of the values of %s are outside the model's categories or range, instead of %.0f %%",
              100 * value, subject, 100 * earlier.value);
      case MISSING ->
          format(
              "%.0f %% of the values of %s are missing or 0, instead of %.0f %%",
              100 * value, subject, 100 * earlier.value);
      case UNLABELLED ->
          format(
              "%.0f %% of the labels are missing, instead of %.0f %%",
              100 * value, 100 * earlier.value);
      case CLASS_ERROR ->
          format("the common model no longer recognises the samples of %s", subject);
      case BIAS ->
          subject.isEmpty()
              ? format(
                  "the labels have clearly %s against the common model's predictions, so check them and their unit",
                  change > 0 ? "risen" : "fallen")
              : format(
                  "the share of the label %s has %s by %.1f percentage points against the common model's predictions",
                  subject, change > 0 ? "risen" : "fallen", 100 * Math.abs(change));
      case ERROR ->
          format(
              "the common model's error is %.2f instead of %.2f, where 0 is perfect and 1 is guessing",
              value, earlier.value);
    };
  }

  /**
   * Computes all figures of some data. Those of columns come first, because they explain the rest.
   *
   * @param data before preprocessing
   * @param answers of the model, for these data or a sample of them
   */
  static List<ExportFigure> of(TrainedModel model, Dataset data, Predictions answers) {
    List<ExportFigure> figures = new ArrayList<>();
    for (Feature feature : model.data().columns()) {
      addColumn(
          feature, TableSamples.of(data).orElseThrow().table().column(feature.name()), figures);
    }
    Dataset samples = answers.inputs();
    int unlabelled = samples.where(i -> samples.className(i).isEmpty()).size();
    figures.add(share(Kind.UNLABELLED, "", unlabelled, samples.size(), MISSING_TOLERANCE));
    if (answers.labelled().length >= MIN_VALUES) {
      addLabels(model.data().classes(), answers, figures);
    }
    return figures;
  }

  private static void addColumn(Feature feature, Column column, List<ExportFigure> figures) {
    String name = feature.name();
    int missing = column.missing();
    if (feature instanceof Feature.Number number) {
      float[] numbers = SchemaSkew.numbers(column, number);

      double[] logs =
          IntStream.range(0, numbers.length)
              .mapToDouble(i -> Math.log(Math.abs(numbers[i])))
              .filter(Double::isFinite)
              .toArray();
      missing = column.size() - logs.length;
      if (logs.length >= MIN_VALUES) {
        double spread = deviation(logs);
        double tolerance =
            Math.clamp(2 * spread, Math.log(SMALLEST_UNIT_FACTOR), Math.log(DECIMAL_FACTOR));
        figures.add(
            new ExportFigure(
                Kind.MAGNITUDE, name, mean(logs), spread / Math.sqrt(logs.length), tolerance));
      }
    }
    long unknown = SchemaSkew.countUnknown(column, feature);
    figures.add(share(Kind.UNKNOWN, name, unknown, column.size(), UNKNOWN_TOLERANCE));
    figures.add(share(Kind.MISSING, name, missing, column.size(), MISSING_TOLERANCE));
  }

  private static ExportFigure share(Kind kind, String name, long count, int all, double tolerance) {
    double share = (double) count / all;
    return new ExportFigure(kind, name, share, Math.sqrt(share * (1 - share) / all), tolerance);
  }

  private static void addLabels(
      List<String> classes, Predictions answers, List<ExportFigure> figures) {
    int[] rows = answers.labelled();
    long[] people = answers.inputs().subset(rows).clusters();
    double[] errors = new double[rows.length];
    double[] guessErrors = new double[rows.length];
    Arrays.fill(guessErrors, MIN_GUESS_ERROR);
    for (int output : IntStream.range(0, answers.values(0).length).toArray()) {
      double[] labels = scaled(answers, row -> answers.truth(row, output));
      double[] predicted = scaled(answers, row -> answers.values(row)[output]);
      double meanLabel = mean(labels);
      double[] residuals = new double[rows.length];
      for (int i = 0; i < rows.length; i++) {
        residuals[i] = labels[i] - predicted[i];
        errors[i] += Math.pow(residuals[i], 2);
        guessErrors[i] += Math.pow(labels[i] - meanLabel, 2);
      }
      // Among many classes, each matters less for the mean recall, so it may be further off.
      double scale =
          classes.isEmpty()
              ? deviation(labels)
              : Math.min(meanLabel, 1 - meanLabel) * Math.min(classes.size() / 2.0, 3);
      figures.add(
          new ExportFigure(
              Kind.BIAS,
              classes.isEmpty() ? "" : classes.get(output),
              mean(residuals),
              standardErrorOfMean(residuals, people),
              BIAS_TOLERANCE * scale));
    }
    figures.add(relativeError(errors, guessErrors, people));
    for (int label = 0; label < classes.size(); label++) {
      classError(answers, label, classes.get(label)).ifPresent(figures::add);
    }
  }

  private static Optional<ExportFigure> classError(Predictions answers, int label, String name) {
    int[] rows =
        IntStream.of(answers.labelled()).filter(i -> answers.truth(i, label) == 1).toArray();
    if (rows.length < MIN_VALUES) {
      return Optional.empty();
    }
    double[] errors = IntStream.of(rows).mapToDouble(i -> 1 - answers.values(i)[label]).toArray();
    return Optional.of(
        new ExportFigure(
            Kind.CLASS_ERROR,
            name,
            mean(errors),
            standardErrorOfMean(errors, answers.inputs().subset(rows).clusters()),
            Math.max(MIN_ERROR_TOLERANCE, CLASS_TOLERANCE * (1 - mean(errors)))));
  }

  /** The standard error of this ratio of two means follows from the delta method. */
  private static ExportFigure relativeError(double[] errors, double[] guessErrors, long[] people) {
    double ratio = mean(errors) / mean(guessErrors);
    double[] linearised = new double[errors.length];
    Arrays.setAll(linearised, i -> errors[i] - ratio * guessErrors[i]);
    return new ExportFigure(
        Kind.ERROR,
        "",
        ratio,
        standardErrorOfMean(linearised, people) / mean(guessErrors),
        Math.max(MIN_ERROR_TOLERANCE, SKILL_TOLERANCE * Math.abs(1 - ratio)));
  }

  /** Returns a value for each labelled sample: a probability, or a {@link #damped} number. */
  private static double[] scaled(Predictions answers, IntToDoubleFunction value) {
    return IntStream.of(answers.labelled())
        .mapToDouble(value)
        .map(x -> answers.inputs().target().map(target -> damped(x, target)).orElse(x))
        .toArray();
  }

  /** The asinh of the standard score, so that a few huge amounts cannot hide all other changes. */
  private static double damped(double number, Target target) {
    double score = (number - target.mean()) / target.deviation();
    return Math.signum(score) * Math.log(Math.abs(score) + Math.hypot(score, 1));
  }

  /** Cluster-robust, because the rows of one person are not independent. */
  private static double standardErrorOfMean(double[] values, long[] people) {
    double mean = mean(values);
    Map<Long, Double> sums = new HashMap<>();
    for (int i = 0; i < values.length; i++) {
      sums.merge(people[i], values[i] - mean, Double::sum);
    }
    double squares = sums.values().stream().mapToDouble(x -> x * x).sum();
    return Math.sqrt(squares * sums.size() / (sums.size() - 1)) / values.length;
  }

  private static double mean(double[] values) {
    return DoubleStream.of(values).average().orElseThrow();
  }

  private static double deviation(double[] values) {
    double mean = mean(values);
    return Math.sqrt(mean(DoubleStream.of(values).map(x -> Math.pow(x - mean, 2)).toArray()));
  }
}
