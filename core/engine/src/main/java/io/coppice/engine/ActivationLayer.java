package io.coppice.engine;

import io.coppice.engine.nn.LayerSpec;

/** Applies an activation function to each value of its input. */
final class ActivationLayer extends Layer {

  private final LayerSpec.Activation spec;

  ActivationLayer(LayerSpec.Activation spec, FeatureMaps in, FeatureMaps out) {
    super(in, out);
    this.spec = spec;
  }

  @Override
  void forward(boolean training) {
    Cores.forEachChannel(
        in,
        c -> {
          for (int y = 0; y < in.shape().height(); y++) {
            int p = in.row(c, y);
            int q = out.row(c, y);
            for (int i = 0; i < in.runLength(); i++) {
              double x = in.values()[p + i];
              out.values()[q + i] = (float) spec.curve().value(x, spec.a(), spec.b());
            }
          }
        });
  }

  @Override
  void backward(Collect collect) {
    FeatureMaps to = inGradient();
    FeatureMaps by = outGradient();
    Cores.forEachChannel(
        in,
        c -> {
          for (int y = 0; y < in.shape().height(); y++) {
            int p = in.row(c, y);
            int g = by.row(c, y);
            int q = to.row(c, y);
            for (int i = 0; i < in.runLength(); i++) {
              float gradient = by.values()[g + i];
              // After a ReLU or max-pooling most gradients are zero, so skip the expensive
              // derivative.
              to.values()[q + i] =
                  gradient == 0
                      ? 0
                      : (float)
                          (gradient * spec.curve().slope(in.values()[p + i], spec.a(), spec.b()));
            }
          }
        });
  }
}
