package io.coppice.benchmarks;

import io.coppice.common.CoppiceVersion;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.learning.export.CompactModel;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.Predictions;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.training.ClassMetrics;
import io.coppice.learning.training.Evaluator;
import io.coppice.learning.training.Metrics;
import io.coppice.learning.training.NumberMetrics;
import io.coppice.run.RunModel;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.TrainedModels;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.IntStream;

/**
 * What the packed model of a run is worth on a whole test file, and what it has cost.
 *
 * @param metric R² for a number, AUC for two classes, macro F1 if one class has the majority and
 *     another is rare, and otherwise accuracy
 * @param totalRatio the sum of the predicted numbers over that of the true ones; NaN for classes
 * @param width the outputs of the exported network's first layer
 * @param uploadBytes of one agent
 * @param sites what the sites keep, by the most rows that each may use
 */
record TableScore(
    String metric,
    double score,
    double totalRatio,
    int rounds,
    int width,
    long uploadBytes,
    long fileBytes,
    String label,
    List<String> columns,
    Map<Integer, SiteScores> sites) {

  /**
   * @param test as it was read
   */
  static TableScore of(SimulatedRun.Result result, Dataset test) {
    return of(result, test, _ -> Map.of());
  }

  /**
   * @param sites scores the sites' personalisations of the common model
   */
  static TableScore of(
      SimulatedRun.Result result,
      Dataset test,
      Function<TrainedModel, Map<Integer, SiteScores>> sites) {
    TrainingPlan run = result.run();
    RunModel last = result.model();
    TrainedModel rounded =
        SizeLimit.of(run.definition()).rounded(TrainedModels.of(run, last, run.dataSpec(), ""));
    TrainedModel model = CompactModel.of(rounded);
    Evaluator evaluator = run.evaluator();
    Metrics metrics = evaluator.evaluate(rounded.weights(), run.preprocess(test)).metrics();
    return new TableScore(
        metric(metrics),
        score(metric(metrics), metrics),
        run.dataSpec().target().isPresent()
            ? new Predictions(model, test).totalRatio().orElse(Double.NaN)
            : Double.NaN,
        result.rounds(),
        model.layout().prunable().getFirst().shape().getFirst(),
        result.uploadBytes(),
        OnnxFile.size(model, CoppiceVersion.read()),
        run.dataSpec().label().orElse(""),
        run.dataSpec().columns().stream().map(Feature::name).toList(),
        sites.apply(model));
  }

  static String metric(Metrics metrics) {
    return switch (metrics) {
      case NumberMetrics _ -> "R²";
      case ClassMetrics classes when classes.auc().isPresent() -> "AUC";
      case ClassMetrics classes
          when classes.rare().isPresent() && classes.share(classes.largest()) > 0.5 ->
          "macro F1";
      case ClassMetrics _ -> "accuracy";
    };
  }

  /** Returns NaN if the samples do not define the metric. */
  static double score(String metric, Metrics metrics) {
    return switch (metrics) {
      case NumberMetrics numbers -> numbers.r2().orElse(Double.NaN);
      case ClassMetrics classes when metric.equals("AUC") -> classes.auc().orElse(Double.NaN);
      case ClassMetrics classes when metric.equals("macro F1") ->
          IntStream.range(0, classes.samples().size())
              .filter(c -> classes.samples().get(c) > 0)
              .mapToDouble(classes::f1)
              .average()
              .orElseThrow();
      case ClassMetrics classes -> classes.accuracy();
    };
  }
}
