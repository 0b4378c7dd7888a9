package io.coppice.engine;

import io.coppice.engine.nn.LayerSpec;
import java.util.Arrays;

/** Average pooling with any window size, stride, padding and dilation. */
final class AveragePoolLayer extends Layer {

  private final LayerSpec.AveragePool spec;

  AveragePoolLayer(LayerSpec.AveragePool spec, FeatureMaps in, FeatureMaps out) {
    super(in, out);
    this.spec = spec;
  }

  /** An action on an output pixel (y, x) and one input pixel (row, column) of its window. */
  private interface Visitor {

    /**
     * @param share the input pixel's weight in the mean: 1 divided by the number of pixels
     */
    void visit(int channel, int y, int x, int row, int column, float share);
  }

  private void visit(Visitor visitor) {
    Cores.forEachChannel(
        in,
        c -> {
          for (int y = 0; y < out.shape().height(); y++) {
            for (int x = 0; x < out.shape().width(); x++) {
              visit(visitor, c, y, x);
            }
          }
        });
  }

  private void visit(Visitor visitor, int c, int y, int x) {
    int top = spec.rows().first(y);
    int bottom = spec.rows().end(y, in.shape().height());
    int left = spec.columns().first(x);
    int right = spec.columns().end(x, in.shape().width());
    int rowStep = spec.rows().dilation();
    int columnStep = spec.columns().dilation();
    int pixels =
        spec.countPadding()
            ? spec.rows().size() * spec.columns().size()
            : Math.ceilDiv(bottom - top, rowStep) * Math.ceilDiv(right - left, columnStep);
    for (int row = top; row < bottom; row += rowStep) {
      for (int column = left; column < right; column += columnStep) {
        visitor.visit(c, y, x, row, column, 1f / pixels);
      }
    }
  }

  @Override
  void forward(boolean training) {
    int batch = in.batch();
    Arrays.fill(out.values(), 0f);
    visit(
        (c, y, x, row, column, share) -> {
          int p = in.row(c, row) + column * batch;
          int q = out.row(c, y) + x * batch;
          for (int n = 0; n < batch; n++) {
            out.values()[q + n] += share * in.values()[p + n];
          }
        });
  }

  @Override
  void backward(Collect collect) {
    FeatureMaps to = inGradient();
    FeatureMaps by = outGradient();
    int batch = to.batch();
    Arrays.fill(to.values(), 0f);
    visit(
        (c, y, x, row, column, share) -> {
          int p = to.row(c, row) + column * batch;
          int q = by.row(c, y) + x * batch;
          for (int n = 0; n < batch; n++) {
            to.values()[p + n] += share * by.values()[q + n];
          }
        });
  }
}
