package io.coppice.run.policy;

import io.coppice.common.model.Mask;
import io.coppice.schemas.MaskDecisionFigures;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.PolicyFigure;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * A new mask, with what the log says about the decision.
 *
 * @param decrease fraction of each layer's active weights that could be removed, in [0, 1)
 * @param objectiveBefore importance per second of the old mask; 0 if the policy does not use it
 * @param objectiveAfter importance per second of the new mask; 0 if the policy does not use it
 * @param stopReason why the decision ended, in lower case
 * @param figures other numbers behind the decision, by name
 */
public record PruningDecision(
    Mask mask,
    double decrease,
    double objectiveBefore,
    double objectiveAfter,
    String stopReason,
    Map<String, Double> figures) {

  /** The figure that states which share of the unpruned network's cost is left. */
  public static final String COST = "cost";

  public PruningDecision {
    figures = Map.copyOf(figures);
  }

  /** A decision without figures. */
  public static PruningDecision of(Mask mask, String stopReason) {
    return new PruningDecision(mask, 0, 0, 0, stopReason, Map.of());
  }

  public PruningDecision with(Map<String, Double> more) {
    return new PruningDecision(mask, decrease, objectiveBefore, objectiveAfter, stopReason, more);
  }

  /** Writes this decision into the record of its mask, which replaces the mask {@code before}. */
  public void addTo(MaskPublished published, Mask before) {
    published.setDecision(changesSince(before));
    published.setFigures(toLog());
  }

  /** The figures for a record, in order of their names. */
  public List<PolicyFigure> toLog() {
    return new TreeMap<>(figures)
        .entrySet().stream().map(f -> new PolicyFigure(f.getKey(), f.getValue())).toList();
  }

  /**
   * What the decision has changed, for a record.
   *
   * @param before the mask in force when the decision was made
   */
  public MaskDecisionFigures changesSince(Mask before) {
    List<Integer> removed = Arrays.stream(before.grownSince(mask)).boxed().toList();
    List<Integer> regrown = Arrays.stream(mask.grownSince(before)).boxed().toList();
    return new MaskDecisionFigures(
        decrease, objectiveBefore, objectiveAfter, removed, regrown, stopReason);
  }
}
