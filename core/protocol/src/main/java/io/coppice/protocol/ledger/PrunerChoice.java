package io.coppice.protocol.ledger;

import io.coppice.common.model.ParameterTensor;
import io.coppice.protocol.RunDefinition;
import io.coppice.schemas.CostProfile;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/**
 * Chooses the agent for initial pruning: the first in turn that is not known to be too slow, or
 * else the fastest. Agents tell their speed when they join, or join again to tell it.
 *
 * @param speeds by agent. The fixed seconds are those of a whole round of the dense network
 */
public record PrunerChoice(RunDefinition run, Map<String, CostProfile> speeds) {

  /**
   * Once this many agents have proved too slow, unmeasured agents are no longer preferred. Trying
   * them takes time, and they are probably no faster.
   */
  private static final int MAX_TRIES = 4;

  /**
   * Records the speed that an agent has reported when joining.
   *
   * @param profile null if the agent has not measured itself
   */
  public void joined(String agentId, CostProfile profile) {
    List<ParameterTensor> layers = run.layout().prunable();
    if (profile == null || profile.getComputationSecondsPerWeight().size() != layers.size()) {
      speeds.remove(agentId);
      return;
    }
    double seconds = profile.getFixedSeconds();
    for (int l = 0; l < layers.size(); l++) {
      seconds += layers.get(l).size() * profile.getComputationSecondsPerWeight().get(l);
    }
    speeds.put(agentId, new CostProfile(seconds, List.of(), 0.0));
  }

  /** Marks an agent as infinitely slow, so that it is chosen last. */
  public void missedDeadline(String agentId) {
    speeds.put(agentId, new CostProfile(Double.POSITIVE_INFINITY, List.of(), 0.0));
  }

  public boolean isTooSlow(String agentId) {
    return speeds.containsKey(agentId) && !run.prunesInTime(seconds(agentId));
  }

  private double seconds(String agentId) {
    return speeds.get(agentId).getFixedSeconds();
  }

  /**
   * @param turns the agents in their usual order
   */
  public String choose(List<String> turns) {
    long tries = turns.stream().filter(id -> isTooSlow(id) && Double.isFinite(seconds(id))).count();
    double unknown = tries < MAX_TRIES ? 0 : Double.MAX_VALUE;
    return Collections.min(
        turns,
        Comparator.comparingDouble(
            id -> isTooSlow(id) ? seconds(id) : speeds.containsKey(id) ? 0 : unknown));
  }
}
