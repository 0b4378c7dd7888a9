package io.coppice.engine;

import java.util.List;

/** A residual block: adds the outputs of its two branches. */
final class ResidualLayer extends BranchingLayer {

  ResidualLayer(FeatureMaps in, FeatureMaps out, List<LayerChain> branches) {
    super(in, out, branches);
  }

  @Override
  void join() {
    out.copyFrom(result(0));
    out.add(result(1));
  }

  @Override
  void split(int branch, FeatureMaps gradient) {
    gradient.copyFrom(outGradient());
  }
}
