package io.coppice.learning.export;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.coppice.common.model.Mask;
import io.coppice.common.model.RandomMask;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.data.PiecewiseLinearEncoding;
import io.coppice.data.PixelScaling;
import io.coppice.data.Target;
import io.coppice.engine.nn.ActivationFunction;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Axis;
import io.coppice.engine.nn.KaimingUniform;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Shape;
import io.coppice.engine.nn.TestNetworks;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.learning.onnx.Precision;
import io.coppice.learning.training.Predictor;
import io.coppice.testing.Repository;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Compiles models, runs them, and compares their outputs with the engine's. */
@Tag("slow")
class CFileTest {

  private static final Path BOARD = Repository.file("examples/microcontroller");
  private static final String STRICT =
      "-std=c99 -pedantic -Wall -Wextra -Wdouble-promotion -Werror";
  private static final String CORTEX_M4 =
      "arm-none-eabi-gcc -mcpu=cortex-m4 -mthumb -mfloat-abi=hard -Os -ffreestanding -nostdlib";

  /** Prints the class, and then the bits of each output. A bare board has no printf. */
  private static final String MAIN =
      """
      #define NaNf __builtin_nanf("")
      int puts(const char *line);
      int net_predict(const float *input, float *output);
      extern const char *const net_classes[];
      static const float input[] = {%s};
      int main(void) {
        static union { float values[%d]; unsigned bits[%<d]; } output;
        int best = net_predict(input, output.values);
        puts(%s);
        for (int o = 0; o < %2$d; o++) {
          static char line[9];
          for (int i = 0; i < 8; i++) line[i] = "0123456789abcdef"[output.bits[o] >> (28 - 4 * i) & 15];
          puts(line);
        }
        return 0;
      }
      """;

  @TempDir private Path directory;

  private boolean onCortex;

  @ParameterizedTest
  @CsvSource({"lenet5, FLOAT32", "lenet5, INT8", "dscnn, INT8", "conv4, FLOAT32"})
  void computesWhatTheEngineComputes(String network, Precision precision) throws Exception {
    compare(CompactModel.of(TestModels.of(TestNetworks.of(network, 1, 28, 28, 10), 3)), precision);
  }

  @ParameterizedTest
  @EnumSource(Precision.class)
  void knowsTheLayersOfImportedNetworks(Precision precision) throws Exception {
    Axis uneven = new Axis(3, 2, 1, 2, 1);
    Axis dilated = new Axis(2, 1, 1, 0, 2);
    compare(
        model(
            new Shape(3, 13, 11),
            new LayerSpec.Scaling(List.of(2f, 1f, -1f), List.of(0f, 0.5f, 1f)),
            new LayerSpec.Pad(1, 0, 2, 1),
            new LayerSpec.Convolution("a", 5, uneven, dilated, false, true, KaimingUniform.DEFAULT),
            new LayerSpec.Activation(ActivationFunction.LEAKY_RELU, 0.2, 0),
            new LayerSpec.MaxPool(new Axis(2, 1, 1), dilated),
            new LayerSpec.DepthwiseConvolution("b", dilated, uneven, true, KaimingUniform.DEFAULT),
            new LayerSpec.Activation(ActivationFunction.CLIP, -0.5, 2),
            new LayerSpec.GroupedConvolution(
                "twice", 10, 5, Axis.SINGLE, Axis.SINGLE, true, KaimingUniform.DEFAULT),
            new LayerSpec.GroupedConvolution(
                "halves", 6, 2, Axis.SINGLE, new Axis(3, 1, 1), false, KaimingUniform.DEFAULT),
            new LayerSpec.AveragePool(uneven, new Axis(2, 1, 1), true),
            new LayerSpec.Activation(ActivationFunction.CLIP, -0.4, Double.POSITIVE_INFINITY),
            new LayerSpec.AveragePool(new Axis(2, 1, 1), uneven, false),
            new LayerSpec.Activation(ActivationFunction.LINE, 3, -1),
            new LayerSpec.Transpose(1, 2, 0),
            new LayerSpec.Flatten(),
            new LayerSpec.Linear("c", 1, KaimingUniform.DEFAULT),
            new LayerSpec.BinaryLogits()),
        precision);
  }

  @ParameterizedTest
  @ValueSource(strings = {"resnet8", "keyword_dscnn", "mobilenetv2_small"})
  void importedNetworksRunOnTheBoard(String name) throws Exception {
    onCortex = true;
    Path file = Path.of("src/test/resources/onnx", name + ".onnx");
    compare(TestModels.of(OnnxNetwork.read(file).architecture(), 3), Precision.INT8);
  }

  /** A layer that works in place, or a nested block, must not overwrite what a shortcut needs. */
  @Test
  void residualBlocksKeepTheirInput() throws Exception {
    BiFunction<String, Integer, LayerSpec> conv =
        (name, outputs) -> new LayerSpec.Convolution(name, outputs, 3, 1, KaimingUniform.DEFAULT);
    LayerSpec relu = new LayerSpec.Relu();
    compare(
        model(
            new Shape(2, 5, 4),
            conv.apply("first", 3),
            new LayerSpec.Residual(
                List.of(relu, conv.apply("wide", 9), conv.apply("back", 3)), List.of()),
            new LayerSpec.Residual(List.of(), List.of(relu)),
            new LayerSpec.Residual(
                List.of(
                    new LayerSpec.Residual(List.of(conv.apply("inner", 3)), List.of(relu)),
                    conv.apply("body", 6)),
                List.of(conv.apply("short", 6), new LayerSpec.Residual(List.of(relu), List.of()))),
            new LayerSpec.Flatten(),
            new LayerSpec.Linear("last", 4, KaimingUniform.DEFAULT)),
        Precision.INT8);
  }

  @Test
  void computesTheNetworkForTimeSeries() throws Exception {
    compare(TestModels.of(new Architecture("conv1d", 3, 1, 301, 4), 3), Precision.INT8);
  }

  @Test
  void statesTheSamplingInterval() {
    TrainedModel m = TestModels.of(new Architecture("conv1d", 1, 1, 16, 2), 3);
    DataSpec data = m.data().withInterval(Optional.of(0.02));
    TrainedModel timed =
        new TrainedModel("run", 1, 1, m.architecture(), m.loss(), data, m.weights(), "", List.of());
    assertThat(new CFile(timed).text("fan")).contains(" * The values must be 0.02 apart");
  }

  @Test
  void prunedWeightsTakeOneBitOfFlash() {
    TrainedModel model = TestModels.of(new Architecture("logistic", 1, 20, 20, 10), 3);
    Mask tenth = RandomMask.of(model.layout(), 0.1, 1);
    TrainedModel sparse = TestModels.of(model.architecture(), tenth, 3);

    assertThat(new CFile(RoundedModel.of(sparse, Precision.INT8)).constantBytes())
        .isBetween(400L + 4000 / 8, 1100L);
  }

  @Test
  void scalesPixelsAndKeepsOddNames() throws Exception {
    DataSpec data =
        DataSpec.ofClasses(List.of("\"Größe\" */ \\", "??/ %s 7"))
            .scaledBy(new PixelScaling(List.of(0.5, 1.0), List.of(0.25, -1.0)));
    TrainedModel model = with(data, new Architecture("logistic", 2, 1, 2, 2));
    compare(model, Precision.FLOAT32, new float[] {0, 1, 0.25f, 1}, new float[] {-2, 2, 0.75f, 0});
  }

  @Test
  void preparesWindowsOfATableAndPredictsANumberInItsUnit() throws Exception {
    List<Feature> columns =
        List.of(
            new Feature.Category("ward */", List.of("north", "/* south")),
            new Feature.Number("age", 50, 10, OptionalDouble.of(70)));
    DataSpec data =
        DataSpec.ofTable(Optional.empty(), List.of(), columns)
            .predicting(new Target(120, 15, "mmHg"));
    compare(
        with(data, new Architecture("logistic", 4, 1, 4, 1)),
        Precision.INT8,
        new float[] {1, 0, -1, Float.NaN, 40, Float.NaN, 50, 55},
        new float[] {0, 1, 0, 0, 1, 0, 0, 0, 0, 0, 1, 1, -1, 2, 0, 0.5f});
  }

  @ParameterizedTest
  @ValueSource(doubles = {-20, 20})
  void answerAndLogitsAreCorrectedForClassWeights(double offset) throws Exception {
    TrainedModel model = TestModels.of(new Architecture("logistic", 4, 1, 1, 2), 3);
    compare(TestModels.weighted(model, model.loss(), List.of(1.0, offset)), Precision.FLOAT32);
  }

  @Test
  void computesRamps() throws Exception {
    PiecewiseLinearEncoding ramps =
        new PiecewiseLinearEncoding(List.of(20.0, 40.0, 80.0), List.of(0.75, 0.25), 0.5, true);
    List<Feature> columns =
        List.of(
            new Feature.Number("age", 50, 10, OptionalDouble.empty(), Optional.of(ramps)),
            new Feature.Category("ward", List.of("north")));
    TrainedModel model =
        with(
            DataSpec.ofTable(Optional.empty(), List.of("a", "b"), columns),
            new Architecture("tabular", 5, 1, 1, 2));

    compare(model, Precision.FLOAT32, new float[] {25, 0}, new float[] {-1, -0.5f, 0, 1, 0});
    compare(model, Precision.FLOAT32, new float[] {1e30f, -1}, new float[] {0.5f, 1.5f, 0, 0, 1});
    compare(model, Precision.FLOAT32, new float[] {Float.NaN, 0}, new float[] {0, 0, 1, 1, 0});
  }

  @Test
  void refusesUnknownLayersByName() {
    Shape four = new Shape(4, 1, 1);
    assertRefused(model(four, new LayerSpec.Gated(List.of(), List.of())), "has Gated blocks");
    assertRefused(model(four, new LayerSpec.LayerNorm("norm1", 1e-5)), "has LayerNorm (norm1)");
    assertRefused(
        model(four, new LayerSpec.Activation(ActivationFunction.GELU)), "has the activation GELU");
  }

  @ParameterizedTest
  @ValueSource(floats = {Float.NaN, Float.POSITIVE_INFINITY})
  void refusesWeightsThatAreNotNumbers(float weight) {
    TrainedModel model = TestModels.of(new Architecture("logistic", 1, 8, 8, 3), 3);
    model.weights().values()[0] = weight;
    assertRefused(model, "a parameter that is " + weight);
  }

  @Tag("slow")
  @ParameterizedTest
  @CsvSource({"lenet5, FLOAT32", "lenet5, INT8", "dscnn, INT8"})
  void runsOnACortexM4WithoutAnyLibrary(String network, Precision precision) throws Exception {
    onCortex = true;
    TrainedModel model = CompactModel.of(TestModels.of(TestNetworks.of(network, 1, 28, 28, 10), 3));
    compare(model, precision);

    run(CORTEX_M4 + " -c net.c");
    String[] sizes = run("arm-none-eabi-size net.o").getLast().strip().split("\\s+", -1);
    CFile file = new CFile(RoundedModel.of(model, precision));
    assertThat(Long.parseLong(sizes[0]) - file.constantBytes()).as("code").isBetween(500L, 2000L);
    assertThat(Long.parseLong(sizes[1]) + Long.parseLong(sizes[2]))
        .isEqualTo(file.ramBytes() - Float.BYTES * (28 * 28 + 10));

    Files.writeString(directory.resolve("net.c"), file.text("digits"));
    Files.copy(BOARD.resolve("main.c"), directory.resolve("example.c"));
    assertThat(compileAndRun("example.c")).singleElement().asString().matches("\\d");
  }

  private static void assertRefused(TrainedModel model, String words) {
    for (Precision precision : Precision.values()) {
      assertThatThrownBy(() -> new CFile(RoundedModel.of(model, precision)))
          .hasMessageContaining(words);
    }
  }

  private static TrainedModel model(Shape input, LayerSpec... layers) {
    return TestModels.of(new Architecture("own", new LayerStack(input, List.of(layers)), null), 5);
  }

  private static TrainedModel with(DataSpec data, Architecture architecture) {
    TrainedModel m = TestModels.of(architecture, 5);
    return new TrainedModel("run", 1, 1, architecture, m.loss(), data, m.weights(), "", List.of());
  }

  private void compare(TrainedModel model, Precision precision) throws Exception {
    Random random = new Random(1);
    float[] pixels = new float[model.architecture().stack().input().size()];
    IntStream.range(0, pixels.length).forEach(i -> pixels[i] = random.nextFloat());
    compare(model, precision, pixels, pixels);
  }

  /**
   * @param raw what the C function gets
   * @param prepared what the network must get from it
   */
  private void compare(TrainedModel given, Precision precision, float[] raw, float[] prepared)
      throws Exception {
    TrainedModel model = RoundedModel.of(given, precision);
    CFile file = new CFile(model);
    List<String> classes = model.data().classes();
    int outputs = model.architecture().classes();
    Files.writeString(directory.resolve("net.c"), file.text("net"));
    Files.writeString(
        directory.resolve("main.c"),
        MAIN.formatted(
            IntStream.range(0, raw.length).mapToObj(i -> raw[i] + "f").collect(joining(",")),
            outputs,
            classes.isEmpty() ? "best ? \"?\" : \"a number\"" : "net_classes[best]"));
    List<String> lines = compileAndRun("main.c");

    Predictor engine =
        new Predictor(model.architecture(), model.loss(), model.weights(), 1)
            .calibrated(model.offsets());
    engine.read(prepared);
    engine.compute();
    assertThat(lines)
        .hasSize(1 + outputs)
        .startsWith(classes.isEmpty() ? "a number" : classes.get(engine.predicted(0)));
    for (int o = 0; o < outputs; o++) {
      float logit =
          engine.logit(0, o)
              - (model.offsets().isEmpty() ? 0 : model.offsets().get(o).floatValue());
      double expected = model.data().target().map(t -> t.number(logit)).orElse((double) logit);
      assertThat((double) Float.intBitsToFloat(Integer.parseUnsignedInt(lines.get(1 + o), 16)))
          .isCloseTo(expected, within(2e-5 * (1 + Math.abs(expected))));
    }
  }

  private List<String> compileAndRun(String main) throws Exception {
    if (!onCortex) {
      run("gcc " + STRICT + " -O1 net.c " + main);
      return run(directory.resolve("a.out").toString());
    }
    run(
        CORTEX_M4 + " " + STRICT + " net.c " + main + " -T",
        BOARD.resolve("board.ld"),
        BOARD.resolve("board.c"));
    return run("qemu-system-arm -M mps2-an386 -display none -semihosting -kernel a.out");
  }

  private List<String> run(String words, Path... files) throws Exception {
    List<String> command = new ArrayList<>(List.of(words.split(" ")));
    Stream.of(files).forEach(file -> command.add(file.toString()));
    boolean isInstalled =
        Stream.of(System.getenv("PATH").split(File.pathSeparator))
            .anyMatch(folder -> Files.isExecutable(Path.of(folder).resolve(command.getFirst())));
    assumeTrue(
        isInstalled || Boolean.parseBoolean(System.getenv("CI")), "needs " + command.getFirst());
    Path output = directory.resolve("output");
    Process process =
        new ProcessBuilder(command)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      assertThat(process.waitFor(2, TimeUnit.MINUTES)).as("%s ends", words).isTrue();
    } finally {
      process.destroyForcibly();
    }
    assertThat(process.exitValue()).as("%s%n%s", words, Files.readString(output)).isZero();
    return Files.readAllLines(output);
  }
}
