package io.coppice.engine;

import io.coppice.engine.kernels.SparseMatrix;
import io.coppice.engine.nn.LayerSpec;

/** A linear layer. It is always dense if a sparse matrix cannot have that many columns. */
final class LinearLayer extends WeightedLayer {

  private static final int LARGE_WEIGHTS = 1 << 16;

  /** Null in a network that only infers. */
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
    return in.shape().channels() <= SparseMatrix.MAX_COLUMNS
        && policy.isSparse(density, crossoverShare());
  }

  /**
   * Dense training skips the gradients that are zero, so in a large layer it wins sooner. Without
   * an input gradient, it saves more than sparse training does.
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
