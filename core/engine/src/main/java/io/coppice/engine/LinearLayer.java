package io.coppice.engine;

import io.coppice.engine.kernels.SparseMatrix;
import io.coppice.engine.nn.LayerSpec;

/** A linear layer. It is always dense if a sparse matrix cannot have that many columns. */
final class LinearLayer extends WeightedLayer {

  /** Null in a network that only infers. */
  private final LinearGradients allGradients;

  LinearLayer(ChainBuilder builder, LayerSpec.Linear spec, FeatureMaps in, FeatureMaps out) {
    super(builder, spec, in, out);
    this.allGradients = builder.training() ? new LinearGradients(this) : null;
  }

  @Override
  Form gradientForm(Form following) {
    return Form.TIGHT;
  }

  @Override
  boolean isSparse(boolean preferred) {
    return in.shape().channels() <= SparseMatrix.MAX_COLUMNS && preferred;
  }

  @Override
  WeightComputation newComputation(boolean sparse) {
    return sparse ? new SparseLinear(this, allGradients) : new DenseLinear(this, allGradients);
  }
}
