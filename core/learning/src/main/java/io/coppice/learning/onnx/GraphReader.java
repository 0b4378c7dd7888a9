package io.coppice.learning.onnx;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.illegal;

import io.coppice.common.model.ParameterTensor.Role;
import io.coppice.engine.nn.ActivationFunction;
import io.coppice.engine.nn.Axis;
import io.coppice.engine.nn.Initialisation;
import io.coppice.engine.nn.KaimingUniform;
import io.coppice.engine.nn.LayerSpec;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Turns the nodes of a graph into layers, one after the other. What depends on the input becomes a
 * {@link Value}, everything else a {@link Tensor}.
 *
 * <p>To support another operator, add it to docs/models.md, and to the table of this class, of
 * {@link Activations} or of {@link ShapeOperators}.
 */
final class GraphReader {

  /** Turns a node into the value of its first output. */
  interface Operator {
    Value read(GraphReader reader, Node node, Attributes attributes);
  }

  private static final Map<String, Operator> LAYERS =
      Map.ofEntries(
          Map.entry("Conv", GraphReader::convolution),
          Map.entry("Gemm", GraphReader::gemm),
          Map.entry("MatMul", GraphReader::matMul),
          Map.entry("BatchNormalization", GraphReader::batchNorm),
          Map.entry("LayerNormalization", GraphReader::layerNorm),
          Map.entry("GroupNormalization", GraphReader::groupNorm),
          Map.entry("InstanceNormalization", GraphReader::instanceNorm),
          Map.entry("MaxPool", GraphReader::maxPool),
          Map.entry("AveragePool", GraphReader::averagePool),
          Map.entry("GlobalAveragePool", GraphReader::globalAveragePool),
          Map.entry("GlobalMaxPool", GraphReader::globalMaxPool),
          Map.entry("ReduceMean", reduction(GraphReader::globalAveragePool)),
          Map.entry("ReduceMax", reduction(GraphReader::globalMaxPool)),
          Map.entry("Add", GraphReader::add),
          Map.entry("Concat", GraphReader::concatenation),
          Map.entry("Identity", (reader, node, attributes) -> reader.value(node, 0)),
          Map.entry("Cast", GraphReader::cast),
          Map.entry("Expand", GraphReader::expand),
          Map.entry("Dropout", GraphReader::dropout),
          Map.entry("Softmax", GraphReader::softmax),
          Map.entry("LogSoftmax", GraphReader::softmax));

  private static final Map<String, Operator> OPERATORS =
      Stream.of(LAYERS, Activations.OPERATORS, ShapeOperators.OPERATORS)
          .flatMap(table -> table.entrySet().stream())
          .collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue));

  private final Graph graph;
  private final Map<String, Tensor> constants = new HashMap<>();
  private final Map<String, Value> values = new HashMap<>();

  /** By layer, the tensors of the file that its parameters come from. */
  private final Map<String, Map<Role, Tensor.Origin>> origins = new HashMap<>();

  /** Results of Softmax and LogSoftmax, with the operator's type. */
  private final Map<Value, String> softmaxes = new HashMap<>();

  /** Results of Expand, with the shape of a sample after it. */
  private final Map<Value, List<Integer>> expansions = new HashMap<>();

  /** The result of each Concat, by the names of its inputs. */
  private final Map<List<String>, Value> concatenations = new HashMap<>();

  private final Set<String> initializersInUse = new HashSet<>();

  /**
   * What a Reshape does.
   *
   * @param from the shape of a sample before it
   * @param to the shape of a sample after it
   */
  record Reshaped(List<Integer> from, List<Integer> to) {}

  /** Each Reshape, by the name of its output. */
  private final Map<String, Reshaped> reshapes = new LinkedHashMap<>();

  private GraphReader(Graph graph) {
    this.graph = graph;
    graph.constants().forEach((name, tensor) -> constants.put(name, Tensor.of(tensor)));
    values.put(graph.input(), Value.input(graph.sampleShape()));
  }

  /**
   * What a graph computes.
   *
   * @param softmax the type of the last operator if that is Softmax or LogSoftmax; otherwise empty
   * @param variables the values that depend on the input, by name
   */
  record Result(
      Value input,
      Value output,
      String softmax,
      Map<String, Map<Role, Tensor.Origin>> origins,
      Map<String, Reshaped> reshapes,
      Map<String, Value> variables) {}

  /**
   * Reads a graph.
   *
   * @throws IllegalArgumentException if there are no layers for it
   */
  static Result read(Graph graph) {
    GraphReader reader = new GraphReader(Normalizations.fused(graph));
    reader.refuseUnknownOperators();
    reader.graph.nodes().forEach(reader::read);
    Value output = reader.values.get(graph.output());
    checkArgument(output != null, "The output does not depend on the input.");
    return new Result(
        reader.values.get(graph.input()),
        output,
        reader.softmaxes.getOrDefault(output, ""),
        reader.origins,
        reader.reshapes,
        reader.values);
  }

  /** All supported operators, including those that are supported only on constants. */
  static Set<String> operators() {
    Set<String> all = new TreeSet<>(OPERATORS.keySet());
    all.addAll(Folding.operators());
    all.add("Shape");
    return all;
  }

  private void refuseUnknownOperators() {
    List<Node> unknown =
        graph.nodes().stream().filter(node -> !operators().contains(node.type())).toList();
    if (!unknown.isEmpty()) {
      throw new IllegalArgumentException(Unsupported.sentence(unknown));
    }
  }

  private void read(Node node) {
    try {
      if (node.type().equals("Shape")) {
        constants.put(node.output(), shape(node));
        return;
      }
      // CastLike reads only the type of its second input, and all variables are float32.
      if (node.type().equals("CastLike") && values.containsKey(node.input(1))) {
        constants.put(node.output(), constant(node, 0).as(false));
        return;
      }
      List<String> inputs = node.inputs().stream().filter(name -> !name.isEmpty()).toList();
      if (inputs.stream().allMatch(constants::containsKey)) {
        constants.put(
            node.output(), Folding.evaluate(node, inputs.stream().map(constants::get).toList()));
        return;
      }
      Operator operator = OPERATORS.get(node.type());
      checkArgument(operator != null, "It is only read on constants");
      Attributes attributes = new Attributes(node);
      Value result = operator.read(this, node, attributes);
      attributes.finish();
      values.put(node.output(), result);
    } catch (IllegalArgumentException e) {
      String message = e.getMessage();
      throw message.contains(node.toString())
          ? e
          : new IllegalArgumentException(node + ": " + message, e);
    } catch (ArithmeticException e) {
      throw new IllegalArgumentException(node + " makes maps that are too large.", e);
    }
  }

  /**
   * Evaluates a Shape node to a constant, in which {@link Tensor#BATCH} stands for the batch size.
   */
  private Tensor shape(Node node) {
    Tensor constant = constantOrNull(node, 0);
    List<Double> shape = new ArrayList<>(constant == null ? List.of(Tensor.BATCH) : List.of());
    (constant == null ? value(node, 0).shape() : constant.shape())
        .forEach(length -> shape.add((double) length));
    Attributes attributes = new Attributes(node);
    long start = attributes.integer("start", 0);
    int from = Math.clamp(start < 0 ? start + shape.size() : start, 0, shape.size());
    int to = (int) Math.min(attributes.integer("end", shape.size()), shape.size());
    attributes.finish();
    double[] part =
        shape.subList(from, to < 0 ? to + shape.size() : to).stream()
            .mapToDouble(length -> length)
            .toArray();
    return Tensor.of(List.of(part.length), true, part);
  }

  Value value(Node node, int input) {
    Value value = values.get(node.input(input));
    if (value == null) {
      throw new IllegalArgumentException(
          constants.containsKey(node.input(input))
              ? "input " + input + " must depend on the network's input"
              : "there is no value \"" + node.input(input) + "\"");
    }
    return value;
  }

  boolean has(Node node, int input) {
    return !node.input(input).isEmpty();
  }

  Tensor constant(Node node, int input) {
    Tensor constant = constants.get(node.input(input));
    checkArgument(constant != null, "input %d must be a constant", input);
    return constant;
  }

  /** Null if an input is not a constant. */
  Tensor constantOrNull(Node node, int input) {
    return constants.get(node.input(input));
  }

  /** The file's fixed batch size; 0 if it is dynamic. */
  long batch() {
    return graph.batch();
  }

  /** Records a Reshape, so that it can be rewritten for other batch sizes and fewer channels. */
  void remember(String result, Reshaped reshaped) {
    reshapes.put(result, reshaped);
  }

  // Layers with parameters.

  /** Remembers where a layer's parameters come from. */
  private void take(String layer, Role role, Tensor tensor) {
    Tensor.Origin origin = tensor.origin();
    checkArgument(
        origin != null, "its parameters are computed; export the model with constants folded");
    checkArgument(
        initializersInUse.add(origin.initializer()),
        "several layers share \"%s\", which Coppice cannot train; give each a module of its own",
        origin.initializer());
    origins.computeIfAbsent(layer, _ -> new EnumMap<>(Role.class)).put(role, origin);
  }

  /**
   * A layer is named after its weight, as in PyTorch: {@code fc1} for {@code fc1.weight}. If the
   * weight has no such name, after its node.
   */
  private String name(Node node, Tensor weight) {
    String initializer = weight.origin() == null ? "" : weight.origin().initializer();
    String name =
        initializer.endsWith(".weight")
            ? initializer.substring(0, initializer.length() - ".weight".length())
            : node.module();
    String free = name;
    for (int i = 2; origins.containsKey(free); i++) {
      free = name + "_" + i;
    }
    return free;
  }

  private Value convolution(Node node, Attributes attributes) {
    Value x = value(node, 0);
    Tensor weight = constant(node, 1);
    List<Integer> shape = weight.shape();
    int channels = x.shape().getFirst();
    checkArgument(
        shape.size() == x.shape().size() + 1,
        "a weight of shape %s does not fit samples of %s",
        shape,
        x.shape());
    Windows windows =
        Windows.read(
            node,
            attributes,
            shape.subList(2, shape.size()),
            x.shape().subList(1, x.shape().size()));
    int groups = Math.toIntExact(attributes.integer("group", 1));

    checkArgument(
        (long) shape.get(1) * groups == channels,
        "a weight of %s does not fit %d channels",
        shape,
        channels);
    String name = name(node, weight);
    take(name, Role.WEIGHT, weight);
    Axis rows = windows.rows();
    Axis columns = windows.columns();
    int outputs = shape.getFirst();
    Initialisation weights = KaimingUniform.DEFAULT;
    LayerSpec layer;
    if (groups == 1) {
      layer = new LayerSpec.Convolution(name, outputs, rows, columns, false, true, weights);
    } else if (groups == channels && outputs == channels) {
      layer = new LayerSpec.DepthwiseConvolution(name, rows, columns, false, weights);
    } else {
      layer =
          new LayerSpec.GroupedConvolution(name, outputs, groups, rows, columns, false, weights);
    }
    return hasBias(node) ? biased(x.then(layer), constant(node, 2)) : x.then(layer);
  }

  /** PyTorch's exporter computes a bias of zeros for a convolution that has none. */
  private boolean hasBias(Node node) {
    if (!has(node, 2)) {
      return false;
    }
    Tensor bias = constant(node, 2);
    return bias.origin() != null || Arrays.stream(bias.values()).anyMatch(value -> value != 0);
  }

  private void takeBias(String layer, Tensor bias, int outputs) {
    checkArgument(
        bias.size() == outputs, "a bias of %s does not fit %d outputs", bias.shape(), outputs);
    take(layer, Role.BIAS, bias);
  }

  private Value gemm(Node node, Attributes attributes) {
    attributes.require("alpha", 1, 1, "Multiply the weight by it.");
    attributes.require("beta", 1, 1, "Multiply the bias by it.");
    attributes.require("transA", 0, 0, "Samples must be the rows of the input.");
    Tensor weight = constant(node, 1);
    boolean outputsFirst = attributes.integer("transB", 0) != 0;
    Value product = linear(node, outputsFirst ? matrix(weight) : transposed(weight));
    return has(node, 2) ? biased(product, constant(node, 2)) : product;
  }

  private Value matMul(Node node, Attributes attributes) {
    return linear(node, transposed(constant(node, 1)));
  }

  private static Tensor transposed(Tensor weight) {
    return matrix(weight).transposed();
  }

  private static Tensor matrix(Tensor weight) {
    checkArgument(
        weight.shape().size() == 2, "its weight must be a matrix, not %s", weight.shape());
    return weight;
  }

  /**
   * @param weight {@code [outputs, inputs]}
   */
  private Value linear(Node node, Tensor weight) {
    Value x = value(node, 0);
    if (x.shape().size() != 1 || !x.shape().getFirst().equals(weight.shape().getLast())) {
      throw illegal(
          "a weight for %d features does not fit samples of %s",
          weight.shape().getLast(), x.shape());
    }
    String name = name(node, weight);
    take(name, Role.WEIGHT, weight);
    return x.then(
        new LayerSpec.Linear(name, weight.shape().getFirst(), false, KaimingUniform.DEFAULT));
  }

  /** Adds a bias to the layer that has computed a value. */
  private Value biased(Value product, Tensor bias) {
    LayerSpec.Weighted layer = (LayerSpec.Weighted) product.layer();
    takeBias(layer.name(), bias, product.shape().getFirst());
    return product.parent().then(layer.withBias(true));
  }

  /**
   * Whether a constant has a value for every channel of a layer that has no bias yet.
   *
   * @param axis of a sample, on which the channels lie when the constant is added
   */
  private static boolean isBias(Tensor constant, Value of, int axis) {
    if (!(of.layer() instanceof LayerSpec.Weighted layer) || layer.bias()) {
      return false;
    }
    List<Integer> shape = constant.shape();
    int channelAxis = shape.size() - of.shape().size() + axis;
    return channelAxis >= 0
        && constant.origin() != null
        && IntStream.range(0, shape.size())
            .allMatch(i -> shape.get(i) == (i == channelAxis ? of.shape().getFirst() : 1));
  }

  private Value batchNorm(Node node, Attributes attributes) {
    Value x = value(node, 0);
    attributes.require("spatial", 1, 1, "Coppice normalises by channel.");
    // Files that were exported for training set this. Coppice's inference uses the running
    // statistics anyway.
    attributes.ignore("training_mode");
    double epsilon = attributes.real("epsilon", 1e-5);
    double momentum = 1 - attributes.real("momentum", 0.9);
    String name = name(node, constant(node, 1));
    List<Role> roles = List.of(Role.WEIGHT, Role.BIAS, Role.RUNNING_MEAN, Role.RUNNING_VARIANCE);
    for (int i = 0; i < roles.size(); i++) {
      Tensor tensor = constant(node, i + 1);
      checkSize(tensor, x.shape().getFirst());
      take(name, roles.get(i), tensor);
    }
    return x.then(new LayerSpec.BatchNorm(name, epsilon, momentum));
  }

  private static void checkSize(Tensor tensor, int size) {
    checkArgument(
        tensor.size() == size, "parameters of shape %s do not fit %d values", tensor.shape(), size);
  }

  private Value layerNorm(Node node, Attributes attributes) {
    Value x = value(node, 0);
    attributes.requireFirstAxis(x.shape(), -1, "Coppice normalises whole samples.");
    attributes.ignore("stash_type");
    checkArgument(has(node, 2), "it needs a bias");
    String name = name(node, constant(node, 1));
    checkSize(constant(node, 1), x.maps().size());
    checkSize(constant(node, 2), x.maps().size());
    take(name, Role.WEIGHT, constant(node, 1));
    take(name, Role.BIAS, constant(node, 2));
    return x.then(new LayerSpec.LayerNorm(name, attributes.real("epsilon", 1e-5)));
  }

  private Value groupNorm(Node node, Attributes attributes) {
    attributes.ignore("stash_type");
    int groups = Math.toIntExact(attributes.integer("num_groups", 1));
    return groupNorm(node, attributes, groups);
  }

  /** Reads instance normalisation as group normalisation with one group per channel. */
  private Value instanceNorm(Node node, Attributes attributes) {
    return groupNorm(node, attributes, value(node, 0).shape().getFirst());
  }

  private Value groupNorm(Node node, Attributes attributes, int groups) {
    Value x = value(node, 0);
    checkArgument(x.shape().size() >= 2, "it needs a signal or an image");
    checkArgument(
        !has(node, 3) || isShapeOf(x, constant(node, 3)), "it gives samples another shape");
    String name = name(node, constant(node, 1));
    checkSize(constant(node, 1), x.shape().getFirst());
    checkSize(constant(node, 2), x.shape().getFirst());
    take(name, Role.WEIGHT, constant(node, 1));
    take(name, Role.BIAS, constant(node, 2));
    return x.then(new LayerSpec.GroupNorm(name, groups, attributes.real("epsilon", 1e-5)));
  }

  private static boolean isShapeOf(Value x, Tensor shape) {
    return Arrays.stream(shape.values())
        .skip(1)
        .mapToObj(length -> (int) length)
        .toList()
        .equals(x.shape());
  }

  // Pools.

  private Windows poolWindows(Node node, Attributes attributes) {
    List<Integer> shape = value(node, 0).shape();
    return Windows.read(node, attributes, null, shape.subList(1, shape.size()));
  }

  private Value maxPool(Node node, Attributes attributes) {
    Windows windows = poolWindows(node, attributes);
    // It affects only the second output, the indices of the maxima, which Coppice does not support.
    attributes.ignore("storage_order");
    return value(node, 0).then(new LayerSpec.MaxPool(windows.rows(), windows.columns()));
  }

  private Value averagePool(Node node, Attributes attributes) {
    Windows windows = poolWindows(node, attributes);
    boolean countPadding = attributes.integer("count_include_pad", 0) != 0 && windows.padded();
    if (countPadding && windows.prolonged()) {
      throw attributes.refused(
          "ceil_mode", 1, "With count_include_pad it must be 0: runtimes disagree about the rest.");
    }
    return value(node, 0)
        .then(new LayerSpec.AveragePool(windows.rows(), windows.columns(), countPadding));
  }

  private Value globalAveragePool(Node node, Attributes attributes) {
    checkArgument(value(node, 0).shape().size() >= 2, "it needs a signal or an image");
    return value(node, 0).then(new LayerSpec.GlobalAveragePool());
  }

  private Value globalMaxPool(Node node, Attributes attributes) {
    Value x = value(node, 0);
    checkArgument(x.shape().size() >= 2, "it needs a signal or an image");
    return x.then(
        new LayerSpec.MaxPool(new Axis(x.maps().height(), 1, 0), new Axis(x.maps().width(), 1, 0)));
  }

  /** Some exporters write a global pool as a reduction over its axes. */
  private static Operator reduction(Operator pool) {
    return (reader, node, attributes) -> {
      Value x = reader.value(node, 0);
      int rank = x.shape().size() + 1;
      List<Integer> axes =
          ShapeOperators.placed(ShapeOperators.givenAxes(reader, node, attributes), rank);
      attributes.ignore("noop_with_empty_axes");
      checkArgument(
          rank >= 3 && axes.equals(IntStream.range(2, rank).boxed().toList()),
          "Coppice has means and maxima over all rows and columns, and layer normalisation; not over axes %s",
          axes);
      Value pooled = pool.read(reader, node, attributes);
      return attributes.integer("keepdims", 1) == 0
          ? pooled.reshaped(x.shape().subList(0, 1))
          : pooled;
    };
  }

  /** Reads an Add as a residual block, a bias, or a part of an activation. */
  private Value add(Node node, Attributes attributes) {
    Tensor constant = constants.getOrDefault(node.input(1), constants.get(node.input(0)));
    if (constant != null) {
      Value x = value(node, constants.containsKey(node.input(1)) ? 0 : 1);
      // Keras moves the channels to the last axis before it adds the bias.
      if (x.layer() instanceof LayerSpec.Transpose move
          && move.columns() == 0
          && isBias(constant, x.parent(), x.shape().size() - 1)) {
        return biased(x.parent(), constant).then(move);
      }
      return isBias(constant, x, 0)
          ? biased(x, constant)
          : Activations.combine(this, node, Double::sum);
    }
    Value a = value(node, 0);
    Value b = value(node, 1);
    checkArgument(
        a.shape().equals(b.shape()), "samples of %s and %s are not added", a.shape(), b.shape());
    return a.isComputed() && b.isComputed()
        ? Value.sum(a, b)
        : Activations.combine(this, node, Double::sum);
  }

  /** Joins channels or features. */
  private Value concatenation(Node node, Attributes attributes) {
    List<Value> parts =
        IntStream.range(0, node.inputs().size()).mapToObj(i -> value(node, i)).toList();
    List<Integer> first = parts.getFirst().shape();
    attributes.requireFirstAxis(first, 1, "Coppice joins channels or features: torch.cat(..., 1).");
    Optional<Value> binary = binaryProbabilities(parts);
    if (binary.isPresent()) {
      return softmax(binary.get(), node, "Softmax");
    }
    if (parts.stream().anyMatch(part -> !sizes(part).equals(sizes(parts.getFirst())))) {
      throw illegal(
          "samples of %s are not joined",
          parts.stream().map(p -> p.shape().toString()).collect(Collectors.joining(", ")));
    }
    Value joined =
        parts.size() == 1 ? parts.getFirst() : Value.concatenation(shortened(node, parts));
    concatenations.put(node.inputs(), joined);
    return joined;
  }

  private static List<Integer> sizes(Value part) {
    return part.shape().subList(1, part.shape().size());
  }

  /**
   * Replaces the first inputs of a Concat by an earlier Concat of the same values. A DenseNet
   * concatenates the results of all layers so far before each layer.
   */
  private List<Value> shortened(Node node, List<Value> parts) {
    for (int count = parts.size() - 1; count > 1; count--) {
      Value earlier = concatenations.get(node.inputs().subList(0, count));
      if (earlier != null) {
        List<Value> fewer = new ArrayList<>(List.of(earlier));
        fewer.addAll(parts.subList(count, parts.size()));
        return fewer;
      }
    }
    return parts;
  }

  /**
   * Recognises the pair {@code 1 - sigmoid(z)} and {@code sigmoid(z)}, which scikit-learn's binary
   * classifiers end with. Returns the equivalent two logits.
   */
  private static Optional<Value> binaryProbabilities(List<Value> parts) {
    Value second = parts.getLast();
    boolean found =
        parts.size() == 2
            && new LayerSpec.Activation(ActivationFunction.SIGMOID).equals(second.layer())
            && new LayerSpec.Activation(ActivationFunction.LINE, -1, 1)
                .equals(parts.getFirst().layer())
            && parts.getFirst().parent() == second
            && second.maps().size() == 1;
    return found
        ? Optional.of(second.parent().then(new LayerSpec.BinaryLogits()))
        : Optional.empty();
  }

  // Operators that do not change values.

  /** Reads {@code factors.expand_as(x)}, which only a gate may use. */
  private Value expand(Node node, Attributes attributes) {
    Value factors = value(node, 0);
    double[] target = constant(node, 1).values();
    checkArgument(target.length == factors.shape().size() + 1, "it must not add dimensions");
    List<Integer> shape = new ArrayList<>(factors.shape());
    for (int axis = 0; axis < shape.size(); axis++) {
      shape.set(axis, Math.max(shape.get(axis), (int) target[axis + 1]));
    }
    Value result = factors.thenPart(null, node + " is only read for the factors of a gate.");
    expansions.put(result, shape);
    return result;
  }

  /** One input of a product, without an expansion that the product's broadcasting repeats. */
  Value factor(Node node, int input) {
    Value own = value(node, input);
    return value(node, 1 - input).shape().equals(expansions.get(own)) ? own.parent() : own;
  }

  private Value cast(Node node, Attributes attributes) {
    attributes.require("to", 1, 1, "Coppice computes in float32.");
    return value(node, 0);
  }

  /** Ignores dropout, because local steps are few, and pruning already regularises. */
  private Value dropout(Node node, Attributes attributes) {
    Stream.of("ratio", "seed", "is_test").forEach(attributes::ignore);
    return value(node, 0);
  }

  private Value softmax(Node node, Attributes attributes) {
    Value x = value(node, 0);
    long axis = attributes.integer("axis", graph.operatorSet() < 13 ? 1 : -1);
    checkArgument(
        x.shape().size() == 1 && (axis == 1 || axis == -1),
        "it must be over the classes, the only axis of samples");
    return softmax(x, node, node.type());
  }

  private Value softmax(Value logits, Node node, String type) {
    Value result = logits.thenPart(null, node + " is only read as the last operator.");
    softmaxes.put(result, type);
    return result;
  }
}
