package io.coppice.learning.onnx;

import static io.coppice.common.Numbers.floats;
import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.random.SplitMix64;
import io.coppice.engine.nn.Shape;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.TensorProto.DataType;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * A pretrained network that gets a new head: one fully connected layer with an output per class.
 * The network may have a head of its own, or end in features or feature maps.
 */
public final class Backbone {

  /** The metadata key that marks a network whose head was added by {@link #withHead}. */
  public static final String HEAD = "coppice.head";

  private static final Set<String> ENDINGS = Set.of("Softmax", "LogSoftmax", "Sigmoid");
  private static final Set<String> MOVES =
      Set.of(
          "Flatten", "Reshape", "Squeeze", "Unsqueeze", "Transpose", "Identity", "Dropout", "Cast");
  private static final Set<String> POOLS =
      Set.of("GlobalAveragePool", "AveragePool", "ReduceMean", "GlobalMaxPool", "ReduceMax");
  private static final Set<String> PRODUCTS = Set.of("Gemm", "MatMul", "Conv");
  private static final Set<Integer> IMAGENET_CLASSES = Set.of(1000, 1001);

  /** The magnitude of a new head's weights. They cannot be 0, which would count as pruned. */
  private static final float SMALL = 0x1p-10f;

  private final OnnxSource source;
  private final ModelProto file;
  private final String name;
  private final Graph graph;
  private final GraphReader.Result whole;

  Backbone(OnnxSource source, String name) {
    this(source, name, Graph.of(PreparationGraph.remove(CalibrationGraph.remove(source.model()))));
  }

  private Backbone(OnnxSource source, String name, Graph graph) {
    this.source = source;
    this.file = source.model();
    this.name = name;
    this.graph = graph;
    this.whole = GraphReader.read(graph);
  }

  /**
   * Reads an ONNX file.
   *
   * @throws io.coppice.common.user.DataFormatException if it cannot be read, or Coppice has no
   *     layers for it
   */
  public static Backbone read(Path file) {
    return OnnxNetwork.reading(
        file, (source, name) -> Unsupported.withWayOn(() -> new Backbone(source, name)));
  }

  /** Whether a sample has channels, rows and columns. */
  public boolean takesImages() {
    return graph.sampleShape().size() == 3
        && graph.sampleShape().stream().filter(length -> length > 3).count() >= 2;
  }

  /**
   * Whether the network's outputs match this number of classes. A single output counts as two
   * classes.
   */
  public boolean hasClasses(int classes) {
    Shape output = whole.output().maps();
    return output.positions() == 1 && Math.max(2, output.size()) == classes;
  }

  /** Whether the network has got its head from {@link #withHead}. */
  public boolean hasAddedHead() {
    return file.getMetadataPropsList().stream().anyMatch(entry -> entry.getKey().equals(HEAD));
  }

  /** Whether the file has the key {@link OnnxNetwork#WARM_START}. */
  public boolean isWarmStart() {
    return Protos.toMap(file.getMetadataPropsList()).containsKey(OnnxNetwork.WARM_START);
  }

  /** Whether {@link #withHead} replaces a layer. Otherwise it adds one. */
  public boolean hasHead() {
    return head().isPresent();
  }

  /**
   * Finds the node of the network's own classification head. A last layer that is followed by a
   * ReLU usually gives features instead. But SqueezeNet's head has a ReLU, too, so a softmax or
   * ImageNet's number of classes overrules that.
   */
  private Optional<Node> head() {
    Shape output = whole.output().maps();
    boolean isClassifier = !whole.softmax().isEmpty() || IMAGENET_CLASSES.contains(output.size());
    String logits =
        before(
            node ->
                isAfterFeatures(node)
                    || POOLS.contains(node.type())
                    || (node.type().equals("Add") && variables(node).size() == 1)
                    || (node.type().equals("Relu") && isClassifier));
    return Optional.ofNullable(graph.producers().get(logits))
        .filter(node -> PRODUCTS.contains(node.type()) && output.positions() == 1);
  }

  private static boolean isAfterFeatures(Node node) {
    return ENDINGS.contains(node.type()) || MOVES.contains(node.type());
  }

  /**
   * Walks back from the output over the nodes that match, and returns the name of the value before
   * them.
   */
  private String before(Predicate<Node> isSkipped) {
    String value = graph.output();
    for (Node node : graph.nodes().reversed()) {
      if (node.output().equals(value) && isSkipped.test(node)) {
        value = variables(node).getFirst();
      }
    }
    return value;
  }

  private List<String> variables(Node node) {
    return node.inputs().stream().filter(whole.variables()::containsKey).toList();
  }

  /** The graph without its own head. */
  private Graph body() {
    String features =
        head().map(node -> node.input(0)).orElseGet(() -> before(Backbone::isAfterFeatures));
    return graph.with(features, graph.constants(), graph.nodes());
  }

  /** The network up to the end of each of its blocks, the shortest first. */
  public List<Backbone> shortened() {
    Graph body = body();
    return BlockEnds.of(body, GraphReader.read(body)).stream()
        .map(end -> new Backbone(source, name, graph.with(end, graph.constants(), graph.nodes())))
        .toList();
  }

  /** The longer side of the images that the network takes, in pixels. */
  public int side() {
    return Collections.max(graph.sampleShape());
  }

  /**
   * Returns the network for images with this longer side, and the same proportions. It is empty if
   * the graph fixes the size of its maps, or they would be too small for its kernels.
   */
  public Optional<Backbone> withSide(int side) {
    List<Integer> shape =
        graph.sampleShape().stream()
            .map(length -> length > 3 ? Math.max(4, length * side / side()) : length)
            .toList();
    try {
      return Optional.of(new Backbone(source, name, graph.withSampleShape(shape)));
    } catch (IllegalArgumentException _) {
      return Optional.empty();
    }
  }

  /**
   * Returns the network with a new head, which ends in logits. Feature maps are averaged before it.
   * The head's initial weights are the same on every machine.
   *
   * @throws IllegalArgumentException if Coppice has no layers for the result
   */
  public OnnxNetwork withHead(int classes) {
    return withHead(classes, /* isSolved= */ true);
  }

  /** Like {@link #withHead}, for a network that is not pretrained, and so gets no {@link #HEAD}. */
  public OnnxNetwork withUntrainedHead(int classes) {
    return withHead(classes, /* isSolved= */ false);
  }

  private OnnxNetwork withHead(int classes, boolean isSolved) {
    Graph body = body();
    String features = body.output();
    GraphReader.Result read = GraphReader.read(body);
    ModelProto.Builder model = StoredGraph.of(name, body, file, read, Set.of()).toBuilder();
    GraphProto.Builder result = model.getGraphBuilder();
    String head = unused("head", result);
    String logits = unused("logits", result);
    Shape maps = read.output().maps();
    if (maps.positions() > 1) {
      features = Protos.node(result, "GlobalAveragePool", head + ".pool", features).getOutput(0);
    }
    if (read.output().shape().size() > 1) {
      features = Protos.node(result, "Flatten", head + ".features", features).getOutput(0);
    }
    Protos.node(result, "Gemm", logits, features, head + ".weight", head + ".bias")
        .addAttribute(Protos.integer("transB", 1));
    result
        .addInitializer(
            Protos.tensor(
                head + ".weight",
                List.of(classes, maps.channels()),
                headWeights(classes, maps.channels())))
        .addInitializer(Protos.tensor(head + ".bias", List.of(classes), new float[classes]))
        .setOutput(0, Protos.batch(logits, DataType.FLOAT_VALUE, List.of(classes)));
    if (isSolved && !hasAddedHead()) {
      model.addMetadataPropsBuilder().setKey(HEAD).setValue("added");
    }
    return Unsupported.withWayOn(
        () -> new OnnxNetwork(new OnnxSource(model.build(), source.unpacked()), name));
  }

  /** Partners recompute these weights to recognise a known network, so they must never change. */
  private static float[] headWeights(int classes, int features) {
    checkArgument((long) classes * features < 1 << 28, "%,d classes are too many.", classes);
    SplitMix64 random = new SplitMix64(0);
    return floats(classes * features, _ -> random.nextLong() < 0 ? -SMALL : SMALL);
  }

  private static String unused(String name, GraphProto.Builder graph) {
    boolean isTaken =
        graph.getNodeList().stream()
            .flatMap(
                node -> Stream.concat(node.getInputList().stream(), node.getOutputList().stream()))
            .anyMatch(used -> used.startsWith(name));
    return isTaken ? unused("new_" + name, graph) : name;
  }
}
