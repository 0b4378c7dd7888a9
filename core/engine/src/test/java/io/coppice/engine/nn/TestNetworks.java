package io.coppice.engine.nn;

import io.coppice.engine.nn.LayerSpec.BatchNorm;
import io.coppice.engine.nn.LayerSpec.Convolution;
import io.coppice.engine.nn.LayerSpec.DepthwiseConvolution;
import io.coppice.engine.nn.LayerSpec.Flatten;
import io.coppice.engine.nn.LayerSpec.GlobalAveragePool;
import io.coppice.engine.nn.LayerSpec.Linear;
import io.coppice.engine.nn.LayerSpec.Relu;
import java.util.ArrayList;
import java.util.List;

/** The built-in networks and {@code dscnn}, whose layers otherwise come only from ONNX files. */
public final class TestNetworks {

  private TestNetworks() {}

  public static Architecture of(String name, int channels, int height, int width, int classes) {
    if (!name.equals("dscnn")) {
      return new Architecture(name, channels, height, width, classes);
    }
    return new Architecture(
        name, new LayerStack(new Shape(channels, height, width), dscnn(classes)), null);
  }

  /**
   * A depthwise separable network for small images: the small DS-CNN of Zhang et al., "Hello Edge:
   * Keyword Spotting on Microcontrollers", 2017, with 64 channels, the stride in the first
   * convolution, and four blocks.
   */
  private static List<LayerSpec> dscnn(int classes) {
    int channels = 64;
    List<LayerSpec> layers = new ArrayList<>();
    layers.add(new Convolution("conv1", channels, 3, 2, 1, false, true, KaimingUniform.DEFAULT));
    layers.add(new BatchNorm("bn1"));
    layers.add(new Relu());
    for (int block = 1; block <= 4; block++) {
      String prefix = "block" + block + ".";
      layers.add(
          new DepthwiseConvolution(
              prefix + "depthwise",
              new Axis(3, 1, 1),
              new Axis(3, 1, 1),
              false,
              KaimingUniform.DEFAULT));
      layers.add(new BatchNorm(prefix + "bn1"));
      layers.add(new Relu());
      layers.add(
          new Convolution(
              prefix + "pointwise", channels, 1, 1, 0, false, true, KaimingUniform.DEFAULT));
      layers.add(new BatchNorm(prefix + "bn2"));
      layers.add(new Relu());
    }
    layers.add(new GlobalAveragePool());
    layers.add(new Flatten());
    layers.add(new Linear("fc", classes, KaimingUniform.DEFAULT));
    return layers;
  }
}
