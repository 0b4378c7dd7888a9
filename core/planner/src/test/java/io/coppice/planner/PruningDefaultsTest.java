package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Mask;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.run.RunModel;
import io.coppice.run.TestRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.ContinuedModel;
import io.coppice.schemas.PruningPolicy;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class PruningDefaultsTest {

  private static final KeyPair KEY = Signatures.newKeyPair();
  private static final String TABLE = "model.network=tabular model.input=[40,1,1] model.classes=";
  private static final String OWN = "model.file=../learning/src/test/resources/onnx/resnet8.onnx";
  private static final String WEIGHTS = "model.file=src/test/resources/gru.npz model.network=mlp";

  private static Overrides given(String settings) {
    Overrides draft = new Overrides();
    Stream.of(settings.split(" ")).filter(setting -> !setting.isEmpty()).forEach(draft::set);
    return draft;
  }

  private static Overrides draft(String settings) {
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
        TABLE + "2 | 0.25 | 0",
        TABLE + "3 | 0.5 | 0",
        TABLE + "8 | 0.5 | 10",
        TABLE + "26 pruning.policy=units | 0.2 | 10",
        "pruning.initial=false | 0.25 | 10",
        "model.input=[3,32,32] | 0.7 | 10",
        "model.network=conv2 | 0.25 | 0",
        OWN + "| 0.5 | 10"
      })
  void aPrivateRunCutsUnits(String settings, double cost, int firstCut) {
    PruningPolicy pruning = draft(settings + " rounds=50").complete().getPruning();
    assertThat(pruning.getPolicy()).isEqualTo("units");
    assertThat(pruning.getTargetCost()).isEqualTo(cost);
    assertThat(pruning.getDecisions().getFirst()).isEqualTo(firstCut);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "rounds=7 | none | at least 8 rounds",
        TABLE + "26 | none | over 10 classes",
        "model.network=logistic rounds=50 | none | hardly any channels or neurons",
        WEIGHTS + " | prunefl | as an ONNX file",
        WEIGHTS + " rounds=30 | none | too short for prunefl"
      })
  void theDefaultFallsBackAndSaysWhy(String settings, String policy, String reason) {
    assertThat(draft(settings).complete().getPruning().getPolicy()).isEqualTo(policy);
    assertThat(explanation(draft(settings))).contains(reason);
  }

  @ParameterizedTest
  @ValueSource(strings = {"privacy=false", "pruning.policy=prunefl"})
  void pruneFlKeepsItsOwnSchedule(String setting) {
    PruningPolicy pruning = draft(TABLE + "2 " + setting).complete().getPruning();
    assertThat(pruning.getPolicy()).isEqualTo("prunefl");
    assertThat(pruning.getReconfigureEvery()).isEqualTo(25);
    assertThat(pruning.getTargetCost()).isNull();
  }

  @Test
  void anOpenRunThatIsShortByDefaultCutsUnits(@TempDir Path directory) throws IOException {
    Path file =
        Files.writeString(directory.resolve("a.csv"), "size,label\n" + "1.5,a\n2.5,b\n".repeat(20));
    Dataset table = Datasets.open(file, Split.TRAIN);
    Facts facts = Plans.of(table, table.spec());
    assertThat(Plans.define(given(""), facts).getPruning().getPolicy()).isEqualTo("none");
    assertThat(Plans.define(given("model.network=mlp"), facts).getPruning().getPolicy())
        .isEqualTo("units");
    assertThat(Plans.define(given("model.network=mlp rounds=150"), facts).getPruning().getPolicy())
        .isEqualTo("units");
  }

  /** 26 whole rounds, 24 at density 0.7, and importance worth four rounds make 46.8 of 50. */
  @Test
  void aRunThatIsTooShortForPruneFlSaysSo() {
    assertThat(explanation(draft("pruning.policy=prunefl rounds=50")))
        .contains("1 pruning step in 50 rounds, it saves at most 7 % of the upload");
    assertThat(explanation(draft("pruning.policy=prunefl rounds=30"))).contains("saves none");
    assertThat(explanation(draft("pruning.policy=prunefl rounds=100"))).doesNotContain("too short");
    assertThat(explanation(draft("privacy=false rounds=50")))
        .as("initial pruning")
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
    TrainingPlan first = TrainingPlan.of(draft(TABLE + "2").complete().build(), 0);
    Mask small = TestRecords.firstUnits(first, 8);

    TrainingRun second = next(first, small, "");
    float[] weights =
        ContinuedModel.parameters(
            first, new RunModel(0, null, small, first.initialParameters()), second);

    assertThat(Mask.ofNonZero(first.layout(), weights)).isEqualTo(small);
    assertThat(second.getPruning().getPolicy()).isEqualTo("none");
    assertThat(second.getEvaluation().getPatience()).isEqualTo(30);
    assertThat(next(first, small, "rounds=140").getEvaluation().getPatience()).isZero();
    assertThat(
            next(first, small, "pruning.policy=prunefl pruning.density=0.05")
                .getPruning()
                .getReconfigureEvery())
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
