package io.coppice.engine.nn;

import io.coppice.common.model.ParameterTensor;
import io.coppice.common.random.SplitMix64;
import java.util.List;
import java.util.Map;
import java.util.function.DoubleSupplier;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * The parameters that a run starts from. Every tensor has its own random stream, and only IEEE
 * arithmetic is used, so a seed gives the same bits on every machine.
 */
public final class InitialParameters {

  private InitialParameters() {}

  /**
   * Draws all parameters. Weights follow their layer's {@link Initialisation}, biases are in
   * (-1/sqrt(fan in), 1/sqrt(fan in)). A batch normalisation starts as the identity.
   *
   * @return one value per parameter, in layout order
   */
  public static float[] of(Architecture architecture, long seed) {
    LayerStack stack = architecture.stack();
    Map<String, LayerStack.Placed> layers =
        stack.parameterised().stream()
            .collect(Collectors.toMap(placed -> placed.layer().name(), Function.identity()));
    List<ParameterTensor> tensors = stack.layout().tensors();
    float[] parameters = new float[stack.layout().size()];
    for (int t = 0; t < tensors.size(); t++) {
      ParameterTensor tensor = tensors.get(t);
      LayerStack.Placed placed = layers.get(tensor.layer());
      SplitMix64 stream = new SplitMix64(SplitMix64.seed(seed, t));
      DoubleSupplier values = placed.layer().initialValues(tensor.role(), placed.input(), stream);
      for (int i = tensor.offset(); i < tensor.end(); i++) {
        parameters[i] = (float) values.getAsDouble();
      }
    }
    return parameters;
  }
}
