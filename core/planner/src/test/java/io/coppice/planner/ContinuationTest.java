package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.data.PiecewiseLinearEncoding;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.protocol.RunDefinition;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.LogData;
import io.coppice.run.RunModel;
import io.coppice.run.TestRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.ContinuedModel;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.UnitPruning;
import io.coppice.run.settings.DefinitionValidator;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Digests;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.ModelDefinition;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Partners;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a run takes over from an earlier one, also for the twelfth time. */
class ContinuationTest {

  private static final EarlierRound FROM = new EarlierRound("draft", 0, ByteBuffer.allocate(32));

  private TrainingPlan run;
  private Weights weights;
  private Mask mask;

  private static Overrides draft(String settings) {
    Overrides draft = new Overrides();
    Stream.of(settings.split(" ")).filter(setting -> !setting.isEmpty()).forEach(draft::set);
    return draft;
  }

  private TrainingRun first(String settings) {
    run = TrainingPlan.of(draft(settings).complete().build(), 0);
    mask = Mask.full(run.layout());
    weights = Weights.zeros(mask);
    return run.definition();
  }

  private TrainingRun next(String settings, String... classes) {
    TrainingRun next = Plans.define(draft(settings), Plans.after(run, mask, List.of(classes)));
    weights = ContinuedModel.weights(run, new RunModel(0, null, weights.under(mask)), next);
    next.setModel(
        ContinuedModel.toLog(
            run,
            FROM,
            next.getArchitecture().getClasses(),
            RunDefinition.hasDifferentialPrivacy(next),
            _ -> weights));
    assertThat(DefinitionValidator.fault(next)).isEmpty();
    run = TrainingPlan.of(next, 0);
    mask = MaskPolicy.named(next.getPruning().getPolicy()).initialMask(run, weights);
    return next;
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "training.learning-rate=0.05 rounds=30 agents.expected=4 cost=measured",
        "encoding.bits=0 pruning.policy=none training.learning-rate=0.05",
        "model.network=logistic data.target.mean=3 data.target.deviation=2 pruning.policy=none",
        "model.file=src/test/resources/gru.npz model.network=mlp pruning.policy=none",
        "model.file=../learning/src/test/resources/onnx/nhwc_input.onnx pruning.policy=none training.learning-rate=0.05"
      })
  @Tag("slow")
  void twelfthRunIsDefinedLikeTheFirst(String settings) {
    TrainingRun first = first(settings);
    ModelDefinition second = next("").getModel();
    IntStream.range(2, 12).forEach(_ -> next(""));

    assertThat(run.definition().getModel()).isEqualTo(second);
    assertThat(run.hasLayers()).isEqualTo(ImportedNetwork.hasLayers(first));
    assertThat(mask.density()).as("active weights stay active, although they are 0").isOne();
    assertThat(run.definition().getSeed()).isEqualTo(11);
    assertThat(
            SettingsText.difference(
                first,
                TrainingRun.newBuilder(run.definition())
                    .setSeed(0)
                    .setModel(first.getModel())
                    .build()))
        .isEmpty();
  }

  @Test
  void unitsContinuesOnlyOnceARetrainingAsksForIt() {
    first("pruning.policy=units");

    assertThat(next("").getPruning().getPolicy()).isEqualTo("none");
    next("pruning.policy=units");
    assertThat(next("").getPruning().getPolicy()).isEqualTo("units");
  }

  @Test
  void stepsAreSmallUnlessThereIsMuchToLearn() {
    assertThat(rate(first("pruning.policy=none"))).isEqualTo(0.1);
    assertThat(rate(next(""))).isEqualTo(0.02);
    assertThat(rate(next("", "new-class"))).isEqualTo(0.1);
    assertThat(rate(next(""))).isEqualTo(0.02);
    assertThat(rate(next("training.learning-rate=0.1"))).isEqualTo(0.1);
    assertThat(rate(next("pruning.policy=prunefl pruning.density=0.3"))).isEqualTo(0.1);
    assertThat(rate(next("pruning.policy=units"))).isEqualTo(0.1);
  }

  private static double rate(TrainingRun run) {
    return run.getTraining().getLearningRate();
  }

  @Test
  void defaultsFollowWhatTheUserChanges() {
    first("training.batch=30 training.server-learning-rate=0.01 pruning.density=0.3");
    String changes = "rounds=20 training.server-optimiser=plain";
    Mask pruned = TestRecords.firstUnits(run, 1);
    mask = pruned;

    assertThat(next(changes).getTraining())
        .isEqualTo(
            draft(changes + " training.batch=30 training.learning-rate=0.02")
                .complete()
                .build()
                .getTraining());
    assertThat(run.definition().getPruning().getPolicy()).isEqualTo("none");
    assertThat(mask).isEqualTo(pruned);
  }

  @Test
  void keepsItsKnotsAlthoughNewDataSuggestOthers(@TempDir Path directory) throws IOException {
    Path file =
        Files.writeString(
            directory.resolve("new.csv"), "age,label\n" + "5,a\n7,b\n9,c\n".repeat(9));
    DataSpec old = table(0, 1, 2);
    run =
        TrainingPlan.of(
            draft(
                    "model.network=tabular data.label=label data.classes=[a,b] data.columns="
                        + old.toJson().get("columns"))
                .complete()
                .build(),
            0);
    Facts facts =
        Plans.after(run, Mask.full(run.layout()), List.of("c"))
            .with(new Facts.Data(Datasets.open(file, Split.TRAIN), table(5, 7, 9)));

    DataSpec spec = LogData.read(Plans.define(draft(""), facts));

    assertThat(spec.classes()).containsExactly("a", "b", "c");
    assertThat(spec.columns()).isEqualTo(old.columns());
  }

  private static DataSpec table(double low, double middle, double high) {
    PiecewiseLinearEncoding ramps =
        new PiecewiseLinearEncoding(List.of(low, middle, high), List.of(0.75, 0.25), 0.5, true);
    Feature age = new Feature.Number("age", middle, 1, OptionalDouble.empty(), Optional.of(ramps));
    return DataSpec.ofTable(Optional.of("label"), List.of("a", "b"), List.of(age));
  }

  @Test
  void coalitionNamesThePartners() {
    first("pruning.policy=none");
    TrainingRun earlier =
        new Partners("a", "b", "c")
            .makePrivate(TrainingRun.newBuilder(run.definition()), new TreeMap<>())
            .build();

    assertThatThrownBy(
            () ->
                Plans.define(
                    draft(""),
                    Plans.after(TrainingPlan.of(earlier, 0)).with(LocalPartners.of(0, null))))
        .hasMessageContainingAll("needs privacy.partners", "needs agents.trusted-keys");
  }

  private double targetCost() {
    return run.definition().getPruning().getTargetCost()
        * UnitPruning.cost(run.architecture(), Mask.full(run.layout()));
  }

  /**
   * Partners compute these weights, too. If the digest changes, older versions refuse to continue.
   */
  @Test
  void growsTheSameOnEveryMachineAndKeepsItsCost() {
    first("pruning.policy=units data.classes=[b,c]");
    mask = TestRecords.firstUnits(run, 1);
    double cost = UnitPruning.cost(run.architecture(), mask);

    TrainingRun next = next("pruning.policy=units", "a", "b");

    assertThat(next.getData().getClasses()).containsExactly("b", "c", "a");
    assertThat(mask.keptPerLayer())
        .containsExactly(3 * 25, 8 * 3 * 25, 37 * 8 * 25, 27 * 37, 3 * 27);
    assertThat(targetCost()).isBetween(cost - 0.01, cost + 0.01);
    assertThat(Digests.hex(ContentDigest.of(next.getModel()))).startsWith("545d254bace568f8");
  }

  @Test
  void refusesWhatTheWeightsWereNotTrainedFor() {
    first("data.classes=[a,b,c]");
    assertThatThrownBy(() -> next("data.classes=[b,a,c]")).hasMessageContaining("does not begin");
    assertThatThrownBy(() -> next("data.label=other")).hasMessage("data.label differs");
    assertThatThrownBy(() -> next("data.classes=[a,b]")).hasMessageContaining("does not begin");
    assertThatThrownBy(() -> next("model.network=mlp")).hasMessageContaining("network differs");
  }
}
