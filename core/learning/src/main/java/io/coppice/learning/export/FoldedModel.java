package io.coppice.learning.export;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.ParameterTensor.Role;
import io.coppice.common.model.Weights;
import io.coppice.engine.nn.AddedNormalisation;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.learning.onnx.NormalisedGraph;
import java.util.Arrays;
import java.util.function.Function;

/**
 * Folds an {@link AddedNormalisation} into the convolutions before it. The predictions stay the
 * same, and so do the pruned weights. Networks without one stay as they are.
 */
public final class FoldedModel {

  private FoldedModel() {}

  /** The network that an export has. */
  public static Architecture network(Architecture trained) {
    if (AddedNormalisation.having(trained.stack()).isEmpty()) {
      return trained;
    }
    return trained.onnx() == null
        ? new Architecture(trained.network(), AddedNormalisation.remove(trained.stack()), null)
        : NormalisedGraph.remove(trained);
  }

  /** The weights of the {@link #network}. */
  public static Weights weights(LayerStack trained, Weights exact) {
    if (AddedNormalisation.having(trained).isEmpty()) {
      return exact;
    }
    ParameterLayout layout = AddedNormalisation.remove(trained).layout();
    int[][] active = new int[layout.prunable().size()][];
    Arrays.setAll(active, layer -> exact.mask().span(layer).indexes());
    Weights folded = Weights.zeros(Mask.of(layout, active));
    for (Mask.Span span : folded.mask().spans()) {
      ParameterTensor tensor = span.tensor();
      trained
          .layout()
          .find(tensor.layer(), tensor.role())
          .ifPresent(
              own ->
                  System.arraycopy(
                      exact.values(own), 0, folded.values(), span.from(), span.length()));
    }
    AddedNormalisation.having(trained).forEach(layer -> fold(layer, exact, folded));
    return folded;
  }

  private static void fold(LayerSpec.Weighted layer, Weights exact, Weights folded) {
    LayerSpec.BatchNorm norm = AddedNormalisation.after(layer);
    Function<Role, float[]> values =
        role -> exact.values(exact.layout().find(norm.name(), role).orElseThrow());
    float[] scales = values.apply(Role.WEIGHT);
    float[] shifts = values.apply(Role.BIAS);
    float[] means = values.apply(Role.RUNNING_MEAN);
    float[] variances = values.apply(Role.RUNNING_VARIANCE);
    Mask.Span weight = span(folded, layer, Role.WEIGHT);
    int bias = span(folded, layer, Role.BIAS).from();
    int length = weight.tensor().size() / scales.length;
    float[] result = folded.values();
    for (int row = 0, k = 0; row < scales.length; row++) {
      double factor = scales[row] / Math.sqrt(variances[row] + norm.epsilon());
      for (int end = weight.rank((row + 1) * length); k < end; k++) {
        result[weight.from() + k] = (float) (factor * result[weight.from() + k]);
      }
      result[bias + row] = (float) (shifts[row] - factor * means[row]);
    }
  }

  private static Mask.Span span(Weights model, LayerSpec.Weighted layer, Role role) {
    return model.mask().span(model.layout().find(layer.name(), role).orElseThrow());
  }
}
