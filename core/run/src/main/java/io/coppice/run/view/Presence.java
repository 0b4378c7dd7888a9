package io.coppice.run.view;

import io.coppice.common.Figures;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.log.RunRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AgentAbsent;
import io.coppice.schemas.AgentExcluded;
import io.coppice.schemas.AgentPresent;
import io.coppice.schemas.AgentRound;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.TrustedKey;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Which agents and keepers of a run are absent, silent or slow. Its {@link RunView} feeds it. */
public final class Presence {

  private final TrainingPlan run;
  private final RunRecords records;
  private final SlowAgents slow;
  private final Outages outages;

  /**
   * @param at the broker's timestamp of the statement, in epoch milliseconds
   */
  private record Absent(AgentAbsent statement, long at) {}

  /** Each agent's newest statement that it does not take part. */
  private final SortedMap<String, Absent> absent = new TreeMap<>();

  /** When each agent last joined, in epoch milliseconds. */
  private final Map<String, Long> joinedAt = new HashMap<>();

  /** The exclusions in force, by agent id. */
  private final SortedMap<String, AgentExcluded> excluded = new TreeMap<>();

  /**
   * By agent id, a phrase about its rejection or silence. It is removed when the agent contributes
   * or joins again.
   */
  private final SortedMap<String, String> troubles = new TreeMap<>();

  /** The version of Coppice that each agent or keeper has reported. */
  private final Map<String, String> versions = new HashMap<>();

  Presence(TrainingPlan run, RunRecords records) {
    this.run = run;
    this.records = records;
    this.slow = new SlowAgents(run);
    this.outages = new Outages(run);
  }

  /** Takes the event that {@code records} has just applied to its state. */
  void take(LedgerEvent event) {
    switch (event) {
      case LedgerEvent.Opened(var round) -> slow.take(round);
      case LedgerEvent.Closed(var closed) -> {
        closed.getContributors().forEach(agent -> troubles.remove(agent.getAgentId()));
        slow.take(closed, records.state().agents());
        outages.take(closed);
      }
      case LedgerEvent.Rejected(var rejected) -> {
        if (joined().contains(rejected.getAgentId())) {
          troubles.put(
              rejected.getAgentId(),
              "was rejected in %s. %s"
                  .formatted(Figures.round(rejected.getRound()), rejected.getDetail()));
        }
      }
      case LedgerEvent.Excluded(var agent) -> {
        troubles.remove(agent.getAgentId());
        excluded.remove(agent.getAgentId());
        if (!agent.getReadmitted()) {
          excluded.put(agent.getAgentId(), agent);
        }
      }
      case LedgerEvent.Joined(var agent) -> {
        joinedAt.put(agent.getAgentId(), agent.getAcceptedAt().toEpochMilli());
        troubles.remove(agent.getAgentId());
      }
      default -> {}
    }
    for (String agent : silent()) {
      troubles.put(agent, "has been silent since " + Figures.round(records.state().round()));
    }
  }

  void take(AgentRound report, long at) {
    slow.take(report, at);
  }

  void take(AgentAbsent statement, long at) {
    if (Absence.isGenuine(run, statement)) {
      absent.put(statement.getAgentId(), new Absent(statement, at));
    }
  }

  void take(AgentPresent sign) {
    absent.remove(sign.getAgentId());
    if (LogKeys.isName(sign.getAgentId()) && sign.getVersion().matches("[ -~]{1,64}")) {
      versions.put(sign.getAgentId(), sign.getVersion());
    }
  }

  private Set<String> joined() {
    return records.state().agents().keySet();
  }

  /** If the last ledger event ended a round, the agents that sent nothing in it. */
  public List<String> silent() {
    return records.state().silent();
  }

  /** A phrase for each rejected or silent agent, such as {@code has been silent since round 7}. */
  SortedMap<String, String> troubles() {
    return troubles;
  }

  /** A phrase for each slow agent, such as {@code trained only 40 % of the steps of round 7}. */
  SortedMap<String, String> slow() {
    return slow.of(joined().stream().filter(agent -> !excluded.containsKey(agent)).toList());
  }

  /** The number of accepted updates with fewer local steps than the definition asks for. */
  public int shortenedUpdates() {
    return slow.shortenedUpdates();
  }

  /** Agents that the definition names and that have not joined. */
  List<String> missingAgents() {
    List<TrustedKey> named = run.definition().getTrustedKeys();
    return named == null
        ? List.of()
        : named.stream()
            .map(TrustedKey::getAgentId)
            .filter(agent -> !records.state().agents().containsKey(agent))
            .toList();
  }

  /** Agents that do not take part, and have not joined since they said so. */
  public List<AgentAbsent> absent() {
    return absent.values().stream()
        .filter(a -> a.at() > joinedAt.getOrDefault(a.statement().getAgentId(), Long.MIN_VALUE))
        .map(Absent::statement)
        .toList();
  }

  /** The agents that have each version of Coppice. */
  SortedMap<String, List<String>> versions() {
    return Stream.concat(joined().stream(), missingAgents().stream().filter(versions::containsKey))
        .collect(
            Collectors.groupingBy(
                agent -> versions.getOrDefault(agent, "unknown"),
                TreeMap::new,
                Collectors.toList()));
  }

  /** Whether an expected agent has neither joined nor reported its version. */
  boolean hasSilentAgents() {
    return missingAgents().stream().anyMatch(agent -> !versions.containsKey(agent));
  }

  /** Agents that no later round asks, by id. */
  public SortedMap<String, AgentExcluded> excluded() {
    return Collections.unmodifiableSortedMap(excluded);
  }

  /** Keepers of a private run that have not joined. */
  List<String> missingKeepers() {
    List<String> missing = new ArrayList<>(run.keepers());
    missing.removeAll(records.state().progress().getKeepers());
    return missing;
  }

  public Outages outages() {
    return outages;
  }

  /** Keepers that have failed to answer in a round, and have not joined again since. */
  List<String> silentKeepers() {
    return records.state().progress().getSilentKeepers();
  }
}
