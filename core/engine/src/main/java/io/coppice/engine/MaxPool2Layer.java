package io.coppice.engine;

import io.coppice.engine.kernels.Kernels;
import java.util.function.Supplier;

/**
 * Max-pooling over 2 x 2 pixels, optionally fused with the ReLU before it. Applying the ReLU after
 * pooling gives the same result, with a quarter of the values.
 */
final class MaxPool2Layer extends Layer {

  private final Supplier<Kernels> kernels;
  private final boolean rectified;

  MaxPool2Layer(Supplier<Kernels> kernels, FeatureMaps in, FeatureMaps out, boolean rectified) {
    super(in, out);
    this.kernels = kernels;
    this.rectified = rectified;
  }

  @Override
  void forward(boolean training) {
    Kernels now = kernels.get();
    Cores.forEachChannel(
        in,
        c -> {
          for (int y = 0; y < out.shape().height(); y++) {
            now.maxPool2(
                in.values(),
                in.row(c, 2 * y),
                in.row(c, 2 * y + 1),
                out.values(),
                out.row(c, y),
                out.shape().width(),
                out.batch(),
                rectified);
          }
        });
  }

  /**
   * If height or width is odd, the last row or column is not pooled, so its gradient stays zero.
   */
  @Override
  void backward(Collect collect) {
    Kernels now = kernels.get();
    FeatureMaps to = inGradient();
    FeatureMaps by = outGradient();
    Cores.forEachChannel(
        in,
        c -> {
          for (int y = 0; y < out.shape().height(); y++) {
            now.maxPool2Gradient(
                in.values(),
                in.row(c, 2 * y),
                in.row(c, 2 * y + 1),
                out.values(),
                out.row(c, y),
                by.values(),
                by.row(c, y),
                to.values(),
                to.row(c, 2 * y),
                to.row(c, 2 * y + 1),
                out.shape().width(),
                out.batch(),
                rectified);
          }
        });
  }
}
