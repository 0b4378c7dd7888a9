package io.coppice.learning.solve;

import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.engine.KernelPolicy;
import io.coppice.engine.Network;
import io.coppice.engine.nn.LayerStack;

/**
 * Runs images through a network one by one, and exposes the inputs of its layers. Not thread-safe.
 */
final class ForwardPass {

  private final Network network;
  private final int width;
  private final float[] image;
  private final float[] logits;

  ForwardPass(LayerStack stack, Weights model) {
    network = Network.forInference(stack, 1, KernelPolicy.of(stack));
    network.load(model);
    width = stack.input().width();
    image = new float[stack.input().size()];
    logits = new float[network.outputs()];
  }

  void run(Dataset images, int index) {
    images.copySample(index, image, 0);
    network.infer(image, logits);
  }

  /** Runs the last image again, with left and right exchanged. */
  void runMirrored() {
    float[] original = image.clone();
    for (int row = 0; row < image.length; row += width) {
      for (int x = 0; x < width; x++) {
        image[row + x] = original[row + width - 1 - x];
      }
    }
    network.infer(image, logits);
  }

  /** A layer's input for the last image, as {@code [channel, row, column]}. */
  float[] input(String layer) {
    return network.input(layer);
  }

  /** The input of the last average pooling, for the last image. */
  float[] beforePooling() {
    return network.beforePooling();
  }
}
