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
 * A policy's new mask, with figures that explain it. They are written to the log, and {@code
 * coppice audit explain} shows them.
 *
 * @param decrease the share of each layer's active weights that were candidates for removal, in [0,
 *     1)
 * @param objectiveBefore PruneFL's objective for the old mask: the importance of all active weights
 *     per second of round time; 0 for other policies
 * @param objectiveAfter the same for the new mask
 * @param stopReason why the decision ended, as a word in lower case
 * @param figures further numbers of the policy's choice, by name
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

  /**
   * Adds this decision's figures to the log record of its mask.
   *
   * @param before the mask that the new one replaces
   */
  public void addTo(MaskPublished published, Mask before) {
    published.setDecision(changesSince(before));
    published.setFigures(toLog());
  }

  /** Returns the figures as the log stores them, sorted by name. */
  public List<PolicyFigure> toLog() {
    return new TreeMap<>(figures)
        .entrySet().stream().map(f -> new PolicyFigure(f.getKey(), f.getValue())).toList();
  }

  /**
   * Counts the removed and regrown weights of each layer, for the log.
   *
   * @param before the mask that the new one replaces
   */
  public MaskDecisionFigures changesSince(Mask before) {
    List<Integer> removed = Arrays.stream(before.grownSince(mask)).boxed().toList();
    List<Integer> regrown = Arrays.stream(mask.grownSince(before)).boxed().toList();
    return new MaskDecisionFigures(
        decrease, objectiveBefore, objectiveAfter, removed, regrown, stopReason);
  }
}
