package io.coppice.run.ledger;

import static io.coppice.learning.Preconditions.format;

import io.coppice.run.UpdateLimits;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Finds updates that are far larger than most. A single one could ruin the model. In private runs,
 * nobody knows the norms.
 */
public final class Outliers {

  /** With fewer updates, nobody knows which one is unusual. */
  private static final int LEAST_COMPARED = 3;

  /** An update may be this many times as long as the median. */
  private static final double MOST_OF_MEDIAN = 10;

  private Outliers() {}

  /**
   * The updates to reject, by agent, each with its reason.
   *
   * @param norms Euclidean norms of all admitted updates of a round, by agent
   */
  public static SortedMap<String, String> of(Map<String, Double> norms, UpdateLimits limits) {
    SortedMap<String, String> found = new TreeMap<>();
    if (norms.size() < LEAST_COMPARED) {
      return found;
    }
    double median = norms.values().stream().sorted().toList().get(norms.size() / 2);
    double most = Math.max(MOST_OF_MEDIAN * median, limits.harmlessNorm());
    String reason =
        "The update is too large: its norm is %.3g, and at most %.3g is allowed; the median of"
            + " this round is %.3g.";
    norms.forEach(
        (agentId, norm) -> {
          if (norm > most) {
            found.put(agentId, format(reason, norm, most, median));
          }
        });
    return found;
  }
}
