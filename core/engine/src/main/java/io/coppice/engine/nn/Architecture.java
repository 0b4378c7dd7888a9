package io.coppice.engine.nn;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.model.ParameterLayout;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * A network: its name and its layers.
 *
 * @param stack the layers, which output one logit per class, or a single number for regression
 * @param onnx the ONNX graph that the layers were read from, without weights; null for one of
 *     Coppice's own networks
 */
public record Architecture(String network, LayerStack stack, ByteBuffer onnx) {

  /** The family for small images that are learned from scratch. */
  public static final String SLIM = "slim";

  /** The default number of channels in the last convolution of {@link #SLIM}. */
  public static final int SLIM_WIDTH = 28;

  /** A network for small images that needs few multiplications, because it has a stride. */
  public static final String TINY = "tiny";

  /** The next larger network for small images. */
  public static final String MEDIUM = "medium";

  /** The one-dimensional convolutional network for windows of time series, and for signals. */
  public static final String CONV1D = "conv1d";

  /** The network for the rows of a table. It has two hidden layers of equal width. */
  public static final String TABULAR = "tabular";

  /** The default number of neurons in each hidden layer of {@link #TABULAR}. */
  public static final int TABULAR_WIDTH = 64;

  /** The name of the network with one hidden layer, for tables under differential privacy. */
  public static final String SHALLOW = "shallow";

  /** The default number of neurons in the hidden layer of {@link #SHALLOW}. */
  public static final int SHALLOW_WIDTH = 32;

  public Architecture {
    checkArgument(
        stack.output().positions() == 1,
        "A network ends in one value per class, not %s.",
        stack.output());
  }

  /**
   * One of Coppice's own networks.
   *
   * @param network one of {@link #networks}
   * @param channels channels of an input image, at least 1
   * @param height rows of an input image
   * @param width columns of an input image
   * @param classes at least 1; 1 for a network that predicts a number
   * @throws IllegalArgumentException if the network is unknown, or does not fit the input or
   *     classes
   */
  public Architecture(String network, int channels, int height, int width, int classes) {
    this(network, stack(network, channels, height, width, classes), null);
  }

  private static LayerStack stack(
      String network, int channels, int height, int width, int classes) {
    checkArgument(
        Networks.BY_NAME.containsKey(network),
        "There is no network \"%s\"; choose from %s.",
        network,
        String.join(", ", Networks.BY_NAME.keySet()));
    checkArgument(classes >= 1, "A network needs an output, not %d.", classes);
    checkArgument(
        channels >= 1 && height >= 1 && width >= 1,
        "Images need at least 1 channel, row and column, not %d x %d x %d.",
        channels,
        height,
        width);
    try {
      Shape input = new Shape(channels, height, width);
      return new LayerStack(input, Networks.BY_NAME.get(network).apply(input, classes));
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          String.format(
              "Images of %d x %d pixels do not fit network %s: %s.",
              height, width, network, e.getMessage()),
          e);
    } catch (ArithmeticException e) {
      throw new IllegalArgumentException(
          String.format(
              "Network %s would have more than %d parameters for images of %d x %d x %d and %d"
                  + " classes.",
              network, Integer.MAX_VALUE, channels, height, width, classes),
          e);
    }
  }

  /**
   * Returns this {@link #TABULAR} or {@link #SHALLOW} network with another number of neurons in
   * each hidden layer, or this {@link #SLIM} one with another width.
   *
   * @throws IllegalArgumentException if this is another network, or would become too large
   */
  public Architecture withHiddenWidth(int neurons) {
    checkArgument(
        List.of(SLIM, TABULAR, SHALLOW).contains(network),
        "Only the networks %s, %s and %s have a width, but this is %s.",
        SLIM,
        TABULAR,
        SHALLOW,
        network);
    checkArgument(
        (long) neurons * (2L + stack.input().size() + neurons + classes()) < Integer.MAX_VALUE / 2,
        "Network %s is too large with a width of %d.",
        network,
        neurons);
    List<LayerSpec> layers =
        switch (network) {
          case SLIM -> Networks.slim(neurons, stack.input(), classes());
          case TABULAR -> Networks.tabular(neurons, classes());
          default -> Networks.shallow(neurons, classes());
        };
    return new Architecture(network, new LayerStack(stack.input(), layers), null);
  }

  /** The names of Coppice's own networks, in alphabetical order. */
  public static List<String> networks() {
    return List.copyOf(Networks.BY_NAME.keySet());
  }

  public int channels() {
    return stack.input().channels();
  }

  public int height() {
    return stack.input().height();
  }

  public int width() {
    return stack.input().width();
  }

  /** The number of outputs: one per class, or 1 for regression. */
  public int classes() {
    return stack.output().size();
  }

  /** Whether the network predicts a number instead of a class. */
  public boolean predictsNumber() {
    return classes() == 1;
  }

  public ParameterLayout layout() {
    return stack.layout();
  }

  /** Throws an {@link IllegalArgumentException} unless there is a value for each parameter. */
  public void checkFits(float[] parameters) {
    int size = layout().size();
    checkArgument(
        parameters.length == size,
        "Network %s has %d parameters, not %d.",
        network,
        size,
        parameters.length);
  }

  /**
   * For every prunable layer, the number of positions at which each weight is used: height x width
   * of a convolution's output, or 1 for a linear layer.
   */
  public int[] outputPositions() {
    return stack.outputPositions();
  }
}
