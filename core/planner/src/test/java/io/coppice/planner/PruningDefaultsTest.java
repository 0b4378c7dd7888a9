package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.run.RunModel;
import io.coppice.run.TestRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.ContinuedModel;
import io.coppice.schemas.PruningPolicy;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.security.KeyPair;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PruningDefaultsTest {

  private static final KeyPair KEY = Signatures.newKeyPair();
  private static final String TABLE = "model.network=tabular model.input=[40,1,1] model.classes=";
  private static final String OWN = "model.file=../learning/src/test/resources/onnx/resnet8.onnx";
  private static final String CONVOLUTIONAL = "model.file=src/test/resources/convolutional.npz";
  private static final String WEIGHTS = "model.file=src/test/resources/gru.npz model.network=mlp";

  private static Overrides given(String settings) {
    Overrides draft = new Overrides();
    Stream.of(settings.split(" ")).filter(setting -> !setting.isEmpty()).forEach(draft::set);
    return draft;
  }

  static Overrides draft(String settings) {
    Overrides draft = given("privacy=true " + settings).set("agents.expected=3");
    return draft.isPrivate() ? LocalPartners.join(draft, _ -> KEY) : draft;
  }

  private static String explanation(Overrides draft) {
    StringWriter out = new StringWriter();
    Plan plan = RunPlanner.plan(draft, Facts.of(Purpose.EXPERIMENT));
    plan.explain(new PrintWriter(out));
    return out.toString() + plan.diagnostics();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        TABLE + "2 | 0",
        TABLE + "8 | 10",
        "privacy=false | 10",
        "model.network=conv2 | 0",
        OWN + "| 10"
      })
  void unitsLeavesHalfOfTheNetwork(String settings, int firstCut) {
    PruningPolicy pruning =
        draft(settings + " rounds=50 pruning.policy=units").complete().getPruning();
    assertThat(pruning.getTargetCost()).isEqualTo(0.5);
    assertThat(pruning.getDecisions().getFirst()).isEqualTo(firstCut);
  }

  /** The convolutional network has a class token before its first convolution. */
  @ParameterizedTest
  @CsvSource({
    "convolutional.npz, 8, 100, none",
    "convolutional.npz rounds=40, 40, 20, none",
    "convolutional.npz training.local-steps=20, 40, 20, none",
    "convolutional.npz training.local-steps=500, 8, 500, none",
    "convolutional.npz rounds=6, 6, 100, none",
    "convolutional.npz rounds=200, 200, 5, none",
    "convolutional.npz pruning.density=0.3, 8, 100, magnitude",
    "convolutional.npz pruning.policy=probe, 8, 100, probe",
    "convolutional.npz training.local-steps=5, 150, 5, none",
    "convolutional.npz privacy=false, 150, 5, none",
    "convolutional.npz privacy.epsilon=8 rounds=30, 30, 1, none",
    "convolutional.npz privacy.epsilon=8 rounds=30 pruning.density=0.3, 30, 1, magnitude",
    "gru.npz, 150, 5, none"
  })
  void aPrivateConvolutionalNetworkGetsFewAndLongRounds(
      String settings, int rounds, int steps, String policy) {
    TrainingRun run = draft("model.file=src/test/resources/" + settings).complete().build();

    assertThat(run.getRounds()).isEqualTo(rounds);
    assertThat(run.getTraining().getLocalSteps()).isEqualTo(steps);
    assertThat(run.getPruning().getPolicy()).isEqualTo(policy);
  }

  @Test
  void longRoundsLastThroughASeries() {
    TrainingPlan first = TrainingPlan.of(draft(CONVOLUTIONAL).complete().build(), 0);
    TrainingRun second = next(first, Mask.full(first.layout()), "");

    assertThat(second.getRounds()).isEqualTo(8);
    assertThat(second.getTraining().getLocalSteps()).isEqualTo(100);
    assertThat(next(first, Mask.full(first.layout()), "rounds=20").getTraining().getLocalSteps())
        .isEqualTo(40);
  }

  @Test
  void longerTrainingIsNoDefaultAndSaysWhy() {
    Overrides given = draft(CONVOLUTIONAL + " rounds=20 training.local-steps=100");
    TrainingPlan run = TrainingPlan.of(given.complete().build(), 0);

    assertThat(explanation(given)).contains("2,000 steps in all", "reveals more");
    assertThat(next(run, Mask.full(run.layout()), "").getTraining().getLocalSteps()).isEqualTo(100);
  }

  @ParameterizedTest
  @CsvSource({"6, 6, 100", "10, 9, 80"})
  void theRestOfAnInterruptedRunKeepsItsDensityAndSteps(int rounds, int left, int steps) {
    TrainingPlan run =
        TrainingPlan.of(
            draft(CONVOLUTIONAL + " pruning.density=0.3 rounds=" + rounds).complete().build(), 0);

    TrainingRun rest =
        Plans.define(
            Continuation.rest(run, 1, _ -> {}),
            Plans.after(run, TestRecords.half(run, 0), List.of()));

    assertThat(rest.getRounds()).isEqualTo(left);
    assertThat(rest.getTraining().getLocalSteps()).isEqualTo(steps);
    assertThat(rest.getPruning().getTargetDensity()).isEqualTo(0.3);
  }

  @ParameterizedTest
  @CsvSource({
    "rounds=6, magnitude",
    "rounds=150 pruning.policy=probe, probe",
    "privacy=false, magnitude",
    "privacy=false pruning.policy=prunefl, prunefl"
  })
  void aDensityIsEnoughToPruneAnNpzNetwork(String settings, String policy) {
    PruningPolicy pruning =
        draft(WEIGHTS + " pruning.density=0.3 " + settings).complete().getPruning();

    assertThat(pruning.getPolicy()).isEqualTo(policy);
    assertThat(pruning.getTargetDensity()).isEqualTo(0.3);
  }

  @Test
  void aSeriesOfAnNpzNetworkIsPrunedFurtherOnlyOnRequest() {
    TrainingPlan first =
        TrainingPlan.of(draft(WEIGHTS + " rounds=6 pruning.density=0.5").complete().build(), 0);
    Mask half = TestRecords.half(first, 0);

    assertThat(next(first, half, "").getPruning().getPolicy()).isEqualTo("none");
    assertThat(next(first, half, "pruning.density=0.2").getPruning().getPolicy())
        .isEqualTo("magnitude");
    assertThat(
            RunPlanner.plan(given("pruning.density=0.8"), Plans.after(first, half, List.of()))
                .diagnostics())
        .anyMatch(warning -> warning.text().contains("pruned weights do not return"));
  }

  @Test
  void pruneFlKeepsItsOwnSchedule() {
    PruningPolicy pruning =
        draft(TABLE + "2 privacy=false pruning.policy=prunefl").complete().getPruning();
    assertThat(pruning.getPolicy()).isEqualTo("prunefl");
    assertThat(pruning.getReconfigureEvery()).isEqualTo(25);
    assertThat(pruning.getTargetCost()).isNull();
  }

  /** 26 whole rounds, 24 at density 0.7, and importance worth one round make 43.8 of 50. */
  @Test
  void aRunThatIsTooShortForPruneFlSaysSo() {
    assertThat(explanation(draft("privacy=false pruning.policy=prunefl rounds=50")))
        .contains("1 pruning step in 50 rounds, it saves at most 13 % of the upload");
    assertThat(explanation(draft("privacy=false pruning.policy=prunefl rounds=27")))
        .contains("saves none");
    assertThat(explanation(draft("privacy=false pruning.policy=prunefl rounds=100")))
        .doesNotContain("too short");
  }

  @ParameterizedTest
  @CsvSource({
    "'', 30",
    "evaluation.every=20, 60",
    "rounds=150, 30",
    "rounds=140, 0",
    "evaluation.patience=0, 0",
    "privacy.epsilon=8, 0",
    "privacy=false evaluation.mode=federated, 0"
  })
  void aRunStopsEarlyUnlessItsRoundsAreChanged(String settings, int patience) {
    assertThat(draft(settings).complete().getEvaluation().getPatience()).isEqualTo(patience);
  }

  @Test
  void aSeriesKeepsTheSmallNetwork() {
    TrainingPlan first =
        TrainingPlan.of(draft(TABLE + "2 pruning.policy=units").complete().build(), 0);
    Mask small = TestRecords.firstUnits(first, 8);

    TrainingRun second = next(first, small, "");
    Weights weights =
        ContinuedModel.weights(
            first,
            new RunModel(0, null, Weights.ofDense(small, first.initialParameters())),
            second);

    assertThat(weights.mask()).isEqualTo(small);
    assertThat(second.getPruning().getPolicy()).isEqualTo("none");
    assertThat(second.getEvaluation().getPatience()).isEqualTo(30);
    assertThat(next(first, small, "rounds=140").getEvaluation().getPatience()).isZero();
    assertThat(next(first, small, "pruning.density=0.05").getPruning().getReconfigureEvery())
        .isEqualTo(25);
    assertThat(
            next(TrainingPlan.of(second, 0), small, "pruning.policy=units")
                .getPruning()
                .getTargetCost())
        .as("new units are cut back to the same size")
        .isBetween(small.density() - 1e-9, small.density() + 1e-9);
  }

  private static TrainingRun next(TrainingPlan earlier, Mask mask, String settings) {
    return Plans.define(given(settings), Plans.after(earlier, mask, List.of()));
  }
}
