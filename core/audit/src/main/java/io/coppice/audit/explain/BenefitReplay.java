package io.coppice.audit.explain;

import io.coppice.audit.RoundReader;
import io.coppice.audit.RoundReader.Round;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.training.AgentBenefits;
import io.coppice.learning.training.AgentBenefits.Place;
import io.coppice.learning.training.AgentBenefits.Update;
import io.coppice.run.RunDefinition;
import io.coppice.run.log.EvidenceSource;
import io.coppice.run.model.FoldDetail;
import io.coppice.run.model.FoldedRound;
import io.coppice.run.model.ModelFold;
import io.coppice.schemas.Contributor;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.IntConsumer;
import java.util.stream.Collectors;

/**
 * Replays an open run and measures how much the updates of each agent have helped. Trusts the log.
 * Memory holds all updates of a round.
 */
public final class BenefitReplay {

  private final EvidenceSource source;
  private final RunDefinition run;
  private final Dataset test;
  private FoldedRound folded;

  /**
   * @param run not a private one
   * @param test fits the run
   */
  public BenefitReplay(EvidenceSource source, RunDefinition run, Dataset test) {
    this.source = source;
    this.run = run;
    this.test = test;
  }

  /**
   * Ranks the agents by how much their updates helped.
   *
   * @param every looks at every so many rounds
   * @param progress receives the number of every round
   * @return the agents, the least helpful first; empty if too few rounds are closed
   * @throws IllegalStateException if the log lacks updates; the message is one sentence
   */
  public List<Place> ranking(int every, IntConsumer progress) {
    try (RoundReader rounds = new RoundReader(source, run);
        AgentBenefits benefits = new AgentBenefits(run.architecture(), run.loss(), test)) {
      ModelFold fold = new ModelFold(run, FoldDetail.MODEL, round -> folded = round);
      Optional<Round> next = rounds.next();
      while (next.isPresent()) {
        Round round = next.get();
        rounds.fold(round, fold);
        if (round.number() >= 0 && round.number() % every == 0) {
          benefits.add(folded.before(), folded.mask(), updates(rounds, round));
        }
        progress.accept(round.number());
        next = rounds.next();
      }
      return benefits.ranking();
    }
  }

  private static SortedMap<String, Update> updates(RoundReader rounds, Round round) {
    Map<String, Long> weights =
        round.closed().getContributors().stream()
            .collect(Collectors.toMap(Contributor::getAgentId, Contributor::getWeight));
    SortedMap<String, Update> updates = new TreeMap<>();
    rounds
        .updates(round)
        .forEach((agent, delta) -> updates.put(agent, new Update(delta, weights.get(agent))));
    return updates;
  }
}
