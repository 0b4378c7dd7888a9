package io.coppice.run.view;

import static io.coppice.common.Figures.count;

import io.coppice.common.Figures;
import io.coppice.common.PlainText;
import io.coppice.protocol.ledger.Agent;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.IgnoredLog;
import io.coppice.protocol.log.RunRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.keys.PublicKeys;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/**
 * What a run's ledger says about one agent, for the operator. In a large open run, agents read only
 * a short ledger, which lacks these details.
 */
public final class AgentStatus {

  private final String agentId;
  private final Map<RejectReason, Integer> rejections = new EnumMap<>(RejectReason.class);

  /**
   * The newest rejection for each reason. So rejections of somebody else who uses the same id do
   * not hide the agent's own.
   */
  private final Map<RejectReason, UpdateRejected> newest = new EnumMap<>(RejectReason.class);

  private int counted;
  private int lastCounted;

  private AgentStatus(String agentId) {
    this.agentId = agentId;
  }

  /** Reads the whole ledger, and returns sentences about an agent. */
  public static List<String> read(EventLog log, TrainingPlan run, String agentId) {
    AgentStatus status = new AgentStatus(agentId);
    RunRecords records = new RunRecords(log.serdes(), run, new IgnoredLog());
    log.read(
        run, run.ledger(), run.since(), entry -> records.ledger(entry).ifPresent(status::take));
    return status.sentences(run, records.state().agents().get(agentId));
  }

  private void take(LedgerEvent event) {
    if (event instanceof LedgerEvent.Rejected(var e) && e.getAgentId().equals(agentId)) {
      rejections.merge(e.getReason(), 1, Integer::sum);
      newest.put(e.getReason(), e);
    } else if (event instanceof LedgerEvent.Closed(var closed)
        && closed.getContributors().stream()
            .anyMatch(agent -> agent.getAgentId().equals(agentId))) {
      counted++;
      lastCounted = closed.getRound();
    }
  }

  /**
   * @param agent null if it has not joined
   */
  private List<String> sentences(TrainingPlan run, Agent agent) {
    List<String> lines = new ArrayList<>();
    if (agent == null) {
      lines.add(
          "Agent %s has not joined run %s. If it has tried, 'coppice tail rejects' shows why."
              .formatted(agentId, run.id()));
    } else {
      lines.add(
          "Agent %s has joined run %s with key %s."
              .formatted(agentId, run.id(), PublicKeys.fingerprint(agent.getPublicKey())));
      if (agent.getExcluded()) {
        lines.add("The operator has excluded it.");
      } else if (agent.getMissing()) {
        lines.add("It has missed a deadline, so it is not asked until it sends something.");
      }
      lines.add(
          counted == 0
              ? "None of its updates has counted."
              : "It has contributed to %s, last to %s."
                  .formatted(count(counted, "round"), Figures.round(lastCounted)));
    }
    for (UpdateRejected last : newest.values()) {
      String updates = count(rejections.get(last.getReason()), "update");
      String detail = PlainText.line(last.getDetail());
      lines.add(
          "Rejected %s, last in %s. %s".formatted(updates, Figures.round(last.getRound()), detail));
    }
    if (newest.containsKey(RejectReason.BAD_SIGNATURE)) {
      lines.add(
          "If your agent logs another key, this id is taken. Start it with the key above, or with"
              + " another id.");
    }
    return lines;
  }
}
