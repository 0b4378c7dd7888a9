package io.coppice.learning.export;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import ai.onnxruntime.NodeInfo;
import ai.onnxruntime.OnnxTensor;
import ai.onnxruntime.OrtEnvironment;
import ai.onnxruntime.OrtException;
import ai.onnxruntime.OrtSession;
import ai.onnxruntime.TensorInfo;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.PiecewiseLinearEncoding;
import io.coppice.data.Preprocessing;
import io.coppice.data.Target;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.engine.KernelPolicy;
import io.coppice.engine.Network;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Axis;
import io.coppice.engine.nn.Initialisation;
import io.coppice.engine.nn.KaimingUniform;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Loss;
import io.coppice.engine.nn.Shape;
import io.coppice.engine.nn.TestNetworks;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.TensorProto;
import io.coppice.learning.training.Predictor;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.FloatBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the files in ONNX Runtime. */
class OnnxFileTest {

  private static final OrtEnvironment RUNTIME = OrtEnvironment.getEnvironment();

  @TempDir private Path temporary;

  private Path write(TrainedModel model) throws IOException {
    Path file = temporary.resolve("model.onnx");
    OnnxFile.write(model, "1.2.3", file);
    return file;
  }

  /** The sizes are not square. They leave over rows and columns when a network halves them. */
  @ParameterizedTest
  @CsvSource({
    "conv2,    2, 19, 26,   5",
    "conv4,    3, 37, 50,   2",
    "dscnn,    1, 28, 28,  10",
    "dscnn,    3, 21, 32,  12",
    "lenet5,   1, 28, 28,  10",
    "lenet5,   3, 37, 32,   7",
    "mlp,      1, 28, 28,  10",
    "mlp,      2,  9,  5,   3",
    "resnet18, 3, 65, 50, 100",
    "vgg11,    1, 71, 33,   4",
  })
  @Tag("slow")
  void onnxRuntimeComputesTheSameLogits(
      String network, int channels, int height, int width, int classes) throws Exception {
    TrainedModel model =
        TestModels.of(TestNetworks.of(network, channels, height, width, classes), 3);
    try (OrtSession session = RUNTIME.createSession(write(model).toString())) {
      for (int batch : new int[] {1, 5}) {
        computesTheSame(session, model.architecture().stack(), model.weights(), batch);
      }
    }
  }

  private static void computesTheSame(
      OrtSession session, LayerStack stack, Weights weights, int batch) throws OrtException {
    float[] images = new float[batch * stack.input().size()];
    Random random = new Random(batch);
    for (int i = 0; i < images.length; i++) {
      images[i] = (float) random.nextGaussian();
    }
    int outputs = stack.output().size();
    float[] ours = new float[batch * outputs];
    Network network = Network.forInference(stack, batch, KernelPolicy.DEFAULT);
    network.load(weights);
    network.infer(images, ours);
    Shape in = stack.input();
    long[] shape = {batch, in.channels(), in.height(), in.width()};
    try (OnnxTensor tensor = OnnxTensor.createTensor(RUNTIME, FloatBuffer.wrap(images), shape);
        OrtSession.Result result = session.run(Map.of("images", tensor))) {
      float[][] theirs = (float[][]) result.get("logits").orElseThrow().getValue();
      assertThat(theirs).hasDimensions(batch, outputs);
      double largest = 0;
      double difference = 0;
      double between = 0;
      for (int i = 0; i < ours.length; i++) {
        between = Math.max(between, Math.abs(ours[i] - ours[i % outputs]));
        largest = Math.max(largest, Math.abs(ours[i]));
        difference = Math.max(difference, Math.abs(ours[i] - theirs[i / outputs][i % outputs]));
      }
      assertThat(difference / largest).isLessThan(tolerance(stack));
      // Different images must give different results, or the test would prove nothing.
      assertThat(batch == 1 || between > 1e-3 * largest).isTrue();
    }
  }

  /** Orders that no network has, such as a linear layer without Flatten. */
  @Test
  void exportsLayersInAnyOrder() throws Exception {
    Initialisation usual = KaimingUniform.DEFAULT;
    LayerStack mixed =
        new LayerStack(
            new Shape(2, 15, 11),
            List.of(
                new LayerSpec.MaxPool(2),
                new LayerSpec.Residual(
                    List.of(new LayerSpec.Convolution("own", 2, 3, 1, usual), new LayerSpec.Relu()),
                    List.of(
                        new LayerSpec.DepthwiseConvolution(
                            "short", new Axis(3, 1, 1), new Axis(3, 1, 1), true, usual))),
                new LayerSpec.MaxPool(3, 2, 1),
                new LayerSpec.GlobalAveragePool(),
                new LayerSpec.Linear("fc", 6, usual),
                new LayerSpec.BatchNorm("bn")));
    LayerStack pooled =
        new LayerStack(
            new Shape(3, 8, 9),
            List.of(
                new LayerSpec.Convolution("conv", 4, 2, 3, 1, true, true, usual),
                new LayerSpec.GlobalAveragePool()));
    for (LayerStack stack : List.of(mixed, pooled)) {
      TrainedModel model = TestModels.of(new Architecture("any", stack, null), 1);
      try (OrtSession session = RUNTIME.createSession(write(model).toString())) {
        computesTheSame(session, stack, model.weights(), 1);
        computesTheSame(session, stack, model.weights(), 5);
      }
    }
  }

  @Test
  void namesInputAndOutputAndAllowsAnyBatch() throws Exception {
    TrainedModel model = TestModels.of(new Architecture("conv4", 3, 40, 32, 2), 3);
    try (OrtSession session = RUNTIME.createSession(write(model).toString())) {
      assertThat(session.getInputInfo()).containsOnlyKeys("images");
      assertThat(shape(session.getInputInfo().get("images"))).containsExactly(-1, 3, 40, 32);
      assertThat(session.getOutputInfo()).containsOnlyKeys("logits");
      assertThat(shape(session.getOutputInfo().get("logits"))).containsExactly(-1, 2);
    }
  }

  private static long[] shape(NodeInfo info) {
    return ((TensorInfo) info.getInfo()).getShape();
  }

  @Test
  void initialisersHaveZerosForPrunedWeights() throws Exception {
    TrainedModel model = TestModels.of(TestNetworks.of("dscnn", 1, 12, 10, 4), 3);
    List<TensorProto> initialisers =
        ModelProto.parseFrom(Files.readAllBytes(write(model))).getGraph().getInitializerList();
    assertThat(initialisers)
        .extracting(TensorProto::getName)
        .startsWith("conv1.weight", "bn1.weight", "bn1.bias", "bn1.running_mean", "bn1.running_var")
        .contains("block1.depthwise.weight", "fc.weight", "fc.bias")
        .hasSameSizeAs(model.layout().tensors());
    float[] dense = model.weights().dense();
    int pruned = 0;
    for (int t = 0; t < initialisers.size(); t++) {
      ParameterTensor tensor = model.layout().tensors().get(t);
      assertThat(initialisers.get(t).getName()).isEqualTo(tensor.name());
      assertThat(initialisers.get(t).getDimsList())
          .containsExactlyElementsOf(tensor.shape().stream().map(Integer::longValue).toList());
      ByteBuffer values =
          initialisers.get(t).getRawData().asReadOnlyByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
      for (int i = tensor.offset(); i < tensor.end(); i++) {
        assertThat(values.getInt()).isEqualTo(Float.floatToRawIntBits(dense[i]));
        pruned += dense[i] == 0 ? 1 : 0;
      }
      assertThat(values.hasRemaining()).isFalse();
    }
    assertThat(pruned).isEqualTo(dense.length - model.mask().activeParameters());
    assertThat(pruned).isPositive();
  }

  @Test
  void metadataNamesTheRunAndItsData() throws Exception {
    TrainedModel model = TestModels.of(new Architecture("mlp", 3, 32, 32, 10), 3);
    try (OrtSession session = RUNTIME.createSession(write(model).toString())) {
      assertThat(session.getMetadata().getProducerName()).isEqualTo("coppice");
      assertThat(session.getMetadata().getGraphName()).isEqualTo("mlp");
      assertThat(session.getMetadata().getCustomMetadata())
          .containsEntry("coppice.version", "1.2.3")
          .containsEntry("coppice.run", "digits")
          .containsEntry("coppice.round", "6")
          .containsEntry("coppice.maskVersion", "2")
          .containsEntry("coppice.density", String.valueOf(model.mask().density()))
          .containsEntry("coppice.network", "mlp")
          .containsEntry("coppice.loss", "SOFTMAX_CROSS_ENTROPY")
          .containsKey("coppice.data")
          .containsEntry("coppice.precision", "FLOAT32")
          .hasSize(9);
    }
  }

  @Test
  void namesBrokenMetadata() throws Exception {
    Path file = write(TestModels.of(new Architecture("mlp", 3, 32, 32, 10), 3));
    ModelProto.Builder model = ModelProto.parseFrom(Files.readAllBytes(file)).toBuilder();
    model.clearMetadataProps();
    model.addMetadataPropsBuilder().setKey("coppice.data").setValue("{");
    Files.write(file, model.build().toByteArray());
    assertThatThrownBy(() -> OnnxNetwork.preparation(file))
        .hasMessageEndingWith("The metadata coppice.data is broken: it is not JSON.");
  }

  /** A row gets the same class here, in ONNX Runtime, and after another import. */
  @ParameterizedTest
  @CsvSource({
    "false, 1, false",
    "true, 1, false",
    "false, 3, false",
    "true, 3, false",
    "false, 1, true",
    "true, 1, true",
    "false, 3, true",
    "true, 3, true"
  })
  void modelsOfTablesTakeCells(boolean hasWords, int window, boolean hasRamps) throws Exception {
    Path table = temporary.resolve("patients.csv");
    Files.writeString(table, "age,work,size,label\n41,Home,1.5,no\n?,FIELD,,yes\n60,sea,0,no\n");
    Files.writeString(temporary.resolve("data.yaml"), "window: " + window + "\n");
    List<Feature> columns = new ArrayList<>();
    columns.add(new Feature.Number("size", 1.3, 0.7, OptionalDouble.of(1)));
    columns.add(
        new Feature.Number("age", 50.1, 9.9, OptionalDouble.empty())
            .withGaps(window == 1 ? List.of(-1.0, 60.0) : List.of(41.0)));
    if (hasRamps) {
      PiecewiseLinearEncoding ramps =
          new PiecewiseLinearEncoding(
              List.of(0.5, 2.0, 45.0, 55.0), List.of(0.8, 0.5, 0.1), 0.7, true);
      columns.replaceAll(column -> ((Feature.Number) column).with(Optional.of(ramps)));
    }
    if (hasWords) {
      columns.add(1, new Feature.Category("work", List.of("home", "field")));
    }
    DataSpec data =
        new DataSpec(
            Optional.of("label"),
            List.of("no", "yes"),
            List.of(0.7, 0.3),
            columns,
            List.of("id"),
            List.of(),
            List.of(),
            0.05,
            Optional.empty(),
            Optional.empty(),
            null,
            null);
    Dataset inputs = new Preprocessing(data).apply(Datasets.open(table, Split.TRAIN));
    TrainedModel plain = TestModels.of(new Architecture("mlp", data.inputs(), 1, window, 2), 3);
    TrainedModel model =
        new TrainedModel(
            "r", 6, 2, plain.architecture(), plain.loss(), data, plain.weights(), "", List.of());
    Path file = write(model);
    float[] logits = new float[2 * inputs.size()];
    Network network =
        Network.forInference(model.architecture().stack(), inputs.size(), KernelPolicy.DEFAULT);
    try (OrtSession session = RUNTIME.createSession(file.toString())) {
      float[] samples = new float[inputs.size() * inputs.sampleSize()];
      for (int i = 0; i < inputs.size(); i++) {
        inputs.copySample(i, samples, i * inputs.sampleSize());
      }
      network.load(model.weights());
      network.infer(samples, logits);
      float[][] theirs = run(session, cells(hasWords, window));
      for (int i = 0; i < logits.length; i++) {
        assertThat(theirs[i / 2][i % 2]).isCloseTo(logits[i], within(1e-5f));
      }
    }
    assertThat(OnnxNetwork.preparation(file)).contains(data);
    assertThat(OnnxNetwork.read(file).parameters()).isEqualTo(model.weights().dense());
  }

  @ParameterizedTest
  @CsvSource({"'', 3", "Softmax, 3", "LogSoftmax, 3", "Sigmoid, 3", "Sigmoid, 1", "Identity, 1"})
  void givesTheProbabilitiesAndClassesOfPredict(String ending, int outputs) throws Exception {
    Architecture network = new Architecture("logistic", 4, 1, 1, outputs);
    Loss loss = Loss.SOFTMAX_CROSS_ENTROPY;
    if (!ending.isEmpty()) {
      Path own = write(TestModels.of(network, 3));
      ModelProto.Builder onnx = ModelProto.parseFrom(Files.readAllBytes(own)).toBuilder();
      onnx.getGraphBuilder()
          .addNodeBuilder()
          .setOpType(ending)
          .addInput(onnx.getGraph().getOutput(0).getName())
          .addOutput("y");
      onnx.getGraphBuilder().getOutputBuilder(0).setName("y");
      OnnxNetwork read = OnnxNetwork.read(Files.write(own, onnx.build().toByteArray()));
      network = read.architecture();
      loss = read.loss(loss);
    }
    List<Double> offsets = List.of(-1.0, 2.0, 0.5).subList(0, network.classes());
    TrainedModel model = TestModels.weighted(TestModels.of(network, 3), loss, offsets);
    Path file = write(model);

    assertThat(OnnxNetwork.read(file).parameters()).isEqualTo(model.weights().dense());
    assertThat(OnnxFile.read(file).offsets()).isEqualTo(offsets);
    try (OrtSession session = RUNTIME.createSession(file.toString())) {
      Predictor ours = OnnxFile.read(file).predictor(1);
      for (int i = -10; i <= 10; i++) {
        float[] sample = {i / 5f, -i / 7f, i % 3, i % 2};
        ours.read(sample);
        ours.compute();
        try (OnnxTensor tensor =
                OnnxTensor.createTensor(
                    RUNTIME, FloatBuffer.wrap(sample), new long[] {1, 4, 1, 1});
            OrtSession.Result result = session.run(Map.of("images", tensor))) {
          float[] y = ((float[][]) result.get(0).getValue())[0];
          double last =
              switch (ending) {
                case "" -> loss.probability(y, 0, 3, 2);
                case "Identity" -> 1 / (1 + Math.exp(-y[0]));
                case "LogSoftmax" -> Math.exp(y[2]);
                default -> y[outputs - 1];
              };
          assertThat(last).isCloseTo(ours.probability(0, ours.classes() - 1), within(1e-4));
          assertThat(((long[][]) result.get("predicted_class").orElseThrow().getValue())[0])
              .containsExactly(ours.predicted(0));
        }
      }
    }
  }

  /** The table's cells; missing values are NaN or an empty word. */
  private static Map<String, Object> cells(boolean hasWords, int window) {
    float[] sizes = {1.5f, Float.NaN, 0};
    float[] ages = {41, Float.NaN, 60};
    String[] work = {"Home", "FIELD", "sea"};
    if (hasWords) {
      return window == 1
          ? Map.of(
              "size", new float[][] {{sizes[0]}, {sizes[1]}, {sizes[2]}},
              "age", new float[][] {{ages[0]}, {ages[1]}, {ages[2]}},
              "work", new String[][] {{work[0]}, {work[1]}, {work[2]}})
          : Map.of(
              "size", new float[][][] {{sizes}},
              "age", new float[][][] {{ages}},
              "work", new String[][][] {{work}});
    }
    return Map.of(
        "features",
        window == 1
            ? new float[][] {{sizes[0], ages[0]}, {sizes[1], ages[1]}, {sizes[2], ages[2]}}
            : new float[][][] {{sizes, ages}});
  }

  private static float[][] run(OrtSession session, Map<String, Object> cells) throws OrtException {
    Map<String, OnnxTensor> tensors = new HashMap<>();
    for (Map.Entry<String, Object> entry : cells.entrySet()) {
      tensors.put(entry.getKey(), OnnxTensor.createTensor(RUNTIME, entry.getValue()));
    }
    try (OrtSession.Result result = session.run(tensors)) {
      return (float[][]) result.get("logits").orElseThrow().getValue();
    } finally {
      tensors.values().forEach(OnnxTensor::close);
    }
  }

  @Test
  void numbersHaveTheUnitOfTheirTarget() throws Exception {
    float scaled = number(new Target(0, 1, ""));
    assertThat(Math.abs(scaled)).isGreaterThan(0.01f);
    assertThat(number(new Target(1000, 250, "EUR"))).isCloseTo(1000 + 250 * scaled, within(0.01f));
    assertThatThrownBy(() -> OnnxNetwork.read(temporary.resolve("model.onnx")))
        .hasMessageEndingWith(
            "model.onnx predicts a number; networks from files must predict classes.");
  }

  private float number(Target target) throws Exception {
    TrainedModel plain = TestModels.of(new Architecture("mlp", 3, 1, 1, 1), 3);
    DataSpec data = DataSpec.ofClasses(List.of()).predicting(target);
    TrainedModel model =
        new TrainedModel(
            "r",
            6,
            2,
            plain.architecture(),
            Loss.SQUARED_ERROR,
            data,
            plain.weights(),
            "",
            List.of());
    FloatBuffer sample = FloatBuffer.wrap(new float[] {1, -2, 0.5f});
    try (OrtSession session = RUNTIME.createSession(write(model).toString());
        OnnxTensor tensor = OnnxTensor.createTensor(RUNTIME, sample, new long[] {1, 3, 1, 1});
        OrtSession.Result result = session.run(Map.of("images", tensor))) {
      float number = ((float[][]) result.get("number").orElseThrow().getValue())[0][0];
      assertThat(readNumber(sample.array(), target.unit())).isCloseTo(number, within(0.01f));
      return number;
    }
  }

  /** What the file predicts here. */
  private float readNumber(float[] sample, String unit) {
    TrainedModel read = OnnxFile.read(temporary.resolve("model.onnx"));
    assertThat(read.data().target()).contains(new Target(0, 1, unit));
    float[] number = new float[1];
    Network network = Network.forInference(read.architecture().stack(), 1, KernelPolicy.DEFAULT);
    network.load(read.weights());
    network.infer(sample, number);
    return number[0];
  }

  @Test
  void rejectsModelsThatAreTooLarge() {
    assertThatThrownBy(
            () -> OnnxFile.checkSize(new Architecture("mlp", 1, 1400, 1300, 10).layout()))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("546,031,410 parameters make an ONNX file of more than 2 GiB.");
  }

  /**
   * Both compute in float32 but add in different orders. Each of n terms is rounded to 2^-24 of
   * itself. Errors have either sign, so a sum is off by about sqrt(n) times that, and the errors of
   * the layers add up. A mistake in the graph would change the logits far more.
   */
  private static double tolerance(LayerStack stack) {
    int longest = 0;
    int layers = 0;
    for (ParameterTensor tensor : stack.layout().tensors()) {
      if (tensor.role() == ParameterTensor.Role.WEIGHT) {
        longest = Math.max(longest, tensor.size() / tensor.shape().getFirst());
        layers++;
      }
    }
    return Math.scalb(1.0, -24) * Math.sqrt(longest) * layers;
  }
}
