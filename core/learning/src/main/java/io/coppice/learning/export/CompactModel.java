package io.coppice.learning.export;

import io.coppice.common.model.Mask;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.LayerStack;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.pruning.CompactStack;
import io.coppice.pruning.UnitMasks;
import io.coppice.pruning.Units;

/**
 * Removes the channels and neurons ("units") whose output is unused or constant. The predictions
 * stay the same, but tensors really shrink, so files get smaller and every runtime gets faster.
 */
public final class CompactModel {

  private CompactModel() {}

  /**
   * Returns the mask without the weights into and out of unused or constant units.
   *
   * @param parameters in layout order, 0 where they are pruned. They are changed in place: constant
   *     units are added to the next biases, and newly pruned weights become 0
   */
  public static Mask useful(LayerStack stack, Mask mask, float[] parameters) {
    UnitMasks units = new UnitMasks(Units.of(stack), stack.layout());
    Mask useful = ConstantUnits.fold(stack, mask, parameters);
    // Repeats until nothing changes, because removing a unit can leave earlier ones unused.
    for (int before = Integer.MAX_VALUE; useful.kept() < before; ) {
      before = useful.kept();
      useful = useful.and(units.mask(units.active(useful)));
    }
    useful.zeroPruned(parameters);
    return useful;
  }

  /**
   * Returns an equivalent model without its unused and constant units. Pruned weights that remain
   * in its tensors are 0.
   */
  public static TrainedModel of(TrainedModel model) {
    Architecture architecture = model.architecture();
    LayerStack stack = architecture.stack();
    float[] parameters = model.mask().appliedTo(model.parameters());
    CompactStack smaller = CompactStack.of(stack, useful(stack, model.mask(), parameters));
    return model.with(
        resized(architecture, smaller), smaller.mask(), smaller.parameters(parameters));
  }

  /** The largest network that {@link #of} leaves under a mask, whatever the weights are. */
  public static Architecture network(Architecture full, Mask mask) {
    return resized(full, CompactStack.of(full.stack(), mask));
  }

  private static Architecture resized(Architecture full, CompactStack smaller) {
    return full.onnx() == null
        ? new Architecture(full.network(), smaller.stack(), null)
        : OnnxNetwork.of(full.onnx()).resized(smaller.stack().layout());
  }
}
