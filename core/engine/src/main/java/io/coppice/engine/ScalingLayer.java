package io.coppice.engine;

import io.coppice.engine.nn.LayerSpec;

/** Multiplies each channel by a constant factor, and adds a constant shift. */
final class ScalingLayer extends Layer {

  private final LayerSpec.Scaling spec;

  ScalingLayer(LayerSpec.Scaling spec, FeatureMaps in, FeatureMaps out) {
    super(in, out);
    this.spec = spec;
  }

  @Override
  void forward(boolean training) {
    scale(in, out, 1);
  }

  @Override
  void backward(Collect collect) {
    scale(outGradient(), inGradient(), 0);
  }

  private void scale(FeatureMaps from, FeatureMaps to, int shifts) {
    for (int c = 0; c < from.shape().channels(); c++) {
      float factor = spec.factors().get(c);
      float shift = shifts * spec.shifts().get(c);
      for (int y = 0; y < from.shape().height(); y++) {
        int p = from.row(c, y);
        int q = to.row(c, y);
        for (int i = 0; i < from.runLength(); i++) {
          to.values()[q + i] = factor * from.values()[p + i] + shift;
        }
      }
    }
  }
}
