package io.coppice.learning.onnx;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.illegal;

import io.coppice.engine.nn.LayerSpec;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/** Reads operators that reshape, transpose or pad samples without changing their values. */
final class ShapeOperators {

  static final Map<String, GraphReader.Operator> OPERATORS =
      Map.ofEntries(
          Map.entry("Flatten", ShapeOperators::flatten),
          Map.entry("Reshape", ShapeOperators::reshape),
          Map.entry("Squeeze", ShapeOperators::squeeze),
          Map.entry("Unsqueeze", ShapeOperators::unsqueeze),
          Map.entry("Transpose", ShapeOperators::transpose),
          Map.entry("Pad", ShapeOperators::pad));

  private ShapeOperators() {}

  private static Value flatten(GraphReader reader, Node node, Attributes attributes) {
    Value x = reader.value(node, 0);
    attributes.requireFirstAxis(x.shape(), 1, "Samples must stay apart: it must be 1.");
    return x.reshaped(List.of(x.maps().size()));
  }

  private static Value reshape(GraphReader reader, Node node, Attributes attributes) {
    Value x = reader.value(node, 0);
    double[] target = reader.constant(node, 1).values();
    boolean copiesZeros = attributes.integer("allowzero", 0) == 0;
    List<Integer> shape = new ArrayList<>();
    int known = 1;
    int unknown = -1;
    for (int i = 1; i < target.length; i++) {
      boolean copied = copiesZeros && target[i] == 0 && i <= x.shape().size();
      int length = copied ? x.shape().get(i - 1) : Math.toIntExact((long) target[i]);
      if (length == -1) {
        unknown = i - 1;
        length = 1;
      }
      known = Math.multiplyExact(known, length);
      shape.add(length);
    }
    double first = target.length == 0 ? -2 : target[0];
    boolean keepsBatch =
        Double.isNaN(first)
            || first == -1 && unknown < 0
            || first == 0 && copiesZeros
            || first == reader.batch() && first > 0;
    if (unknown >= 0 && known > 0) {
      shape.set(unknown, x.maps().size() / known);
    }
    if (!keepsBatch || shape.stream().anyMatch(length -> length < 1)) {
      throw illegal(
          "samples of %s must stay apart, which the shape %s does not show",
          x.shape(), Arrays.toString(target).replace("NaN", "batch"));
    }
    reader.remember(node.output(), new GraphReader.Reshaped(x.shape(), List.copyOf(shape)));
    return x.reshaped(shape);
  }

  private static Value squeeze(GraphReader reader, Node node, Attributes attributes) {
    Value x = reader.value(node, 0);
    List<Integer> axes = placed(givenAxes(reader, node, attributes), x.shape().size() + 1);
    checkArgument(
        !axes.isEmpty() && axes.getFirst() >= 1 && axes.getLast() <= x.shape().size(),
        "it must name axes of length 1 of samples, not %s",
        axes);
    return x.reshaped(
        IntStream.range(0, x.shape().size())
            .filter(i -> !axes.contains(i + 1))
            .mapToObj(x.shape()::get)
            .toList());
  }

  private static Value unsqueeze(GraphReader reader, Node node, Attributes attributes) {
    Value x = reader.value(node, 0);
    List<Long> given = givenAxes(reader, node, attributes);
    List<Integer> axes = placed(given, x.shape().size() + 1 + given.size());
    List<Integer> shape = new ArrayList<>(x.shape());
    for (int axis : axes) {
      checkArgument(
          axis >= 1 && axis <= shape.size() + 1,
          "axis %d does not fit samples of %s",
          axis,
          x.shape());
      shape.add(axis - 1, 1);
    }
    return x.reshaped(shape);
  }

  private static Value transpose(GraphReader reader, Node node, Attributes attributes) {
    Value x = reader.value(node, 0);
    int rank = x.shape().size();
    List<Long> order = attributes.integers("perm");
    List<Integer> axes =
        order == null ? List.of() : order.stream().map(a -> a.intValue() - 1).toList();
    if (axes.size() != rank + 1
        || axes.getFirst() != -1
        || !axes.containsAll(IntStream.range(0, rank).boxed().toList())) {
      throw illegal("samples must stay apart, which the order of axes %s does not show", order);
    }
    if (axes.equals(IntStream.range(-1, rank).boxed().toList())) {
      return x;
    }
    // A one-dimensional signal is treated as an image of one row.
    LayerSpec.Transpose layer =
        rank == 2
            ? new LayerSpec.Transpose(2, 1, 0)
            : new LayerSpec.Transpose(axes.get(1), axes.get(2), axes.get(3));
    return transposed(x, layer);
  }

  /** Appends a transposition. If it undoes the one before, both are dropped. */
  static Value transposed(Value x, LayerSpec.Transpose layer) {
    return x.layer() instanceof LayerSpec.Transpose earlier && layer.undoes(earlier)
        ? x.parent()
        : x.then(layer);
  }

  private static Value pad(GraphReader reader, Node node, Attributes attributes) {
    Value x = reader.value(node, 0);
    String mode = attributes.text("mode", "constant");
    if (!mode.equals("constant")) {
      throw attributes.refused("mode", mode, "Coppice pads with zeros.");
    }
    attributes.require("value", 0, 0, "Coppice pads with zeros.");
    checkArgument(
        !reader.has(node, 2) || reader.constant(node, 2).value() == 0, "Coppice pads with zeros");
    int rank = x.shape().size() + 1;
    List<Long> own = attributes.integers("pads");
    List<Long> given = own != null ? own : reader.constant(node, 1).integers();
    List<Long> axes =
        reader.has(node, 3)
            ? reader.constant(node, 3).integers()
            : IntStream.range(0, rank).mapToObj(i -> (long) i).toList();
    checkArgument(given.size() == 2 * axes.size(), "its pads %s must be two for each axis", given);
    int[] before = new int[rank];
    int[] after = new int[rank];
    for (int i = 0; i < axes.size(); i++) {
      int axis = Math.floorMod(Math.toIntExact(axes.get(i)), rank);
      before[axis] = Math.toIntExact(given.get(i));
      after[axis] = Math.toIntExact(given.get(axes.size() + i));
    }
    if (given.stream().allMatch(p -> p == 0)) {
      return x;
    }
    boolean fits =
        rank > 2
            && before[0] + after[0] + before[1] + after[1] == 0
            && given.stream().allMatch(p -> p >= 0);
    checkArgument(fits, "Coppice adds rows and columns of zeros, which %s are not", given);
    return x.then(
        new LayerSpec.Pad(
            rank == 3 ? 0 : before[2],
            rank == 3 ? 0 : after[2],
            before[rank - 1],
            after[rank - 1]));
  }

  /** The axes of a node: an attribute in older operator sets, an input in newer ones. */
  static List<Long> givenAxes(GraphReader reader, Node node, Attributes attributes) {
    List<Long> attribute = attributes.integers("axes");
    return attribute != null
        ? attribute
        : reader.has(node, 1) ? reader.constant(node, 1).integers() : List.of();
  }

  /** Converts negative axes, which count from the end, to positive ones, and sorts them. */
  static List<Integer> placed(List<Long> axes, int rank) {
    return axes.stream()
        .map(axis -> Math.toIntExact(axis < 0 ? axis + rank : axis))
        .sorted()
        .toList();
  }
}
