package io.coppice.run.view;

import io.coppice.common.Figures;
import io.coppice.protocol.ledger.Agent;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AgentRound;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.UpdateWeights;
import java.util.HashMap;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Finds the slow agents of a run, and how slow they are. It uses the brokers' timestamps, which
 * include the time on the link, and exist in private runs, too.
 */
final class SlowAgents {

  /** A slow agent takes this many times as long as the median. */
  private static final double FACTOR = 3;

  /**
   * A slow agent also takes at least this many seconds longer than the median. Smaller delays are
   * jitter.
   */
  private static final double SECONDS = 2;

  private record Answer(int round, long at) {}

  private final TrainingPlan run;
  private final Map<Integer, Long> openedAt = new HashMap<>();

  /** Each agent's newest report of a round. */
  private final Map<String, Answer> answers = new HashMap<>();

  /**
   * A phrase for each agent whose newest accepted update had fewer local steps than the run asks
   * for.
   */
  private final Map<String, String> shortened = new HashMap<>();

  private int shortenedUpdates;

  SlowAgents(TrainingPlan run) {
    this.run = run;
  }

  void take(RoundOpened opened) {
    openedAt.putIfAbsent(opened.getRound(), opened.getOpenedAt().toEpochMilli());
  }

  void take(AgentRound report, long at) {
    answers.put(report.getAgentId(), new Answer(report.getRound(), at));
  }

  /**
   * Detects shortened updates by their weight, which is lower than the one that the agent declared
   * when it joined.
   */
  void take(RoundClosed closed, Map<String, Agent> agents) {
    boolean bySamples = run.definition().getTraining().getWeights() == UpdateWeights.SAMPLES;
    for (Contributor one : closed.getContributors()) {
      Agent agent = agents.get(one.getAgentId());
      long full =
          Math.min(
              agent.getMaxWeight(), bySamples ? agent.getSampleCount() : run.samplesPerRound());
      shortened.remove(one.getAgentId());
      if (one.getWeight() < full) {
        shortenedUpdates++;
        long percent = 100 * one.getWeight() / full;
        shortened.put(
            one.getAgentId(),
            "trained only %d %% of the steps of round %d".formatted(percent, closed.getRound()));
      }
    }
  }

  int shortenedUpdates() {
    return shortenedUpdates;
  }

  /** Returns a phrase for each slow agent among these, to be printed after its name. */
  SortedMap<String, String> of(Iterable<String> agents) {
    SortedMap<String, String> slow = new TreeMap<>();
    Map<String, Double> delays = new HashMap<>();
    for (String agent : agents) {
      slow.compute(agent, (_, _) -> shortened.get(agent));
      Answer answer = answers.get(agent);
      if (answer != null && openedAt.containsKey(answer.round)) {
        delays.put(agent, Math.max(1, answer.at - openedAt.get(answer.round)) / 1e3);
      }
    }
    double median =
        delays.values().stream()
            .sorted()
            .skip(Math.max(0, delays.size() - 1) / 2)
            .findFirst()
            .orElse(0.0);
    delays.forEach(
        (agent, delay) -> {
          if (delay >= FACTOR * median && delay >= median + SECONDS) {
            String text =
                "took %s for round %d, %d times as long as the median agent"
                    .formatted(
                        Figures.duration(delay),
                        answers.get(agent).round,
                        Math.round(delay / median));
            slow.merge(agent, text, (steps, time) -> time + "; it " + steps);
          }
        });
    return slow;
  }
}
