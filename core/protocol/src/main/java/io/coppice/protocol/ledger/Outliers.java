package io.coppice.protocol.ledger;

import static io.coppice.common.Preconditions.format;

import io.coppice.schemas.Contributor;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.ShardKind;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Finds updates that are far larger than most. A single one could ruin the model. In private runs,
 * nobody knows the norms.
 */
public final class Outliers {

  /** The fewest updates among which an outlier can be recognised. */
  private static final int MIN_COMPARED = 3;

  /** The largest allowed norm of an update, as a multiple of the round's median norm. */
  private static final double MAX_OF_MEDIAN = 10;

  private Outliers() {}

  /**
   * The factors that shorten updates to the median length: norm clipping, as in Sun et al., "Can
   * You Really Backdoor Federated Learning?" (2019).
   *
   * @param norms Euclidean norms of a round's deltas, at least one
   */
  public static List<Double> factors(List<Double> norms) {
    double median = median(norms);
    return norms.stream().map(norm -> norm > median ? median / norm : 1).toList();
  }

  /**
   * The clipping factor by which a contributor's shards are multiplied; 1 if they are not clipped.
   */
  public static double factor(RoundClosed closed, ShardKind kind, String agentId) {
    if (kind != ShardKind.DELTA || closed.getFactors().isEmpty()) {
      return 1;
    }
    int index =
        Collections.binarySearch(
            closed.getContributors(),
            new Contributor(agentId, 0L, null),
            Comparator.comparing(Contributor::getAgentId));
    return index >= 0 && index < closed.getFactors().size() ? closed.getFactors().get(index) : 1;
  }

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
