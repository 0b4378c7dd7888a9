package io.coppice.learning.onnx;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.learning.training.BoostedTrees.SLOTS;

import io.coppice.common.model.ParameterTensor;
import io.coppice.engine.nn.Architecture;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.TensorProto;
import io.coppice.learning.onnx.proto.TensorProto.DataType;
import io.coppice.learning.training.Blend;
import io.coppice.learning.training.BoostedTrees;
import java.nio.FloatBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.LongStream;

/**
 * A {@link Blend} as the last part of an ONNX graph. The file keeps the inputs and outputs of the
 * common model, so a program can use either one. Its logits are the logarithms of the blended
 * probabilities.
 */
/*
 * The trees use standard operators only: each level gathers its nodes' inputs and thresholds, and
 * compares them. TreeEnsembleRegressor would need twice the bytes, and not every runtime has it.
 */
public final class BlendGraph extends GraphPart {

  private static final String PREFIX = "blend/";

  /** The common model's outputs get this prefix, so that the blend can take their names. */
  private static final String COMMON = PREFIX + "common/";

  /**
   * The name of a tensor with five values: the weights of trees, own network and common model, and
   * then the blend's mean and deviation.
   */
  private static final String FACTORS = PREFIX + "factors";

  private static final String INPUTS = PREFIX + "trees/inputs";
  private static final String THRESHOLDS = PREFIX + "trees/thresholds";
  private static final String LEAVES = PREFIX + "trees/leaves";

  /** The prefix of the tensors of the partner's own network. */
  public static final String NETWORK = PREFIX + "network/";

  private final Architecture network;
  private final String rows;

  private BlendGraph(GraphProto.Builder graph, Architecture common) {
    super(graph, PREFIX);
    this.network = Blend.architecture(common);
    this.rows = alongRows("Flatten", graph.getInput(0).getName());
  }

  /** Adds a blend to the graph of its common network, before a {@link PreparationGraph}. */
  public static void add(ModelProto.Builder model, Architecture common, Blend blend) {
    new BlendGraph(model.getGraphBuilder(), common).add(blend);
  }

  private void add(Blend blend) {
    List<String> outputs = graph.getOutputList().stream().map(out -> out.getName()).toList();
    outputs.forEach(name -> rename(graph, name, COMMON + name));
    Blend.Shares weights = blend.weights();
    float[] factors = {
      (float) weights.trees(),
      (float) weights.network(),
      (float) weights.common(),
      (float) blend.mean(),
      (float) blend.deviation()
    };
    graph.addInitializer(Protos.tensor(FACTORS, List.of(factors.length), factors));
    List<String> parts = new ArrayList<>();
    parts.add(node("Mul", answers(COMMON + outputs.getFirst()), factor(2)));
    blend.trees().ifPresent(trees -> parts.add(node("Mul", own(trees(trees)), factor(0))));
    blend.network().ifPresent(model -> parts.add(node("Mul", own(network(model)), factor(1))));
    String mean = node("Sum", parts.toArray(String[]::new));
    if (!network.predictsNumber()) {
      String least = PREFIX + "least";
      graph.addInitializer(Protos.tensor(least, List.of(1), new float[] {Blend.MIN_PROBABILITY}));
      node("Log", node("Max", mean, least));
    }
    last().setOutput(0, outputs.getFirst());
    if (outputs.size() > 1) {
      alongRows("ArgMax", outputs.getFirst());
      last().setOutput(0, outputs.getLast());
    }
  }

  private String factor(long index) {
    return node("Gather", FACTORS, whole(index));
  }

  private String answers(String logits) {
    return network.predictsNumber() ? logits : node("Softmax", logits);
  }

  private String own(String logits) {
    return network.predictsNumber()
        ? node("Add", node("Mul", logits, factor(4)), factor(3))
        : answers(logits);
  }

  private String trees(BoostedTrees trees) {
    int slots = trees.inputs().length;
    graph.addInitializer(
        Protos.vector(INPUTS, Arrays.stream(trees.inputs()).asLongStream().boxed().toList()));
    graph.addInitializer(Protos.tensor(THRESHOLDS, List.of(slots), trees.thresholds()));
    graph.addInitializer(Protos.tensor(LEAVES, List.of(slots, trees.outputs()), trees.leaves()));
    String starts = whole(LongStream.range(0, trees.size()).map(tree -> tree * SLOTS).toArray());
    String nodes = whole(1);
    for (int level = 0; level < BoostedTrees.DEPTH; level++) {
      String entries = node("Add", starts, nodes);
      // All rows start at the same roots. Below them, each row has its own nodes.
      String cells =
          alongRows(
              level == 0 ? "Gather" : "GatherElements", rows, node("Gather", INPUTS, entries));
      String second = node("Cast", node("Greater", cells, node("Gather", THRESHOLDS, entries)));
      last().addAttribute(Protos.integer("to", DataType.INT64_VALUE));
      nodes = node("Add", node("Add", nodes, nodes), second);
    }
    String leaves = node("Gather", LEAVES, node("Add", starts, node("Sub", nodes, whole(SLOTS))));
    String sums = node("ReduceSum", leaves, whole(1));
    last().addAttribute(Protos.integer("keepdims", 0));
    return sums;
  }

  private String network(float[] parameters) {
    List<ParameterTensor> tensors = network.layout().tensors();
    for (ParameterTensor tensor : tensors) {
      graph.addInitializer(
          Protos.tensor(
              NETWORK + tensor.name(), tensor.shape(), parameters, tensor.offset(), tensor.size()));
    }
    String value = rows;
    for (int weight = 0; weight < tensors.size(); weight += 2) {
      value =
          node(
              "Gemm",
              weight == 0 ? value : node("Relu", value),
              NETWORK + tensors.get(weight).name(),
              NETWORK + tensors.get(weight + 1).name());
      last().addAttribute(Protos.integer("transB", 1));
    }
    return value;
  }

  private String whole(long... numbers) {
    String name = PREFIX + graph.getInitializerCount();
    graph.addInitializer(Protos.vector(name, Arrays.stream(numbers).boxed().toList()));
    return name;
  }

  public static boolean isIn(ModelProto model) {
    return model.getGraph().getInitializerList().stream()
        .anyMatch(tensor -> tensor.getName().equals(FACTORS));
  }

  /** Returns the common model alone. A model without a blend stays as it is. */
  static ModelProto remove(ModelProto model) {
    if (!isIn(model)) {
      return model;
    }
    GraphProto graph = model.getGraph();
    GraphProto.Builder common = without(graph, PREFIX);
    graph.getOutputList().forEach(out -> rename(common, COMMON + out.getName(), out.getName()));
    return model.toBuilder().setGraph(common).build();
  }

  /**
   * Reads the blend of a file, if it has one.
   *
   * @throws IllegalArgumentException if the blend is damaged
   */
  public static Optional<Blend> read(OnnxNetwork file, Architecture common) {
    OnnxSource source = file.file();
    Map<String, TensorProto> tensors =
        source.model().getGraph().getInitializerList().stream()
            .collect(Collectors.toMap(TensorProto::getName, tensor -> tensor, (first, _) -> first));
    if (!tensors.containsKey(FACTORS)) {
      return Optional.empty();
    }
    float[] factors = floats(tensors, FACTORS);
    checkArgument(factors.length == 5, "A blend has 5 factors, not %d.", factors.length);
    Optional<BoostedTrees> trees =
        Optional.ofNullable(tensors.get(INPUTS))
            .map(
                inputs ->
                    new BoostedTrees(
                        inputs.getInt64DataList().stream().mapToInt(Long::intValue).toArray(),
                        floats(tensors, THRESHOLDS),
                        floats(tensors, LEAVES)));
    Optional<float[]> network = Optional.empty();
    if (factors[1] > 0) {
      Architecture own = Blend.architecture(common);
      OnnxSource.checkMemory(own.layout().size());
      FloatBuffer parameters = FloatBuffer.allocate(own.layout().size());
      for (ParameterTensor tensor : own.layout().tensors()) {
        SparseTensor values = source.values(find(tensors, NETWORK + tensor.name()));
        checkArgument(values.size() == tensor.size(), "%s has a wrong size.", tensor.name());
        parameters.put(values.dense().values());
      }
      network = Optional.of(parameters.array());
    }
    Blend.Shares weights = new Blend.Shares(factors[0], factors[1], factors[2]);
    return Optional.of(new Blend(weights, trees, network, factors[3], factors[4]));
  }

  private static float[] floats(Map<String, TensorProto> tensors, String name) {
    return Tensor.floats(find(tensors, name));
  }

  private static TensorProto find(Map<String, TensorProto> tensors, String name) {
    checkArgument(tensors.containsKey(name), "The tensor %s is missing.", name);
    return tensors.get(name);
  }
}
