package io.coppice.learning.onnx;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.Shape;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.function.DoubleBinaryOperator;
import java.util.function.DoubleUnaryOperator;

/**
 * A value that depends on the network's input. It knows the value that it is computed from, and the
 * layer that computes it. A sum of two branches is computed from the value where they split, so
 * values form a tree with the input as its root.
 */
final class Value {

  /** The deepest nesting of blocks with branches. Each level doubles the time to infer shapes. */
  private static final int DEEPEST = 8;

  /** The most operators that one composed activation may have. GELU has five. */
  private static final int MAX_OPERATORS = 16;

  /**
   * An elementwise function.
   *
   * @param operators the number of ONNX operators that it is composed of
   */
  record Function(DoubleUnaryOperator of, int operators) {

    static final Function IDENTITY = new Function(x -> x, 0);

    /**
     * Applies {@code first}, then {@code second}. Null if either is null, or if they have too many
     * operators together.
     */
    static Function chained(Function first, Function second) {
      return areShort(first, second)
          ? new Function(first.of.andThen(second.of), first.operators + second.operators)
          : null;
    }

    /** Two functions of the same value, combined. Null as in {@link #chained}. */
    static Function joined(Function a, Function b, DoubleBinaryOperator operator) {
      return areShort(a, b)
          ? new Function(
              x -> operator.applyAsDouble(a.of.applyAsDouble(x), b.of.applyAsDouble(x)),
              a.operators + b.operators + 1)
          : null;
    }

    private static boolean areShort(Function a, Function b) {
      return a != null && b != null && a.operators + b.operators < MAX_OPERATORS;
    }
  }

  private final Value parent;
  private final int depth;
  private final List<Integer> shape;
  private final LayerSpec layer;
  private final int nesting;
  private final Function function;
  private final String refusal;
  private boolean taken;

  private Value(
      Value parent,
      List<Integer> shape,
      LayerSpec layer,
      int nesting,
      Function function,
      String refusal) {
    this.parent = parent;
    this.depth = parent == null ? 0 : parent.depth + 1;
    this.shape = List.copyOf(shape);
    this.layer = layer;
    this.nesting = nesting;
    this.function = function;
    this.refusal = parent == null || parent.refusal == null ? refusal : parent.refusal;
  }

  static Value input(List<Integer> shape) {
    return new Value(null, shape, null, 0, null, null);
  }

  /** The result of a layer on this value. */
  Value then(LayerSpec next) {
    return then(next, null);
  }

  /**
   * The result of a layer on this value.
   *
   * @param same the layer as an elementwise function, if it is an activation; otherwise null
   */
  Value then(LayerSpec next, Function same) {
    Shape output = next.output(maps());
    List<Integer> after =
        switch (shape.size()) {
          case 0, 1 -> List.of(output.size());
          case 2 -> List.of(output.channels(), output.width());
          default -> List.of(output.channels(), output.height(), output.width());
        };
    return new Value(this, after, next, 0, same, null);
  }

  /**
   * A value that no layer of Coppice computes. It may still become a part of a composed activation.
   *
   * @param refusal the error message if it does not
   * @param same the elementwise function from this value to the new one; null if there is none
   */
  Value thenPart(Function same, String refusal) {
    return new Value(this, shape, null, 0, same, refusal);
  }

  /** Gives the values another shape of equal size. */
  Value reshaped(List<Integer> other) {
    Shape from = maps();
    Shape to = maps(other);
    LayerSpec move =
        from.equals(to)
            ? null
            : to.positions() == 1 ? new LayerSpec.Flatten() : new LayerSpec.Reshape(to);
    checkArgument(from.size() == to.size(), "values of shape %s cannot become %s", shape, other);
    return new Value(this, other, move, 0, null, null);
  }

  /** The sum of two values, as a residual block. */
  static Value sum(Value a, Value b) {
    boolean swapped = a.depth < b.depth;
    return joined(
        List.of(swapped ? b : a, swapped ? a : b),
        a.shape,
        sides -> new LayerSpec.Residual(sides.getFirst(), sides.getLast()),
        null);
  }

  /**
   * The product of values and factors, as a gated block.
   *
   * @param same the elementwise function from their last common ancestor to the product; null if
   *     there is none
   */
  static Value product(Value values, Value factors, Function same) {
    return joined(
        List.of(values, factors),
        values.shape,
        sides -> new LayerSpec.Gated(sides.getFirst(), sides.getLast()),
        same);
  }

  /** Concatenates several values along their channels. */
  static Value concatenation(List<Value> all) {
    List<Value> parts = nested(all);
    List<Integer> shape = new ArrayList<>(parts.getFirst().shape);
    shape.set(0, parts.stream().mapToInt(part -> part.shape.getFirst()).reduce(0, Math::addExact));
    return joined(parts, shape, LayerSpec.Concatenation::new, null);
  }

  /**
   * Groups neighbouring parts whose common ancestor is later than that of all parts. This restores
   * the nesting, because exporters write {@code cat(a, cat(b, c))} as {@code cat(a, b, c)}.
   */
  private static List<Value> nested(List<Value> parts) {
    Value fork = parts.stream().reduce(Value::fork).orElseThrow();
    List<Value> result = new ArrayList<>();
    for (int from = 0, to; from < parts.size(); from = to) {
      to = from + 1;
      while (to < parts.size() && fork(parts.get(from), parts.get(to)) != fork) {
        to++;
      }
      result.add(to - from == 1 ? parts.get(from) : concatenation(parts.subList(from, to)));
    }
    return result;
  }

  /** A block whose branches start at the last value that all parts depend on. */
  private static Value joined(
      List<Value> parts,
      List<Integer> shape,
      java.util.function.Function<List<List<LayerSpec>>, LayerSpec> block,
      Function same) {
    Value fork = parts.stream().reduce(Value::fork).orElseThrow();
    int nesting = 1 + parts.stream().mapToInt(part -> part.nestingSince(fork)).max().orElseThrow();
    checkArgument(
        nesting <= DEEPEST, "More than %d blocks with branches lie inside one another.", DEEPEST);
    List<List<LayerSpec>> branches = parts.stream().map(part -> part.layersSince(fork)).toList();
    return new Value(fork, shape, block.apply(branches), nesting, same, null);
  }

  /** The last value that both depend on. */
  static Value fork(Value a, Value b) {
    Value x = a;
    Value y = b;
    while (x != y) {
      if (x.depth >= y.depth) {
        x = x.parent;
      } else {
        y = y.parent;
      }
    }
    return x;
  }

  /**
   * The layers that compute this value from an ancestor. Each layer can be taken only once, because
   * the engine cannot share one between branches.
   */
  List<LayerSpec> layersSince(Value ancestor) {
    checkArgument(refusal == null, refusal);
    Deque<LayerSpec> layers = new ArrayDeque<>();
    for (Value value = this; value != ancestor; value = value.parent) {
      if (value.layer == null) {
        continue;
      }
      checkArgument(
          !value.taken,
          "A value is used in several branches that do not meet again in one place; Coppice reads"
              + " layers one after another, and blocks whose branches start at one value and end"
              + " in one sum, product or torch.cat.");
      value.taken = true;
      layers.addFirst(value.layer);
    }
    return List.copyOf(layers);
  }

  private int nestingSince(Value ancestor) {
    int most = 0;
    for (Value value = this; value != ancestor; value = value.parent) {
      most = Math.max(most, value.nesting);
    }
    return most;
  }

  /**
   * Whether this value is still the network's input, at most scaled or rearranged by layers without
   * parameters.
   */
  boolean isInput() {
    boolean found = true;
    for (Value value = this; value != null; value = value.parent) {
      found &= !(value.layer instanceof LayerSpec.Parameterised || value.nesting > 0);
    }
    return found;
  }

  /**
   * Whether Coppice's layers can compute this value, so that it has no unfinished activation before
   * it.
   */
  boolean isComputed() {
    return refusal == null;
  }

  /** The elementwise function from an ancestor to this value; null if there is none. */
  Function since(Value ancestor) {
    Function result = Function.IDENTITY;
    for (Value value = this; value != ancestor && result != null; value = value.parent) {
      result = Function.chained(value.function, result);
    }
    return result;
  }

  /** The value that this one is computed from; null for the input. */
  Value parent() {
    return parent;
  }

  /** The shape of a sample. */
  List<Integer> shape() {
    return shape;
  }

  /** The layer that computes this value from its parent; null if there is none. */
  LayerSpec layer() {
    return layer;
  }

  /**
   * The shape of a sample as channels, height and width, as the engine needs it. A one-dimensional
   * signal is an image of one row.
   */
  Shape maps() {
    return maps(shape);
  }

  private static Shape maps(List<Integer> shape) {
    return switch (shape.size()) {
      case 0 -> new Shape(1, 1, 1);
      case 1 -> new Shape(shape.get(0), 1, 1);
      case 2 -> new Shape(shape.get(0), 1, shape.get(1));
      case 3 -> new Shape(shape.get(0), shape.get(1), shape.get(2));
      default ->
          throw new IllegalArgumentException(
              "A sample of " + shape.size() + " dimensions, " + shape + ", has one too many.");
    };
  }
}
