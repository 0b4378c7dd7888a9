package io.coppice.run;

import io.coppice.learning.training.ClassMetrics;
import io.coppice.learning.training.Evaluation;
import io.coppice.learning.training.Metrics;
import io.coppice.learning.training.NumberMetrics;
import io.coppice.protocol.log.IgnoredRecord;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.RunRecords;
import io.coppice.protocol.log.UnfitRecordException;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RoundEvaluated;
import java.util.Optional;
import java.util.OptionalDouble;

/**
 * Converts evaluations to log records and back. A record's <em>answers</em> are the statistics of
 * the model's predictions, such as the correct ones per class.
 */
public final class EvaluationRecords {

  /** The name under which the operator evaluates on its test data, and stops runs early. */
  public static final String EVALUATOR = "evaluator";

  private EvaluationRecords() {}

  /**
   * Builds the log record of an evaluation. If agents evaluate on their own data in a private run,
   * the record omits the detailed metrics. Their change between rounds would expose single
   * partners.
   *
   * @param evaluator who evaluated
   * @param density of the model's mask
   * @param startNanos the {@link System#nanoTime} at which the evaluation began
   */
  public static RoundEvaluated toLog(
      TrainingPlan run,
      int round,
      String evaluator,
      Evaluation evaluation,
      double density,
      long startNanos) {
    boolean isOwnData = run.definition().getEvaluation().getMode() == EvaluationMode.FEDERATED;
    return RoundEvaluated.newBuilder()
        .setRound(round)
        .setEvaluator(evaluator)
        .setSamples(Math.toIntExact(evaluation.samples()))
        .setAccuracy(evaluation.accuracy())
        .setLoss(evaluation.meanLoss())
        .setDensity(density)
        .setSeconds((System.nanoTime() - startNanos) / 1e9)
        .setAnswers(run.isPrivate() && isOwnData ? null : toLog(evaluation.metrics()))
        .build();
  }

  /** Converts metrics to the value of the record's field {@code answers}. */
  public static Object toLog(Metrics answers) {
    return switch (answers) {
      case ClassMetrics own ->
          new io.coppice.schemas.ClassAnswers(
              own.samples(),
              own.predicted(),
              own.correct(),
              own.auc().isPresent() ? own.auc().getAsDouble() : null);
      case NumberMetrics own ->
          new io.coppice.schemas.NumberAnswers(
              own.error(), own.distance(), own.squaredError(), own.offset(), own.squaredOffset());
    };
  }

  /**
   * The detailed metrics in a record; empty if they were omitted for privacy.
   *
   * @throws IllegalArgumentException if the figures contradict each other, or are out of range
   */
  public static Optional<Metrics> answers(RoundEvaluated evaluated) {
    return switch (evaluated.getAnswers()) {
      case io.coppice.schemas.ClassAnswers found ->
          Optional.of(
              new ClassMetrics(
                  found.getSamples(),
                  found.getPredicted(),
                  found.getCorrect(),
                  found.getAuc() == null
                      ? OptionalDouble.empty()
                      : OptionalDouble.of(found.getAuc())));
      case io.coppice.schemas.NumberAnswers found ->
          Optional.of(
              new NumberMetrics(
                  found.getError(),
                  found.getDistance(),
                  found.getSquaredError(),
                  found.getOffset(),
                  found.getSquaredOffset()));
      case null, default -> Optional.empty();
    };
  }

  /**
   * The accuracy, or R² if the run predicts a number. It is NaN if the evaluator reported only a
   * loss.
   */
  public static double accuracy(RoundEvaluated evaluated) {
    return answers(evaluated)
        .filter(NumberMetrics.class::isInstance)
        .map(answers -> ((NumberMetrics) answers).r2().orElse(0))
        .orElse(evaluated.getAccuracy());
  }

  /**
   * Whether a record's metrics match the run's classes or target. Anybody may have written the
   * record. A network that Coppice cannot compute may have any outputs.
   */
  private static boolean fits(TrainingPlan run, RoundEvaluated evaluated) {
    try {
      return switch (answers(evaluated).orElse(null)) {
        case null -> true;
        case Metrics _ when !run.hasLayers() -> true;
        case ClassMetrics classes -> classes.samples().size() == run.dataSpec().classes().size();
        case NumberMetrics _ -> run.dataSpec().target().isPresent();
      };
    } catch (IllegalArgumentException e) {
      return false;
    }
  }

  /**
   * Merges two evaluations of one model on different test sets, weighted by their samples. Agents
   * that evaluate on their own data each report one.
   */
  public static RoundEvaluated sum(RoundEvaluated one, RoundEvaluated other) {
    double samples = (double) one.getSamples() + other.getSamples();
    double share = other.getSamples() / samples;
    return RoundEvaluated.newBuilder(one)
        .setEvaluator("federated")
        .setSamples((int) Math.min(samples, Integer.MAX_VALUE))
        .setAccuracy(one.getAccuracy() + share * (other.getAccuracy() - one.getAccuracy()))
        .setLoss(one.getLoss() + share * (other.getLoss() - one.getLoss()))
        .setAnswers(
            answers(one)
                .flatMap(first -> answers(other).flatMap(second -> sum(first, second, share)))
                .map(EvaluationRecords::toLog)
                .orElse(null))
        .build();
  }

  private static Optional<Metrics> sum(Metrics one, Metrics other, double share) {
    if (one instanceof ClassMetrics first
        && other instanceof ClassMetrics second
        && first.samples().size() == second.samples().size()) {
      return Optional.of(first.plus(second));
    }
    return one instanceof NumberMetrics first && other instanceof NumberMetrics second
        ? Optional.of(first.plus(second, share))
        : Optional.empty();
  }

  /**
   * Decodes a metric record. Empty if it is invalid, or is an evaluation that does not match the
   * run's classes or target.
   */
  public static Optional<MetricEntry> metric(
      TrainingPlan run, RunRecords records, LogReader.Entry entry) {
    return records.metric(
        entry,
        metric -> {
          if (metric.getEvent() instanceof RoundEvaluated evaluated && !fits(run, evaluated)) {
            throw new UnfitRecordException(
                IgnoredRecord.Reason.MALFORMED,
                "The answers of %s after round %d are not possible in this run.",
                evaluated.getEvaluator(),
                evaluated.getRound());
          }
        });
  }
}
