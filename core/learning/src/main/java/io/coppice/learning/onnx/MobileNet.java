package io.coppice.learning.onnx;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.data.image.Images;
import io.coppice.engine.nn.Shape;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.TensorProto.DataType;
import io.coppice.learning.onnx.proto.ValueInfoProto;
import java.net.URI;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * The first layers of MobileNetV1 (Howard et al., 2017, arXiv:1704.04861), with Google's weights
 * from ImageNet. Each variant takes RGB images with values from 0 to 1.
 */
/*
 * The SHORT variants end after the depthwise layer of block 7, which adds a layer of features for
 * almost no weights.
 */
public enum MobileNet {
  /** Width 0.5, up to block 11 of 13. It gives 256 features. */
  LONG(0.5, 160, 23, "3cc6d2ca460abd2e0f699a6d0d2550c6b61c6e3b0e27a3616e384ea74cb86f43"),
  SHORT_025(0.25, 128, 14, "cb273c23ee76374b05b9583177e28aa19744858a7679c56a250e83d0333da785"),
  SHORT_050(0.5, 160, 14, LONG.sha256),
  SHORT_075(0.75, 192, 14, "41daeb22fdcf947e0e5ec32373aa9df7c31f3ef45dbd0ef7b5940fbce3c20f6a");

  public static final String NAME = "mobilenet";

  private static final String FILES =
      "https://raw.githubusercontent.com/google-coral/test_data/"
          + "104342d2d3480b3e66203073dac24f4e2dbb4c41/";

  public static final Shape DEFAULT_INPUT = new Shape(3, Images.PHOTO_SIDE, Images.PHOTO_SIDE);

  private static final int MIN_SIDE = 32;
  private static final int MAX_SIDE = 1024;

  /** The output channels of the stem, and then of each block, at width 1. */
  private static final List<Integer> CHANNELS =
      List.of(32, 64, 128, 128, 256, 256, 512, 512, 512, 512, 512, 512);

  /** The blocks with stride 2, counted from 1. */
  private static final Set<Integer> STRIDED = Set.of(2, 4, 6);

  /** Replaces a weight of 0, which would count as pruned. */
  private static final float ACTIVE_ZERO = 0x1p-20f;

  private final double width;
  private final int trainedSide;
  private final int convolutions;
  private final String sha256;

  MobileNet(double width, int trainedSide, int convolutions, String sha256) {
    this.width = width;
    this.trainedSide = trainedSide;
    this.convolutions = convolutions;
    this.sha256 = sha256;
  }

  /** Where to download Google's weights, in the format of TensorFlow Lite. */
  public URI address() {
    return URI.create(FILES + "mobilenet_v1_" + width + "_" + trainedSide + "_quant.tflite");
  }

  /** The SHA-256 of the file at {@link #address}, in hexadecimal. */
  public String sha256() {
    return sha256;
  }

  /** The number of tensors before the head. */
  public int tensors() {
    return 2 * convolutions;
  }

  /** Whether the network can have this input. */
  public static boolean takes(Shape input) {
    return input.channels() == 3
        && Math.min(input.height(), input.width()) >= MIN_SIDE
        && Math.max(input.height(), input.width()) <= MAX_SIDE;
  }

  /**
   * Builds the network from Google's file, whose 8-bit weights become float32.
   *
   * @param file the file's content, whose {@link #sha256} the caller has checked
   * @throws IllegalArgumentException unless the network {@link #takes} the input
   */
  public Backbone of(byte[] file, Shape input) {
    return new Builder(Optional.of(new TfLiteFile(file)), input).build();
  }

  /**
   * Builds the graph with zeros instead of the pretrained weights.
   *
   * @throws IllegalArgumentException unless it {@link #takes} the input
   */
  public Backbone withoutWeights(Shape input) {
    return new Builder(Optional.empty(), input).build();
  }

  private final class Builder {
    private final GraphProto.Builder graph = GraphProto.newBuilder();
    private final Optional<TfLiteFile> file;
    private Shape maps;
    private int layers;

    Builder(Optional<TfLiteFile> file, Shape input) {
      checkArgument(
          takes(input),
          "%s takes 3 channels (rgb, also for grey photos) and sides of %d to %d pixels, not %s.",
          NAME,
          MIN_SIDE,
          MAX_SIDE,
          input);
      this.file = file;
      this.maps = input;
    }

    Backbone build() {
      graph
          .addInput(info("images"))
          .addInitializer(
              Protos.tensor("half", List.of(1, 3, 1, 1), new float[] {0.5f, 0.5f, 0.5f}))
          .addInitializer(Protos.tensor("zero", List.of(), new float[] {0}))
          .addInitializer(Protos.tensor("six", List.of(), new float[] {6}));
      Protos.node(graph, "Sub", "centred", "images", "half");
      Protos.node(graph, "Div", "scaled", last(), "half");
      convolution("stem", channels(0), 3, 2, 1);
      for (int block = 1; layers < convolutions; block++) {
        int stride = STRIDED.contains(block) ? 2 : 1;
        convolution("block" + block + ".depthwise", maps.channels(), 3, stride, maps.channels());
        if (layers < convolutions) {
          convolution("block" + block + ".pointwise", channels(block), 1, 1, 1);
        }
      }
      ModelProto.Builder model =
          ModelProto.newBuilder().setIrVersion(8).setGraph(graph.addOutput(info(last())));
      model.addOpsetImportBuilder().setVersion(15);
      model
          .addMetadataPropsBuilder()
          .setKey(OnnxNetwork.SOURCE)
          .setValue(
              "Derived from Google's MobileNetV1 %s, trained on ImageNet (Apache-2.0): %s"
                  .formatted(width, address()));
      return new Backbone(new OnnxSource(model.build()), NAME);
    }

    private int channels(int block) {
      return (int) (width * CHANNELS.get(block));
    }

    private ValueInfoProto info(String value) {
      return Protos.batch(
          value, DataType.FLOAT_VALUE, List.of(maps.channels(), maps.height(), maps.width()));
    }

    private String last() {
      return graph.getNode(graph.getNodeCount() - 1).getOutput(0);
    }

    /**
     * Appends a convolution and a ReLU6. As in TensorFlow, an odd padding has its extra pixel below
     * and on the right.
     */
    private void convolution(String name, int outputs, int kernel, int stride, int groups) {
      int layer = layers++;
      int inputs = maps.channels() / groups;
      float[] weights =
          file.map(stored -> channelsFirst(stored.weights(layer), kernel * kernel, maps.channels()))
              .orElseGet(() -> new float[outputs * inputs * kernel * kernel]);
      float[] biases = file.map(stored -> stored.biases(layer)).orElseGet(() -> new float[outputs]);
      graph
          .addInitializer(
              Protos.tensor(name + ".weight", List.of(outputs, inputs, kernel, kernel), weights))
          .addInitializer(Protos.tensor(name + ".bias", List.of(outputs), biases));
      int down = kernel - 1 - (maps.height() - 1) % stride;
      int across = kernel - 1 - (maps.width() - 1) % stride;
      Protos.node(graph, "Conv", name, last(), name + ".weight", name + ".bias")
          .addAttribute(Protos.integer("group", groups))
          .addAttribute(Protos.integers("kernel_shape", kernel, kernel))
          .addAttribute(Protos.integers("strides", stride, stride))
          .addAttribute(
              Protos.integers("pads", down / 2, across / 2, (down + 1) / 2, (across + 1) / 2));
      Protos.node(graph, "Clip", name + ".relu6", name, "zero", "six");
      maps =
          new Shape(
              outputs, Math.ceilDiv(maps.height(), stride), Math.ceilDiv(maps.width(), stride));
    }
  }

  /**
   * Reorders weights from [filters, kernel positions, channels] to [filters, channels, kernel
   * positions], and replaces zeros.
   */
  private static float[] channelsFirst(float[] weights, int taps, int channels) {
    float[] turned = new float[weights.length];
    for (int i = 0; i < turned.length; i++) {
      int inFilter = i % (taps * channels);
      float weight = weights[i - inFilter + inFilter % taps * channels + inFilter / taps];
      turned[i] = weight == 0 ? ACTIVE_ZERO : weight;
    }
    return turned;
  }
}
