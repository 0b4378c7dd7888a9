package io.coppice.engine;

import java.util.List;

/** Concatenates the outputs of all branches along the channel axis. */
final class ConcatenationLayer extends BranchingLayer {

  /** For every branch, its first channel in the output. */
  private final int[] firstChannels;

  ConcatenationLayer(FeatureMaps in, FeatureMaps out, List<LayerChain> branches) {
    super(in, out, branches);
    this.firstChannels = new int[branches.size()];
    for (int i = 1; i < firstChannels.length; i++) {
      firstChannels[i] = firstChannels[i - 1] + result(i - 1).shape().channels();
    }
  }

  @Override
  void join() {
    for (int i = 0; i < firstChannels.length; i++) {
      out.copyChannels(result(i), 0, firstChannels[i], result(i).shape().channels());
    }
  }

  @Override
  void split(int branch, FeatureMaps gradient) {
    gradient.copyChannels(
        outGradient(), firstChannels[branch], 0, result(branch).shape().channels());
  }
}
