package io.coppice.learning.onnx;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.engine.nn.ActivationFunction;
import io.coppice.engine.nn.LayerSpec;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.DoubleBinaryOperator;
import java.util.function.DoubleUnaryOperator;

/**
 * Reads activation functions from an ONNX graph, whether they are one operator or composed of
 * several.
 */
final class Activations {

  static final Map<String, GraphReader.Operator> OPERATORS =
      Map.ofEntries(
          Map.entry("Relu", Activations::relu),
          Map.entry("Clip", Activations::clip),
          Map.entry("LeakyRelu", parametric(ActivationFunction.LEAKY_RELU, "alpha", 0.01)),
          Map.entry("Elu", parametric(ActivationFunction.ELU, "alpha", 1)),
          Map.entry("HardSigmoid", Activations::hardSigmoid),
          Map.entry("HardSwish", plain(ActivationFunction.HARD_SWISH)),
          Map.entry("Sigmoid", plain(ActivationFunction.SIGMOID)),
          Map.entry("Tanh", plain(ActivationFunction.TANH)),
          Map.entry("Gelu", Activations::gelu),
          Map.entry("Erf", part(ActivationFunction::erf)),
          Map.entry("Exp", part(Math::exp)),
          Map.entry("Neg", part(x -> -x)),
          Map.entry("Sub", combined((a, b) -> a - b)),
          Map.entry("Mul", Activations::product),
          Map.entry("Div", combined((a, b) -> a / b)),
          Map.entry("Pow", combined(Math::pow)),
          Map.entry("Min", combined(Math::min)),
          Map.entry("Max", combined(Math::max)));

  private Activations() {}

  private static GraphReader.Operator plain(ActivationFunction curve) {
    return (reader, node, attributes) ->
        activation(reader.value(node, 0), new LayerSpec.Activation(curve));
  }

  private static GraphReader.Operator parametric(
      ActivationFunction curve, String parameter, double defaultValue) {
    return (reader, node, attributes) ->
        activation(
            reader.value(node, 0),
            new LayerSpec.Activation(curve, attributes.real(parameter, defaultValue), 0));
  }

  private static Value activation(Value x, LayerSpec.Activation spec) {
    return x.then(spec, function(v -> spec.curve().value(v, spec.a(), spec.b())));
  }

  private static Value.Function function(DoubleUnaryOperator of) {
    return new Value.Function(of, 1);
  }

  private static Value relu(GraphReader reader, Node node, Attributes attributes) {
    return reader.value(node, 0).then(new LayerSpec.Relu(), function(x -> Math.max(x, 0)));
  }

  private static Value clip(GraphReader reader, Node node, Attributes attributes) {
    double least = attributes.real("min", Double.NEGATIVE_INFINITY);
    double most = attributes.real("max", Double.POSITIVE_INFINITY);
    least = reader.has(node, 1) ? reader.constant(node, 1).value() : least;
    most = reader.has(node, 2) ? reader.constant(node, 2).value() : most;
    if (least == 0 && most >= Float.MAX_VALUE) {
      return relu(reader, node, attributes);
    }
    return activation(
        reader.value(node, 0), new LayerSpec.Activation(ActivationFunction.CLIP, least, most));
  }

  private static Value hardSigmoid(GraphReader reader, Node node, Attributes attributes) {
    return activation(
        reader.value(node, 0),
        new LayerSpec.Activation(
            ActivationFunction.HARD_SIGMOID,
            attributes.real("alpha", 0.2),
            attributes.real("beta", 0.5)));
  }

  private static Value gelu(GraphReader reader, Node node, Attributes attributes) {
    String approximation = attributes.text("approximate", "none");
    ActivationFunction curve =
        switch (approximation) {
          case "none" -> ActivationFunction.GELU;
          case "tanh" -> ActivationFunction.GELU_TANH;
          default ->
              throw attributes.refused("approximate", approximation, "It must be none or tanh.");
        };
    return activation(reader.value(node, 0), new LayerSpec.Activation(curve));
  }

  /** An operator, such as Exp, that is supported only as a part of a composed activation. */
  private static GraphReader.Operator part(DoubleUnaryOperator operator) {
    return (reader, node, attributes) ->
        recognised(reader.value(node, 0), function(operator), node);
  }

  private static GraphReader.Operator combined(DoubleBinaryOperator operator) {
    return (reader, node, attributes) -> combine(reader, node, operator);
  }

  /** Reads a Mul. It is a part of an activation, or a gate as in squeeze-and-excitation. */
  private static Value product(GraphReader reader, Node node, Attributes attributes) {
    if (reader.constantOrNull(node, 0) != null || reader.constantOrNull(node, 1) != null) {
      return combine(reader, node, (a, b) -> a * b);
    }
    Value a = reader.factor(node, 0);
    Value b = reader.factor(node, 1);
    Value fork = Value.fork(a, b);
    Value.Function same =
        a.shape().equals(b.shape())
            ? Value.Function.joined(a.since(fork), b.since(fork), (x, y) -> x * y)
            : null;
    Value part = same == null ? null : recognised(fork, same, node);
    if (part != null && (part.isComputed() || !a.isComputed() || !b.isComputed())) {
      return part;
    }
    boolean swapped = a.maps().size() < b.maps().size();
    Value values = swapped ? b : a;
    Value factors = swapped ? a : b;
    List<Integer> perChannel = new ArrayList<>(Collections.nCopies(values.shape().size(), 1));
    perChannel.set(0, values.shape().getFirst());
    checkArgument(
        factors.shape().equals(values.shape()) || factors.shape().equals(perChannel),
        "factors of shape %s do not fit values of %s; Coppice multiplies by one factor for"
            + " each value or channel",
        factors.shape(),
        values.shape());
    return Value.product(values, factors, same);
  }

  /**
   * Reads a binary operator. Its inputs are a value and a constant, or two elementwise functions of
   * the same earlier value.
   */
  static Value combine(GraphReader reader, Node node, DoubleBinaryOperator operator) {
    checkArgument(node.inputs().size() == 2, "it must have two inputs");
    Tensor first = reader.constantOrNull(node, 0);
    Tensor second = reader.constantOrNull(node, 1);
    if (first != null || second != null) {
      Tensor constant = first != null ? first : second;
      Value x = reader.value(node, first != null ? 1 : 0);
      DoubleBinaryOperator valueFirst =
          first != null ? (v, c) -> operator.applyAsDouble(c, v) : operator;
      if (constant.size() != 1) {
        return Scalings.read(x, constant, valueFirst);
      }
      checkArgument(
          constant.shape().size() <= x.shape().size() + 1,
          "a constant of %s adds dimensions",
          constant.shape());
      double c = constant.value();
      return recognised(x, function(v -> valueFirst.applyAsDouble(v, c)), node);
    }
    Value a = reader.value(node, 0);
    Value b = reader.value(node, 1);
    Value fork = Value.fork(a, b);
    Value.Function ofA = a.since(fork);
    Value.Function ofB = b.since(fork);
    checkArgument(
        ofA != null && ofB != null && a.shape().equals(b.shape()),
        "two computed values are only added, unless they are parts of an activation");
    return recognised(fork, Value.Function.joined(ofA, ofB, operator), node);
  }

  /**
   * Looks for a known activation that ends in this node, and may have started some nodes earlier.
   * Without one, the result is an unfinished value that a later node may complete.
   */
  private static Value recognised(Value x, Value.Function function, Node node) {
    Value start = x;
    Value.Function whole = function;
    while (whole != null) {
      Optional<LayerSpec> known =
          start.isComputed() ? KnownCurves.find(whole.of()) : Optional.empty();
      if (known.isPresent()) {
        return known.get().equals(KnownCurves.NOTHING) ? start : start.then(known.get(), whole);
      }
      if (start.parent() == null) {
        break;
      }
      whole = Value.Function.chained(start.since(start.parent()), whole);
      start = start.parent();
    }
    return x.thenPart(function, node + " is only read as a part of an activation, such as GELU.");
  }
}
