package io.coppice.learning.export;

import static org.assertj.core.api.Assertions.assertThat;

import ai.onnxruntime.OnnxTensor;
import ai.onnxruntime.OrtEnvironment;
import ai.onnxruntime.OrtSession;
import ai.onnxruntime.TensorInfo;
import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.ParameterTensor.Role;
import io.coppice.common.model.Weights;
import io.coppice.engine.KernelPolicy;
import io.coppice.engine.Network;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.KaimingUniform;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Shape;
import io.coppice.engine.nn.TestNetworks;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.pruning.Growth;
import io.coppice.pruning.UnitMasks;
import io.coppice.pruning.Units;
import java.io.IOException;
import java.nio.FloatBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Masked networks and their compact files compute the same. */
class CompactModelTest {

  private static final Path FILES = Path.of("src", "test", "resources", "onnx");
  private static final OrtEnvironment RUNTIME = OrtEnvironment.getEnvironment();

  @TempDir private Path temporary;

  static Stream<Architecture> networks() throws IOException {
    List<Path> imported;
    try (Stream<Path> files = Files.list(FILES)) {
      imported =
          files
              .filter(file -> file.toString().endsWith(".onnx"))
              .filter(file -> !file.getFileName().toString().startsWith("refused"))
              .sorted()
              .toList();
    }
    return Stream.concat(
        Stream.concat(
            Stream.of("conv4", "dscnn", "lenet5", "mlp", "resnet18", "vgg11")
                .map(name -> TestNetworks.of(name, 3, 32, 32, 10)),
            Stream.of(new Architecture("conv1d", 3, 1, 301, 10))),
        imported.stream().map(file -> OnnxNetwork.read(file).architecture()));
  }

  @ParameterizedTest
  @MethodSource("networks")
  @Tag("slow")
  void computesTheSameWithSmallerTensors(Architecture architecture) throws Exception {
    LayerStack stack = architecture.stack();
    Units units = Units.of(stack);
    UnitMasks masks = new UnitMasks(units, stack.layout());
    BitSet active = new BitSet();
    active.set(0, units.count());
    for (Units.Group group : units.groups()) {
      for (int i = 0; !group.fixed() && i < group.units().length * 2 / 3; i++) {
        active.clear(group.units()[i]);
      }
    }
    Mask mask = silenced(masks.mask(active), units, group -> group.units().length - 1);
    TrainedModel model = TestModels.of(architecture, mask, 1);
    TrainedModel compact = CompactModel.of(model);

    float[] expected = logits(model);
    assertThat(distance(logits(compact), expected)).isLessThan(1e-5);
    boolean canShrink = units.groups().stream().anyMatch(group -> !group.fixed());
    assertThat(compact.layout().size() < model.layout().size()).isEqualTo(canShrink);
    assertGrowsAgain(model, expected, canShrink);

    Path file = temporary.resolve("compact.onnx");
    OnnxFile.write(compact, "1", file);
    TrainedModel read = OnnxFile.read(file);
    assertThat(logits(read)).isEqualTo(logits(compact));
    assertThat(read.layout()).hasToString(compact.layout().toString());
    assertThat(results(file, stack)).as("runs in ONNX Runtime").hasSameSizeAs(expected);
  }

  private static void assertGrowsAgain(TrainedModel model, float[] expected, boolean wasCut) {
    Architecture network = model.architecture();
    Weights marked = Growth.marked(model.weights());
    Weights grown = Growth.withUnits(marked, network, 1);
    assertThat(grown.mask().kept() > marked.mask().kept()).isEqualTo(wasCut);
    assertThat(logits(with(grown.under(model.mask()), network, model))).isEqualTo(expected);
    if (network.onnx() != null && model.layout().tensors().getLast().shape().getFirst() > 1) {
      Architecture wider = OnnxNetwork.of(network.onnx()).withClasses(network.classes() + 2);
      Weights more = Growth.withClasses(marked, wider.layout());
      float[] answers = logits(with(more, wider, model));
      assertThat(distance(answers, Arrays.copyOf(expected, wider.classes()))).isLessThan(1e-5);
    }
  }

  private static TrainedModel with(Weights weights, Architecture network, TrainedModel model) {
    return new TrainedModel(
        "run", 1, 1, network, model.loss(), model.data(), weights, "", List.of());
  }

  /** Prunes all weights that make one unit of every group. Only its bias is left. */
  private static Mask silenced(Mask mask, Units units, ToIntFunction<Units.Group> chosen) {
    Set<Integer> silent =
        units.groups().stream()
            .map(group -> group.units()[chosen.applyAsInt(group)])
            .collect(Collectors.toSet());
    List<BitSet> layers = new ArrayList<>();
    for (ParameterTensor tensor : mask.layout().prunable()) {
      BitSet bits = mask.bits(layers.size());
      int[] made = units.rows(tensor.layer());
      int length = tensor.size() / made.length;
      for (int row = 0; row < made.length; row++) {
        if (silent.contains(made[row])) {
          bits.clear(row * length, (row + 1) * length);
        }
      }
      layers.add(bits);
    }
    return Mask.of(mask.layout(), layers);
  }

  @Test
  void movesConstantUnitsIntoBiases() throws Exception {
    Architecture lenet = new Architecture("lenet5", 1, 28, 28, 10);
    ParameterLayout layout = lenet.layout();
    Mask mask =
        silenced(Mask.full(layout), Units.of(lenet.stack()), group -> group.fixed() ? 0 : 2);
    TrainedModel model = TestModels.of(lenet, mask, 1);
    TrainedModel compact = CompactModel.of(model);
    assertThat(distance(logits(compact), logits(model))).isLessThan(1e-5);
    assertThat(compact.layout().tensors())
        .filteredOn(tensor -> tensor.role() == Role.BIAS)
        .extracting(ParameterTensor::size)
        .as("conv2 has blocks of 8 channels")
        .containsExactly(5, 16, 119, 83, 10);
  }

  @ParameterizedTest
  @CsvSource({"1, 2, 0", "2, 1, 0", "1, 0, 2", "2, 0, 1", "0, 2, 1"})
  void cutsChannelsBeforeATranspose(int first, int second, int third) {
    LayerStack stack =
        new LayerStack(
            new Shape(2, 3, 4),
            List.of(
                new LayerSpec.Convolution("conv", 5, 3, 1, KaimingUniform.DEFAULT),
                new LayerSpec.Transpose(first, second, third),
                new LayerSpec.Relu(),
                new LayerSpec.Flatten(),
                new LayerSpec.Linear("fc", 3, KaimingUniform.DEFAULT)));
    Units units = Units.of(stack);
    BitSet active = units.all();
    active.clear(units.rows("conv")[1]);
    Mask mask = new UnitMasks(units, stack.layout()).mask(active);
    TrainedModel model = TestModels.of(new Architecture("own", stack, null), mask, 1);

    TrainedModel compact = CompactModel.of(model);

    assertThat(compact.architecture().stack().output(0).channels()).isEqualTo(4);
    assertThat(distance(logits(compact), logits(model))).isLessThan(1e-5);
  }

  private static float[] sample(LayerStack stack) {
    float[] sample = new float[stack.input().size()];
    Random random = new Random(3);
    for (int i = 0; i < sample.length; i++) {
      sample[i] = (float) random.nextGaussian();
    }
    return sample;
  }

  static float[] logits(TrainedModel model) {
    LayerStack stack = model.architecture().stack();
    float[] logits = new float[stack.output().size()];
    Network network = Network.forInference(stack, 1, KernelPolicy.DEFAULT);
    network.load(model.weights());
    network.infer(sample(stack), logits);
    return logits;
  }

  static float[] results(Path file, LayerStack stack) throws Exception {
    try (OrtSession session = RUNTIME.createSession(file.toString())) {
      String input = session.getInputNames().iterator().next();
      TensorInfo info = (TensorInfo) session.getInputInfo().get(input).getInfo();
      long[] shape = info.getShape().clone();
      shape[0] = 1;
      try (OnnxTensor tensor =
              OnnxTensor.createTensor(RUNTIME, FloatBuffer.wrap(sample(stack)), shape);
          OrtSession.Result result = session.run(Map.of(input, tensor))) {
        FloatBuffer output = ((OnnxTensor) result.get(0)).getFloatBuffer();
        float[] values = new float[output.remaining()];
        output.get(values);
        return values;
      }
    }
  }

  /** The largest difference relative to the largest expected value. */
  static double distance(float[] actual, float[] expected) {
    assertThat(actual).hasSameSizeAs(expected);
    double distance = 0;
    double largest = 0;
    for (int i = 0; i < actual.length; i++) {
      distance = Math.max(distance, Math.abs(actual[i] - expected[i]));
      largest = Math.max(largest, Math.abs(expected[i]));
    }
    return distance / largest;
  }
}
