package io.coppice.learning.onnx;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.illegal;

import io.coppice.learning.onnx.proto.TensorProto.DataType;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.DoubleBinaryOperator;
import java.util.stream.IntStream;

/**
 * Evaluates nodes that only depend on constants. Exporters compute shapes, paddings and transposed
 * weights with them.
 */
final class Folding {

  /** A node's operator on constants. */
  private interface Operator {
    Tensor apply(List<Tensor> inputs, Attributes attributes);
  }

  private static final Map<String, Operator> OPERATORS =
      Map.ofEntries(
          Map.entry("Identity", (inputs, attributes) -> inputs.getFirst()),
          Map.entry("Cast", (inputs, attributes) -> cast(inputs.getFirst(), attributes)),
          Map.entry("Transpose", Folding::transpose),
          Map.entry("Reshape", Folding::reshape),
          Map.entry("Unsqueeze", Folding::unsqueeze),
          Map.entry("Squeeze", Folding::squeeze),
          Map.entry("Expand", Folding::expand),
          Map.entry("CastLike", (inputs, attributes) -> inputs.get(0).as(inputs.get(1).whole())),
          Map.entry("Concat", Folding::concatenate),
          Map.entry("Gather", Folding::gather),
          Map.entry("Slice", Folding::slice),
          Map.entry("ConstantOfShape", Folding::constantOfShape),
          Map.entry("Add", (inputs, attributes) -> combine(inputs, Double::sum)),
          Map.entry("Sub", (inputs, attributes) -> combine(inputs, (a, b) -> a - b)),
          Map.entry("Mul", (inputs, attributes) -> combine(inputs, (a, b) -> a * b)),
          Map.entry("Div", (inputs, attributes) -> combine(inputs, (a, b) -> a / b)));

  private Folding() {}

  static Set<String> operators() {
    return OPERATORS.keySet();
  }

  static Tensor evaluate(Node node, List<Tensor> inputs) {
    Operator operator = OPERATORS.get(node.type());
    checkArgument(
        operator != null && !inputs.isEmpty(),
        "%s is constant; export the model with constants folded.",
        node);
    Attributes attributes = new Attributes(node);
    try {
      Tensor result = operator.apply(inputs, attributes);
      attributes.finish();
      return result;
    } catch (IndexOutOfBoundsException | NegativeArraySizeException e) {
      throw new IllegalArgumentException(node + " does not fit its inputs.", e);
    }
  }

  private static Tensor cast(Tensor tensor, Attributes attributes) {
    long type = attributes.integer("to", 0);
    return switch ((int) type) {
      case DataType.FLOAT_VALUE, DataType.DOUBLE_VALUE -> tensor.as(false);
      case DataType.INT32_VALUE, DataType.INT64_VALUE -> tensor.as(true);
      default ->
          throw attributes.refused("to", type, "Constants are cast to numbers of 4 or 8 bytes.");
    };
  }

  private static Tensor transpose(List<Tensor> inputs, Attributes attributes) {
    Tensor tensor = inputs.getFirst();
    List<Long> order = attributes.integers("perm");
    checkArgument(
        tensor.shape().size() == 2 && (order == null || order.get(0) == 1),
        "Only constant matrices are transposed; export the model with constants folded.");
    return tensor.transposed();
  }

  private static Tensor reshape(List<Tensor> inputs, Attributes attributes) {
    Tensor tensor = inputs.get(0);
    boolean copiesZeros = attributes.integer("allowzero", 0) == 0;
    List<Integer> shape = new ArrayList<>();
    int known = 1;
    for (long length : inputs.get(1).integers()) {
      int copied = copiesZeros && length == 0 ? tensor.shape().get(shape.size()) : (int) length;
      known *= copied == -1 ? 1 : copied;
      shape.add(copied);
    }
    int left = known == 0 ? 0 : tensor.size() / known;
    return tensor.reshaped(shape.stream().map(length -> length == -1 ? left : length).toList());
  }

  /** The axes are an attribute up to operator set 12, then an input. */
  private static Tensor unsqueeze(List<Tensor> inputs, Attributes attributes) {
    List<Long> attribute = attributes.integers("axes");
    List<Long> axes = attribute != null ? attribute : inputs.get(1).integers();
    List<Integer> shape = new ArrayList<>(inputs.getFirst().shape());
    ShapeOperators.placed(axes, shape.size() + axes.size()).forEach(axis -> shape.add(axis, 1));
    return inputs.getFirst().reshaped(shape);
  }

  /** Without axes, it removes all of length 1. */
  private static Tensor squeeze(List<Tensor> inputs, Attributes attributes) {
    List<Integer> shape = inputs.getFirst().shape();
    List<Long> attribute = attributes.integers("axes");
    List<Long> given =
        attribute != null ? attribute : inputs.size() > 1 ? inputs.get(1).integers() : List.of();
    List<Integer> axes = ShapeOperators.placed(given, shape.size());
    return inputs
        .getFirst()
        .reshaped(
            IntStream.range(0, shape.size())
                .filter(axis -> axes.isEmpty() ? shape.get(axis) != 1 : !axes.contains(axis))
                .mapToObj(shape::get)
                .toList());
  }

  private static Tensor expand(List<Tensor> inputs, Attributes attributes) {
    Tensor value = inputs.getFirst();
    checkArgument(value.size() == 1, "Only single constants are expanded.");
    return filled(inputs.get(1), value.whole(), value.value());
  }

  private static Tensor concatenate(List<Tensor> inputs, Attributes attributes) {
    Tensor first = inputs.getFirst();
    long axis = attributes.integer("axis", 0);
    checkArgument(
        inputs.stream().noneMatch(tensor -> tensor.shape().size() != 1) && axis <= 0 && axis >= -1,
        "Only constant vectors are concatenated.");
    double[] values =
        inputs.stream().flatMapToDouble(tensor -> Arrays.stream(tensor.values())).toArray();
    return Tensor.of(List.of(values.length), first.whole(), values);
  }

  private static Tensor gather(List<Tensor> inputs, Attributes attributes) {
    Tensor tensor = inputs.get(0);
    Tensor indices = inputs.get(1);
    long axis = attributes.integer("axis", 0);
    checkArgument(
        tensor.shape().size() == 1 && axis <= 0 && axis >= -1,
        "Only constant vectors are gathered.");
    double[] from = tensor.values();
    double[] values =
        Arrays.stream(indices.values())
            .map(i -> from[(int) (i < 0 ? i + from.length : i)])
            .toArray();
    return Tensor.of(indices.shape(), tensor.whole(), values);
  }

  private static Tensor slice(List<Tensor> inputs, Attributes attributes) {
    Tensor tensor = inputs.getFirst();
    List<Long> oldStarts = attributes.integers("starts");
    List<Long> oldEnds = attributes.integers("ends");
    List<Long> starts = oldStarts == null ? inputs.get(1).integers() : oldStarts;
    List<Long> ends = oldEnds == null ? inputs.get(2).integers() : oldEnds;
    List<Long> oldAxes = attributes.integers("axes");
    List<Long> axes =
        oldAxes != null ? oldAxes : inputs.size() > 3 ? inputs.get(3).integers() : List.of(0L);
    long step = inputs.size() > 4 ? inputs.get(4).integers().getFirst() : 1;
    int rank = tensor.shape().size();
    checkArgument(
        starts.size() == 1 && rank != 0 && Math.floorMod(axes.getFirst(), rank) == 0 && step != 0,
        "Constants are sliced along their first axis only.");
    int length = tensor.shape().getFirst();
    int[] chosen = range(length, starts.getFirst(), ends.getFirst(), step);
    List<Integer> shape = new ArrayList<>(tensor.shape());
    shape.set(0, chosen.length);
    int pitch = length == 0 ? 0 : tensor.size() / length;
    double[] from = tensor.values();
    double[] values = new double[chosen.length * pitch];
    Arrays.setAll(values, i -> from[chosen[i / pitch] * pitch + i % pitch]);
    return Tensor.of(shape, tensor.whole(), values);
  }

  /** As Python's {@code range(length)[start:end:step]}. */
  private static int[] range(int length, long start, long end, long step) {
    long least = step > 0 ? 0 : -1;
    long most = step > 0 ? length : length - 1;
    long from = Math.clamp(start < 0 ? start + length : start, least, most);
    long to = Math.clamp(end < 0 ? end + length : end, least, most);
    return IntStream.iterate((int) from, i -> step > 0 ? i < to : i > to, i -> (int) (i + step))
        .limit(length)
        .toArray();
  }

  private static Tensor constantOfShape(List<Tensor> inputs, Attributes attributes) {
    Tensor value = attributes.tensor("value");
    return filled(
        inputs.getFirst(), value != null && value.whole(), value == null ? 0 : value.value());
  }

  private static Tensor filled(Tensor lengths, boolean whole, double value) {
    List<Integer> shape = lengths.integers().stream().map(Math::toIntExact).toList();
    int size = shape.stream().reduce(1, Math::multiplyExact);
    checkArgument(
        size >= 0 && size <= Tensor.MAX_VALUES, "A constant of shape %s is too large.", shape);
    double[] values = new double[size];
    Arrays.fill(values, value);
    return Tensor.of(shape, whole, values);
  }

  /**
   * Applies an operator elementwise to two tensors of the same shape, or to a tensor and a single
   * value.
   */
  private static Tensor combine(List<Tensor> inputs, DoubleBinaryOperator operator) {
    Tensor a = inputs.get(0);
    Tensor b = inputs.get(1);
    if (a.size() != 1 && b.size() != 1 && !a.shape().equals(b.shape())) {
      throw illegal("Constants of shapes %s and %s are not combined.", a.shape(), b.shape());
    }
    Tensor larger = a.size() == 1 && b.shape().size() >= a.shape().size() ? b : a;
    double[] x = a.values();
    double[] y = b.values();
    double[] values = new double[larger.size()];
    Arrays.setAll(values, i -> operator.applyAsDouble(x[i % x.length], y[i % y.length]));
    checkArgument(
        Arrays.stream(values).noneMatch(Double::isNaN),
        "Use x.flatten(1) instead of the batch size.");
    return Tensor.of(larger.shape(), false, values).as(a.whole() && b.whole());
  }
}
