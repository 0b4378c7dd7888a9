package io.coppice.learning.engine;

import io.coppice.learning.kernels.Kernels;
import io.coppice.learning.model.ParameterTensor;
import java.util.function.Supplier;

/**
 * A convolution. Depthwise ones are always sparse: as dense ones they would mostly multiply by
 * zero.
 */
final class ConvolutionLayer extends WeightedLayer {

  private final Window window;
  private final KernelPolicy policy;

  ConvolutionLayer(
      Supplier<Kernels> kernels,
      FeatureMaps in,
      FeatureMaps out,
      ParameterTensor weight,
      ParameterTensor bias,
      Window window,
      KernelPolicy policy) {
    super(kernels, in, out, weight, bias);
    this.window = window;
    this.policy = policy;
  }

  @Override
  Form gradientForm(Form following) {
    return Form.padded(window.gradientMargin());
  }

  @Override
  WeightComputation choose(WeightComputation used, double density) {
    boolean sparse = window.depthwise() || policy.isSparse(density);
    if (used != null && used.isSparse() == sparse) {
      return used;
    }
    return new Convolution(kernels(), this, window, sparse);
  }
}
