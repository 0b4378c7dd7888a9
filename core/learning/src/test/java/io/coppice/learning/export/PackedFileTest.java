package io.coppice.learning.export;

import static io.coppice.learning.export.CompactModelTest.distance;
import static io.coppice.learning.export.CompactModelTest.logits;
import static io.coppice.learning.export.CompactModelTest.results;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import ai.onnxruntime.OrtEnvironment;
import ai.onnxruntime.OrtSession;
import ai.onnxruntime.TensorInfo;
import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.coppice.common.model.Mask;
import io.coppice.common.model.RandomMask;
import io.coppice.common.model.Weights;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Target;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.export.ExportedFile.Difference;
import io.coppice.learning.onnx.Precision;
import io.coppice.learning.onnx.QuantisedWeights;
import io.coppice.learning.onnx.SparseTensor;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.NodeProto;
import io.coppice.learning.onnx.proto.TensorProto;
import io.coppice.learning.solve.NoveltyDetector;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.IntBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.assertj.core.api.AbstractThrowableAssert;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Packed files are small, and mean the same to Coppice and to ONNX Runtime. */
class PackedFileTest {

  private static final Architecture LENET = new Architecture("lenet5", 1, 28, 28, 10);

  @TempDir private Path directory;

  private Path write(TrainedModel model) throws IOException {
    Path file = Files.createTempFile(directory, "model", ".onnx");
    OnnxFile.write(model, "1", file);
    return file;
  }

  private static TrainedModel lenet(double density, Precision precision) {
    return RoundedModel.of(pruned(LENET, density), precision);
  }

  private static TrainedModel pruned(Architecture network, double density) {
    return TestModels.of(network, RandomMask.of(network.layout(), density, 1), 3);
  }

  static Stream<Architecture> networks() throws IOException {
    return CompactModelTest.networks().filter(network -> network.layout().size() < 1_000_000);
  }

  @ParameterizedTest
  @MethodSource("networks")
  @Tag("slow")
  void everyReaderComputesTheRoundedModel(Architecture network) throws Exception {
    TrainedModel exact = TestModels.of(network, 3);
    for (Precision precision : List.of(Precision.INT8, Precision.INT16)) {
      TrainedModel rounded = RoundedModel.of(exact, precision);
      Path packed = write(CompactModel.of(rounded));
      TrainedModel read = OnnxFile.read(packed);
      float[] expected =
          results(write(RoundedModel.of(rounded, Precision.FLOAT32)), network.stack());

      assertThat(read.precision()).isEqualTo(precision);
      assertThat(distance(logits(read), logits(rounded))).isLessThan(1e-5);
      assertThat(distance(logits(read), logits(exact))).isLessThan(20.0 / (1 << precision.bits()));
      for (Path file :
          List.of(packed, write(read), write(RoundedModel.of(read, Precision.FLOAT32)))) {
        assertThat(distance(results(file, network.stack()), expected)).isLessThan(1e-5);
      }
    }
  }

  @ParameterizedTest
  @CsvSource({"1, INT8, 66000", "1, INT16, 128000", "0.25, INT8, 29500"})
  void aWeightTakesItsBytesAndAPrunedOneABit(double density, Precision precision, long most) {
    assertThat(OnnxFile.size(lenet(density, precision), "1")).isBetween(most - 3000, most);
  }

  @ParameterizedTest
  @EnumSource(Precision.class)
  void estimatesTheUnprunedSizeFromAPrunedModel(Precision precision) {
    TrainedModel sparse = lenet(0.02, precision);
    assertThat(OnnxFile.unprunedSize(sparse, sparse.layout(), "1"))
        .isCloseTo(OnnxFile.size(lenet(1, precision), "1"), within(650L));
  }

  @Test
  void aDenseNetworkStaysDenseAndNeedsNoBitmap() throws IOException {
    Path file = write(lenet(1, Precision.INT8));

    assertThat(OnnxFile.read(file).mask().density()).isOne();
    assertThat(parse(file).getGraph().getNodeList())
        .noneMatch(node -> node.getOpType().equals("NonZero"));
  }

  @ParameterizedTest
  @ValueSource(doubles = {0.25, 0.95})
  void prunedWeightsStayPruned(double density) throws IOException {
    TrainedModel model = lenet(density, Precision.INT8);
    Mask read = OnnxFile.read(write(model)).mask();

    assertThat(read.grownSince(model.mask())).containsOnly(0);
    assertThat(read.density()).isCloseTo(density, within(0.02));
  }

  /** Not compact, because so few random weights would leave nothing of the network. */
  @ParameterizedTest
  @MethodSource("networks")
  @Tag("slow")
  void everyReaderComputesListedWeights(Architecture network) throws Exception {
    for (Precision precision : Precision.values()) {
      TrainedModel model = RoundedModel.of(pruned(network, 0.03), precision);
      Path listed = write(model);
      TrainedModel read = OnnxFile.read(listed);
      Path plain = directory.resolve("plain.onnx");
      OnnxFile.write(RoundedModel.of(model, Precision.FLOAT32), "1", plain, false);

      assertThat(parse(plain).getGraph().getInitializerList())
          .noneMatch(tensor -> tensor.getName().startsWith("~p"));
      assertThat(distance(logits(read), logits(model))).isLessThan(1e-5);
      assertThat(distance(results(listed, network.stack()), results(plain, network.stack())))
          .isLessThan(1e-5);
    }
  }

  @ParameterizedTest
  @CsvSource({"INT8, 5", "INT16, 6", "FLOAT32, 8"})
  void aVerySparseTensorTakesBytesOnlyForItsActiveWeights(Precision precision, int bytes)
      throws IOException {
    TrainedModel model =
        RoundedModel.of(pruned(new Architecture("logistic", 1, 300, 300, 10), 0.006), precision);
    Path file = write(model);

    assertThat(Files.size(file) - bytes * model.mask().kept()).isBetween(0L, 2000L);
    assertThat(OnnxFile.read(file).weights()).isEqualTo(model.weights());
  }

  @Test
  void bothFloatFilesAreExportsOfTheirModel() throws IOException {
    TrainedModel model = pruned(LENET, 0.01);
    Path plain = directory.resolve("plain.onnx");
    OnnxFile.write(model, "1", plain, false);

    assertThat(Files.size(plain)).isGreaterThan(4L * LENET.layout().size());
    for (Path file : List.of(plain, write(model))) {
      assertThat(new ExportedFile(file).compareWith(model)).isEqualTo(Difference.NONE);
      assertThat(OnnxFile.read(file).weights()).isEqualTo(model.weights());
    }
  }

  /** Only a wide last layer is packed, which rounds it once more. */
  @ParameterizedTest
  @CsvSource({"4", "256"})
  void aRegressionIsAnExportOfItsModelWithAnyPacking(int width) throws IOException {
    Architecture network = new Architecture("shallow", 3, 1, 1, 1).withHiddenWidth(width);
    TrainedModel exact =
        new TrainedModel(
            "run",
            1,
            0,
            network,
            Loss.SQUARED_ERROR,
            DataSpec.ofClasses(List.of()).predicting(new Target(3.3, 7.7, "days")),
            TestModels.weights(Mask.full(network.layout()), 3),
            "",
            List.of(),
            Optional.empty(),
            Precision.FLOAT32);
    TrainedModel model = RoundedModel.of(exact, Precision.INT8);
    ExportedFile file = new ExportedFile(write(model));

    assertThat(file.compareWith(model)).isEqualTo(Difference.NONE);
    assertThat(file.compareWith(RoundedModel.of(exact, Precision.INT16)))
        .isEqualTo(Difference.WEIGHTS);
  }

  /** Otherwise it would unpack them in every call. */
  @Test
  void onnxRuntimeUnpacksBitmapsWhileItLoadsTheFile() throws Exception {
    Path file = write(lenet(0.2, Precision.INT8));
    Path loaded = directory.resolve("loaded.onnx");
    try (var options = new OrtSession.SessionOptions()) {
      options.setOptimizedModelFilePath(loaded.toString());
      OrtEnvironment.getEnvironment().createSession(file.toString(), options).close();
    }

    assertThat(parse(file).getGraph().getNodeList())
        .extracting(NodeProto::getOpType)
        .contains("NonZero");
    assertThat(parse(loaded).getGraph().getNodeList())
        .extracting(NodeProto::getOpType)
        .doesNotContain("NonZero");
  }

  @Test
  void aBitmapWithAnotherDeclaredShapeIsRefused() throws IOException {
    assertRefused(
            graph ->
                graph
                    .getValueInfoBuilder(0)
                    .getTypeBuilder()
                    .getTensorTypeBuilder()
                    .getShapeBuilder()
                    .getDimBuilder(1)
                    .setDimValue(1))
        .hasMessageContaining("packed weights are damaged");
  }

  /** ONNX Runtime holds all these tensors at once while it loads a file. */
  @Test
  void unpackingComputesFewBytesPerWeight() throws Exception {
    ModelProto.Builder model = parse(write(lenet(0.1, Precision.INT8)));
    List<NodeProto> nodes = model.getGraph().getNodeList();
    GraphProto.Builder graph = model.getGraphBuilder().clearNode().clearInput().clearOutput();
    nodes.stream()
        .filter(node -> node.getInput(0).startsWith("~p"))
        .forEach(node -> graph.addNode(node).addOutputBuilder().setName(node.getOutput(0)));
    long bytes = 0;
    try (var session = OrtEnvironment.getEnvironment().createSession(model.build().toByteArray());
        var tensors = session.run(Map.of())) {
      for (var tensor : tensors) {
        TensorInfo info = (TensorInfo) tensor.getValue().getInfo();
        bytes += info.getNumElements() * info.type.size;
      }
    }
    assertThat((double) bytes / LENET.layout().size()).isBetween(4.0, 16.0);
  }

  @Test
  void layersWithoutActiveWeightsStillLoad() throws Exception {
    Mask none = Mask.of(LENET.layout(), Stream.generate(BitSet::new).limit(5).toList());
    TrainedModel model = TestModels.of(LENET, none, 3);
    Path packed = write(RoundedModel.of(model, Precision.INT8));

    assertThat(OnnxFile.read(packed).weights().dense()).isEqualTo(model.weights().dense());
    assertThat(OnnxFile.read(packed).mask().kept(2)).isZero();
    assertThat(part(parse(packed).getGraphBuilder(), "Z").getDimsList()).containsExactly(1L, 1L);
    assertThat(results(packed, LENET.stack())).isEqualTo(results(write(model), LENET.stack()));
  }

  @Test
  void theErrorsOfARowCancel() {
    float[] weights = {127, 3.4f, 0, 5.45f, -1.6f, 8.4f, 2.3f};

    assertThat(QuantisedWeights.of(SparseTensor.of(weights), 1, Precision.INT8).levels())
        .containsExactly(127, 4, 0, 6, -2, 8, 2);
  }

  @Test
  void theHeadKeepsReadingAFeatureWithTinyWeights() throws IOException {
    Architecture head = new Architecture("logistic", 3, 1, 1, 2);
    float[] parameters = {9, 1e-3f, 0, -9, -1e-3f, 0, 0, 0};
    TrainedModel model = TestModels.of(head, 1).with(head, Weights.full(head.layout(), parameters));
    TrainedModel read = OnnxFile.read(write(RoundedModel.of(model, Precision.INT8)));

    assertThat(NoveltyDetector.usedFeatures(head.stack(), read.weights())).containsExactly(0, 1);
  }

  private static ModelProto.Builder parse(Path file) throws IOException {
    return ModelProto.parseFrom(Files.readAllBytes(file)).toBuilder();
  }

  /** A part of the packed tensor {@code fc1.weight}. */
  private static TensorProto.Builder part(GraphProto.Builder graph, String role) {
    String prefix =
        graph.getNodeList().stream()
            .filter(node -> node.getOutput(0).equals("fc1.weight"))
            .map(node -> node.getInput(0).substring(0, "~p2".length()))
            .findFirst()
            .orElseThrow();
    return graph.getInitializerBuilderList().stream()
        .filter(tensor -> tensor.getName().equals(prefix + role))
        .findFirst()
        .orElseThrow();
  }

  static Stream<Consumer<GraphProto.Builder>> damages() {
    return Stream.of(
        graph -> part(graph, "A").setRawData(part(graph, "A").getRawData().substring(0, 100)),
        graph -> part(graph, "A").setDataType(TensorProto.DataType.UINT8_VALUE),
        graph -> part(graph, "B").setRawData(ByteString.copyFrom(new byte[6000])),
        graph -> part(graph, "D").setInt64Data(1, 1L << 33),
        graph -> part(graph, "D").setInt64Data(1, Long.MAX_VALUE),
        graph -> part(graph, "D").setInt64Data(1, -400),
        graph -> part(graph, "S").setName("lost"),
        graph -> graph.addInitializer(part(graph, "S").build()),
        graph -> graph.addInitializerBuilder().setName("fc1.weight"),
        graph -> graph.getNodeBuilder(1).setOpType("Add"),
        graph -> graph.removeNode(0));
  }

  private AbstractThrowableAssert<?, ?> assertRefused(Consumer<GraphProto.Builder> change)
      throws IOException {
    return assertRefused(lenet(0.25, Precision.INT8), change);
  }

  private AbstractThrowableAssert<?, ?> assertRefused(
      TrainedModel intact, Consumer<GraphProto.Builder> change) throws IOException {
    Path file = write(intact);
    ModelProto.Builder model = parse(file);
    change.accept(model.getGraphBuilder());
    Files.write(file, model.build().toByteArray());
    return assertThatThrownBy(() -> OnnxFile.read(file))
        .isInstanceOf(DataFormatException.class)
        .hasMessageStartingWith(file.toString());
  }

  @ParameterizedTest
  @MethodSource("damages")
  void aDamagedFileIsRefusedInOneSentence(Consumer<GraphProto.Builder> damage) throws IOException {
    assertRefused(damage).hasMessageFindingMatch("packed weights are damaged|too large");
  }

  @Test
  void aValidBitmapCannotExhaustTheMemory() throws IOException {
    int weights = 120 * 400_000;
    assertRefused(
            graph -> {
              part(graph, "A").setDims(1, 0).setRawData(ByteString.EMPTY);
              part(graph, "B")
                  .setDims(0, weights / 8)
                  .setRawData(ByteString.copyFrom(new byte[weights / 8]));
              part(graph, "D").setInt64Data(1, 400_000);
              graph.clearValueInfo();
              graph.getInitializerBuilderList().stream()
                  .filter(tensor -> tensor.getInt64DataList().equals(List.of(1L, 120L * 400)))
                  .forEach(end -> end.setInt64Data(1, weights));
            })
        .hasMessageContaining("at most 33,554,432 are allowed");
  }

  private static Consumer<GraphProto.Builder> positions(Consumer<IntBuffer> change) {
    return graph -> {
      byte[] bytes = part(graph, "P").getRawData().toByteArray();
      change.accept(ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN).asIntBuffer());
      part(graph, "P").setRawData(ByteString.copyFrom(bytes));
    };
  }

  static Stream<Consumer<GraphProto.Builder>> damagedLists() {
    return Stream.of(
        positions(list -> list.put(1, list.get(0))),
        positions(list -> list.put(0, list.get(2))),
        positions(list -> list.put(0, -1)),
        positions(list -> list.put(list.limit() - 1, 120 * 400)),
        graph -> part(graph, "P").setRawData(part(graph, "P").getRawData().substring(4)),
        graph -> part(graph, "P").setRawData(part(graph, "P").getRawData().substring(1)),
        graph -> part(graph, "P").setDataType(TensorProto.DataType.INT64_VALUE),
        graph -> part(graph, "P").addInt32Data(7),
        graph -> part(graph, "P").setName(part(graph, "P").getName().replace("P", "B")),
        graph -> part(graph, "D").setInt64Data(1, 1L << 33));
  }

  @ParameterizedTest
  @MethodSource("damagedLists")
  void aDamagedListIsRefusedInOneSentence(Consumer<GraphProto.Builder> damage) throws IOException {
    for (Precision precision : Precision.values()) {
      assertRefused(lenet(0.02, precision), damage)
          .hasMessageFindingMatch("packed weights are damaged|too large");
    }
  }

  @Test
  void aValidListCannotClaimAnySize() throws IOException {
    assertRefused(
            lenet(0.02, Precision.INT8),
            graph -> {
              part(graph, "D").setInt64Data(1, 4_000_000);
              graph.getInitializerBuilderList().stream()
                  .filter(tensor -> tensor.getInt64DataList().equals(List.of(1L, 120L * 400)))
                  .forEach(end -> end.setInt64Data(1, 120 * 4_000_000));
            })
        .hasMessageContaining("at most 134,217,728 are allowed");
  }

  /** Changes single bytes in the shapes, types, names and first values of tensors. */
  @ParameterizedTest
  @EnumSource(Precision.class)
  void aMutatedFileIsReadOrRefused(Precision precision) throws IOException {
    Path file = write(lenet(0.02, precision));
    ModelProto intact = parse(file).build();
    Random random = new Random(1);
    for (int i = 0; i < 200; i++) {
      ModelProto.Builder model = intact.toBuilder();
      GraphProto.Builder graph = model.getGraphBuilder();
      TensorProto.Builder tensor =
          graph.getInitializerBuilder(random.nextInt(graph.getInitializerCount()));
      byte[] bytes = tensor.build().toByteArray();
      bytes[random.nextInt(Math.min(bytes.length, 40))] = (byte) random.nextInt();
      try {
        tensor.clear().mergeFrom(bytes);
        Files.write(file, model.build().toByteArray());
        logits(OnnxFile.read(file));
      } catch (InvalidProtocolBufferException | DataFormatException e) {
        assertThat(e).message().isNotBlank();
      }
    }
  }
}
