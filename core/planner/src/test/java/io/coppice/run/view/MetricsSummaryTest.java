package io.coppice.run.view;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.learning.training.ClassMetrics;
import io.coppice.learning.training.Evaluation;
import io.coppice.learning.training.Metrics;
import io.coppice.learning.training.NumberMetrics;
import io.coppice.planner.Overrides;
import io.coppice.run.EvaluationRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.DataDefinition;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.RoundEvaluated;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.OptionalDouble;
import java.util.TreeMap;
import java.util.function.DoubleFunction;
import org.junit.jupiter.api.Test;

class MetricsSummaryTest {

  private static final ClassMetrics EVEN =
      new ClassMetrics(
          List.of(30, 40, 30), List.of(33, 35, 32), List.of(27, 34, 30), OptionalDouble.empty());

  private static final ClassMetrics UNEVEN =
      new ClassMetrics(
          List.of(60, 38, 2), List.of(62, 37, 1), List.of(60, 37, 1), OptionalDouble.empty());

  private static final NumberMetrics NUMBERS = new NumberMetrics(16428.4, 92552, 400, 10, 10_100);

  private static final String WEIGHTS = "src/test/resources/gru.npz";

  private static TrainingPlan run(DataDefinition.Builder data) {
    TrainingRun.Builder run = Definitions.run("run");
    run.setData(data.setMeans(List.of()).setDeviations(List.of()).build());
    return TrainingPlan.of(run.build(), 0);
  }

  private static final TrainingPlan CLASSES =
      run(DataDefinition.newBuilder().setClasses(List.of("cat", "dog", "gnu")));

  private static RoundEvaluated evaluated(TrainingPlan run, Metrics answers) {
    return EvaluationRecords.toLog(
        run, 3, "evaluator", new Evaluation(answers, 0.25, 100), 1, System.nanoTime());
  }

  private static ObjectNode json(MetricsSummary verdict) {
    ObjectNode json = new ObjectMapper().createObjectNode();
    verdict.writeTo(json);
    return json;
  }

  @Test
  void accuracyStandsBesideTheLargestClass() {
    MetricsSummary verdict = new MetricsSummary(CLASSES, evaluated(CLASSES, EVEN));
    assertThat(verdict.withBaseline())
        .isEqualTo("accuracy 0.9100, loss 0.2500 (majority-class baseline: accuracy 0.4000)");
    assertThat(verdict.recall())
        .contains("90 % of class cat, 85 % of class dog, 100 % of class gnu");
    assertThat(verdict.scoreName()).isEqualTo("accuracy");
    assertThat(json(verdict).at("/largestClassShare").asDouble()).isEqualTo(0.4);
  }

  @Test
  void figuresOfRareClassesComeFirst() {
    MetricsSummary verdict = new MetricsSummary(CLASSES, evaluated(CLASSES, UNEVEN));
    assertThat(verdict)
        .hasToString("balanced accuracy 0.8246, F1 0.6667 (gnu), accuracy 0.9800, loss 0.2500");
    assertThat(verdict.scoreName()).isEqualTo("balanced accuracy");
    ObjectNode json = json(verdict);
    assertThat(json.get("score")).isEqualTo(json.get("balancedAccuracy"));
    assertThat(json.get("rarestClass").asText()).isEqualTo("gnu");
    assertThat(json.at("/classes/2").toString())
        .isEqualTo("{\"name\":\"gnu\",\"samples\":2,\"recall\":0.5,\"f1\":0.6666666666666666}");
  }

  @Test
  void modelsThatNeverAnswerARareClassAreComparedByTheirRanking() {
    DoubleFunction<MetricsSummary> ranking =
        auc ->
            new MetricsSummary(
                CLASSES,
                evaluated(
                    CLASSES,
                    new ClassMetrics(
                        List.of(950, 50),
                        List.of(1000, 0),
                        List.of(950, 0),
                        OptionalDouble.of(auc))));
    assertThat(ranking.apply(0.8).scoreName()).isEqualTo("AUC");
    assertThat(ranking.apply(0.6).scoresClearlyBelow(ranking.apply(0.8))).isTrue();
    assertThat(ranking.apply(0.75).scoresClearlyBelow(ranking.apply(0.8))).isFalse();
  }

  @Test
  void errorsOfNumbersHaveTheirUnit() {
    TrainingPlan prices =
        run(
            DataDefinition.newBuilder()
                .setClasses(List.of())
                .setTargetMean(280_000.0)
                .setTargetDeviation(118_000.0)
                .setTargetUnit("EUR"));
    MetricsSummary verdict = new MetricsSummary(prices, evaluated(prices, NUMBERS));
    assertThat(verdict.withBaseline())
        .isEqualTo(
            "mean absolute error 16,428 EUR, R² 0.9600, loss 0.2500"
                + " (always predicting the mean: error 92,552 EUR)");
    assertThat(verdict.comparableFigures()).isEqualTo("mean absolute error 16,428 EUR, R² 0.9600");
    assertThat(verdict.recall()).isEmpty();
    assertThat(json(verdict).has("accuracy")).isFalse();
    assertThat(json(verdict).get("unit").asText()).isEqualTo("EUR");
  }

  /** Only the agents and the operator's own process know what such a network answers. */
  @Test
  void networksWithoutLayersMayAnswerAnything() {
    TrainingRun defined = new Overrides().set("model.file=" + WEIGHTS).complete().build();
    TrainingPlan run = TrainingPlan.of(defined, 0);
    assertThat(new MetricsSummary(run, evaluated(run, EVEN)).recall())
        .contains("90 % of class 0, 85 % of class 1, 100 % of class 2");
    assertThat(new MetricsSummary(run, evaluated(run, NUMBERS)))
        .hasToString("mean absolute error 16,428, R² 0.9600, loss 0.2500");
    assertThat(json(new MetricsSummary(run, evaluated(run, NUMBERS))).get("unit").asText())
        .isEmpty();
    RoundEvaluated onlyLoss =
        new RoundEvaluated(3, "evaluator", 10, Double.NaN, 0.25, 1.0, 0.1, null);
    assertThat(new MetricsSummary(run, onlyLoss)).hasToString("loss 0.2500");
    assertThat(json(new MetricsSummary(run, onlyLoss)).has("score")).isFalse();
  }

  private static boolean guesses(Metrics answers) {
    return new MetricsSummary(CLASSES, evaluated(CLASSES, answers)).isGuessing(1);
  }

  @Test
  void aRareClassThatIsNeverTheAnswerMayStillBeRankedWell() {
    for (double auc : List.of(0.55, 0.8)) {
      Metrics answers =
          new ClassMetrics(
              List.of(980, 20), List.of(1000, 0), List.of(980, 0), OptionalDouble.of(auc));
      assertThat(guesses(answers)).isEqualTo(auc < 0.6);
    }
  }

  @Test
  void fewSamplesAccuseNoGoodModel() {
    for (List<Integer> all : List.of(List.of(2, 1), List.of(9, 0))) {
      assertThat(guesses(new ClassMetrics(all, all, all, OptionalDouble.empty()))).isFalse();
    }
  }

  @Test
  void numbersAreComparedWithTheMean() {
    assertThat(guesses(NUMBERS)).isFalse();
    assertThat(guesses(new NumberMetrics(80, 80, 9_990, 0, 10_000))).isTrue();
  }

  @Test
  void recordsWithoutAnswersOnlyHaveAccuracy() {
    RoundEvaluated old = new RoundEvaluated(3, "evaluator", 10, 0.9, 0.25, 1.0, 0.1, null);
    MetricsSummary verdict = new MetricsSummary(CLASSES, old);
    assertThat(verdict).hasToString("accuracy 0.9000, loss 0.2500");
    assertThat(verdict.recall()).isEmpty();
    assertThat(json(verdict).get("score").asDouble()).isEqualTo(0.9);
    assertThat(EvaluationRecords.sum(old, evaluated(CLASSES, EVEN)).getAnswers()).isNull();
  }

  @Test
  void evaluationsOfSeveralAgentsAreAddedUp() {
    RoundEvaluated sum =
        EvaluationRecords.sum(evaluated(CLASSES, EVEN), evaluated(CLASSES, UNEVEN));
    assertThat(EvaluationRecords.answers(sum)).contains(EVEN.plus(UNEVEN));
    assertThat(sum.getAccuracy()).isCloseTo(EVEN.plus(UNEVEN).accuracy(), within(1e-12));
    assertThat(sum.getSamples()).isEqualTo(200);
  }

  /** From one round to the next, such counts would betray single partners. */
  @Test
  void agentsOfPrivateRunsNeverCountAnswersToTheirOwnData() {
    TreeMap<String, ByteBuffer> agents = new TreeMap<>();
    List.of("a", "b", "c")
        .forEach(id -> agents.put(id, Signatures.encode(Signatures.newKeyPair().getPublic())));
    TrainingRun secret =
        new Partners("east", "north", "west").makePrivate(Definitions.run("run"), agents).build();
    assertThat(evaluated(TrainingPlan.of(secret, 0), EVEN).getAnswers()).isNotNull();
    secret.getEvaluation().setMode(EvaluationMode.FEDERATED);
    assertThat(evaluated(TrainingPlan.of(secret, 0), EVEN).getAnswers()).isNull();
  }
}
