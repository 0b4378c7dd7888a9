package io.coppice.partner.card;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.Target;
import io.coppice.learning.export.Predictions;
import io.coppice.learning.training.ClassMetrics;
import io.coppice.learning.training.NumberMetrics;
import io.coppice.run.log.EvaluationRecords;
import io.coppice.schemas.RoundEvaluated;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;

/**
 * The figures of a model card on one test set. An estimate has a value and a 95 % confidence
 * interval.
 */
final class Results {

  private static final double Z = 1.96;
  private static final int MOST_BINS = 10;
  private static final int LEAST_PER_BIN = 20;

  private Results() {}

  /** From the log. Its counts per class give the confusion matrix only for two classes. */
  static void write(RoundEvaluated test, List<String> names, ObjectNode json) {
    int samples = test.getSamples();
    json.put("samples", samples);
    switch (EvaluationRecords.answers(test).orElse(null)) {
      case NumberMetrics numbers -> {
        mean(numbers.error(), numbers.squaredError(), samples, json.putObject("meanAbsoluteError"));
        json.put("guessing", numbers.distance());
      }
      case ClassMetrics classes -> {
        classes(classes, names, json);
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

  /** From the owner's data, with at least one labelled sample. */
  static void write(Predictions answers, List<String> names, ObjectNode json) {
    int[] all = answers.labelled();
    Dataset data = answers.inputs();
    json.put("samples", all.length).put("leftOut", data.size() - all.length);
    if (names.isEmpty()) {
      mean(all, answers::error, json.putObject("meanAbsoluteError"));
      Target target = data.target().orElseThrow();
      calibration(
          all,
          i -> answers.values(i)[0],
          (bin, point) -> mean(bin, i -> target.number(data.wanted(i)), point),
          json);
      return;
    }
    classes(answers.classMetrics(), names, json);
    json.put("meanConfidence", answers.meanConfidence(all))
        .putPOJO("confusion", answers.confusion());
    calibration(
        all,
        answers::confidence,
        (bin, point) -> share(1 - answers.meanError(bin), bin.length, point),
        json);
  }

  private static void classes(ClassMetrics found, List<String> names, ObjectNode json) {
    share(found.accuracy(), json.get("samples").asInt(), json.putObject("accuracy"));
    json.put("guessing", found.share(found.largest()));
    found.auc().ifPresent(auc -> json.put("auc", auc));
    for (int c = 0; c < names.size(); c++) {
      int samples = found.samples().get(c);
      int predicted = found.predicted().get(c);
      double right = found.correct().get(c);
      ObjectNode one =
          json.withArray("classes").addObject().put("name", names.get(c)).put("samples", samples);
      share(right / samples, samples, one.putObject("recall"));
      share(right / predicted, predicted, one.putObject("precision"));
    }
  }

  /** A reliability diagram, with equally many samples in each bin. */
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
    int bins = Math.clamp(sorted.length / LEAST_PER_BIN, 1, MOST_BINS);
    for (int b = 0; b < bins; b++) {
      int[] bin =
          Arrays.copyOfRange(sorted, b * sorted.length / bins, (b + 1) * sorted.length / bins);
      observed.accept(
          bin, json.withArray("calibration").addObject().put("predicted", average(bin, predicted)));
    }
  }

  /** With the score interval of Wilson (1927). Without samples, the estimate stays empty. */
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
