package io.coppice.pruning;

import static io.coppice.common.Preconditions.checkArgument;

import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.common.encoding.Encoding;
import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.common.user.DataFormatException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.OptionalDouble;

/**
 * One mask decision as a JSON file, to try it by hand and to compare it with other implementations.
 *
 * <p>The file is an object:
 *
 * <ul>
 *   <li>{@code name} (optional)
 *   <li>{@code time_constant}: fixed seconds of a round; {@code comm_coefficient}: seconds to send
 *       one active weight; {@code comp_coefficients}: one entry per prunable layer, seconds per
 *       round to compute with one active weight; all at least 0
 *   <li>{@code dec_pct}: fraction of each layer's active weights to remove first, in [0, 1)
 *   <li>{@code max_density}: null, or the limit of growth, in [0, 1]
 *   <li>{@code layers}, in the model's order, each with {@code name}, {@code prunable}, {@code
 *       weight_shape}, {@code sqgrad_weight_f32} (importance of the weights), {@code
 *       sqgrad_bias_f32} (null without a bias), and, if prunable, {@code weight_f32} and {@code
 *       mask_u8}
 * </ul>
 *
 * <p>Fields ending in {@code _f32} are base64 of little-endian float32, {@code _u8} of one byte 0
 * or 1 per entry, row-major. Other fields are ignored.
 *
 * @param parameters all parameters, in layout order; 0 for those that the case does not have
 * @param importance of all parameters, in layout order
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record MaskDecisionCase(
    String name,
    Mask mask,
    float[] parameters,
    float[] importance,
    CostModel cost,
    double decrease,
    OptionalDouble maxDensity) {

  private record CaseFile(
      List<Layer> layers,
      @JsonSetter(nulls = Nulls.SET) String name,
      double timeConstant,
      double commCoefficient,
      double[] compCoefficients,
      double decPct,
      @JsonSetter(nulls = Nulls.SET) Double maxDensity) {
    CaseFile {
      JsonFile.checkNonNegative("time_constant", timeConstant);
      JsonFile.checkNonNegative("comm_coefficient", commCoefficient);
      JsonFile.checkNonNegative("comp_coefficients", compCoefficients);
      long prunable = layers.stream().filter(Layer::prunable).count();
      checkArgument(
          compCoefficients.length == prunable,
          "comp_coefficients has %d entries, but %d layers are prunable.",
          compCoefficients.length,
          prunable);
      checkArgument(
          decPct >= 0 && decPct < 1, "dec_pct must be at least 0 and below 1, not %s.", decPct);
      checkArgument(
          maxDensity == null || (maxDensity >= 0 && maxDensity <= 1),
          "max_density must be at least 0 and at most 1, not %s.",
          maxDensity);
    }
  }

  private record Layer(
      String name,
      boolean prunable,
      List<Integer> weightShape,
      byte[] sqgradWeightF32,
      @JsonSetter(nulls = Nulls.SET) byte[] sqgradBiasF32,
      @JsonSetter(nulls = Nulls.AS_EMPTY) byte[] weightF32,
      @JsonSetter(nulls = Nulls.AS_EMPTY) byte[] maskU8) {
    Layer {
      checkArgument(
          !weightShape.isEmpty() && Collections.min(weightShape) >= 1,
          "layer %s: weight_shape is %s; it must have lengths of at least 1.",
          name,
          weightShape);
      double size = weightShape.stream().mapToDouble(x -> x).reduce(1, (a, b) -> a * b);
      checkLength(name, "sqgrad_weight_f32", sqgradWeightF32, size * Float.BYTES);
      if (sqgradBiasF32 != null) {
        checkLength(name, "sqgrad_bias_f32", sqgradBiasF32, weightShape.getFirst() * Float.BYTES);
      }
      if (prunable) {
        checkLength(name, "weight_f32", weightF32, size * Float.BYTES);
        checkLength(name, "mask_u8", maskU8, size);
      }
      for (byte bit : maskU8) {
        checkArgument(bit == 0 || bit == 1, "layer %s: mask_u8 has %d, not 0 or 1.", name, bit);
      }
    }

    private static void checkLength(String layer, String field, byte[] bytes, double needed) {
      checkArgument(
          bytes.length == needed,
          "layer %s: %s has %d bytes, but the layer's shape needs %.0f.",
          layer,
          field,
          bytes.length,
          needed);
    }
  }

  /**
   * Reads a case from a file.
   *
   * @throws DataFormatException if the file is not such a case
   */
  public static MaskDecisionCase read(Path file) {
    CaseFile json = JsonFile.read(file, CaseFile.class);
    ParameterLayout layout = layout(json.layers());
    float[] parameters = new float[layout.size()];
    float[] importance = new float[layout.size()];
    List<BitSet> active = new ArrayList<>();
    int next = 0;
    for (Layer layer : json.layers()) {
      ParameterTensor weight = layout.tensors().get(next++);
      floats(layer.sqgradWeightF32(), weight, importance);
      if (weight.prunable()) {
        floats(layer.weightF32(), weight, parameters);
        active.add(bits(layer.maskU8()));
      }
      if (layer.sqgradBiasF32() != null) {
        floats(layer.sqgradBiasF32(), layout.tensors().get(next++), importance);
      }
    }
    String name = json.name() == null ? file.toString() : json.name();
    return new MaskDecisionCase(
        name,
        Mask.of(layout, active),
        parameters,
        importance,
        new CostModel(name, json.timeConstant(), json.commCoefficient(), json.compCoefficients()),
        json.decPct(),
        json.maxDensity() == null ? OptionalDouble.empty() : OptionalDouble.of(json.maxDensity()));
  }

  private static ParameterLayout layout(List<Layer> layers) {
    ParameterLayout.Builder layout = ParameterLayout.builder();
    for (Layer layer : layers) {
      if (layer.prunable()) {
        layout.weight(layer.name(), layer.weightShape());
      } else {
        layout.unprunableWeight(layer.name(), layer.weightShape());
      }
      if (layer.sqgradBiasF32() != null) {
        layout.bias(layer.name(), layer.weightShape().getFirst());
      }
    }
    return layout.build();
  }

  private static void floats(byte[] bytes, ParameterTensor tensor, float[] target) {
    Encoding.FLOAT32.decode(ByteBuffer.wrap(bytes), target, tensor.offset(), tensor.size());
  }

  private static BitSet bits(byte[] bytes) {
    BitSet bits = new BitSet(bytes.length);
    for (int i = 0; i < bytes.length; i++) {
      bits.set(i, bytes[i] == 1);
    }
    return bits;
  }

  /**
   * Decides the new mask for this case.
   *
   * @throws IllegalArgumentException as {@link PruneFlDecision#decide}
   */
  public PruneFlDecision.Result decide() {
    return PruneFlDecision.decide(
        Weights.ofDense(mask, parameters), importance, cost, decrease, maxDensity);
  }

  /**
   * A decision of this case as JSON. {@code masks_u8} (base64 of one byte 0 or 1 per weight,
   * row-major), {@code kept_before}, {@code kept_after}, {@code removed} and {@code regrown} are
   * objects with one field per prunable layer. {@code objective_before} and {@code objective_after}
   * are importance per second. {@code stop_reason} is threshold, max_density or exhausted.
   */
  public String toJson(PruneFlDecision.Result result) {
    ObjectNode json = new JsonMapper().createObjectNode();
    json.put("name", name);
    ObjectNode masks = json.putObject("masks_u8");
    for (int l = 0; l < mask.layout().prunable().size(); l++) {
      masks.put(mask.layout().prunable().get(l).layer(), bytes(result.mask(), l));
    }
    putAll(json.putObject("kept_before"), mask.keptPerLayer());
    putAll(json.putObject("kept_after"), result.mask().keptPerLayer());
    putAll(json.putObject("removed"), result.removed());
    putAll(json.putObject("regrown"), result.regrown());
    json.put("objective_before", result.objectiveBefore());
    json.put("objective_after", result.objectiveAfter());
    json.put("stop_reason", result.stopReason().name().toLowerCase(Locale.ROOT));
    return json.toPrettyString();
  }

  private static byte[] bytes(Mask mask, int layer) {
    byte[] bytes = new byte[mask.layout().prunable().get(layer).size()];
    mask.bits(layer).stream().forEach(i -> bytes[i] = 1);
    return bytes;
  }

  private void putAll(ObjectNode byLayer, int[] values) {
    for (int l = 0; l < values.length; l++) {
      byLayer.put(mask.layout().prunable().get(l).layer(), values[l]);
    }
  }
}
