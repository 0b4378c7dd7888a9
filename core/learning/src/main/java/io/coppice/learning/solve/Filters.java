package io.coppice.learning.solve;

import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor.Role;
import io.coppice.engine.nn.LayerSpec;
import java.util.Optional;

/**
 * Reads and changes a convolution's filters in a model's parameters. A filter is the weights of one
 * output, with its bias appended.
 *
 * @param norm the batch normalisation that directly follows the convolution
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record Filters(
    ParameterLayout layout,
    LayerSpec.Convolution layer,
    Optional<LayerSpec.BatchNorm> norm,
    float[] parameters) {

  /** Whether {@link #add} can change a bias. */
  boolean hasBias() {
    return layer.bias() || norm.isPresent();
  }

  /** The filter whose output is always 1. */
  double[] constant() {
    double[] filter = new double[inputs() + 1];
    filter[inputs()] = 1;
    return filter;
  }

  /** The filter of an output, without the normalisation. */
  double[] read(int output) {
    int inputs = inputs();
    int from = offset(layer, Role.WEIGHT) + output * inputs;
    double[] filter = new double[inputs + 1];
    for (int i = 0; i < inputs; i++) {
      filter[i] = parameters[from + i];
    }
    filter[inputs] = layer.bias() ? parameters[offset(layer, Role.BIAS) + output] : 0;
    return filter;
  }

  /**
   * Adds a filter's result to a normalised output. The normalisation may scale by 0, so it is
   * folded into the weights, and afterwards only adds the bias.
   */
  void add(int output, double[] change) {
    int inputs = inputs();
    double[] filter = change.clone();
    double scale = 1;
    if (norm.orElse(null) instanceof LayerSpec.BatchNorm own) {
      int factor = offset(own, Role.WEIGHT) + output;
      int mean = offset(own, Role.RUNNING_MEAN) + output;
      int variance = offset(own, Role.RUNNING_VARIANCE) + output;
      scale = parameters[factor] / Math.sqrt(parameters[variance] + own.epsilon());
      filter[inputs] += parameters[offset(own, Role.BIAS) + output] - scale * parameters[mean];
      parameters[factor] = (float) Math.sqrt(1 + own.epsilon());
      parameters[mean] = 0;
      parameters[variance] = 1;
    }
    Gram.addScaled(filter, scale, read(output));
    int from = offset(layer, Role.WEIGHT) + output * inputs;
    for (int i = 0; i < inputs; i++) {
      parameters[from + i] = (float) filter[i];
    }
    if (layer.bias()) {
      parameters[offset(layer, Role.BIAS) + output] = norm.isPresent() ? 0 : (float) filter[inputs];
    }
    norm.ifPresent(own -> parameters[offset(own, Role.BIAS) + output] = (float) filter[inputs]);
  }

  private int inputs() {
    return layout.find(layer.name(), Role.WEIGHT).orElseThrow().size() / layer.outputs();
  }

  private int offset(LayerSpec.Parameterised of, Role role) {
    return layout.find(of.name(), role).orElseThrow().offset();
  }
}
