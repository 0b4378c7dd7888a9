package io.coppice.engine;

import java.util.List;

/**
 * A block of parallel branches that all read the same input, such as a residual block. Subclasses
 * combine the branches' outputs.
 */
abstract class BranchingLayer extends Layer {

  private final List<LayerChain> branches;

  BranchingLayer(FeatureMaps in, FeatureMaps out, List<LayerChain> branches) {
    super(in, out);
    this.branches = branches;
  }

  final List<LayerChain> branches() {
    return branches;
  }

  final FeatureMaps result(int branch) {
    return branches.get(branch).out();
  }

  /** Computes the output from the results of the branches. */
  abstract void join();

  /**
   * Computes the gradient of one branch's output from the block's output gradient.
   *
   * @param gradient receives the result
   */
  abstract void split(int branch, FeatureMaps gradient);

  @Override
  final void connect(FeatureMaps byOutput, FeatureMaps byInput) {
    super.connect(byOutput, byInput);
    branches.forEach(branch -> branch.connect(byInput == null ? null : newInputGradient()));
  }

  private FeatureMaps newInputGradient() {
    return Form.of(in).create(in.shape(), in.samples());
  }

  @Override
  final void forward(boolean training) {
    branches.forEach(branch -> branch.forward(training));
    join();
  }

  @Override
  final void backward(Collect collect) {
    for (int i = 0; i < branches.size(); i++) {
      FeatureMaps gradient = branches.get(i).outGradient();
      if (gradient != null) {
        split(i, gradient);
        branches.get(i).backward(collect);
      }
    }
    if (inGradient() != null) {
      inGradient().copyFrom(branches.getFirst().inGradient());
      branches.stream().skip(1).forEach(branch -> inGradient().add(branch.inGradient()));
    }
  }
}
