package io.coppice.benchmarks;

import io.coppice.common.model.Weights;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.Dataset;
import io.coppice.data.partition.Partitioners;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.training.Predictor;
import io.coppice.learning.training.Scores;
import io.coppice.partner.models.Personalisation;
import io.coppice.run.TrainingPlan;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * What the sites of a table get from a run. Each personalises the common model as {@code join} does
 * without a test file, and then answers its own test rows.
 *
 * @param alone the score of the sites' own blends, on all test rows
 * @param kept the score of the models that they keep, likewise
 * @param keptBySite that score on each site's test rows; NaN where they define none
 */
record SiteScores(double alone, double kept, Map<String, Double> keptBySite) {

  /**
   * @param table has training and test rows, each with a column {@code site}
   * @param maxRows each site uses at most this many of its rows, evenly spaced
   */
  static SiteScores of(TrainingPlan run, TrainedModel common, Path table, int maxRows) {
    Dataset train = Datasets.open(table, Split.TRAIN);
    Map<String, int[]> trainRows = Partitioners.parse("by:site").sites(train);
    Dataset tested = run.preprocess(Datasets.open(table, Split.TEST));
    Map<String, int[]> testRows = Partitioners.parse("by:site").sites(tested);
    int width = run.architecture().classes();
    float[] alone = new float[tested.size() * width];
    float[] kept = new float[alone.length];
    testRows.forEach(
        (site, ofSite) -> {
          int[] whole = trainRows.getOrDefault(site, new int[0]);
          int size = Math.min(whole.length, maxRows);
          int[] rows =
              IntStream.range(0, size)
                  .map(i -> whole[(int) ((long) i * whole.length / size)])
                  .toArray();
          Optional<Personalisation> found = personalise(run, common, train.subset(rows));
          answer(found.map(Personalisation::aloneModel).orElse(common), tested, ofSite, alone);
          answer(found.map(Personalisation::model).orElse(common), tested, ofSite, kept);
        });
    Scores scores = new Scores(tested, run.architecture(), run.loss(), List.of());
    int[] all = IntStream.range(0, tested.size()).toArray();
    String metric = TableScore.metric(scores.metrics(kept, all));
    Map<String, Double> bySite = new LinkedHashMap<>();
    testRows.forEach(
        (site, ofSite) -> bySite.put(site, TableScore.score(metric, scores.metrics(kept, ofSite))));
    return new SiteScores(
        TableScore.score(metric, scores.metrics(alone, all)),
        TableScore.score(metric, scores.metrics(kept, all)),
        bySite);
  }

  /** Writes a model's outputs for some rows into those for all rows. */
  private static void answer(TrainedModel model, Dataset tested, int[] rows, float[] all) {
    Predictor predictor = model.predictor(32);
    float[] outputs = predictor.outputs(tested.subset(rows));
    int width = predictor.classes();
    for (int i = 0; i < rows.length; i++) {
      System.arraycopy(outputs, i * width, all, rows[i] * width, width);
    }
  }

  private static Optional<Personalisation> personalise(
      TrainingPlan run, TrainedModel common, Dataset own) {
    try {
      return Optional.of(
          Personalisation.of(
              run,
              common,
              Weights.full(run.layout(), run.initialParameters()),
              own,
              Optional.empty(),
              () -> {}));
    } catch (DataFormatException e) {
      System.err.println("A site keeps the common model: " + e.getMessage());
      return Optional.empty();
    }
  }
}
