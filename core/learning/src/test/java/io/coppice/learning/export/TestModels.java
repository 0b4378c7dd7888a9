package io.coppice.learning.export;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.data.DataSpec;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.SplittableRandom;

/** Untrained models in which every parameter affects the logits. */
final class TestModels {

  private TestModels() {}

  static TrainedModel of(Architecture architecture, long seed) {
    return of(architecture, mask(architecture.layout(), seed), seed);
  }

  static TrainedModel of(Architecture architecture, Mask mask, long seed) {
    return new TrainedModel(
        "digits",
        6,
        2,
        architecture,
        Loss.SOFTMAX_CROSS_ENTROPY,
        DataSpec.numbered(architecture.classes()),
        weights(mask, seed),
        "",
        List.of());
  }

  static TrainedModel weighted(TrainedModel m, Loss loss, List<Double> offsets) {
    return new TrainedModel(
        "run", 1, 1, m.architecture(), loss, m.data(), m.weights(), "", offsets);
  }

  /** Keeps a different share of the weights in each layer, from a tenth to nine tenths. */
  static Mask mask(ParameterLayout layout, long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    List<BitSet> layers = new ArrayList<>();
    for (ParameterTensor weight : layout.prunable()) {
      double density = 0.1 + 0.8 * random.nextDouble();
      BitSet bits = new BitSet();
      for (int i = 0; i < weight.size(); i++) {
        bits.set(i, random.nextDouble() < density);
      }
      layers.add(bits);
    }
    return Mask.of(layout, layers);
  }

  /**
   * Active weights have the size that keeps the values of all layers near 1 (He et al., 2015), so
   * later biases cannot hide a layer. Batch normalisations have different statistics and scales in
   * every channel.
   */
  static Weights weights(Mask mask, long seed) {
    ParameterLayout layout = mask.layout();
    SplittableRandom random = new SplittableRandom(seed + 1);
    float[] parameters = new float[layout.size()];
    int layer = 0;
    for (ParameterTensor tensor : layout.tensors()) {
      boolean normalisation = tensor.shape().size() == 1;
      double density = tensor.prunable() ? mask.density(layer++) : 1;
      double deviation = Math.sqrt(2 / (density * tensor.size() / tensor.shape().getFirst()));
      for (int i = tensor.offset(); i < tensor.end(); i++) {
        parameters[i] =
            (float)
                switch (tensor.role()) {
                  case WEIGHT ->
                      normalisation ? 0.5 + random.nextDouble() : deviation * random.nextGaussian();
                  case BIAS, RUNNING_MEAN -> 0.3 * random.nextGaussian();
                  case RUNNING_VARIANCE -> 0.3 + 2 * random.nextDouble();
                };
      }
    }
    return Weights.ofDense(mask, parameters);
  }
}
