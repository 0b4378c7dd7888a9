package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.Diagnostic;
import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.data.BatchSequence;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.learning.training.Evaluation;
import io.coppice.learning.training.Evaluator;
import io.coppice.learning.training.LocalTrainer;
import io.coppice.learning.training.LocalUpdate;
import io.coppice.learning.training.Predictor;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.ContinuedModel;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Trains on made-up tables, with the definition that Coppice proposes. */
@Tag("modes")
class TableTrainingTest {
  private final Random random = new Random(1);
  @TempDir private Path directory;

  private Dataset table(int rows, IntFunction<String> row) throws IOException {
    Stream<String> lines =
        IntStream.range(0, rows).mapToObj(i -> random.nextGaussian() + "," + row.apply(i));
    return Datasets.open(
        Files.write(
            directory.resolve("a.csv"),
            Stream.concat(Stream.of("jitter,x,target"), lines).toList()),
        Split.TRAIN);
  }

  private static TrainingPlan define(Dataset data, Overrides given) {
    return TrainingPlan.of(Plans.define(given, Plans.of(data, data.spec())), 0);
  }

  private static Mask mask(TrainingPlan run) {
    return Mask.full(run.layout());
  }

  private static Weights train(TrainingPlan run, Dataset data) {
    int steps = run.definition().getTraining().getLocalSteps();
    int batch = run.definition().getTraining().getBatchSize();
    LocalTrainer trainer =
        new LocalTrainer(
            run.architecture(),
            run.loss(),
            batch,
            run.definition().getTraining().getMaxGradientNorm());
    BatchSequence batches = new BatchSequence(data.size(), 0, "a");
    Dataset fitted = run.preprocess(data);
    Weights model = initial(run);
    for (int r = 0; r <= run.lastRound(); r++) {
      LocalUpdate update =
          trainer.train(
              fitted,
              batches.indices(r, steps, batch),
              steps,
              model,
              run.learningRate(r),
              null,
              () -> true);
      update.decayed(model, run.weightDecay(r)).addTo(model);
    }
    return model;
  }

  private static Weights initial(TrainingPlan run) {
    return Weights.ofDense(mask(run), run.initialParameters());
  }

  private static Evaluation test(TrainingPlan run, Weights model, Dataset data) {
    Evaluator evaluator = run.evaluator();
    return evaluator.evaluate(model, run.preprocess(data));
  }

  /** Ten huge values are too many to count as wild. */
  @ParameterizedTest
  @CsvSource({"100, 1", "400, 1", "1200, 10"})
  void hugeValuesLeaveAColumnUseful(int rows, int huge) throws IOException {
    IntFunction<String> row =
        i ->
            i % 2 == 0 ? random.nextInt(20, 200) + ",normal" : random.nextInt(300, 900) + ",attack";
    Dataset data = table(rows, i -> i < huge ? "400000000,attack" : row.apply(i));
    TrainingPlan run = define(data, new Overrides());

    assertThat(test(run, train(run, data), table(200, row)).accuracy()).isGreaterThan(0.95);
  }

  @ParameterizedTest
  @CsvSource({"80, false", "1200, false", "80, true"})
  void theDefinitionOfANarrowPartnerLetsOthersTrain(int rows, boolean isByHand) throws IOException {
    Dataset first = table(rows, _ -> random.nextGaussian(20, 0.5) + "," + random.nextGaussian());
    Dataset other =
        table(rows, _ -> random.nextGaussian(200, 20) + "," + random.nextGaussian(5, 1));
    String columns = "data.columns=[{kind: number, name: x, mean: 20, deviation: 0.5}]";
    TrainingPlan run = define(first, isByHand ? new Overrides().set(columns) : new Overrides());

    assertThat(test(run, train(run, other), other).meanLoss()).isLessThan(2);
    assertThat(run.preprocess(other).notes())
        .map(Diagnostic::toString)
        .anyMatch(note -> note.matches("Warning: .*: x \\(.*"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"softmax", "bce"})
  void classWeightsChangeNeitherProbabilitiesNorAnswers(String loss) throws IOException {
    // Every fifth person smokes. Of these, 40 % are ill, and 5 % of the others.
    Dataset data =
        table(
            2000,
            i ->
                (i % 5 == 0 ? "smokes," : "never,")
                    + (i / 5 % 20 < (i % 5 == 0 ? 8 : 1) ? "ill" : "fine"));
    TrainingPlan run = define(data, new Overrides().set("model.loss=" + loss));
    Weights model = train(run, data);

    Predictor predictor =
        new Predictor(run.architecture(), run.loss(), model, 100).calibrated(run.logitOffsets());
    predictor.read(
        run.preprocess(data).subset(IntStream.range(0, 100).map(i -> 5 * i).toArray()), 0, 100);
    predictor.compute();
    assertThat(IntStream.range(0, 100).mapToDouble(i -> predictor.probability(i, 1)).sum())
        .isBetween(35.0, 45.0);
    assertThat(IntStream.range(0, 100).map(predictor::favoured).sum()).isGreaterThan(90);
    assertThat(IntStream.range(0, 100).map(predictor::predicted).sum()).isZero();
    assertThat(test(run, model, data).accuracy()).as("always fine").isEqualTo(0.88);
    assertThat(test(run, model, data).meanLoss()).as("the entropy").isCloseTo(0.293, within(0.01));
  }

  @Test
  void weightDecayDoesNotEraseManyClasses() throws IOException {
    Dataset data = table(480, i -> i % 12 + random.nextDouble(0.1) + ",kind" + i % 12);
    TrainingPlan run = define(data, new Overrides().set("rounds=60"));

    assertThat(test(run, train(run, data), data).accuracy()).isGreaterThan(0.9);
  }

  /** Otherwise the gain from the other partners would look larger than it is. */
  @Test
  void aPartnerAloneLearnsManyClassesToo() throws IOException {
    Dataset data = table(480, i -> i % 12 + random.nextDouble(0.1) + ",kind" + i % 12);
    TrainingPlan run = define(data, new Overrides().set("model.width=64"));
    Datasets.Parts parts = Datasets.holdOut(run.preprocess(data));

    Weights alone =
        run.soloTrainer(initial(run), () -> {})
            .search(parts.train(), parts.test(), run.soloLearningRate())
            .model();

    assertThat(test(run, alone, data).accuracy()).isGreaterThan(0.9);
  }

  @Test
  void aSeriesKeepsItsWidthAndLearnsManyNewClassesWithLargerSteps() throws IOException {
    TrainingPlan first =
        define(table(200, i -> i + ".5,kind" + i % 2), new Overrides().set("model.width=16"));
    Mask narrow = Mask.full(first.layout());
    Facts facts =
        Plans.after(first, narrow, IntStream.range(2, 26).mapToObj(c -> "kind" + c).toList());

    TrainingRun next = Plans.define(new Overrides(), facts);

    assertThat(next.getArchitecture().getWidth()).isEqualTo(16);
    assertThat(next.getTraining().getLearningRate()).isEqualTo(0.5);
    RunModel trained = new RunModel(0, null, new Weights(narrow, first.initialParameters()));
    Weights weights = ContinuedModel.weights(first, trained, next);
    assertThat(weights.layout()).isEqualTo(TrainingPlan.of(next, 0).layout());
    assertThat(weights.mask().density()).isEqualTo(1);

    next.getArchitecture().setWidth(64);
    assertThatThrownBy(() -> ContinuedModel.weights(first, trained, next))
        .hasMessageContaining("model.width differs");
  }

  @Test
  void anOlderSeriesKeepsItsRecipe() throws IOException {
    TrainingPlan old =
        define(table(200, i -> i + ".5," + i % 2), new Overrides().set("algorithm=fedavg"));
    assertThat(Plans.define(new Overrides(), Plans.after(old)).getAlgorithm()).isNull();
  }

  /** Partners of earlier versions can take part in such a run. */
  @Test
  void anotherNetworkGetsNeitherRampsNorDecay() throws IOException {
    TrainingPlan run =
        define(table(200, i -> i + ".5," + i % 2), new Overrides().set("model.network=mlp"));

    assertThat(run.dataSpec().inputs()).isEqualTo(2);
    assertThat(run.weightDecay(0)).isZero();
  }

  @Test
  void onlyWeightsDecayAndAtMostByATenth() throws IOException {
    Overrides draft = new Overrides().set("model.network=logistic").set("training.weight-decay=1");
    TrainingPlan run = define(table(20, i -> i + ".5," + i % 2), draft);
    LocalUpdate none = new LocalUpdate(new float[6], 0, 1);

    assertThat(
            none.decayed(
                    Weights.full(run.layout(), new float[] {10, 20, -10, 5, 7, 7}),
                    run.weightDecay(0))
                .activeDelta())
        .containsExactly(-1, -2, 1, -0.5f, 0, 0);
  }
}
