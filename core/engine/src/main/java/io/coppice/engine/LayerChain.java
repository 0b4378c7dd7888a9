package io.coppice.engine;

import java.util.List;
import java.util.stream.Stream;

/** Runs layers one after another. The output of an empty chain is its input, possibly flattened. */
final class LayerChain {

  private final FeatureMaps in;
  private final List<Layer> layers;
  private final FeatureMaps out;
  private FeatureMaps inGradient;
  private FeatureMaps outGradient;

  /** The backward pass ends at this layer, because earlier ones need no gradient. */
  private int firstWithGradient;

  /**
   * @param out what the last layer writes, or the same values flattened
   */
  LayerChain(FeatureMaps in, List<Layer> layers, FeatureMaps out) {
    this.in = in;
    this.layers = List.copyOf(layers);
    this.out = out;
  }

  FeatureMaps in() {
    return in;
  }

  FeatureMaps out() {
    return out;
  }

  /** The output gradient; null if no layer wants it. */
  FeatureMaps outGradient() {
    return outGradient;
  }

  FeatureMaps inGradient() {
    return inGradient;
  }

  /**
   * Prepares for training, by allocating the gradient maps between the layers.
   *
   * @param byInput receives the chain's input gradient. If it is null, the backward pass stops at
   *     the first layer with trainable parameters
   */
  void connect(FeatureMaps byInput) {
    inGradient = byInput;
    FeatureMaps[] maps = gradients();
    FeatureMaps to = byInput;
    boolean needed = byInput != null;
    for (int i = 0; i < layers.size(); i++) {
      Layer layer = layers.get(i);
      FeatureMaps by = maps[i];
      layer.connect(by, needed ? to.shapedAs(layer.in) : null);
      needed = needed || learns(layer);
      if (!needed) {
        firstWithGradient = i + 1;
      }
      to = by;
    }
    // An empty chain passes the gradient on.
    outGradient = to == null ? null : to.shapedAs(out);
  }

  /**
   * Allocates each layer's output gradient. It starts with the last layer, because a convolution's
   * input gradient should have the same row distance as its output gradient.
   */
  private FeatureMaps[] gradients() {
    FeatureMaps[] maps = new FeatureMaps[layers.size()];
    for (int i = maps.length - 1; i >= 0; i--) {
      Layer layer = layers.get(i);
      Form form = layer.gradientForm(Form.of(layer.out));
      if (i + 1 < maps.length && layers.get(i + 1) instanceof ConvolutionLayer) {
        form = form.inStepWith(maps[i + 1]);
      }
      maps[i] = form.create(layer.out.shape(), layer.out.samples());
    }
    return maps;
  }

  private static boolean learns(Layer layer) {
    return within(layer)
        .anyMatch(part -> part instanceof WeightedLayer || part instanceof NormLayer);
  }

  /** All layers, with each block replaced by the layers in its branches, in parameter order. */
  Stream<Layer> leaves() {
    return layers.stream().flatMap(LayerChain::within);
  }

  private static Stream<Layer> within(Layer layer) {
    return layer instanceof BranchingLayer block
        ? block.branches().stream().flatMap(LayerChain::leaves)
        : Stream.of(layer);
  }

  void forward(boolean training) {
    for (Layer layer : layers) {
      layer.forward(training);
    }
  }

  void backward(Collect collect) {
    for (int i = layers.size() - 1; i >= firstWithGradient; i--) {
      layers.get(i).backward(collect);
    }
  }
}
