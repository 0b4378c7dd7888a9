package io.coppice.engine;

import io.coppice.engine.nn.LayerSpec;

/**
 * A convolution. Depthwise ones are always sparse: as dense ones they would mostly multiply by
 * zero.
 */
final class ConvolutionLayer extends WeightedLayer {

  private final Window window;

  ConvolutionLayer(
      ChainBuilder builder,
      LayerSpec.Weighted spec,
      FeatureMaps in,
      FeatureMaps out,
      Window window) {
    super(builder, spec, in, out);
    this.window = window;
  }

  @Override
  Form gradientForm(Form following) {
    return Form.padded(window.gradientMargin());
  }

  @Override
  boolean isSparse(boolean preferred) {
    return window.depthwise() || preferred;
  }

  @Override
  WeightComputation newComputation(boolean sparse) {
    return new Convolution(this, window, sparse);
  }
}
