package io.coppice.learning.solve;

import io.coppice.common.model.Weights;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Axis;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Initialisation;
import io.coppice.engine.nn.KaimingNormal;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Loss;
import io.coppice.engine.nn.Shape;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.TrainedModel;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;

/** Noisy images of stripes, and a small network with random features that tell them apart. */
public final class Gratings {

  public static final int SIDE = 12;

  private Gratings() {}

  /** The inputs of {@code mix}, {@code features} and {@code head} can be cut. */
  public static Architecture network(int classes) {
    Initialisation random = new KaimingNormal(Initialisation.Fan.IN);
    LayerSpec relu = new LayerSpec.Relu();
    List<LayerSpec> layers =
        List.of(
            new LayerSpec.Convolution("first", 64, 3, 0, random),
            relu,
            new LayerSpec.Convolution("mix", 64, 1, 0, random),
            relu,
            new LayerSpec.DepthwiseConvolution(
                "spread", new Axis(3, 2, 1), new Axis(3, 2, 1), true, random),
            relu,
            new LayerSpec.Convolution("features", 160, 1, 0, random),
            relu,
            new LayerSpec.GlobalAveragePool(),
            new LayerSpec.Flatten(),
            new LayerSpec.Linear("head", classes, random));
    return new Architecture("stripes", new LayerStack(new Shape(1, SIDE, SIDE), layers), null);
  }

  /** Writes the network as ONNX, with random weights. */
  public static Path write(int classes, Path file) throws IOException {
    Architecture network = network(classes);
    OnnxFile.write(
        new TrainedModel(
            "gratings",
            0,
            0,
            network,
            Loss.SOFTMAX_CROSS_ENTROPY,
            DataSpec.numbered(classes),
            Weights.full(network.layout(), InitialParameters.of(network, 1)),
            "",
            List.of()),
        "test",
        file);
    return file;
  }

  /**
   * Classes take turns: across, rising, falling, upright. Falling is the mirror image of rising.
   */
  public static Dataset images(int count, int classes, long seed) {
    int[][] directions = {{0, 1}, {1, 1}, {1, -1}, {1, 0}};
    Random random = new Random(seed);
    int[] labels = IntStream.range(0, count).map(i -> i % classes).toArray();
    float[][] images = new float[count][SIDE * SIDE];
    for (int i = 0; i < count; i++) {
      double phase = 2 * Math.PI * random.nextDouble();
      int[] direction = directions[labels[i]];
      for (int p = 0; p < SIDE * SIDE; p++) {
        int along = direction[0] * (p % SIDE) + direction[1] * (p / SIDE);
        images[i][p] =
            (float)
                Math.clamp(
                    StrictMath.sin(phase + 1.3 * along) + 0.5 * random.nextGaussian(), -1, 1);
      }
    }
    return Dataset.ofFloats(new Dataset.Shape(1, SIDE, SIDE, classes), images, labels);
  }
}
