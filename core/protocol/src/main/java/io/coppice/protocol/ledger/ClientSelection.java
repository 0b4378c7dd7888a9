package io.coppice.protocol.ledger;

import io.coppice.common.random.SplitMix64;
import io.coppice.schemas.TrainingRun;
import java.util.Comparator;
import java.util.List;

/**
 * Chooses the agents of a round: those with the lowest hash of seed, round and agent id. All agents
 * are equally likely, and each round is drawn again. A new agent hardly changes who else is asked.
 * Anybody can repeat the draw.
 */
public final class ClientSelection {

  private ClientSelection() {}

  /**
   * @param agents available agents, in ascending order
   * @return the participants in ascending order; all agents if there are not more than the run asks
   */
  public static List<String> choose(TrainingRun run, int round, List<String> agents) {
    Integer participants = run.getParticipation().getParticipants();
    if (participants == null || participants >= agents.size()) {
      return agents;
    }
    return agents.stream()
        .sorted(
            Comparator.<String>comparingLong(agent -> rank(run.getSeed(), round, agent))
                .thenComparing(Comparator.naturalOrder()))
        .limit(participants)
        .sorted()
        .toList();
  }

  /** An agent's place in the draw of a round. The lowest ranks are asked. */
  static long rank(long seed, int round, String agent) {
    return SplitMix64.seed(seed, round, SplitMix64.seed(agent));
  }
}
