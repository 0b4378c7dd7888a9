package io.coppice.partner.card;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.Shell;
import io.coppice.data.Dataset;
import io.coppice.data.Moments;
import io.coppice.data.Notation;
import io.coppice.data.Target;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.export.Predictions;
import io.coppice.learning.export.Thresholds;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.training.ClassMetrics;
import io.coppice.learning.training.NumberMetrics;
import io.coppice.run.EvaluationRecords;
import io.coppice.schemas.RoundEvaluated;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.IntToDoubleFunction;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;

/** Writes the metrics of one test set into a model card's JSON, with 95 % confidence intervals. */
final class Results {

  private static final double Z = 1.96;
  private static final int MAX_BINS = 10;
  private static final int MIN_PER_BIN = 20;

  private static final int MAX_RARE = 5;
  private static final int MIN_OF_CLASS = 5;

  /**
   * A class counts as rare if its {@linkplain #threshold suggested decision threshold} is below
   * this value divided by the number of classes. With two classes, that happens when the other is
   * about twice as frequent.
   */
  private static final double RARE = 0.84;

  private Results() {}

  /**
   * Writes the metrics that a run has published. It publishes only totals per class, so the
   * confusion matrix can be derived only for two classes.
   */
  static void write(RoundEvaluated test, TrainedModel model, ObjectNode json) {
    List<String> names = model.data().classes();
    int samples = test.getSamples();
    json.put("samples", samples);
    switch (EvaluationRecords.answers(test).orElse(null)) {
      case NumberMetrics numbers -> {
        mean(numbers.error(), numbers.squaredError(), samples, json.putObject("meanAbsoluteError"));
        json.put("guessing", numbers.distance());
      }
      case ClassMetrics classes -> {
        classes(classes, model, json);
        List<Integer> right = classes.correct();
        if (names.size() == 2) {
          json.putPOJO(
              "confusion",
              new int[][] {
                {right.get(0), classes.samples().get(0) - right.get(0)},
                {classes.samples().get(1) - right.get(1), right.get(1)}
              });
        }
      }
      case null -> {
        if (!names.isEmpty() && Double.isFinite(test.getAccuracy())) {
          share(test.getAccuracy(), samples, json.putObject("accuracy"));
        }
      }
    }
  }

  /**
   * Writes the metrics of predictions on a partner's own data. At least one sample must be
   * labelled.
   */
  static void write(Predictions answers, TrainedModel model, ObjectNode json) {
    int[] all = answers.labelled();
    Dataset data = answers.inputs();
    json.put("samples", all.length).put("leftOut", data.size() - all.length);
    if (model.data().classes().isEmpty()) {
      mean(all, answers::error, json.putObject("meanAbsoluteError"));
      answers.totalRatio().ifPresent(ratio -> json.put("totalRatio", ratio));
      Target target = data.target().orElseThrow();
      calibration(
          all,
          i -> answers.values(i)[0],
          (bin, point) -> mean(bin, i -> target.number(data.targetValue(i)), point),
          json);
      return;
    }
    classes(answers.classMetrics(), model, json);
    tryThresholds(answers, json.get("classes"));
    json.put("meanConfidence", answers.meanConfidence(all))
        .putPOJO("confusion", answers.confusion());
    calibration(
        all,
        answers::confidence,
        (bin, point) -> share(1 - answers.meanError(bin), bin.length, point),
        json);
  }

  private static void classes(ClassMetrics found, TrainedModel model, ObjectNode json) {
    List<String> names = model.data().classes();
    share(found.accuracy(), json.get("samples").asInt(), json.putObject("accuracy"));
    json.put("guessing", found.share(found.largest()));
    found.auc().ifPresent(auc -> json.put("auc", auc));
    for (int c = 0; c < names.size(); c++) {
      int samples = found.samples().get(c);
      ObjectNode one =
          json.withArray("classes").addObject().put("name", names.get(c)).put("samples", samples);
      shares(found, c, one);
      double threshold = threshold(model, found.samples(), c);
      if (samples > 0 && threshold < RARE / names.size()) {
        one.put("threshold", threshold);
      }
    }
  }

  /**
   * Suggests a decision threshold for a class: the lowest probability at which it could be the top
   * class after class weighting. If the run had no class weights, each class is weighted by 1 /
   * sqrt(its sample count).
   */
  static double threshold(TrainedModel model, List<Integer> samples, int label) {
    int classes = model.data().classes().size();
    float[] logits = new float[classes];
    boolean isWeighted = !model.offsets().isEmpty();
    for (int c = 0; c < classes; c++) {
      logits[c] = (float) (isWeighted ? -model.offsets().get(c) : Math.log(samples.get(c)) / 2);
    }
    Loss loss = isWeighted && classes == 2 ? model.loss() : Loss.SOFTMAX_CROSS_ENTROPY;
    return Moments.rounded(loss.probability(logits, 0, classes, label), 2);
  }

  /** Adds recall and precision at several thresholds, for the rare classes or the rarer of two. */
  private static void tryThresholds(Predictions answers, JsonNode classes) {
    IntStream.range(0, classes.size())
        .filter(c -> classes.size() == 2 || classes.get(c).has("threshold"))
        .boxed()
        .sorted(Comparator.comparingInt(c -> classes.get(c).get("samples").asInt()))
        .filter(c -> classes.get(c).get("samples").asInt() > 0)
        .limit(classes.size() == 2 ? 1 : MAX_RARE)
        .forEach(c -> tryThresholds(answers, c, (ObjectNode) classes.get(c)));
  }

  private static void tryThresholds(Predictions answers, int label, ObjectNode json) {
    double advised = json.path("threshold").asDouble(0.5);
    for (double p :
        DoubleStream.of(advised, 0.05, 0.1, 0.2, 0.3, 0.5, 0.7).distinct().sorted().toArray()) {
      ClassMetrics found = answers.classMetrics(new Thresholds(Map.of(label, p)));
      ObjectNode row = json.withArray("thresholds").addObject().put("threshold", p);
      shares(found, label, row.put("accuracy", found.accuracy()));
    }
  }

  private static void shares(ClassMetrics found, int label, ObjectNode json) {
    int samples = found.samples().get(label);
    int predicted = found.predicted().get(label);
    double right = found.correct().get(label);
    share(right / samples, samples, json.putObject("recall"));
    share(right / predicted, predicted, json.putObject("precision"));
  }

  /** Returns one warning that lists the rare classes with a recall below 0.5, if there are any. */
  static List<Diagnostic> seldomAnswered(JsonNode test) {
    List<String> recalls = new ArrayList<>();
    List<String> options = new ArrayList<>();
    for (JsonNode one : test.path("classes")) {
      double recall = one.at("/recall/value").asDouble(1);
      if (one.has("threshold") && recall < 0.5 && one.get("samples").asInt() >= MIN_OF_CLASS) {
        recalls.add("%.0f %% of class %s".formatted(100 * recall, one.get("name").asText()));
        options.add(option(one.get("name").asText(), one.get("threshold").asDouble()));
      }
    }
    return recalls.isEmpty()
        ? List.of()
        : List.of(
            Diagnostic.warning(
                "low-recall",
                "The model finds only %s, because a rare class is seldom the most probable one. To find more, with more false alarms, add this to 'coppice predict': %s",
                Figures.list(recalls, MAX_RARE),
                String.join(" ", options.stream().limit(MAX_RARE).toList())));
  }

  static String option(String name, double threshold) {
    return "--threshold " + Shell.quoted(name) + "=" + Notation.plain(threshold);
  }

  /** Writes a reliability diagram, with equally many samples in each bin. */
  private static void calibration(
      int[] samples,
      IntToDoubleFunction predicted,
      BiConsumer<int[], ObjectNode> observed,
      ObjectNode json) {
    int[] sorted =
        IntStream.of(samples)
            .boxed()
            .sorted(Comparator.comparingDouble(predicted::applyAsDouble))
            .mapToInt(i -> i)
            .toArray();
    int bins = Math.clamp(sorted.length / MIN_PER_BIN, 1, MAX_BINS);
    for (int b = 0; b < bins; b++) {
      int[] bin =
          Arrays.copyOfRange(sorted, b * sorted.length / bins, (b + 1) * sorted.length / bins);
      observed.accept(
          bin, json.withArray("calibration").addObject().put("predicted", average(bin, predicted)));
    }
  }

  /** Writes a proportion with its Wilson score interval (1927); nothing without samples. */
  private static void share(double share, int samples, ObjectNode json) {
    if (samples > 0) {
      double centre = (share * samples + Z * Z / 2) / (samples + Z * Z);
      double half = Z * Math.sqrt(samples * share * (1 - share) + Z * Z / 4) / (samples + Z * Z);
      json.put("value", share)
          .put("low", share == 0 ? 0 : centre - half)
          .put("high", Math.min(1, centre + half));
    }
  }

  private static void mean(int[] samples, IntToDoubleFunction value, ObjectNode json) {
    mean(
        average(samples, value),
        average(samples, i -> Math.pow(value.applyAsDouble(i), 2)),
        samples.length,
        json);
  }

  private static void mean(double mean, double meanSquare, int samples, ObjectNode json) {
    double half = Z * Math.sqrt(Math.max(0, meanSquare - mean * mean) / Math.max(1, samples - 1));
    json.put("value", mean).put("low", mean - half).put("high", mean + half);
  }

  private static double average(int[] samples, IntToDoubleFunction value) {
    return IntStream.of(samples).mapToDouble(value).average().orElseThrow();
  }
}
