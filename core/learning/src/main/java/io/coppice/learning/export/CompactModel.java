package io.coppice.learning.export;

import io.coppice.common.model.Mask;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.LayerStack;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.pruning.CompactStack;
import io.coppice.pruning.UnitMasks;
import io.coppice.pruning.Units;

/**
 * Removes the channels and neurons that nothing reads, or whose value is constant. The outputs stay
 * the same, but tensors really shrink, so files get smaller and every runtime gets faster.
 */
public final class CompactModel {

  private CompactModel() {}

  /**
   * The active weights without those that make or read a useless unit.
   *
   * @param parameters in layout order, 0 where they are pruned; constants move into biases in place
   */
  public static Mask useful(LayerStack stack, Mask mask, float[] parameters) {
    UnitMasks units = new UnitMasks(Units.of(stack), stack.layout());
    Mask useful = ConstantUnits.fold(stack, mask, parameters);
    // A unit whose only readers are cut is cut, too.
    for (int before = Integer.MAX_VALUE; useful.kept() < before; ) {
      before = useful.kept();
      useful = useful.and(units.mask(units.active(useful)));
    }
    useful.zeroPruned(parameters);
    return useful;
  }

  /**
   * Cuts the units that nothing reads. The model computes the same; pruned weights that are left
   * are 0.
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
