package io.coppice.inference;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.encoding.ZeroRuns;
import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.KaimingUniform;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Loss;
import io.coppice.engine.nn.Shape;
import io.coppice.learning.export.CFile;
import io.coppice.learning.export.CompactModel;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.RoundedModel;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.learning.onnx.Precision;
import io.coppice.learning.onnx.Protos;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.TensorProto.DataType;
import io.coppice.testing.JavaProcess;
import java.awt.image.BufferedImage;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A model whose dense weights take 394 MB is exported, read and used with 64 MB of heap. */
@Tag("slow")
class SmallHeapTest {

  private static final List<Integer> WIDTHS = List.of(784, 10_000, 9_000, 62);
  private static final int ACTIVE_PER_LAYER = 80_000;

  @Test
  void memoryFollowsTheActiveWeights(@TempDir Path directory) {
    try (JavaProcess process =
        new JavaProcess("export", SmallHeapTest.class, directory)
            .heap(64)
            .arguments(List.of(directory.resolve("model.onnx").toString()))
            .start()) {
      assertThat(process.awaitExit()).as(process.output()).isZero();
    }
  }

  public static void main(String[] arguments) throws IOException {
    Path file = Path.of(arguments[0]);
    for (Architecture network : List.of(builtIn(WIDTHS), transposed(15))) {
      for (Precision precision : Precision.values()) {
        exportsAndPredicts(RoundedModel.of(model(network, ACTIVE_PER_LAYER), precision), file);
      }
    }
    refusesWhatHoldsAllZeros(file);
    refusesAShortFileWithHugeLayers(file, List.of(50_000_000, 2));
    refusesAMaskWithTooManyWeights();
  }

  private static void refusesAMaskWithTooManyWeights() {
    byte[] nearlyFull = new byte[4_000_000];
    Arrays.fill(nearlyFull, 1, nearlyFull.length, (byte) -1);
    assertThatThrownBy(() -> ZeroRuns.decode(nearlyFull, Byte.SIZE * nearlyFull.length))
        .hasMessageStartingWith("A mask needs at least 127 MB");
  }

  private static void exportsAndPredicts(TrainedModel model, Path file) throws IOException {
    assertThat(new CFile(model).constantBytes()).isGreaterThan(model.layout().size() / 9);
    double expected = probability(new Model(model, PhotoChecks.NONE));
    for (TrainedModel written : List.of(model, CompactModel.of(model))) {
      OnnxFile.write(written, "1", file);
      assertThat(OnnxFile.size(written, "1")).isEqualTo(Files.size(file)).isLessThan(4_000_000);
      assertThat(OnnxFile.read(file).mask()).isEqualTo(written.mask());
      assertThat(probability(Model.open(file))).isCloseTo(expected, within(1e-4 * expected));
    }
  }

  private static void refusesWhatHoldsAllZeros(Path file) throws IOException {
    TrainedModel model = model(builtIn(WIDTHS), ACTIVE_PER_LAYER);
    OnnxFile.write(model, "1", file);
    assertThatThrownBy(OnnxNetwork.read(file)::parameters).hasMessageContaining("memory holds");
    assertThatThrownBy(() -> OnnxFile.write(model, "1", file, false))
        .hasMessageContaining("without --float");
    assertThatThrownBy(() -> new CFile(model).text("net")).hasMessageContaining("as .onnx");
    assertThatThrownBy(() -> OnnxFile.size(model(transposed(9), 10), "1"))
        .hasMessageContaining("operator set 11");
  }

  private static void refusesAShortFileWithHugeLayers(Path file, List<Integer> widths)
      throws IOException {
    OnnxFile.write(model(builtIn(widths), 1), "1", file);
    assertThat(Files.size(file)).isLessThan(20_000);
    assertThatThrownBy(() -> Model.open(file))
        .isInstanceOf(DataFormatException.class)
        .hasMessageContaining("at any density");
  }

  private static Architecture builtIn(List<Integer> widths) {
    List<LayerSpec> layers = new ArrayList<>();
    for (int l = 1; l < widths.size(); l++) {
      layers.add(l == 1 ? new LayerSpec.Flatten() : new LayerSpec.Relu());
      layers.add(new LayerSpec.Linear("fc" + l, widths.get(l), KaimingUniform.DEFAULT));
    }
    return new Architecture(
        "wide", new LayerStack(new Shape(1, 2, widths.getFirst() / 2), layers), null);
  }

  /** An imported network whose file has the weights as [inputs, outputs]. */
  private static Architecture transposed(int operatorSet) {
    ModelProto.Builder model = ModelProto.newBuilder().setIrVersion(8);
    model.addOpsetImportBuilder().setVersion(operatorSet);
    GraphProto.Builder graph = model.getGraphBuilder().setName("wide");
    graph.addInput(Protos.batch("y0", DataType.FLOAT_VALUE, List.of(1, 28, 28)));
    for (int l = 1; l < WIDTHS.size(); l++) {
      graph.addInitializer(Protos.withoutData("w" + l, WIDTHS.subList(l - 1, l + 1)));
      graph
          .addNodeBuilder()
          .setOpType(l == 1 ? "Flatten" : "Relu")
          .addInput("y" + (l - 1))
          .addOutput("x" + l);
      graph
          .addNodeBuilder()
          .setOpType(l == 1 ? "Gemm" : "MatMul")
          .addAllInput(List.of("x" + l, "w" + l))
          .addOutput("y" + l);
    }
    graph.addOutput(Protos.batch("y3", DataType.FLOAT_VALUE, List.of(WIDTHS.getLast())));
    return OnnxNetwork.of(ByteBuffer.wrap(model.build().toByteArray())).architecture();
  }

  private static TrainedModel model(Architecture network, int activePerLayer) {
    Random random = new Random(1);
    int[][] layers =
        network.layout().prunable().stream()
            .map(
                layer -> random.ints(activePerLayer, 0, layer.size()).sorted().distinct().toArray())
            .toArray(int[][]::new);
    Weights weights = Weights.zeros(Mask.of(network.layout(), layers));
    for (int i = 0; i < weights.values().length; i++) {
      weights.values()[i] = (float) (0.2 * random.nextGaussian());
    }
    DataSpec data = DataSpec.numbered(network.classes());
    return new TrainedModel(
        "run", 1, 1, network, Loss.SOFTMAX_CROSS_ENTROPY, data, weights, "", List.of());
  }

  private static double probability(Model model) throws IOException {
    BufferedImage image = new BufferedImage(28, 28, BufferedImage.TYPE_INT_RGB);
    for (int i = 0; i < 28 * 28; i++) {
      image.setRGB(i % 28, i / 28, i % 251 * 0x10101);
    }
    ByteArrayOutputStream png = new ByteArrayOutputStream();
    ImageIO.write(image, "png", png);
    try (model) {
      return model.predict(png.toByteArray()).probabilities().get("0");
    }
  }
}
