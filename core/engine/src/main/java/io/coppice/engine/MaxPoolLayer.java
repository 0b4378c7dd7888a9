package io.coppice.engine;

import io.coppice.engine.nn.LayerSpec;

/** Max-pooling with any window size and stride. Windows may overlap and reach into the padding. */
final class MaxPoolLayer extends Layer {

  private final LayerSpec.MaxPool spec;

  /** Index of each output's maximum in the input, set by the forward pass. */
  private final int[] winners;

  MaxPoolLayer(LayerSpec.MaxPool spec, FeatureMaps in, FeatureMaps out) {
    super(in, out);
    this.spec = spec;
    this.winners = new int[Math.multiplyExact(out.shape().size(), out.batch())];
  }

  @Override
  void forward(boolean training) {
    int batch = out.batch();

    Cores.forEachChannel(
        in,
        c -> {
          int next = c * out.shape().positions() * batch;
          for (int y = 0; y < out.shape().height(); y++) {
            for (int x = 0; x < out.shape().width(); x++, next += batch) {
              pool(c, y, x, next);
              int q = out.row(c, y) + x * batch;
              for (int n = 0; n < batch; n++) {
                out.values()[q + n] = in.values()[winners[next + n]];
              }
            }
          }
        });
  }

  /** Records where a window's maximum is, for every sample. In a tie, the first pixel wins. */
  private void pool(int c, int y, int x, int next) {
    int batch = in.batch();
    float[] values = in.values();
    int top = spec.rows().first(y);
    int bottom = spec.rows().end(y, in.shape().height());
    int left = spec.columns().first(x);
    int right = spec.columns().end(x, in.shape().width());
    for (int n = 0; n < batch; n++) {
      winners[next + n] = in.row(c, top) + left * batch + n;
    }
    for (int row = top; row < bottom; row += spec.rows().dilation()) {
      for (int column = left; column < right; column += spec.columns().dilation()) {
        int p = in.row(c, row) + column * batch;
        for (int n = 0; n < batch; n++) {
          if (values[p + n] > values[winners[next + n]]) {
            winners[next + n] = p + n;
          }
        }
      }
    }
  }

  @Override
  void backward(Collect collect) {
    FeatureMaps to = inGradient();
    FeatureMaps by = outGradient();

    int batch = by.batch();

    Cores.forEachChannel(
        in,
        c -> {
          int next = c * out.shape().positions() * batch;
          to.fill(c, 0);
          // The input and its gradient may have different margins, so the maximum's index in the
          // input is converted to a row and an offset first.
          for (int y = 0; y < by.shape().height(); y++) {
            for (int x = 0; x < by.shape().width(); x++) {
              int g = by.row(c, y) + x * batch;
              for (int n = 0; n < batch; n++) {
                int distance = winners[next++] - in.row(c, 0);
                int row = distance / in.rowPitch();
                to.values()[to.row(c, row) + distance % in.rowPitch()] += by.values()[g + n];
              }
            }
          }
        });
  }
}
