package io.coppice.engine;

/** Converts maps between two layers, if the first cannot write what the second reads. */
final class CopyLayer extends Layer {

  CopyLayer(FeatureMaps in, FeatureMaps out) {
    super(in, out);
  }

  @Override
  void forward(boolean training) {
    out.copyFrom(in);
  }

  @Override
  void backward(Collect collect) {
    inGradient().copyFrom(outGradient());
  }
}
