package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.ParameterTensor.Role;
import io.coppice.common.model.Weights;
import io.coppice.common.user.UserError;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.settings.DefinitionValidator;
import io.coppice.run.settings.ModelFile;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.Architecture;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.ModelDefinition;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedKey;
import io.coppice.schemas.keys.TrustedKeysFile;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Reads what users write about a run. Every mistake gets a sentence. */
class OverridesTest {

  @TempDir private Path temporary;

  private static TrainingRun run(String text) {
    return run(text, Path.of("f"));
  }

  private static TrainingRun run(String text, Path file) {
    return new Overrides().file(text, file).complete().build();
  }

  @Test
  void everySettingHasADefault() {
    TrainingRun run = new Overrides().complete().build();
    assertThat(DefinitionValidator.problems(run)).isEmpty();
    assertThat(run.getParticipation().getQuorum()).isEqualTo(5);
    assertThat(SettingsText.difference(run, run("{}"))).isEmpty();
  }

  @Test
  void exampleHasEverySettingWithItsDefault() {
    String example = SettingsText.example();
    assertThat(Settings.ALL)
        .allSatisfy(setting -> assertThat(example).contains("# " + setting.key() + ": "));
    String given =
        example.replaceAll("(?m)^# (seed|rounds|training\\S*|evaluation.every): ", "$1: ");
    assertThat(given).contains("\nrounds: 150");
    assertThat(SettingsText.difference(run(given), run("{}"))).isEmpty();
  }

  @Test
  void reportsAllMistakesAtOnce() {
    assertThatThrownBy(
            () ->
                run(
                    """
                    rounds: none
                    model:
                      netwrok: mlp
                    agents:
                      expected: 4
                      expected: 3
                    training: {batch: 0}
                    """))
        .isInstanceOf(UserError.class)
        .hasMessage(
            """
            f:6:13: agents.expected is given twice.
            f:3:12: There is no setting model.netwrok: did you mean model.network?
            f:1:9: rounds is none; it must be a whole number of at least 1.
            f:7:19: training.batch is 0; it must be a whole number of at least 1."""
                .replace("\n", System.lineSeparator()));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          5                                      | f:1:1: A run definition must be a group of settings, such as 'rounds: 100'.
          {rounds: 3                             | f:1:11: This cannot be read as YAML: a bracket or a comma is missing.
          {{a: 1}: 2}                            | f:1:2: A key must be a word.
          {rounds: null}                         | f:1:2: rounds has no value: give it one, or leave it out.
          {rounds: 2000000000}                   | f:1:10: rounds is 2000000000, which is too large; it must be at most 1000000.
          {agents: {expected: 10000000000000}}   | f:1:21: agents.expected is 10000000000000, which is too large; it must be at most 1000000.
          {max-size: 9999999GB}                  | f:1:12: max-size is 9999999GB, which is too large; it must be at most 1000000000000000.
          {run: A}                               | f:1:7: run is A; it must be 1 to 64 of a-z, 0-9 and '-'.
          {model: {network: vgg11}}              | model.input: Images of 28 x 28 pixels do not fit network vgg11: there are no windows of 2 x 2 in 1 x 1 pixels to pool.
          {agents: {participants: 0.0}}          | f:1:25: agents.participants is 0.0; it must be a number of agents, or a fraction such as 0.1.
          {agents: {participants: 3, quorum: 4}} | f:1:36: agents.quorum is 4; it must be at most agents.participants, 3.
          {agents: {trusted-keys: [a b]}}        | f:1:25: agents.trusted-keys: 'b' is not an Ed25519 public key: 60 characters of base64, as 'coppice keys show' prints.
          {agents: {deadline: 1w}}               | f:1:21: agents.deadline is 1w; it must be a duration such as 60s, 5m or 1h, at most 365d.
          {training: {local-steps: 7000}, pruning: {policy: prunefl}} | f:1:26: training.local-steps times training.batch is 140000; it must be at most 65536 where pruning.policy prunefl gathers gradients.
          {pruning: {policy: none, max-density: 0.5}} | f:1:39: pruning.policy none does not use pruning.max-density; leave it out, or use --pruning prunefl.
          """)
  void reportsEachMistakeInOneSentence(String text, String message) {
    assertThatThrownBy(() -> run(text)).isInstanceOf(UserError.class).hasMessage(message);
  }

  @Test
  void optionsOverrideTheFile() {
    Overrides draft =
        new Overrides()
            .file("{rounds: 7, training: {batch: 3}}", Path.of("f"))
            .set("training.batch = 4")
            .option("--rounds", Settings.ROUNDS, "9");
    TrainingRun run = draft.complete().build();
    assertThat(run.getRounds()).isEqualTo(9);
    assertThat(run.getTraining().getBatchSize()).isEqualTo(4);
    assertThatThrownBy(() -> draft.option("--rounds", Settings.ROUNDS, "0").complete())
        .hasMessage("--rounds is 0; it must be a whole number of at least 1.");
    assertThatThrownBy(() -> new Overrides().set("rounds"))
        .hasMessage("--set is 'rounds'; it must be KEY=VALUE, such as training.batch=20.");
  }

  @Test
  void newPolicyDropsUnusedSettings() {
    Overrides draft =
        new Overrides()
            .set("pruning.max-density=0.5")
            .set("pruning.density=0.1")
            .withPolicy("prunefl");
    assertThat(draft.complete().getPruning().getTargetDensity()).isEqualTo(0.1);
    TrainingRun probe = draft.withPolicy("probe").complete().build();
    assertThat(probe.getPruning().getMaxDensity()).isNull();
    assertThat(probe.getPruning().getTargetDensity()).isEqualTo(0.1);
    assertThat(draft.withPolicy("none").complete().getPruning().getTargetDensity()).isNull();
    Overrides aim = new Overrides().set("pruning.density=0.1").withPolicy("prunefl");
    assertThat(aim.complete().getPruning().getTargetDensity()).isEqualTo(0.1);
  }

  @Test
  void privateRunsOnlyNeedPartners() {
    KeyPair key = Signatures.newKeyPair();
    Overrides draft = LocalPartners.join(new Overrides().set("privacy=true"), name -> key);
    assertThat(draft.complete().build().getPrivacy().getPartners()).hasSize(3);
  }

  @Test
  void patienceMustRunOutBeforeTheLastRound() {
    run("{rounds: 100, evaluation: {patience: 99}}");
    for (String policy : List.of("magnitude, density: 0.1", "units")) {
      String file = "{rounds: 100, evaluation: {patience: 70}, pruning: {policy: %s}}";
      assertThatThrownBy(() -> run(file.formatted(policy)))
          .hasMessageContaining(
              "evaluation.patience is 70; it must be less than the number of rounds after the last"
                  + " pruning, ");
    }
    assertThatThrownBy(
            () ->
                run(
                    "{evaluation: {patience: 9}, pruning: {policy: prunefl, density: 0.1, max-density: 0.5}}"))
        .hasMessageContaining(
            "evaluation.patience is 9, but with these settings policy prunefl prunes until the last"
                + " round; leave it out.");
    assertThatThrownBy(() -> run("{evaluation: {patience: 9, mode: federated}}"))
        .hasMessageContaining("evaluation.patience needs evaluation.mode central");
  }

  @Test
  void quantisesUnlessAnEncodingIsChosen() {
    TrainingPlan usual = TrainingPlan.of(run("pruning: {policy: prunefl}"), 0);
    assertThat(usual.encoding(ShardKind.DELTA)).isEqualTo(TensorEncoding.INT8);
    assertThat(usual.encoding(ShardKind.IMPORTANCE)).isEqualTo(TensorEncoding.UFLOAT8);
    assertThat(usual.aggregateEncoding(ShardKind.IMPORTANCE)).isEqualTo(TensorEncoding.FLOAT32);
    assertThat(run("encoding: float32").getEncoding().getBits()).isZero();
    assertThatThrownBy(() -> run("encoding: {delta: float32, bits: 8}"))
        .hasMessageContaining("encoding.bits is 8; it must be 0 if you choose encoding.delta");
  }

  @Test
  void runningStatisticsAreNeverQuantised() {
    TrainingPlan run = TrainingPlan.of(run("model: {network: resnet18}"), 0);
    assertThat(run.preciseValues()).isEqualTo(9600);
    assertThat(run.encoding(ShardKind.DELTA, 0)).isEqualTo(TensorEncoding.FLOAT32);
    assertThat(run.encoding(ShardKind.DELTA, 1)).isEqualTo(TensorEncoding.INT8);
  }

  @Test
  void encodingsMayDiffer() {
    var all = run("encoding: float32").getEncoding();
    assertThat(all.getDelta()).isEqualTo(TensorEncoding.FLOAT32);
    assertThat(all.getAggregate()).isEqualTo(TensorEncoding.FLOAT32);
    var own = run("encoding: {importance: float32}").getEncoding();
    assertThat(own.getImportance()).isEqualTo(TensorEncoding.FLOAT32);
    assertThat(own.getDelta()).isEqualTo(TensorEncoding.BFLOAT16);
  }

  @Test
  void readsTrustedKeysFromAFileOrAList() throws IOException {
    String b = TrustedKeysFile.line("b", Signatures.newKeyPair().getPublic());
    String a = TrustedKeysFile.line("a", Signatures.newKeyPair().getPublic());
    Files.writeString(temporary.resolve("keys"), b + "\n" + a + "\n");
    String agents = "{agents: {expected: 2, trusted-keys: %s}}";
    TrainingRun ofFile = run(agents.formatted("keys"), temporary.resolve("f"));
    TrainingRun ofList = run(agents.formatted("['" + b + "', " + a + "]"));
    assertThat(ofFile.getTrustedKeys()).isEqualTo(ofList.getTrustedKeys());
    assertThat(ofFile.getTrustedKeys())
        .extracting(TrustedKey::getAgentId)
        .containsExactly("a", "b");
    assertThatThrownBy(() -> run(agents.formatted("[" + a + "]")))
        .hasMessageContaining(
            "agents.trusted-keys has keys for 1 agents; it must have at least agents.expected, 2.");
    assertThatThrownBy(() -> run(agents.formatted("[" + a + ", " + a + "]")))
        .hasMessageContaining("agents.trusted-keys: Agent a has two keys.");
  }

  @Test
  void readsTheCostModelBesideTheDefinition() throws IOException {
    Files.writeString(
        temporary.resolve("cost.json"),
        """
        {"fixed_seconds": 1, "communication_seconds_per_weight": 0.5,
         "computation_seconds_per_weight": [1, 1, 1]}
        """);
    TrainingRun run = run("{model: {network: mlp}, cost: file:cost.json}", temporary.resolve("f"));
    assertThat(run.getCost().getName()).isEqualTo("file:cost.json");
    assertThat(run.getCost().getCommunicationSecondsPerWeight()).isEqualTo(0.5);
  }

  @Test
  void namesUnreadableFiles() throws IOException {
    Path none = temporary.resolve("none.yaml");
    assertThatThrownBy(() -> new Overrides().file(none))
        .hasMessage("--file: There is no file %s.", none);
    Path binary = temporary.resolve("binary");
    Files.write(binary, new byte[] {(byte) 0xff, (byte) 0xfe, 0});
    assertThatThrownBy(() -> new Overrides().file(binary))
        .hasMessage("--file: %s is not text in UTF-8.", binary);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          {seed: 1}                         | seed 0, not 1
          {model: {loss: bce}}              | model.loss softmax, not bce
          {agents: {participants: 7, quorum: 5}} | agents.participants none, not 7
          {agents: {deadline: 1s}}          | agents.deadline 1m, not 1s
          {cost: measured}                  | cost paper, not measured
          {encoding: {importance: ufloat8}} | encoding.importance bfloat16, not ufloat8
          {encoding: {aggregate: float32}} | encoding.aggregate bfloat16, not float32
          """)
  void namesTheSettingThatDiffers(String text, String difference) {
    assertThat(SettingsText.difference(run("{}"), run(text))).contains(difference);
  }

  /** The files of the module that reads them. */
  private static final Path NETWORKS = Repository.file("core/learning/src/test/resources/onnx");

  @Test
  void modelFileGivesItsSettings() {
    // A path is relative to the file that names it.
    TrainingRun run =
        run("model: {file: cnn1d_sensor.onnx}\nrounds: 3", NETWORKS.resolve("run.yaml"));
    assertThat(DefinitionValidator.problems(run)).isEmpty();
    assertThat(run.getArchitecture())
        .isEqualTo(
            new Architecture("cnn1d_sensor", List.of(6, 1, 100), 4, null, null, null, false));
    TrainingPlan definition = TrainingPlan.of(run, 0);
    assertThat(definition.layout()).isEqualTo(definition.architecture().layout());
    assertThat(definition.layout().size()).isEqualTo(9236);
  }

  @Test
  void readsTheWeightsThatTheDefinitionNames() {
    Overrides draft = new Overrides().set("model.file=" + NETWORKS.resolve("mlp_table.onnx"));
    TrainingRun run = draft.complete().build();
    List<CheckpointShard> shards =
        RunPlanner.plan(draft, Facts.of(Purpose.EXPERIMENT)).weights(run).apply(3);
    assertThat(shards).hasSize(1);
    assertThat(shards.getFirst().getValueCount()).isEqualTo(2951);

    run.getModel().getTensors().get(2).setSha256(ByteBuffer.allocate(32));
    assertThatThrownBy(
            () -> RunPlanner.plan(draft, Facts.of(Purpose.EXPERIMENT)).weights(run).apply(3))
        .hasMessage(
            "The initial values of 2.weight in run draft differ from those in the definition.");
    assertThat(
            RunPlanner.plan(new Overrides(), Facts.of(Purpose.EXPERIMENT))
                .weights(run("{}"))
                .apply(3))
        .isEmpty();
  }

  /** Settings, agents and policies ask for the layers again and again. */
  @Test
  void graphOfANetworkIsReadOnce() {
    Path file = NETWORKS.resolve("mlp_table.onnx");

    ModelDefinition read =
        (ModelDefinition) Settings.FILE.type().field().resolver().apply(file, new TrainingRun());
    assertThat(ImportedNetwork.layers(read).orElseThrow())
        .isSameAs(ImportedNetwork.layers(read).orElseThrow());

    TrainingPlan run = TrainingPlan.of(run("{model.file: " + file + "}"), 0);
    assertThat(run.architecture()).isSameAs(run.architecture());
  }

  /** PyTorch's structured pruning leaves the biases, and the weights that read the neurons. */
  @ParameterizedTest
  @ValueSource(strings = {"none", "units"})
  void neuronsWithoutInputsAreCutFromTheStart(String policy) throws IOException {
    io.coppice.engine.nn.Architecture network =
        OnnxNetwork.read(NETWORKS.resolve("mlp_table.onnx")).architecture();
    Mask full = Mask.full(network.layout());
    BitSet first = full.bits(0);
    first.clear(20 * 9, 64 * 9);
    Mask mask = Mask.of(network.layout(), List.of(first, full.bits(1), full.bits(2)));
    float[] parameters = InitialParameters.of(network, 1);
    Path file = temporary.resolve("pruned.onnx");
    OnnxFile.write(
        new TrainedModel(
            "",
            0,
            0,
            network,
            Loss.SOFTMAX_CROSS_ENTROPY,
            DataSpec.numbered(network.classes()),
            Weights.ofDense(mask, parameters),
            "",
            List.of()),
        "1",
        file);

    TrainingPlan run =
        TrainingPlan.of(run("{model.file: " + file + ", pruning.policy: " + policy + "}"), 0);
    Weights initial = ModelFile.weights(file);
    assertThat(MaskPolicy.named(policy).initialMask(run, initial).keptPerLayer())
        .containsExactly(20 * 9, 32 * 20, 7 * 32);
  }

  @Test
  void weightsAloneDefineANetworkWithoutLayers() {
    Overrides draft = new Overrides().set("model.file=src/test/resources/gru.npz");
    TrainingRun run = draft.complete().build();
    assertThat(DefinitionValidator.problems(run)).isEmpty();
    assertThat(run.getArchitecture().getNetwork()).isEqualTo("custom");
    assertThat(run.getEvaluation().getMode()).isEqualTo(EvaluationMode.FEDERATED);
    TrainingPlan definition = TrainingPlan.of(run, 0);
    assertThat(definition.layout().prunable())
        .extracting(ParameterTensor::layer)
        .containsExactly("gru.weight_ih_l0", "gru.weight_hh_l0", "head");
    assertThat(definition.layout().find("norm", Role.RUNNING_VARIANCE)).isPresent();
    assertThat(
            RunPlanner.plan(draft, Facts.of(Purpose.EXPERIMENT))
                .weights(run)
                .apply(1)
                .getFirst()
                .getValueCount())
        .isEqualTo(definition.layout().size());
    assertThatThrownBy(definition::architecture)
        .hasMessage(
            "Coppice has no layers for the network custom; only agents that know it can compute it"
                + " (docs/models.md).");
  }

  /** The model's input and classes follow from the columns. */
  @Test
  void fileMayDescribeATable() {
    TrainingRun run =
        run(
            """
            data:
              label: finding
              classes: [no, 'yes, often', maybe]
              columns:
                - {name: mean radius, kind: number, mean: 1.5, deviation: 0.1, fill: 2}
                - name: 'work: "where"'
                  kind: category
                  values: [no, 'at home, always']
              ignored: ['a, b']
            """);
    assertThat(run.getArchitecture().getNetwork()).isEqualTo("mlp");
    assertThat(run.getArchitecture().getInputShape()).containsExactly(4, 1, 1);
    assertThat(run.getArchitecture().getClasses()).isEqualTo(3);
    assertThat(TrainingPlan.of(run, 0).dataSpec())
        .isEqualTo(
            new DataSpec(
                Optional.of("finding"),
                List.of("no", "yes, often", "maybe"),
                List.of(),
                List.of(
                    new Feature.Number("mean radius", 1.5, 0.1, OptionalDouble.of(2)),
                    new Feature.Category("work: \"where\"", List.of("no", "at home, always"))),
                List.of("a, b"),
                List.of(),
                List.of(),
                0.05,
                Optional.empty(),
                Optional.empty(),
                null,
                null));
    assertThat(SettingsText.description(run).get("data"))
        .startsWith("predicts 'finding', classes no, yes, often");
  }

  @Test
  void runsMayPredictANumber() {
    TrainingRun price =
        run("{model: {network: mlp}, data: {target: {mean: 1e5, deviation: 2e4, unit: EUR}}}");
    assertThat(price.getData().getTargetMean()).isEqualTo(1e5);
    assertThat(price.getArchitecture().getClasses()).isEqualTo(1);
    assertThat(price.getTraining().getLearningRate()).isEqualTo(0.01);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          {file: refused_gru.onnx}               | Coppice has no layers for nn.GRU
          {file: none.onnx}                      | There is no file
          {file: mlp_table.onnx, classes: 3}     | model.classes: It must be 7 with this model.file.
          {file: mlp_table.onnx, network: mlp}   | model.network: It must be mlp_table with this model.file.
          {file: mlp_table.onnx, input: 3x3x1}   | model.input: It must be [9, 1, 1] with this model.file.
          """)
  void rejectsModelsThatDoNotFit(String model, String message) {
    assertThatThrownBy(() -> run("model: " + model, NETWORKS.resolve("run.yaml")))
        .isInstanceOf(UserError.class)
        .hasMessageStartingWith(NETWORKS.resolve("run.yaml") + ":1:")
        .hasMessageContaining(message);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          classes: [a, b]                    | f:2:17: data.classes has 2 names; it must have model.classes, 3.
          classes: [a, b, b]                 | f:2:17: data: The class 'b' occurs twice; each needs its own name.
          means: [1, x]                      | f:2:15: data: means[2] must be a number.
          columns: [{name: a, kind: word}]   | f:2:17: data: columns[1] must have the kind number or category.
          columns: [{name: a, kind: number, men: 1}] | data: There is no columns[1].men; choose from declared, deviation, fill, gaps, mean, name, ramps, range, unit.
          columns: [{name: a, kind: number}] | data.columns becomes 1 inputs of height 1, but model.input is [2, 1, 1]; leave model.input out.
          pictures: {fit: cut}               | f:2:24: data: pictures.fit must be one of crop, pad, stretch.
          """)
  void dataMustFitTheModel(String setting, String message) {
    assertThatThrownBy(
            () ->
                run("model: {network: mlp, input: [2, 1, 1], classes: 3}\ndata: {" + setting + "}"))
        .hasMessageContaining(message);
  }
}
