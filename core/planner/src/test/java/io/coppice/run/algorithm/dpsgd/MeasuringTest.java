package io.coppice.run.algorithm.dpsgd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.data.Target;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.planner.Facts;
import io.coppice.planner.LocalPartners;
import io.coppice.planner.Overrides;
import io.coppice.planner.Purpose;
import io.coppice.planner.RunPlanner;
import io.coppice.protocol.privacy.FixedPoint;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.run.AgentData;
import io.coppice.run.RunModel;
import io.coppice.run.ServerStep;
import io.coppice.run.TrainingPlan;
import io.coppice.run.Values;
import io.coppice.run.validation.ValidationScore;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RoundValidated;
import io.coppice.schemas.Signatures;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.function.BiFunction;
import java.util.function.IntFunction;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The rounds that measure, for a linear model of x and two idle columns. All noise has a fixed
 * seed.
 */
@Tag("slow")
class MeasuringTest {

  private static final String NUMBER = "data.target.mean=1 data.target.deviation=2";
  private static final String CLASSES = "data.classes=[a,b]";
  private static final KeyPair KEY = Signatures.newKeyPair();
  private static final Facts FACTS = Facts.of(Purpose.OPERATOR).with(LocalPartners.of(3, _ -> KEY));

  private final Random random = new Random(1);
  @TempDir private Path directory;
  private TrainingPlan run;

  private void define(String settings) {
    Overrides given =
        new Overrides()
            .set(
                "data.columns=[{name: x, kind: number}, {name: y, kind: number}, {name: z, kind: number}]");
    Stream.of(
            ("algorithm=dpsgd-table privacy.epsilon=3.5 model.network=logistic data.label=label "
                    + settings)
                .split(" "))
        .forEach(given::set);
    run = TrainingPlan.of(RunPlanner.plan(given, FACTS).definition(), 0);
  }

  /**
   * @param row gives x and the label
   */
  private Dataset table(int rows, int people, IntFunction<String> row) throws IOException {
    Files.writeString(directory.resolve("data.yaml"), "together: patient");
    Stream<String> lines =
        IntStream.range(0, rows)
            .mapToObj(i -> "P%d,%d.5,%d.5,%s".formatted(i % people, i % 3, i % 7, row.apply(i)));
    return Datasets.open(
        Files.write(
            directory.resolve("a.csv"),
            Stream.concat(Stream.of("patient,y,z,x,label"), lines).toList()),
        Split.TRAIN);
  }

  private AgentData prepared(Dataset table) {
    return run.algorithm().prepare(run, AgentData.of(table), _ -> {});
  }

  private float[] update(int round, float[] model, AgentData data) {
    return MeasuringWork.measure(
            run,
            new RunModel(round - 1, new MaskPublished(), Weights.full(run.layout(), model)),
            data)
        .values()
        .floats();
  }

  /** The mean over three agents, of which one has all data. */
  private Values noisy(float[] update) {
    double deviation =
        GaussianAccountant.deviation(run, 0) * FixedPoint.deltaUnit(run) * Math.sqrt(3);
    float[] mean = new float[update.length];
    for (int i = 0; i < mean.length; i++) {
      mean[i] = (float) (random.nextGaussian(update[i], deviation) / 3);
    }
    return new Values.Mean(mean);
  }

  /** Each round has a new reader, which knows only the checkpoint. */
  private float[] calibrate(float[] start, BiFunction<Integer, float[], Values> sums) {
    Mask mask = Mask.full(run.layout());
    float[] model = start;
    float[] checkpoint = start;
    for (int round = run.trainingRounds(); round <= run.lastRound(); round++) {
      ServerStep server = run.algorithm().server(run);
      server.restore(checkpoint, mask);
      model = server.apply(round, sums.apply(round, model), new Weights(mask, model)).values();
      checkpoint = server.checkpoint(new Weights(mask, model));
    }
    return model;
  }

  private RoundValidated score(float[] model, Dataset table) {
    return score(update(run.lastRound(), model, prepared(table)));
  }

  private RoundValidated score(float[] update) {
    NoisyValidation validation = new NoisyValidation(run);
    IntStream.range(0, 5).forEach(_ -> validation.add(new Measurement(noisy(update).floats())));
    return validation.score(0).orElseThrow();
  }

  /**
   * The whole guarantee rests on this. The small range is exceeded, and the large one rounds
   * coarsely.
   */
  @ParameterizedTest
  @ValueSource(
      strings = {
        NUMBER,
        NUMBER + " privacy.range=0.1",
        NUMBER + " privacy.range=9000",
        CLASSES + " data.shares=[0.999,0.001]"
      })
  void onePersonChangesTheSumsByAtMostTheSensitivity(String settings) throws IOException {
    define(settings);
    List<String> cells = List.of("0.5", "", "3e38", "-7", "1", "-1e20", "40");
    List<String> labels = settings.startsWith(NUMBER) ? cells : List.of("a", "b", "", "other");
    Dataset table =
        table(
            300,
            120,
            _ ->
                cells.get(random.nextInt(cells.size()))
                    + ","
                    + labels.get(random.nextInt(labels.size())));
    assertThat(prepared(table).holdOut().orElseThrow().people()).isBetween(5, 25);
    double largest = 0;
    for (float weight : new float[] {0, 1, -1e30f, Float.NaN}) {
      float[] model = new float[run.layout().size()];
      model[0] = weight;
      float[] all = update(run.lastRound(), model, prepared(table));
      for (int[] person : table.records()) {
        float[] others =
            update(
                run.lastRound(),
                model,
                prepared(table.where(i -> table.person(i) != table.person(person[0]))));
        largest =
            Math.max(
                largest,
                Math.sqrt(
                    IntStream.range(0, all.length)
                        .mapToDouble(i -> Math.pow((double) all[i] - others[i], 2))
                        .sum()));
      }
    }
    assertThat(largest / run.sensitivity(run.lastRound())).isBetween(0.2, 1.0);
  }

  @Test
  void peopleWithoutBudgetAddNothing() throws IOException {
    define(NUMBER);
    AgentData data =
        AgentData.of(table(200, 200, i -> i + ".5," + i))
            .choosing(all -> all.withholding(_ -> true));

    assertThat(update(run.lastRound(), new float[] {1, 0, 0, 0}, data.preprocess(run)))
        .containsOnly(0);
  }

  /** The model says 0.4 x, but every fifth person costs 5 x. */
  @ParameterizedTest
  @ValueSource(ints = {0, 5})
  void amountsAreMultipliedEvenIfRoundsAreDropped(int dropped) throws IOException {
    define(NUMBER);
    AgentData data =
        prepared(
            table(20_000, 20_000, i -> i % 201 / 100.0 + "," + (i % 5 == 0 ? i % 201 / 20.0 : 0)));

    float[] model =
        calibrate(
            new float[] {0.2f, 0, 0, -0.5f},
            (round, now) ->
                round < run.trainingRounds() + dropped
                    ? new Values.Mean(new float[Measurement.VALUES])
                    : noisy(update(round, now, data)));

    Target target = run.dataSpec().target().orElseThrow();
    assertThat(target.number(model[3])).as("for x = 0").isCloseTo(0, within(0.15));
    assertThat(target.number(model[0] + model[3])).as("for x = 1").isCloseTo(1, within(0.06));
  }

  /** The mean must double, but doubling each prediction would ruin them. */
  @Test
  void gainsAndLossesAreShifted() throws IOException {
    define(NUMBER);
    AgentData data =
        prepared(table(20_000, 20_000, i -> (i % 61 - 28) / 10.0 + "," + (i % 61 - 26) / 10.0));

    float[] model =
        calibrate(new float[] {0.5f, 0, 0, -0.5f}, (round, now) -> noisy(update(round, now, data)));

    assertThat(model).containsExactly(new float[] {0.5f, 0, 0, -0.4f}, within(0.03f));
  }

  @Test
  void aLiarCannotMoveTheModelFurtherThanTheLimits() {
    define(NUMBER);
    for (int trial = 0; trial < 200; trial++) {
      float[] model =
          calibrate(
              new float[] {1, 0, 0, 0},
              (_, _) -> {
                float[] lie = new float[Measurement.VALUES];
                for (int from = 0; from < lie.length; from += Measurement.COPIES) {
                  Arrays.fill(
                      lie,
                      from,
                      from + Measurement.COPIES,
                      (float) Math.pow(random.nextGaussian(0.5, 1), 5));
                }
                return new Values.Mean(lie);
              });
      assertThat(model[0]).isBetween(0.499f, 3.001f);
      assertThat(model[3]).isBetween(-1.501f, 1.501f);
    }
  }

  @ParameterizedTest
  @CsvSource({"1, 0, 0, 0.1", "10, 0, 0.25, 2", "1, 20, 0.25, 2"})
  void otherUnitsInAThirdOfTheRowsRaiseTheScore(int factor, int shift, double least, double most)
      throws IOException {
    define(NUMBER);
    Dataset table =
        table(
            9000,
            9000,
            i -> {
              double x = random.nextGaussian(1, 2);
              return x + "," + (i % 3 == 0 ? factor * x + shift : x);
            });

    assertThat(score(new float[] {0.5f, 0, 0, -0.5f}, table).getError()).isBetween(least, most);
  }

  /** The amounts are log-normal, with a mean that grows with x. No noise is added. */
  @Test
  void skewedAmountsDoNotFavourAModelThatPredictsTooLittle() throws IOException {
    define("data.target.mean=1 data.target.deviation=3.5");
    AgentData data =
        prepared(
            table(
                20_000,
                20_000,
                i -> {
                  double x = 0.5 + i % 101 / 100.0;
                  return x + "," + x * Math.exp(random.nextGaussian(-1.28, 1.6));
                }));
    ToDoubleFunction<Float> error =
        share -> {
          float[] model = {share / 3.5f, 0, 0, -1 / 3.5f};
          Measurement sums = new Measurement(update(run.lastRound(), model, data));
          return sums.of(Measurement.Sum.ERROR) / sums.of(Measurement.Sum.GUESSING_ERROR);
        };

    assertThat(error.applyAsDouble(1f)).isLessThan(1).isLessThan(error.applyAsDouble(0.41f));
  }

  /** A sure model has four times the error of guessing on each swapped label. */
  @Test
  void theStandardErrorCoversTheNoise() throws IOException {
    define(CLASSES);
    Dataset table =
        table(6000, 6000, i -> (i % 2 - 0.5) + "," + ((i % 2 == 1) == (i % 5 > 0) ? "a" : "b"));
    float[] update =
        update(run.lastRound(), new float[] {30, 0, 0, 0, 0, 0, 0, 0}, prepared(table));

    List<RoundValidated> scores = Stream.generate(() -> score(update)).limit(200).toList();

    double mean = scores.stream().mapToDouble(RoundValidated::getError).average().orElseThrow();
    assertThat(mean).isCloseTo(0.8, within(0.2));
    assertThat(scores)
        .filteredOn(noisy -> Math.abs(noisy.getError() - mean) > noisy.getStandardError())
        .hasSizeBetween(5, 64);
  }

  @Test
  void noiseAloneIsNoScore() {
    define(CLASSES);

    assertThat(Stream.generate(() -> score(new float[Measurement.VALUES])).limit(200))
        .noneMatch(
            noisy ->
                new ValidationScore(0, noisy.getError(), noisy.getStandardError(), 1)
                    .isConclusive());
  }

  private TrainingPlan next(Overrides given) {
    EarlierRound link = new EarlierRound("draft", 0, ByteBuffer.allocate(32));
    return TrainingPlan.of(
        RunPlanner.plan(
                given,
                FACTS.with(new Facts.Previous(run, run, link, Mask.full(run.layout()), List.of())))
            .definition(),
        0);
  }

  @Test
  void aSeriesMeasuresOnlyIfItAlwaysHas() {
    define(NUMBER);
    assertThat(next(new Overrides().set("rounds=12")).trainingRounds()).isEqualTo(10);

    define(NUMBER + " privacy.validation-rounds=0 privacy.calibration-rounds=0");
    assertThat(next(new Overrides().set("rounds=12")).trainingRounds()).isEqualTo(12);
    assertThatThrownBy(() -> next(new Overrides().set("privacy.validation-rounds=1")))
        .hasMessageContaining("has trained on all rows");
  }

  @ParameterizedTest
  @CsvSource({
    "privacy.validation-rounds=50, at most 49",
    "privacy.calibration-rounds=1, a number to predict",
    "algorithm=dpsgd privacy.validation-rounds=1, need a table"
  })
  void refusesRoundsThatCannotMeasure(String settings, String sentence) {
    assertThatThrownBy(() -> define(CLASSES + " " + settings)).hasMessageContaining(sentence);
  }
}
