package io.coppice.learning.export;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.ParameterTensor.Role;
import io.coppice.engine.nn.Axis;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Shape;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Optional;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;

/**
 * Moves constant units into biases. If all weights of a unit are pruned, its value is the same for
 * all inputs. So the layers that read it can add it to their biases, and need the unit no longer.
 */
final class ConstantUnits {

  private final ParameterLayout layout;
  private final float[] parameters;

  /** The parameters that are not pruned, by their index in the layout. */
  private final BitSet active = new BitSet();

  private ConstantUnits(Mask mask, float[] parameters) {
    this.layout = mask.layout();
    this.parameters = parameters;
    Arrays.stream(mask.activeIndexes()).forEach(active::set);
  }

  /**
   * Prunes the weights that read constant units, where a bias can replace them.
   *
   * @param parameters in layout order, 0 where they are pruned; biases change in place
   */
  static Mask fold(LayerStack stack, Mask mask, float[] parameters) {
    ConstantUnits units = new ConstantUnits(mask, parameters);
    double[] values = varying(stack.input().channels());
    for (int i = 0; i < stack.layers().size(); i++) {
      values = units.layer(stack.layers().get(i), stack.input(i), stack.output(i), values);
    }
    return Mask.of(
        mask.layout(),
        mask.layout().prunable().stream()
            .map(tensor -> units.active.get(tensor.offset(), tensor.end()))
            .toList());
  }

  private static double[] varying(int size) {
    return DoubleStream.generate(() -> Double.NaN).limit(size).toArray();
  }

  /**
   * Propagates constants through one layer. The outputs of blocks with branches count as varying.
   *
   * @param values the value of every input channel or feature if it is constant, otherwise NaN
   * @return the constant value of every output, otherwise NaN
   */
  private double[] layer(LayerSpec spec, Shape in, Shape out, double[] values) {
    return switch (spec) {
      case LayerSpec.Convolution own ->
          weighted(own, values, isPadded(own.rows()) || isPadded(own.columns()));
      case LayerSpec.Linear own -> weighted(own, values, false);
      case LayerSpec.BatchNorm own -> normalised(own, values);
      case LayerSpec.Relu _ -> Arrays.stream(values).map(x -> Math.max(0, x)).toArray();
      case LayerSpec.Activation own ->
          Arrays.stream(values).map(x -> own.curve().value(x, own.a(), own.b())).toArray();
      case LayerSpec.MaxPool _, LayerSpec.GlobalAveragePool _ -> values;
      case LayerSpec.Flatten _ ->
          Arrays.stream(values)
              .flatMap(x -> DoubleStream.generate(() -> x).limit(in.positions()))
              .toArray();
      default -> varying(out.channels());
    };
  }

  private static boolean isPadded(Axis axis) {
    return axis.before() > 0 || axis.after() > 0;
  }

  private double[] weighted(LayerSpec.Weighted spec, double[] values, boolean padded) {
    ParameterTensor weight = layout.find(spec.name(), Role.WEIGHT).orElseThrow();
    Optional<ParameterTensor> bias = layout.find(spec.name(), Role.BIAS);
    // With zero padding, a constant other than 0 has a different effect at the borders, so no bias
    // can replace it.
    double[] constants =
        padded ? Arrays.stream(values).map(x -> x == 0 ? 0 : Double.NaN).toArray() : values;
    int rows = weight.shape().getFirst();
    int kernel = weight.size() / rows / constants.length;
    for (int i = 0; i < weight.size(); i++) {
      double constant = constants[i / kernel % constants.length];
      if (constant == 0 || (!Double.isNaN(constant) && bias.isPresent())) {
        int row = i / kernel / constants.length;
        float weighted = (float) (constant * parameters[weight.offset() + i]);
        bias.ifPresent(tensor -> parameters[tensor.offset() + row] += weighted);
        parameters[weight.offset() + i] = 0;
        active.clear(weight.offset() + i);
      }
    }
    // An output whose weights are all pruned has the value of its bias.
    int length = weight.size() / rows;
    return IntStream.range(0, rows)
        .mapToDouble(
            row -> {
              int from = weight.offset() + row * length;
              return active.get(from, from + length).isEmpty()
                  ? bias.map(tensor -> (double) parameters[tensor.offset() + row]).orElse(0.0)
                  : Double.NaN;
            })
        .toArray();
  }

  private double[] normalised(LayerSpec.BatchNorm spec, double[] values) {
    return IntStream.range(0, values.length)
        .mapToDouble(
            c -> {
              double scale =
                  value(spec, Role.WEIGHT, c)
                      / Math.sqrt(value(spec, Role.RUNNING_VARIANCE, c) + spec.epsilon());
              return scale * (values[c] - value(spec, Role.RUNNING_MEAN, c))
                  + value(spec, Role.BIAS, c);
            })
        .toArray();
  }

  private double value(LayerSpec.BatchNorm spec, Role role, int channel) {
    return parameters[layout.find(spec.name(), role).orElseThrow().offset() + channel];
  }
}
