package io.coppice.learning.onnx;

import io.coppice.common.user.DataFormatException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Words the error about unsupported operators. It names the PyTorch or scikit-learn feature that
 * the user wrote, and a supported alternative.
 */
final class Unsupported {

  /**
   * The layer or function, as of PyTorch, whose export produces an unsupported ONNX operator.
   *
   * @param instead the nearest supported alternative; empty if there is none
   */
  private record Source(String name, String instead) {}

  private static final Map<String, Source> SOURCES =
      Map.ofEntries(
          Map.entry("PRelu", new Source("nn.PReLU", "nn.LeakyReLU")),
          Map.entry("Selu", new Source("nn.SELU", "nn.ELU")),
          Map.entry("Celu", new Source("nn.CELU", "nn.ELU")),
          Map.entry("Mish", new Source("nn.Mish", "nn.SiLU")),
          Map.entry("Softplus", new Source("nn.Softplus or nn.Mish", "nn.SiLU")),
          Map.entry("Softsign", new Source("nn.Softsign", "nn.Tanh")),
          Map.entry("ThresholdedRelu", new Source("nn.Threshold", "nn.ReLU")),
          Map.entry("LRN", new Source("nn.LocalResponseNorm", "nn.BatchNorm2d")),
          Map.entry("ConvTranspose", new Source("nn.ConvTranspose2d", "")),
          Map.entry("Resize", new Source("nn.Upsample", "")),
          Map.entry("GRU", new Source("nn.GRU", "")),
          Map.entry("LSTM", new Source("nn.LSTM", "")),
          Map.entry("RNN", new Source("nn.RNN", "")),
          Map.entry("Split", new Source("torch.split or torch.chunk", "two layers")),
          Map.entry(
              "ai.onnx.ml.LinearClassifier",
              new Source("a linear classifier of scikit-learn", "--model logistic")),
          Map.entry("ai.onnx.ml.SVMClassifier", new Source("a support vector machine", "")),
          Map.entry(
              "ai.onnx.ml.TreeEnsembleClassifier", new Source("decision trees", "MLPClassifier")));

  private static final Set<String> UNEVEN = Set.of("GatherND", "Where");

  private static final Source POOLING =
      new Source(
          "nn.AdaptiveAvgPool2d with an output size that does not divide its input",
          "nn.AdaptiveAvgPool2d(1), or larger images such as 224 x 224,");

  private Unsupported() {}

  /** Reads a graph, and ends each refusal of it with a way on. */
  static <T> T withWayOn(Supplier<T> reader) {
    try {
      return reader.get();
    } catch (DataFormatException e) {
      throw e;
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          OnnxNetwork.sentence(e.getMessage())
              + " docs/models.md lists what Coppice reads, and docs/pytorch.md shows how to train any other network.",
          e);
    }
  }

  /**
   * @param nodes at least one
   */
  static String sentence(List<Node> nodes) {
    return String.format(
        "Coppice has no layers for %s.",
        nodes.stream()
            .collect(
                Collectors.toMap(Node::type, Unsupported::described, (a, b) -> a, TreeMap::new))
            .values()
            .stream()
            .distinct()
            .collect(Collectors.joining(", ")));
  }

  private static String described(Node node) {
    // PyTorch exports an adaptive pooling with unequal windows as GatherND and Where nodes.
    boolean isPooling =
        UNEVEN.contains(node.type()) && node.module().toLowerCase(Locale.ROOT).contains("pool");
    Source source = isPooling ? POOLING : SOURCES.get(node.type());
    boolean hasModule = !node.module().equals(node.name()) && !node.module().isEmpty();
    if (source == null) {
      return hasModule ? node.type() + " in " + node.module() : node.type();
    }
    return source.name
        + (hasModule ? " in layer " + node.module() : "")
        + (source.instead.isEmpty() ? "" : " (take " + source.instead + " instead)");
  }
}
