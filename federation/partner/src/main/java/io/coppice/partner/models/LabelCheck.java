package io.coppice.partner.models;

import static io.coppice.common.Preconditions.unless;

import io.coppice.common.Diagnostic;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.table.checks.MappingAdvice;
import io.coppice.learning.export.Predictions;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.training.ClassMetrics;
import io.coppice.learning.training.Evaluator;
import io.coppice.learning.training.Metrics;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.MetricsSummary;
import io.coppice.run.view.ResultChoice;
import io.coppice.run.view.RoundProgress;
import io.coppice.run.view.RunView;
import io.coppice.run.view.TrainedModels;
import io.coppice.schemas.EarlierRound;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * Detects swapped labels in a partner's data. The sign is a model that does well on the run's test
 * data, but is systematically wrong on the partner's. The result is only a local warning, because
 * refusing a run or publishing a metric would leak information about the data.
 */
public final class LabelCheck {

  /** The most samples to check. This many give a clear result, and are quick on a small device. */
  static final int MAX_SAMPLES = 1000;

  private static final int MIN_OF_CLASS = 10;
  private static final double GOOD_AUC = 0.65;
  private static final double LOW_RECALL = 0.2;
  private static final double GOOD_RECALL = 0.7;

  static final String SWAPPED = "swapped-labels";

  private LabelCheck() {}

  /**
   * Checks a partner's labels with a run's best model. Its reads from Kafka do not depend on the
   * data, because the operator can observe them.
   *
   * @param agreed the run whose preprocessing is applied, because the data's owner has consented to
   *     it. It is the viewed run, or a retraining of it
   * @param data the partner's samples, before preprocessing
   * @return a message if the labels look swapped, or the data do not fit the model. It is empty
   *     without a check if the run has no tested classifier, or {@code agreed} adds classes
   */
  public static Optional<Diagnostic> doubt(
      EventLog log, RunView view, TrainingPlan agreed, Dataset data) {
    return doubt(
        view, () -> TrainedModels.of(log, view.run(), TrainedModels.best(log, view)), agreed, data);
  }

  /**
   * Like {@link #doubt(EventLog, RunView, TrainingPlan, Dataset)}, without downloading the best
   * model.
   */
  public static Optional<Diagnostic> doubt(
      RunView view, Supplier<TrainedModel> best, TrainingPlan agreed, Dataset data) {
    TrainingPlan run = view.run();
    Optional<ClassMetrics> common =
        ResultChoice.of(view)
            .best()
            .flatMap(RoundProgress::verdict)
            .flatMap(MetricsSummary::classes);
    if (common.isEmpty()
        || !run.hasLayers()
        || view.isArchived()
        || !run.layout().equals(agreed.layout())) {
      return Optional.empty();
    }
    TrainedModel model = best.get();
    List<String> classes = run.dataSpec().classes();
    try {
      Evaluator evaluator =
          new Evaluator(model.architecture(), run.loss()).calibrated(run.logitOffsets());
      Metrics own = evaluator.evaluate(model.weights(), toScore(agreed, data)).metrics();
      return doubt((ClassMetrics) own, common.get(), classes)
          .map(what -> withRemedy(warning(run.id(), what), model, data));
    } catch (IllegalArgumentException e) {
      return Optional.of(
          Diagnostic.info(
              "Your labels were not checked with the model of %s: %s", run.id(), e.getMessage()));
    }
  }

  /**
   * Checks a partner's labels with an earlier run's model, for a custom network that only the
   * partner's own code can run.
   *
   * @param own evaluates the model of round {@code from} on the partner's data
   */
  public static Optional<Diagnostic> doubt(
      EventLog log, EarlierRound from, Supplier<Optional<ClassMetrics>> own) {
    Optional<ClassMetrics> common =
        TrainingPlans.find(log, Optional.of(from.getRun()))
            .flatMap(run -> RunView.of(log, run).round(from.getRound()))
            .flatMap(RoundProgress::verdict)
            .flatMap(MetricsSummary::classes);
    if (common.isEmpty()) {
      return Optional.empty();
    }
    List<String> classes =
        IntStream.range(0, common.get().samples().size()).mapToObj(c -> "class " + c).toList();
    return own.get()
        .filter(here -> here.samples().size() == classes.size())
        .flatMap(here -> doubt(here, common.get(), classes))
        .map(what -> warning(from.getRun(), what));
  }

  static Diagnostic warning(String run, String what) {
    return Diagnostic.warning(
        SWAPPED,
        "Are your labels swapped? The model of %s %s. Nobody else sees this warning.",
        run,
        what);
  }

  /**
   * Adds advice on which classes to swap. With more than two classes, the pair is taken from the
   * confusion matrix.
   */
  private static Diagnostic withRemedy(Diagnostic warning, TrainedModel model, Dataset data) {
    Optional<List<Integer>> pair =
        model.data().classes().size() == 2
            ? Optional.of(List.of(0, 1))
            : new Predictions(model, data.subset(some(data.size(), MAX_SAMPLES))).swappedLabels();
    return pair.map(two -> warning.withRemedy(remedy(model.data(), two, data))).orElse(warning);
  }

  /** Returns instructions for the data's owner on how to swap two labels back. */
  static String remedy(DataSpec run, List<Integer> pair, Dataset data) {
    List<String> names = pair.stream().map(run.classes()::get).toList();
    return "Check a few samples of %s and %s. If they are swapped, %s."
        .formatted(
            names.getFirst(),
            names.getLast(),
            MappingAdvice.toSwap(data, run, names.getFirst(), names.getLast()));
  }

  /**
   * Preprocesses some of a partner's samples, so that a model can be scored on them. It leaves out
   * those without a known label, which a run with differential privacy would keep.
   */
  static Dataset toScore(TrainingPlan run, Dataset data) {
    Dataset fitted = run.preprocessToTrain(data).labelled();
    return fitted.subset(some(fitted.size(), MAX_SAMPLES));
  }

  /** Returns up to {@code most} evenly spaced indices below {@code samples}. */
  static int[] some(int samples, int most) {
    int count = Math.min(samples, most);
    return IntStream.range(0, count).map(i -> (int) ((long) i * samples / count)).toArray();
  }

  /**
   * Describes the evidence for swapped labels, if any. Binary classifiers are judged by AUC,
   * because a different population, such as sicker patients, can lower one class's recall even with
   * correct labels.
   */
  static Optional<String> doubt(ClassMetrics own, ClassMetrics common, List<String> classes) {
    if (own.auc().isPresent() && common.auc().isPresent()) {
      double auc = own.auc().getAsDouble();
      return unless(
          common.auc().getAsDouble() < GOOD_AUC || auc > 0.5 - 2.5 * own.aucError(),
          "is worse than guessing on your data: its AUC is %.2f, but %.2f on the test data",
          auc,
          common.auc().getAsDouble());
    }
    return IntStream.range(0, classes.size())
        .filter(c -> Math.min(own.samples().get(c), common.samples().get(c)) >= MIN_OF_CLASS)
        // A rare class is seldom the most probable one, so its recall says little.
        .filter(c -> common.rare().stream().noneMatch(rare -> rare == c))
        .filter(c -> own.recall(c).orElseThrow() <= LOW_RECALL)
        .filter(c -> common.recall(c).orElseThrow() >= GOOD_RECALL)
        .mapToObj(
            c ->
                "recognises %.0f %% of %s in the test data, but %.0f %% of yours"
                    .formatted(
                        100 * common.recall(c).orElseThrow(),
                        classes.get(c),
                        100 * own.recall(c).orElseThrow()))
        .findFirst();
  }
}
