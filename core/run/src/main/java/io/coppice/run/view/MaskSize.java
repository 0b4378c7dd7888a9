package io.coppice.run.view;

import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.PruningDecision;
import io.coppice.schemas.LayerMask;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.PolicyFigure;
import java.util.Arrays;
import java.util.OptionalDouble;

/**
 * Number of active weights under a mask, without their positions.
 *
 * @param effectiveRound first round under this mask
 * @param keptPerLayer active weights per prunable layer
 * @param activeParameters including parameters that cannot be pruned
 * @param cost the remaining share of the full network's cost; empty unless the policy states it
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record MaskSize(
    ParameterLayout layout,
    int version,
    int effectiveRound,
    int[] keptPerLayer,
    int activeParameters,
    OptionalDouble cost) {

  static MaskSize of(TrainingPlan run, MaskPublished mask) {
    return new MaskSize(
        run.layout(),
        mask.getVersion(),
        mask.getEffectiveRound(),
        mask.getLayers().stream().mapToInt(LayerMask::getKept).toArray(),
        mask.getActiveParameters(),
        mask.getFigures().stream()
            .filter(figure -> figure.getName().equals(PruningDecision.COST))
            .mapToDouble(PolicyFigure::getValue)
            .findFirst());
  }

  /** The size of a full mask. */
  public static MaskSize full(ParameterLayout layout) {
    int[] weights = layout.prunable().stream().mapToInt(ParameterTensor::size).toArray();
    return new MaskSize(layout, 0, 0, weights, layout.size(), OptionalDouble.empty());
  }

  /** Active weights / prunable weights, in [0, 1]. */
  public double density() {
    return (double) Arrays.stream(keptPerLayer).sum() / layout.prunableSize();
  }
}
