package io.coppice.engine;

import java.util.List;

/** Chains that read the same maps. Subclasses join their results. */
abstract class BranchingLayer extends Layer {

  private final List<LayerChain> branches;

  BranchingLayer(FeatureMaps in, FeatureMaps out, List<LayerChain> branches) {
    super(in, out);
    this.branches = branches;
  }

  final List<LayerChain> branches() {
    return branches;
  }

  /** The result of a branch. */
  final FeatureMaps result(int branch) {
    return branches.get(branch).out();
  }

  /** Computes the output from the results of the branches. */
  abstract void join();

  /**
   * Computes the gradient of a branch's result from the output gradient.
   *
   * @param gradient takes it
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
