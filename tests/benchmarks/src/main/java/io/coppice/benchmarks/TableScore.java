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
import io.coppice.run.RunDefinition;
import io.coppice.run.RunModel;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * What the model of a run is worth on a whole test file, and what it has cost.
 *
 * @param metric R² for a number, AUC for two classes, macro F1 if one class has the majority and
 *     another is rare, and otherwise accuracy
 * @param totalRatio the sum of the predicted numbers over that of the true ones; NaN for classes
 * @param width the outputs of the exported network's first layer
 * @param uploadBytes of one agent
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
    List<String> columns) {

  /**
   * @param test as it was read
   */
  static TableScore of(SimulatedRun.Result result, Dataset test) {
    RunDefinition run = result.run();
    RunModel last = result.model();
    TrainedModel model =
        CompactModel.of(
            new TrainedModel(
                run.id(),
                last.round(),
                last.maskVersion(),
                run.architecture(),
                run.loss(),
                run.dataSpec(),
                last.mask(),
                last.parameters(),
                "",
                run.logitOffsets()));
    try (Evaluator evaluator = run.evaluator()) {
      Map.Entry<String, Double> score =
          score(evaluator.evaluate(last.parameters(), last.mask(), run.preprocess(test)).metrics());
      return new TableScore(
          score.getKey(),
          score.getValue(),
          run.dataSpec().target().isPresent()
              ? new Predictions(model, test).totalRatio().orElse(Double.NaN)
              : Double.NaN,
          result.rounds(),
          model.layout().prunable().getFirst().shape().getFirst(),
          result.uploadBytes(),
          OnnxFile.size(model, CoppiceVersion.read()),
          run.dataSpec().label().orElse(""),
          run.dataSpec().columns().stream().map(Feature::name).toList());
    }
  }

  private static Map.Entry<String, Double> score(Metrics metrics) {
    return switch (metrics) {
      case NumberMetrics numbers -> Map.entry("R²", numbers.r2().orElse(Double.NaN));
      case ClassMetrics classes when classes.auc().isPresent() ->
          Map.entry("AUC", classes.auc().orElseThrow());
      case ClassMetrics classes
          when classes.rare().isPresent() && classes.share(classes.largest()) > 0.5 ->
          Map.entry(
              "macro F1",
              IntStream.range(0, classes.samples().size())
                  .filter(c -> classes.samples().get(c) > 0)
                  .mapToDouble(classes::f1)
                  .average()
                  .orElseThrow());
      case ClassMetrics classes -> Map.entry("accuracy", classes.accuracy());
    };
  }
}
