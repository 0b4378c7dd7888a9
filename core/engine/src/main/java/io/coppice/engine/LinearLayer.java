package io.coppice.engine;

import io.coppice.engine.nn.LayerSpec;

/** A fully connected layer. */
final class LinearLayer extends WeightedLayer {

  private static final int LARGE_WEIGHTS = 1 << 16;

  /** Sums the gradients of all weights, pruned or not. Null in a network for inference only. */
  private final LinearGradients allGradients;

  LinearLayer(ChainBuilder builder, LayerSpec.Linear spec, FeatureMaps in, FeatureMaps out) {
    super(builder, spec, in, out, Window.pointwise(in.shape().channels(), out.shape().channels()));
    this.allGradients = builder.training() ? new LinearGradients(this) : null;
  }

  @Override
  Form gradientForm(Form following) {
    return Form.TIGHT;
  }

  @Override
  boolean isSparse(KernelPolicy policy, double density) {
    return policy.isSparse(density, crossoverShare());
  }

  /**
   * The factor on the density up to which the sparse kernels are faster. It is below 1 when a large
   * layer trains, because the dense kernels skip zero gradients. It is lower still if no input
   * gradient is needed, because that saves the dense kernels more time than the sparse ones.
   */
  private double crossoverShare() {
    if (!isTraining() || window.weights() < LARGE_WEIGHTS) {
      return 1;
    }
    return inGradient() == null ? 0.35 : 0.6;
  }

  /** With a smaller batch, copying the weights takes longer than ND4J saves. */
  @Override
  boolean isWide() {
    return shorterSide() >= 48 && uses() >= 48;
  }

  @Override
  WeightComputation newComputation(boolean sparse) {
    return sparse ? new SparseLinear(this, allGradients) : new DenseLinear(this, allGradients);
  }
}
