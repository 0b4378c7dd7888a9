package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.data.DataSpec;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.export.CompactModel;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.TrainedModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.Decider;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.RoundOutcome;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The policy units announces only what it can do, and leaves a network that still runs. */
class UnitPromisesTest {

  private static final Path NETWORKS = Repository.file("core/learning/src/test/resources/onnx");

  private static Plan plan(String network, String... settings) {
    Overrides given = new Overrides().set("model.file=" + NETWORKS.resolve(network + ".onnx"));
    List.of(settings).forEach(given::set);
    return RunPlanner.plan(given, Facts.of(Purpose.EXPERIMENT));
  }

  /** Makes all decisions of a run in which the branch {@code a} hardly matters. */
  private static Mask lastMask(TrainingRun definition) {
    TrainingPlan run = TrainingPlan.of(definition, 0);
    Weights model = Weights.full(run.layout(), run.initialParameters());
    Decider decider = MaskPolicy.of(definition).begin(run);
    for (int round = 0; round <= run.lastRound(); round++) {
      if (run.newMaskAfter(round)) {
        float[] change = model.dense();
        for (var weight : run.layout().prunable()) {
          int taps = weight.shape().size() == 4 ? weight.shape().get(2) * weight.shape().get(3) : 1;
          for (int i = 0; i < weight.size(); i++) {
            change[weight.offset() + i] *= i / taps % weight.shape().get(1) < 8 ? 1e-6f : 1;
          }
        }
        Weights delta = Weights.ofDense(model.mask(), change);
        RoundOutcome outcome = new RoundOutcome(run, null, round, model, delta, model, null);
        model = model.under(decider.decide(outcome).mask());
      }
    }
    return model.mask();
  }

  @ParameterizedTest
  @ValueSource(strings = {"pruning.policy=units", "max-macs=40k pruning.policy=units"})
  void noCutEmptiesABranchOfABypass(String setting) {
    TrainingRun run = plan("cnn_bypass", setting.split(" ")).definition();

    Mask mask = lastMask(run);

    assertThat(mask.density()).isLessThan(0.6);
    assertThat(mask.kept(1)).isPositive();
  }

  @Test
  void aStoredRunWhoseMaskEmptiesABranchStillHasAModel() {
    TrainingRun run =
        TrainingRun.newBuilder(plan("cnn_bypass", "pruning.policy=units").definition()).build();
    run.getPruning().setKeepsLayers(false);

    Mask mask = lastMask(run);

    assertThat(mask.kept(1)).as("its decisions stay").isZero();
    Architecture full = TrainingPlan.architecture(run);
    assertThat(CompactModel.network(full, mask).layout().size()).isLessThan(full.layout().size());
  }

  @Test
  void otherNetworksNeedNoNewerPartners() {
    assertThat(plan("resnet8", "pruning.policy=units").definition().getPruning().getKeepsLayers())
        .isFalse();
  }

  @Test
  void aShareThatCannotBeReachedIsNotAnnounced() {
    TrainingPlan run =
        TrainingPlan.of(plan("cnn_groupnorm", "pruning.policy=units").definition(), 0);

    assertThat(SettingsText.summary(run, Optional.empty()).getLast())
        .doesNotContain("50 %")
        .contains("cannot be cut, because a group normalisation");
  }

  @Test
  void aSparseFileIsToldThatItsWeightsReturn(@TempDir Path directory) throws IOException {
    Architecture network = new Architecture("lenet5", 1, 28, 28, 3);
    float[] values = InitialParameters.of(network, 1);
    for (int i = 0; i < values.length; i += 2) {
      values[i] = 0;
    }
    Path file = directory.resolve("sparse.onnx");
    OnnxFile.write(
        new TrainedModel(
            "sparse",
            0,
            0,
            network,
            Loss.SOFTMAX_CROSS_ENTROPY,
            DataSpec.numbered(3),
            Weights.ofNonZero(network.layout(), values),
            "",
            List.of()),
        "test",
        file);

    assertThat(
            plan(directory.resolve("sparse").toString(), "pruning.policy=units")
                .diagnostics()
                .toString())
        .contains("become active again")
        .doesNotContain("starts at density");
  }
}
