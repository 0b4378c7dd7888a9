package io.coppice.engine;

/**
 * Copies feature maps into another memory layout, where one layer cannot write the layout that the
 * next one reads.
 */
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
