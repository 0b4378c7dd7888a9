package io.coppice.engine;

import io.coppice.engine.nn.LayerSpec;

/**
 * A convolution layer. Grouped convolutions always use the sparse kernels, because the dense ones
 * would mostly multiply by zero.
 */
final class ConvolutionLayer extends WeightedLayer {

  /** The expected share of the output gradients that are not zero. */
  private final double gradientDensity;

  ConvolutionLayer(
      ChainBuilder builder,
      LayerSpec.Weighted spec,
      FeatureMaps in,
      FeatureMaps out,
      Window window,
      double gradientDensity) {
    super(builder, spec, in, out, window);
    this.gradientDensity = gradientDensity;
  }

  @Override
  Form gradientForm(Form following) {
    return Form.padded(window.gradientMargin());
  }

  @Override
  boolean isSparse(KernelPolicy policy, double density) {
    return window.isGrouped() || policy.isSparse(density);
  }

  /**
   * ND4J is not worth it where most output gradients are zero, as before a ReLU and max-pooling. It
   * must multiply those zeros, while our patch method skips them.
   */
  @Override
  boolean isWide() {
    boolean prefersPatches = isTraining() && gradientDensity < 0.25 && window.outputs() < 128;
    return shorterSide() >= 32 && uses() >= 8 && !prefersPatches;
  }

  @Override
  WeightComputation newComputation(boolean sparse) {
    return new Convolution(this, window, sparse, gradientDensity);
  }
}
