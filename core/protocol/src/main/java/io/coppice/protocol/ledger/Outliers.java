package io.coppice.protocol.ledger;

import static io.coppice.common.Preconditions.format;

import java.util.Collection;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Finds updates whose norm is far above the round's median, because a single one could ruin the
 * model. This works only in open runs, since blinding hides the norms.
 */
public final class Outliers {

  /** The fewest updates among which an outlier can be recognised. */
  private static final int MIN_COMPARED = 3;

  /** The largest allowed norm of an update, as a multiple of the round's median norm. */
  private static final double MAX_OF_MEDIAN = 10;

  private Outliers() {}

  private static double median(Collection<Double> norms) {
    return norms.stream().sorted().toList().get(norms.size() / 2);
  }

  /**
   * The updates to reject, by agent, each with its reason.
   *
   * @param norms Euclidean norms of all admitted updates of a round, by agent
   */
  public static SortedMap<String, String> of(Map<String, Double> norms, double harmlessNorm) {
    SortedMap<String, String> found = new TreeMap<>();
    if (norms.size() < MIN_COMPARED) {
      return found;
    }
    double median = median(norms.values());
    double most = Math.max(MAX_OF_MEDIAN * median, harmlessNorm);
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
