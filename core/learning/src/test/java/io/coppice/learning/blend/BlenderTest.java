package io.coppice.learning.blend;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import ai.onnxruntime.OnnxTensor;
import ai.onnxruntime.OrtEnvironment;
import ai.onnxruntime.OrtSession;
import io.coppice.common.model.Weights;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Preprocessing;
import io.coppice.data.Target;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.export.CFile;
import io.coppice.learning.export.CompactModel;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.Predictions;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.learning.training.Blend;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The label depends on whether a and b have the same sign, which no linear model can learn. */
@Tag("slow")
class BlenderTest {

  private static final List<Feature> COLUMNS =
      List.of(
          Feature.Number.ofRange("a", -2, 2),
          new Feature.Number("b", 0, 1, OptionalDouble.empty()),
          new Feature.Category("ward", List.of("east", "west")));

  private record Row(float a, float b, String ward) {}

  private final Random random = new Random(1);
  @TempDir private Path directory;

  private List<Row> rows(int count) {
    return Stream.generate(
            () ->
                new Row(
                    random.nextInt(20) == 0 ? Float.NaN : (float) random.nextGaussian(),
                    (float) random.nextGaussian(),
                    List.of("east", "west", "north").get(random.nextInt(3))))
        .limit(count)
        .toList();
  }

  /**
   * @param outputs classes, or 1 for a number
   */
  private Dataset table(List<Row> rows, int outputs) throws IOException {
    List<String> lines = new ArrayList<>(List.of("a,b,ward,label"));
    for (Row row : rows) {
      int kind = outputs == 3 && row.ward.equals("east") ? 2 : row.a * row.b > 0 ? 1 : 0;
      Object label = outputs == 1 ? 1000 + 200 * kind + 10 * row.b : "class" + kind;
      lines.add((Float.isNaN(row.a) ? "" : row.a) + "," + row.b + "," + row.ward + "," + label);
    }
    return Datasets.open(Files.write(directory.resolve("rows.csv"), lines), Split.TRAIN);
  }

  /** An untrained linear model. With two classes, it has class weights. */
  private static TrainedModel common(int outputs) {
    List<String> classes =
        IntStream.range(0, Math.max(2, outputs)).mapToObj(c -> "class" + c).toList();
    DataSpec data = DataSpec.ofTable(Optional.of("label"), classes, COLUMNS);
    data = outputs == 1 ? data.predicting(new Target(1100, 100, "")) : data;
    Architecture network = new Architecture("logistic", data.inputs(), 1, 1, outputs);
    return new TrainedModel(
        "run",
        0,
        0,
        network,
        outputs == 1 ? Loss.SQUARED_ERROR : Loss.SOFTMAX_CROSS_ENTROPY,
        data,
        Weights.full(network.layout(), InitialParameters.of(network, 1)),
        "",
        outputs == 2 ? List.of(0.0, 0.7) : List.of());
  }

  private static Dataset inputs(Dataset table, TrainedModel model) {
    return new Preprocessing(model.data()).apply(table, model.architecture().stack().input());
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void aBlendLearnsWhatTheCommonModelLacksAndItsFileAnswersAlikeEverywhere(int outputs)
      throws Exception {
    TrainedModel common = common(outputs);
    Dataset all = inputs(table(rows(500), outputs), common);
    Datasets.Parts parts = Datasets.holdOut(all);
    List<Row> rows = rows(300);
    Dataset test = table(rows, outputs);

    Blender.Result found =
        new Blender(common, () -> {}).fit(parts.train(), parts.test(), all, _ -> true);

    Blend blend = found.onAll().together();
    assertThat(blend.weights().common()).isLessThan(0.2);
    assertThat(found.onAll().alone().weights().common()).isZero();
    assertThat(error(common.blended(blend), test)).isLessThan(0.3 * error(common, test));
    Blend trees = new Blend(new Blend.Shares(1, 0, 0), blend.trees(), Optional.empty(), 0, 1);
    assertThat(error(common.blended(trees), test)).isLessThan(0.3 * error(common, test));
    // Any weights must come through the file, whichever these rows have chosen.
    Optional<float[]> own =
        Optional.of(InitialParameters.of(Blend.architecture(common.architecture()), 2));
    Blend network = new Blend(new Blend.Shares(0, 1, 0), Optional.empty(), own, 0, 1);
    Blend even = new Blend(new Blend.Shares(0.3, 0.3, 0.4), blend.trees(), own, 0, 1);
    for (Blend members : List.of(even, trees, network)) {
      assertFileAgrees(common.blended(members), rows, test);
    }
  }

  private static double error(TrainedModel model, Dataset test) {
    Predictions answers = new Predictions(model, test);
    return answers.meanError(answers.labelled());
  }

  private void assertFileAgrees(TrainedModel model, List<Row> rows, Dataset test) throws Exception {
    Path file = directory.resolve("first.onnx");
    OnnxFile.write(CompactModel.of(model), "test", file);
    Path again = directory.resolve("again.onnx");
    OnnxFile.write(OnnxFile.read(file), "test", again);
    Predictions expected = new Predictions(model, test);
    Predictions read = new Predictions(OnnxFile.read(again), test);

    OrtEnvironment runtime = OrtEnvironment.getEnvironment();
    try (OrtSession session = runtime.createSession(again.toString());
        var a =
            OnnxTensor.createTensor(
                runtime, rows.stream().map(row -> new float[] {row.a}).toArray(float[][]::new));
        var b =
            OnnxTensor.createTensor(
                runtime, rows.stream().map(row -> new float[] {row.b}).toArray(float[][]::new));
        var ward =
            OnnxTensor.createTensor(
                runtime,
                rows.stream().map(row -> new String[] {row.ward}).toArray(String[][]::new));
        OrtSession.Result result = session.run(Map.of("a", a, "b", b, "ward", ward))) {
      float[][] logits = (float[][]) result.get(0).getValue();
      var tolerance = within(model.data().target().isPresent() ? 0.01 : 1e-5);
      for (int i = 0; i < rows.size(); i++) {
        assertThat(Blend.answers(logits[i], 0, logits[i].length))
            .containsExactly(expected.values(i), tolerance);
        assertThat(read.values(i)).containsExactly(expected.values(i), tolerance);
        if (!model.offsets().isEmpty()) {
          assertThat(((long[][]) result.get(1).getValue())[i][0]).isEqualTo(expected.predicted(i));
        }
      }
    }
    assertThat(OnnxFile.read(again).privacy()).contains("Noise does not protect these rows");
    assertThatThrownBy(() -> OnnxNetwork.read(again)).hasMessageContaining("use the common.onnx");
    assertThatThrownBy(() -> new CFile(model)).hasMessageContaining("export the common.onnx");
  }

  /** Trees approximate a slanted plane only in steps. */
  @Test
  void theOwnNetworkHelpsOnASmoothTarget() throws IOException {
    TrainedModel common = common(1);
    List<String> lines = new ArrayList<>(List.of("a,b,ward,label"));
    for (int i = 0; i < 300; i++) {
      float a = random.nextFloat(-2, 2);
      float b = random.nextFloat(-2, 2);
      lines.add(a + "," + b + ",east," + (1100 + 50 * a - 70 * b));
    }
    Dataset table = Datasets.open(Files.write(directory.resolve("rows.csv"), lines), Split.TRAIN);
    Dataset all = inputs(table, common);
    Datasets.Parts parts = Datasets.holdOut(all);

    Blend alone =
        new Blender(common, () -> {})
            .fit(parts.train(), parts.test(), all, _ -> true)
            .onAll()
            .alone();

    assertThat(alone.weights().network()).isGreaterThan(0.3);
    assertThat(error(common.blended(alone), table)).isLessThan(5);
  }

  @Test
  void rowsOfOneMachineAreAlikeButThoseOfOneClassAreNot() throws IOException {
    TrainedModel common = common(2);
    List<Row> random = rows(600);
    List<Row> ofMachines =
        IntStream.range(0, 600)
            .mapToObj(
                i -> {
                  Row machine = random.get(i / 30);
                  Row noise = random.get(i);
                  return new Row(machine.a + noise.a, machine.b + noise.b, "east");
                })
            .toList();
    // Both numbers are higher in the second class.
    List<Row> byClass =
        random.stream()
            .map(
                row ->
                    row.b > 0
                        ? new Row(1 + row.a / 4, 1 + row.b / 4, "east")
                        : new Row(-1 + row.a / 4, 0.5f + row.b / 8, "east"))
            .filter(row -> !Float.isNaN(row.a))
            .sorted(Comparator.comparing(row -> row.a * row.b > 0))
            .toList();

    assertThat(Neighbours.areAlike(inputs(table(random, 2), common), COLUMNS)).isFalse();
    assertThat(Neighbours.areAlike(inputs(table(ofMachines, 2), common), COLUMNS)).isTrue();
    assertThat(Neighbours.areAlike(inputs(table(byClass, 2), common), COLUMNS)).isFalse();
  }
}
