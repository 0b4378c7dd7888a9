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

/** Converts evaluations between memory and log. */
public final class EvaluationRecords {

  /** The name under which the operator evaluates on its test data, and stops runs early. */
  public static final String EVALUATOR = "evaluator";

  private EvaluationRecords() {}

  /**
   * The record of an evaluation. In a private run it has no answers to agents' own data, because
   * their change from one round to the next would betray single partners.
   *
   * @param evaluator who evaluated
   * @param density of the mask
   * @param startNanos when the evaluation began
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

  /** The field {@code answers} of a record. */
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
   * The answers in a record; empty for an agent's own data in a private run.
   *
   * @throws IllegalArgumentException if they are not possible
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

  /** The accuracy, or R² if the run predicts a number; NaN if the answers are of another kind. */
  public static double accuracy(RoundEvaluated evaluated) {
    return answers(evaluated)
        .filter(NumberMetrics.class::isInstance)
        .map(answers -> ((NumberMetrics) answers).r2().orElse(0))
        .orElse(evaluated.getAccuracy());
  }

  /**
   * Whether the answers in a record are possible in a run. Anybody may have written it. A network
   * that Coppice cannot compute may have any outputs.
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

  /** The evaluation on two test sets together, because every agent may evaluate on its own. */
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

  /** Reads a metric, unless it is invalid, or is an evaluation whose answers do not fit the run. */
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
