package io.coppice.learning.onnx;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.illegal;

import io.coppice.engine.nn.LayerSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.function.DoubleBinaryOperator;
import java.util.function.DoubleUnaryOperator;
import java.util.stream.DoubleStream;

/**
 * Reads operators that scale the network's input with constants for each channel, such as {@code (x
 * - mean) / deviation}.
 */
final class Scalings {

  private static final LayerSpec.Transpose CHANNELS_FIRST = new LayerSpec.Transpose(2, 0, 1);
  private static final LayerSpec.Transpose CHANNELS_LAST = new LayerSpec.Transpose(1, 2, 0);

  private Scalings() {}

  /**
   * Reads an operator between the network's input and a per-channel constant as a scaling layer.
   *
   * @param operator takes a value, and then its constant
   * @throws IllegalArgumentException if this does not scale the input by channel
   */
  static Value read(Value x, Tensor constant, DoubleBinaryOperator operator) {
    checkArgument(
        x.isInput(),
        "constants of shape %s would not be trained; Coppice reads them as the bias of a"
            + " layer, or where they scale the network's input",
        constant.shape());
    List<Float> factors = new ArrayList<>();
    List<Float> shifts = new ArrayList<>();
    for (double c : constant.values()) {
      DoubleUnaryOperator function = v -> operator.applyAsDouble(v, c);
      double shift = function.applyAsDouble(0);
      double factor = function.applyAsDouble(1) - shift;
      checkArgument(isLine(function, factor, shift), "the input is only scaled with +, -, * and /");
      factors.add((float) factor);
      shifts.add((float) shift);
    }
    LayerSpec.Scaling scaling = new LayerSpec.Scaling(factors, shifts);
    if (isAlong(0, constant, x)) {
      return x.then(scaling);
    }
    if (x.shape().size() == 3 && isAlong(2, constant, x)) {
      return ShapeOperators.transposed(
          ShapeOperators.transposed(x, CHANNELS_FIRST).then(scaling), CHANNELS_LAST);
    }
    throw illegal(
        "constants of shape %s are not one for each channel of %s", constant.shape(), x.shape());
  }

  private static boolean isLine(DoubleUnaryOperator function, double factor, double shift) {
    return DoubleStream.of(-1e6, -1, 2, 1e6)
        .allMatch(
            x -> {
              double distance = Math.abs(function.applyAsDouble(x) - factor * x - shift);
              return distance <= 1e-9 * (Math.abs(factor * x) + Math.abs(shift));
            });
  }

  /** Whether a constant varies along exactly this axis of a sample, under ONNX's broadcasting. */
  private static boolean isAlong(int axis, Tensor constant, Value x) {
    int missing = x.shape().size() - constant.shape().size();
    return missing >= -1
        && axis >= missing
        && constant.shape().get(axis - missing).equals(x.shape().get(axis))
        && constant.size() == x.shape().get(axis);
  }
}
