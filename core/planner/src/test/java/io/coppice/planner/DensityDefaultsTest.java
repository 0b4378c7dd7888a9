package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TestRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.DefinitionValidator;
import io.coppice.run.settings.ModelFile;
import io.coppice.run.view.RunCosts;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.PruningPolicy;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class DensityDefaultsTest {

  private static final String FILE = "rounds=8 model.file=src/test/resources/";

  private static Plan plan(String settings) {
    return RunPlanner.plan(PruningDefaultsTest.draft(settings), Facts.of(Purpose.EXPERIMENT));
  }

  private static TrainingPlan run(String settings) {
    return TrainingPlan.of(plan(settings).definition(), 0);
  }

  @ParameterizedTest
  @CsvSource({
    "pruning.policy=probe, probe, takes density 0.1",
    "pruning.policy=probe privacy.epsilon=8, probe, takes density 0.1",
    "pruning.policy=probe pruning.reconfigure-every=2, probe, does not use",
    "pruning.policy=prunefl privacy=false, prunefl, ''",
    "pruning.density=0.2, probe, ''",
    "max-traffic=1GB, none, within the limit",
    "max-traffic=1GB pruning.policy=probe, none, within the limit",
    FILE + "untrained.npz pruning.density=0.2, probe, Some large tensors are never pruned",
    FILE + "untrained.npz pruning.density=0.2, probe, look untrained",
    FILE + "untrained.npz pruning.density=0.2, probe, use --pruning magnitude",
    FILE + "untrained.npz privacy=false, none, ''",
    FILE + "trained.npz privacy=false, none, ''",
    FILE + "trained.npz pruning.density=0.2, magnitude, has trained or frozen weights",
    FILE + "frozen.npz pruning.density=0.2, magnitude, has trained or frozen weights",
    FILE + "frozen.npz pruning.density=0.2, magnitude, Frozen tensors are neither sent nor pruned",
    FILE + "adapters.npz pruning.density=0.2, magnitude, the merged model has no zeros",
    FILE + "convolutional.npz pruning.density=0.2, magnitude, --pruning probe saves more",
    FILE + "convolutional.npz pruning.policy=probe, probe, as if they were untrained",
    FILE + "trained.npz pruning.policy=probe, probe, can cost them much accuracy"
  })
  void onlyUntrainedWeightsStartSparseByDefault(String settings, String policy, String note) {
    Plan plan = plan(settings);
    assertThat(plan.definition().getPruning().getPolicy()).isEqualTo(policy);
    assertThat(plan.diagnostics().toString()).contains(note);
  }

  @ParameterizedTest
  @CsvSource({"10, true", "11, false"})
  void warnsIfTheOperatorSetCannotLeaveOutPrunedWeights(
      int operatorSet, boolean warns, @TempDir Path directory) throws IOException {
    byte[] original =
        Files.readAllBytes(Path.of("../learning/src/test/resources/onnx/mlp_table.onnx"));
    ModelProto.Builder model = ModelProto.parseFrom(original).toBuilder();
    model.getOpsetImportBuilder(0).setVersion(operatorSet);
    Path file = Files.write(directory.resolve("old.onnx"), model.build().toByteArray());

    Plan plan = plan("rounds=8 pruning.policy=probe model.file=" + file);
    assertThat(plan.diagnostics().toString().contains("operator set 11 or later")).isEqualTo(warns);
  }

  @ParameterizedTest
  @CsvSource({"untrained.npz, 0.1, true", "trained.npz, 0.3, false"})
  void aFileIsPrunedBeforeItsDigestsAreTaken(String file, double density, boolean isRescaled) {
    Plan plan = plan(FILE + file + " pruning.policy=probe pruning.density=0.3");
    TrainingPlan run = TrainingPlan.of(plan.definition(), 0);
    Weights dense = ModelFile.weights(Path.of("src/test/resources", file));
    Weights sparse = plan.imported().get().orElseThrow();
    Mask mask = sparse.mask();

    assertThat(ImportedNetwork.changed(run, sparse)).isEmpty();
    assertThat(run.layout().prunable()).extracting(ParameterTensor::layer).containsExactly("fc");
    assertThat(mask.density()).isEqualTo(density);
    assertThat(sparse.equals(dense.under(mask))).isEqualTo(!isRescaled);
  }

  @Test
  void aLimitTakesTheLargestDensityThatFits() {
    TrainingPlan run = run("rounds=8 max-traffic=3MB");
    double next = run.definition().getPruning().getTargetDensity() + 0.01;

    assertThat(RunCosts.most(run).keeper().total()).isBetween(2.6e6, 2.75e6);
    assertThatThrownBy(() -> plan("rounds=8 max-traffic=3MB pruning.density=" + next))
        .hasMessageContaining("smallest limit");
  }

  @ParameterizedTest
  @CsvSource({
    "rounds=8",
    "rounds=3",
    "rounds=8 pruning.policy=magnitude",
    "pruning.policy=units",
    FILE + "convolutional.npz"
  })
  void anImpossibleLimitNamesOneThatWorks(String settings) {
    String refusal = catchThrowable(() -> plan(settings + " max-traffic=1kB")).getMessage();
    String smallest = refusal.replaceFirst(".* can meet is (\\S+B)\\..*", "$1");

    long limit = plan(settings + " max-traffic=" + smallest).definition().getMaxTraffic();

    assertThatThrownBy(() -> plan(settings + " max-traffic=" + limit * 9 / 10 + "B"))
        .hasMessageContaining(smallest);
  }

  @Test
  void retrainingStartsFromTheEarlierMask() {
    TrainingPlan first = run("rounds=8 max-traffic=3MB");
    Facts after = Plans.after(first, TestRecords.half(first, 0), List.of());

    PruningPolicy next = Plans.define(new Overrides(), after).getPruning();
    PruningPolicy rest = Plans.define(Continuation.rest(first, 2, _ -> {}), after).getPruning();

    assertThat(
            Plans.define(new Overrides().set("pruning.policy=probe"), after)
                .getPruning()
                .getTargetDensity())
        .isEqualTo(0.5);
    assertThat(next.getPolicy()).isEqualTo("none");
    assertThat(next.getStartDensity()).isNull();
    assertThat(rest.getStartDensity()).isEqualTo(0.5);
    assertThat(rest.getTargetDensity())
        .isEqualTo(first.definition().getPruning().getTargetDensity());
  }

  @ParameterizedTest
  @ValueSource(strings = {"pruning.policy=units", "privacy.epsilon=8 pruning.policy=probe"})
  void everyReaderRefusesAForgedUploadOfImportance(String settings) {
    TrainingRun forged = plan(settings).definition();
    assertThat(DefinitionRules.fault(forged)).isEmpty();

    forged.getPruning().getDecisions().setUpload(DecisionUpload.IMPORTANCE);
    assertThat(DefinitionRules.fault(forged).orElseThrow()).contains("uploads of importance");
    forged.getPruning().setDecisions(null); // that also means importance
    assertThat(DefinitionRules.fault(forged).orElseThrow()).contains("uploads of importance");
    assertThat(DefinitionValidator.fault(forged).orElseThrow()).contains("needs uploads");
  }
}
