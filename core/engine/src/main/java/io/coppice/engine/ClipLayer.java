package io.coppice.engine;

import io.coppice.engine.kernels.Kernels;
import java.util.function.Supplier;

/** Keeps every value between two bounds: ReLU, ReLU6 and the like. */
final class ClipLayer extends Layer {
  private final Supplier<Kernels> kernels;
  private final float low;
  private final float high;

  ClipLayer(Supplier<Kernels> kernels, FeatureMaps in, FeatureMaps out, float low, float high) {
    super(in, out);
    this.kernels = kernels;
    this.low = low;
    this.high = high;
  }

  @Override
  void forward(boolean training) {
    Kernels now = kernels.get();
    if (in.isTight() && out.isTight()) {
      now.clip(in.rows(0), out.rows(0), 1, in.size(), low, high);
      return;
    }
    // In tight maps, a channel's last vector would overwrite what another thread has computed.
    long work = out.isRounded() ? (long) Cores.WORK_PER_VALUE * in.size() : 0;
    Cores.forEach(
        in.shape().channels(),
        work,
        c -> now.clip(in.rows(c), out.rows(c), in.shape().height(), in.runLength(), low, high));
  }

  @Override
  void backward(Collect collect) {
    Kernels now = kernels.get();
    FeatureMaps to = inGradient();
    FeatureMaps by = outGradient();
    if (to.isTight() && out.isTight() && by.isTight()) {
      now.clipGradient(out.values(), 0, by.values(), 0, to.values(), 0, out.size(), low, high);
      return;
    }
    Cores.forEachChannel(
        out,
        c -> {
          for (int y = 0; y < out.shape().height(); y++) {
            now.clipGradient(
                out.values(),
                out.row(c, y),
                by.values(),
                by.row(c, y),
                to.values(),
                to.row(c, y),
                out.runLength(),
                low,
                high);
          }
        });
  }
}
