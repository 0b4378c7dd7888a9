package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.Diagnostic;
import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.engine.nn.AddedNormalisation;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.learning.export.FoldedModel;
import io.coppice.learning.onnx.Ending;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.pruning.Widths;
import io.coppice.run.NetworkShape;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.ContinuedModel;
import io.coppice.run.settings.DefinitionValidator;
import io.coppice.schemas.LongSums;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class NarrowingTest {

  private static final KeyPair KEY = Signatures.newKeyPair();
  private static final String FILES = "../learning/src/test/resources/onnx/";
  private static final String OWN = "model.file=" + FILES;
  private static final String CONV2 = "model.network=conv2 model.classes=62 max-macs=600k";
  private static final String KERAS = OWN + "keras_bias.onnx max-macs=20k";

  private static Plan plan(String settings, Facts facts) {
    Overrides given = new Overrides().set("rounds=20");
    Stream.of(settings.strip().split(" +")).forEach(given::set);
    return RunPlanner.plan(given, facts.with(LocalPartners.of(3, _ -> KEY)));
  }

  private static Plan plan(String settings) {
    return plan(settings, Facts.of(Purpose.OPERATOR));
  }

  private static TrainingPlan define(String settings) {
    return TrainingPlan.of(plan(settings).definition(), 0);
  }

  private static List<Integer> widths(TrainingPlan run) {
    return Widths.of(run.architecture().stack());
  }

  private static int addedNormalisations(TrainingPlan run) {
    return AddedNormalisation.having(run.architecture().stack()).size();
  }

  @Test
  void theDefinitionStatesTheShapeAndThePlanSaysWhatWent() {
    Plan plan = plan(CONV2);

    assertThat(plan.definition().getArchitecture().getWidths()).containsExactly(8, 10, 57);
    assertThat(addedNormalisations(TrainingPlan.of(plan.definition(), 0))).isEqualTo(2);
    assertThat(plan.definition().getTraining().getLongSums()).isEqualTo(LongSums.SKIP);
    assertThat(plan.pruningHint().orElseThrow())
        .contains("[32, 64, 2048] to [8, 10, 57]", "580,264 multiplications instead of 17,211,904")
        .contains("34.8 kB of weights instead of 6.62 MB");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "model.network=vgg11 model.input=[3,32,32] | 1000000",
        "model.network=resnet18 model.input=[3,32,32] | 1000000",
        "model.network=lenet5 model.input=[3,32,32] | 200000",
        "model.network=mlp | 20000",
        OWN + "resnet8.onnx | 1000000",
        OWN + "keras_bias.onnx | 20000"
      })
  void keepsEveryLayerAndUsesMostOfTheLimit(String network, long macs) {
    TrainingPlan run = define(network + " max-macs=" + macs);

    assertThat(run.prunesNothing()).isTrue();
    assertThat(run.architecture().stack().multiplications()).isBetween(macs * 8 / 10, macs);
    assertThat(FoldedModel.network(run.architecture()).stack().parameterised())
        .hasSameSizeAs(define(network).architecture().stack().parameterised());
    assertThat(NetworkShape.given(run.definition()).orElseThrow().multiplications())
        .isEqualTo(define(network).architecture().stack().multiplications());
  }

  @Test
  void theExportOfAFileKeepsItsInputsOutputsAndSoftmax() {
    OnnxNetwork given = OnnxNetwork.read(Path.of(FILES, "keras_bias.onnx"));
    TrainingPlan run = define(KERAS);

    OnnxNetwork export = OnnxNetwork.of(FoldedModel.network(run.architecture()).onnx());

    assertThat(addedNormalisations(run)).isEqualTo(2);
    assertThat(export.ending()).isEqualTo(Ending.SOFTMAX);
    assertThat(export.withoutParameters().getGraph().getInputList())
        .isEqualTo(given.withoutParameters().getGraph().getInputList());
    assertThat(export.withoutParameters().getGraph().getOutputList())
        .isEqualTo(given.withoutParameters().getGraph().getOutputList());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {CONV2 + " pruning.policy=units", OWN + "resnet8_trained.onnx max-macs=3M"})
  void unitsAndTrainedWeightsStartWhole(String settings) {
    TrainingRun run = plan(settings).definition();

    assertThat(NetworkShape.given(run)).isEmpty();
    assertThat(run.getPruning().getPolicy()).isEqualTo("units");
  }

  @Test
  void theSlightestTrainingOfOneLayerIsNoticed() {
    Architecture network = new Architecture("lenet5", 1, 28, 28, 10);
    float[] values = InitialParameters.of(network, 0);
    assertThat(InitialWeights.areFresh(Weights.full(network.layout(), values))).isTrue();

    ParameterTensor head = network.layout().prunable().getLast();
    Random random = new Random(0);
    for (int i = head.offset(); i < head.end(); i++) {
      values[i] += (float) (0.002 * random.nextGaussian());
    }

    assertThat(InitialWeights.areFresh(Weights.full(network.layout(), values))).isFalse();
  }

  @ParameterizedTest
  @ValueSource(strings = {CONV2, KERAS, "model.network=slim"})
  void noiseRulesOutTheNormalisation(String settings) {
    assertThat(addedNormalisations(define(settings))).isPositive();
    assertThat(addedNormalisations(define(settings + " privacy.epsilon=3"))).isZero();
  }

  private static TrainingPlan retrain(TrainingPlan first, String settings) {
    Mask full = Mask.full(first.layout());
    TrainingRun next = plan("seed=1 " + settings, Plans.after(first, full, List.of())).definition();
    Weights trained = Weights.full(first.layout(), InitialParameters.of(first.architecture(), 0));
    TrainingPlan run = TrainingPlan.of(next, 0);
    assertThat(ContinuedModel.weights(first, new RunModel(0, null, trained), next).layout())
        .isEqualTo(run.layout());
    return run;
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "model.network=lenet5 model.classes=3 max-macs=100k",
        KERAS,
        "model.classes=3 model.width=9"
      })
  void retrainingKeepsTheShapeWithNewClassesOrNoise(String settings) {
    TrainingPlan first = define(settings);

    TrainingPlan same = retrain(first, "");
    TrainingPlan wider = retrain(first, "data.classes=[0,1,2,new]");
    TrainingPlan noisy = retrain(first, "privacy.epsilon=3");

    assertThat(same.layout()).isEqualTo(first.layout());
    assertThat(NetworkShape.narrowing(same.definition()))
        .isEqualTo(NetworkShape.narrowing(first.definition()));
    assertThat(wider.architecture().classes()).isEqualTo(4);
    assertThat(List.of(widths(wider), widths(noisy))).containsOnly(widths(first));
    assertThat(addedNormalisations(noisy)).isZero();
  }

  @Test
  void aLimitThatNoWidthMeetsIsRefusedWithOneThatDoes() {
    assertThatThrownBy(() -> plan("model.network=lenet5 rounds=2 max-macs=1k"))
        .hasMessageEndingWith("it can meet is --max-macs 50.5k.");
    assertThat(widths(define("model.network=lenet5 rounds=2 max-macs=50.5k")))
        .containsExactly(2, 2, 16, 16);
  }

  @Test
  void aDefinitionCannotWidenTheNetworkThatItNames() {
    TrainingRun run = plan(CONV2).definition();
    run.getArchitecture().setWidths(List.of(8, 10, 2049));

    assertThatThrownBy(() -> TrainingPlan.of(run, 0))
        .hasMessageContaining("at most [32, 64, 2048]");
    assertThat(DefinitionValidator.fault(run)).isPresent();
  }

  @Test
  void givenWidthsMustFitTheGraph() {
    TrainingRun run = plan(KERAS).definition();
    run.getArchitecture().setGivenWidths(List.of(1));

    assertThat(DefinitionValidator.fault(run).orElseThrow()).contains("model.given-widths");
  }

  @Test
  void aFarTooLargeNetworkIsToldOfALimitThatWorks() {
    assertThat(plan("model.network=conv2").diagnostics())
        .extracting(Diagnostic::text)
        .anySatisfy(text -> assertThat(text).contains("--max-macs 749k", "--model slim"));
    assertThat(define("model.network=conv2 max-macs=749k").prunesNothing()).isTrue();
    assertThat(plan("model.network=lenet5").diagnostics())
        .extracting(Diagnostic::text)
        .noneMatch(text -> text.contains("slim"));
  }
}
