package io.coppice.audit;

import io.coppice.common.model.Mask;
import io.coppice.run.policy.PruningDecision;
import io.coppice.schemas.MaskDecisionFigures;
import io.coppice.schemas.MaskPublished;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;

/** Compares the figures of a published mask with those of the repeated decision. */
public final class DecisionFigures {

  private DecisionFigures() {}

  /**
   * Maps the name of each field that differs to a sentence about the difference.
   *
   * @param before the mask in force when the decision was made
   */
  public static Map<String, String> differences(
      MaskPublished published, Mask before, PruningDecision decided) {
    Map<String, String> differences = new LinkedHashMap<>();
    MaskDecisionFigures due = decided.changesSince(before);
    for (var field : MaskDecisionFigures.getClassSchema().getFields()) {
      Object found =
          published.getDecision() == null ? null : published.getDecision().get(field.pos());
      compare("decision." + field.name(), found, due.get(field.pos()), differences);
    }
    compare("figures", published.getFigures(), decided.toLog(), differences);
    return differences;
  }

  private static void compare(
      String field, Object found, Object due, Map<String, String> differences) {
    if (!Objects.equals(found, due)) {
      differences.put(
          field, "The mask says " + found + ", but the repeated decision gives " + due + ".");
    }
  }
}
