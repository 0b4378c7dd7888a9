package io.coppice.partner.models;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.export.RoundedModel;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.onnx.Precision;
import io.coppice.learning.training.Scores;
import io.coppice.partner.card.ModelCard;
import io.coppice.partner.models.Personalisation.Skipped;
import io.coppice.planner.Overrides;
import io.coppice.run.Footprint;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The others' patients are ill if a is high. With sigmoids, the model cannot be blended. */
@Tag("modes")
class PersonalisationTest {

  private TrainingPlan run =
      TrainingPlan.of(
          new Overrides()
              .set("model.network=logistic")
              .set("model.loss=bce")
              .set("data.classes=[ill, well]")
              .set("data.columns=[{name: a, kind: number}, {name: b, kind: number}]")
              .complete()
              .build(),
          0);
  private final Weights initial = Weights.full(run.layout(), run.initialParameters());
  private final TrainedModel common =
      RoundedModel.of(
          new TrainedModel(
              "run",
              9,
              0,
              run.architecture(),
              run.loss(),
              run.dataSpec(),
              initial.with(new float[] {1.5f, 0, -1.5f, 0, 0, 0}),
              "Epsilon is 8.",
              List.of()),
          Precision.INT8);
  private final TrainedModel blendable =
      RoundedModel.of(
          new TrainedModel(
              "run",
              9,
              0,
              run.architecture(),
              Loss.SOFTMAX_CROSS_ENTROPY,
              run.dataSpec(),
              common.weights(),
              "Epsilon is 8.",
              List.of()),
          Precision.INT8);
  private final Random random = new Random(1);

  @TempDir private Path directory;

  /** Illness has the logit 3 a, or 3 b. */
  private Dataset patients(int rows, boolean likeOthers) throws IOException {
    return patients(rows, "note", _ -> "", _ -> likeOthers);
  }

  private Dataset patients(
      int rows, String column, IntFunction<Object> cells, IntPredicate likeOthers)
      throws IOException {
    List<String> lines = new ArrayList<>(List.of(column + ",a,b,label"));
    for (int row = 0; row < rows; row++) {
      float a = (float) random.nextGaussian();
      float b = (float) random.nextGaussian();
      boolean isIll = random.nextDouble() < 1 / (1 + Math.exp(-3 * (likeOthers.test(row) ? a : b)));
      lines.add(cells.apply(row) + "," + a + "," + b + "," + (isIll ? "ill" : "well"));
    }
    return Datasets.open(Files.write(directory.resolve("patients.csv"), lines), Split.TRAIN);
  }

  private Dataset randomLabels(int rows) throws IOException {
    List<String> lines = new ArrayList<>(List.of("a,b,label"));
    for (int row = 0; row < rows; row++) {
      lines.add(
          random.nextFloat()
              + ","
              + random.nextFloat()
              + (random.nextBoolean() ? ",ill" : ",well"));
    }
    return Datasets.open(Files.write(directory.resolve("patients.csv"), lines), Split.TRAIN);
  }

  private Personalisation of(Dataset own, Dataset test) {
    return Personalisation.of(run, common, initial, own, Optional.ofNullable(test), () -> {});
  }

  private Personalisation blend(Dataset own, Dataset test) {
    return Personalisation.of(run, blendable, initial, own, Optional.ofNullable(test), () -> {});
  }

  @Test
  void scoringCanGiveWayToo() throws IOException {
    Dataset own = patients(100, true);
    List<Integer> pauses = new ArrayList<>();
    for (int tested : List.of(100, 1000)) {
      AtomicInteger count = new AtomicInteger();
      Optional<Dataset> test = Optional.of(patients(tested, true));
      Personalisation.of(run, common, initial, own, test, count::incrementAndGet);
      pauses.add(count.get());
    }
    assertThat(pauses.getLast()).isGreaterThan(pauses.getFirst() + 50);
  }

  @Test
  void siteThatDiffersKeepsABlendAndHearsThatJoiningAddedNothing() throws IOException {
    Personalisation found = blend(patients(600, false), patients(500, false));

    assertThat(found.keeps()).isEqualTo("blended");
    assertThat(found.common()).isLessThan(0.6);
    assertThat(found.kept()).isGreaterThan(0.88).isCloseTo(found.alone(), within(0.01));
    assertThat(found.model().privacy()).doesNotContain("Epsilon").contains("does not protect");
    assertThat(found.report()).anyMatch(line -> line.contains("Joining added nothing"));
  }

  @ParameterizedTest
  @CsvSource({"3000, , common", "15000, , blended", ", 100, blended", "50000, , blended"})
  void theSizeLimitWinsOverTheBlend(Long maxSize, Long maxMacs, String keeps) throws IOException {
    TrainingRun changed = run.definition();
    changed.setMaxSize(maxSize);
    changed.setMaxMacs(maxMacs);
    run = TrainingPlan.of(changed, 0);
    Path file = directory.resolve("kept.onnx");

    Personalisation found = blend(patients(600, false), patients(500, false));
    found.save(file);

    assertThat(found.keeps()).isEqualTo(keeps);
    String page = Files.readString(ModelCard.of(found.model()).writeBeside(file));
    assertThat(page.contains("Network<dd>this file is a blend")).isEqualTo(keeps.equals("blended"));
    assertThat(Files.size(file)).isLessThanOrEqualTo(maxSize == null ? Long.MAX_VALUE : maxSize);
    assertThat(Footprint.of(found.model()).macs())
        .isLessThanOrEqualTo(maxMacs == null ? Long.MAX_VALUE : maxMacs);
    assertThat(found.kept() > 0.8).isEqualTo(keeps.equals("blended"));
    assertThat(found.unlimited().orElseThrow()).isGreaterThan(0.88);
    assertThat(found.report()).anyMatch(line -> line.contains("Without it, a blend would score"));
  }

  @Test
  void smallSiteLikeTheOthersGainsFromTheCommonModel() throws IOException {
    Personalisation found = blend(patients(160, true), patients(3000, true));

    assertThat(found.gain().orElseThrow().low()).isPositive();
    assertThat(found.report()).noneMatch(line -> line.contains("Joining added nothing"));
  }

  @Test
  void aTestFileOverrulesTheBlend() throws IOException {
    Personalisation found = blend(patients(600, false), patients(500, true));

    assertThat(found.model()).isSameAs(blendable);
    assertThat(found.kept()).isEqualTo(found.common());
  }

  /** The labels are random, so only a model that has trained on a row can know its label. */
  @Test
  void withoutATestFileTheBlendIsScoredOnRowsThatItHasNotLearnt() throws IOException {
    Personalisation found = blend(randomLabels(1000), null);

    assertThat(found.keeps()).isEqualTo("blended");
    assertThat(found.kept()).isLessThan(0.6);
    assertThat(found.report()).anyMatch(line -> line.startsWith("These scores are too high"));
    assertThat(found.report().get(1))
        .startsWith("Against alone: unknown without test data.")
        .endsWith("test.csv beside train.csv.");
  }

  /** Each machine has a random label, so only its other rows give that label away. */
  @Test
  void nearCopiesNeitherBlendNorFlatterThePartnerAlone() throws IOException {
    List<String> lines = new ArrayList<>(List.of("a,b,label"));
    for (int machine = 0; machine < 50; machine++) {
      double a = random.nextGaussian();
      double b = random.nextGaussian();
      String label = random.nextBoolean() ? "ill" : "well";
      for (int row = 0; row < 20; row++) {
        lines.add(random.nextGaussian(a, 0.01) + "," + random.nextGaussian(b, 0.01) + "," + label);
      }
    }
    Path file = Files.write(directory.resolve("machines.csv"), lines);
    Personalisation found = blend(Datasets.open(file, Split.TRAIN), null);

    assertThat(found.skipped()).contains(Skipped.ALIKE_NEIGHBOURS);
    assertThat(found.model()).isSameAs(blendable);
    assertThat(found.alone()).isLessThan(0.9);
  }

  @Test
  void tooFewRowsAreNotBlended() throws IOException {
    Personalisation found = blend(patients(Personalisation.MIN_BLENDED_ROWS - 1, false), null);

    assertThat(found.skipped()).contains(Skipped.FEW_ROWS);
    assertThat(found.model()).isSameAs(blendable);
  }

  @Test
  void anotherNetworkIsOnlyComparedWithTrainingAlone() throws IOException {
    Personalisation found = of(patients(1000, true), patients(2000, true));

    assertThat(found.model()).isSameAs(common);
    assertThat(Personalisation.text(found.gain())).startsWith("as good");
  }

  /** One half of the test data would choose each model, and is wrong about the other half. */
  @Test
  void theKeptScoreIsOfRowsThatDidNotChoose() throws IOException {
    Personalisation found =
        blend(patients(1000, false), patients(2000, "note", _ -> "", row -> row < 1000));

    assertThat(found.kept()).isLessThan(Math.min(found.common(), found.adapted()) - 0.1);
  }

  @Test
  void fewSamplesTellNothing() throws IOException {
    Personalisation found = of(patients(40, false), null);

    assertThat(found.model()).isSameAs(common);
    assertThat(found.isUnseen()).isFalse();
    assertThat(Personalisation.text(found.gain())).isEqualTo("too few samples to tell");
  }

  @Test
  void aWideIntervalDoesNotSayThatJoiningAddedNothing() {
    Optional<Scores.Interval> wide = Optional.of(new Scores.Interval(-0.05, 0.08));
    var found =
        new Personalisation(
            "AUC",
            60,
            true,
            0.7,
            0.7,
            0.7,
            0.7,
            wide,
            wide,
            Optional.empty(),
            false,
            Optional.empty(),
            common,
            common);

    assertThat(found.report().get(1)).contains("too few samples").doesNotContain("added nothing");
  }

  @Test
  void intervalCoversTheTrueGainNineteenTimesInTwenty() throws IOException {
    Dataset all = run.preprocess(patients(10_000, true));
    Weights worse = initial.with(new float[] {1, 1, -1, -1, 0, 0});
    Scores ofAll = new Scores(all, run.architecture(), run.loss(), List.of());
    double truth = ofAll.of(ofAll.outputs(common.weights())) - ofAll.of(ofAll.outputs(worse));
    int covered = 0;
    for (int from = 0; from < all.size(); from += 100) {
      Scores scores =
          new Scores(
              all.subset(IntStream.range(from, from + 100).toArray()),
              run.architecture(),
              run.loss(),
              List.of());
      Scores.Interval gain =
          scores.gain(scores.outputs(common.weights()), scores.outputs(worse)).orElseThrow();
      covered += gain.low() <= truth && truth <= gain.high() ? 1 : 0;
    }
    assertThat(covered).isBetween(89, 99);
  }
}
