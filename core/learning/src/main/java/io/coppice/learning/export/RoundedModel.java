package io.coppice.learning.export;

import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.engine.nn.Architecture;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.learning.onnx.Precision;
import io.coppice.learning.onnx.QuantisedWeights;
import io.coppice.learning.solve.NoveltyDetector;
import io.coppice.learning.training.Blend;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Quantises a model's weights to the 8 or 16 bits that an exported file holds. ONNX files, C code
 * and their reported scores all come from this one rounded model.
 */
public final class RoundedModel {

  private RoundedModel() {}

  /**
   * The fewest bits that do not harm this kind of model. A pretrained photo network gets 16,
   * because 8 change a few percent of its predictions (docs/model-files.md).
   */
  public static Precision harmlessPrecision(TrainedModel model) {
    ByteBuffer graph = model.architecture().onnx();
    return graph != null && OnnxNetwork.of(graph).isPretrained() ? Precision.INT16 : Precision.INT8;
  }

  /**
   * Returns the model in another precision, with the same network and mask. A model stays as it is
   * if any parameter is not finite.
   */
  public static TrainedModel of(TrainedModel model, Precision precision) {
    float[] exact = model.mask().appliedTo(model.parameters());
    if (precision == model.precision()
        || !IntStream.range(0, exact.length).allMatch(i -> Float.isFinite(exact[i]))) {
      return model;
    }
    // Zeroes the weights that a compact file leaves out, so that they cannot widen a quantisation
    // scale.
    CompactModel.useful(model.architecture().stack(), model.mask(), exact);
    return model.rounded(round(exact, model.layout(), precision), precision);
  }

  /** Quantises the partner's own network in a blend. The blend's trees stay exact. */
  static Blend of(Blend blend, Architecture common, Precision precision) {
    Optional<float[]> network =
        blend.network().map(own -> round(own, Blend.architecture(common).layout(), precision));
    return new Blend(blend.weights(), blend.trees(), network, blend.mean(), blend.deviation());
  }

  private static float[] round(float[] exact, ParameterLayout layout, Precision precision) {
    if (precision == Precision.FLOAT32) {
      return exact;
    }
    float[] rounded = exact.clone();
    for (ParameterTensor tensor : layout.tensors()) {
      if (tensor.shape().size() > 1) {
        float[] weights = Arrays.copyOfRange(exact, tensor.offset(), tensor.end());
        int rows = tensor.shape().getFirst();
        QuantisedWeights quantised = QuantisedWeights.of(weights, rows, precision);
        if (rows > 1 && tensor.layer().equals(layout.tensors().getLast().layer())) {
          keepFeatures(weights, quantised.levels(), weights.length / rows);
        }
        for (int i = 0; i < weights.length; i++) {
          rounded[tensor.offset() + i] = weights[i] == 0 ? 0 : quantised.weight(i);
        }
      }
    }
    return rounded;
  }

  /**
   * Keeps at least one non-zero weight for each feature of the head, because a {@link
   * NoveltyDetector} recognises the features in use by those weights.
   */
  private static void keepFeatures(float[] head, short[] levels, int features) {
    for (int feature = 0; feature < features; feature++) {
      int largest = feature;
      boolean isRead = false;
      for (int i = feature; i < head.length; i += features) {
        largest = Math.abs(head[i]) > Math.abs(head[largest]) ? i : largest;
        isRead |= levels[i] != 0;
      }
      if (!isRead && Math.abs(head[largest]) > NoveltyDetector.UNUSED_WEIGHT) {
        levels[largest] = (short) Math.signum(head[largest]);
      }
    }
  }
}
