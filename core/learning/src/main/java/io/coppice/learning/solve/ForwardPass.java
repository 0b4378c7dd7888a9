package io.coppice.learning.solve;

import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.engine.KernelPolicy;
import io.coppice.engine.Network;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;

/**
 * Runs images through a network, and exposes the values of its layers for one image at a time. It
 * is quickest if the images are visited in their order. Not thread-safe.
 */
final class ForwardPass {

  /**
   * The rows of one image's last maps are too short for the processor's vectors. Four images make a
   * ResNet about three times as quick, but a depthwise network no quicker.
   */
  private static final int BATCH = 4;

  /** One of the values that the network has computed. */
  private record Tap(String kind, String layer) {}

  private final Network network;
  private final Dataset images;
  private final int width;
  private final float[] inputs;
  private final float[] outputs;
  private final Map<Tap, float[]> ofBatch = new HashMap<>();
  private int first = -1;
  private boolean isMirrored;
  private int current;

  ForwardPass(LayerStack stack, Weights model, Dataset images) {
    boolean isDepthwise =
        stack.parameterised().stream()
            .anyMatch(placed -> placed.layer() instanceof LayerSpec.DepthwiseConvolution);
    network = Network.forInference(stack, isDepthwise ? 1 : BATCH, KernelPolicy.DEFAULT);
    network.load(model);
    this.images = images;
    width = stack.input().width();
    inputs = new float[network.batch() * stack.input().size()];
    outputs = new float[network.batch() * network.outputs()];
  }

  /** Makes an image the current one. */
  void run(int image) {
    run(image, false);
  }

  /** Like {@link #run(int)}; left and right may be exchanged. */
  void run(int image, boolean mirrored) {
    current = image % network.batch();
    if (first == image - current && isMirrored == mirrored) {
      return;
    }
    first = image - current;
    isMirrored = mirrored;
    for (int i = 0; i < network.batch(); i++) {
      int sample = Math.min(first + i, images.size() - 1);
      images.copySample(sample, inputs, i * (inputs.length / network.batch()));
    }
    if (mirrored) {
      float[] original = inputs.clone();
      for (int row = 0; row < inputs.length; row += width) {
        for (int x = 0; x < width; x++) {
          inputs[row + x] = original[row + width - 1 - x];
        }
      }
    }
    network.infer(inputs, outputs);
    ofBatch.clear();
  }

  /** A layer's input for the current image, as {@code [channel, row, column]}. */
  float[] input(String layer) {
    return tap(new Tap("input", layer), () -> network.input(layer));
  }

  /** Like {@link #input}, for a layer's output. */
  float[] output(String layer) {
    return tap(new Tap("output", layer), () -> network.output(layer));
  }

  /** Like {@link #input}, for the network's output. */
  float[] output() {
    return ofCurrent(outputs);
  }

  /** Like {@link #input}, for the last average pooling. */
  float[] beforePooling() {
    return tap(new Tap("pooling", ""), network::beforePooling);
  }

  private float[] tap(Tap tap, Supplier<float[]> batch) {
    return ofCurrent(ofBatch.computeIfAbsent(tap, _ -> batch.get()));
  }

  private float[] ofCurrent(float[] batch) {
    int size = batch.length / network.batch();
    return Arrays.copyOfRange(batch, current * size, (current + 1) * size);
  }
}
