package io.coppice.engine;

import io.coppice.engine.nn.LayerSpec;
import java.util.Arrays;

/**
 * Copies values to other positions, as in a reshape, transposition or padding. Outputs without a
 * source stay zero.
 */
final class RearrangementLayer extends Layer {

  /** For every output value the index of its input value, -1 for none. Both in row-major order. */
  private final int[] sources;

  RearrangementLayer(LayerSpec.Rearrangement spec, FeatureMaps in, FeatureMaps out) {
    super(in, out);
    this.sources = new int[out.shape().size()];
    Arrays.setAll(sources, i -> spec.source(in.shape(), i));
  }

  @Override
  void forward(boolean training) {
    for (int i = 0; i < sources.length; i++) {
      if (sources[i] >= 0) {
        move(in, sources[i], out, i);
      }
    }
  }

  @Override
  void backward(Collect collect) {
    inGradient().clear();
    for (int i = 0; i < sources.length; i++) {
      if (sources[i] >= 0) {
        move(outGradient(), i, inGradient(), sources[i]);
      }
    }
  }

  private static void move(FeatureMaps from, int source, FeatureMaps to, int target) {
    System.arraycopy(
        from.values(), from.place(source), to.values(), to.place(target), from.batch());
  }
}
