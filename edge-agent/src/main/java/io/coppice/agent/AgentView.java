package io.coppice.agent;

import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.AgentDuty;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.run.RunModel;
import io.coppice.run.model.FoldedRound;
import io.coppice.schemas.Basis;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunFinished;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** What one agent knows from a run's log: whether it is asked, and what its update must name. */
final class AgentView {

  private static final ByteBuffer NONE = ByteBuffer.allocate(0);

  private final RunDefinition run;
  private final String agentId;
  private final AgentDuty duty;
  private final Set<String> joinedAgents = new HashSet<>();
  private final Map<String, KeeperKeys> keepers = new HashMap<>();

  /** What the next round starts from, as far as it was read. */
  private final Basis basis;

  /** The open round; null between rounds. */
  private RoundOpened open;

  /** Null before the first round. */
  private Instant submissionsSince;

  private boolean isMissing;

  /** The end of the run; null before it. */
  private RunFinished end;

  AgentView(RunDefinition run, String agentId) {
    this.run = run;
    this.agentId = agentId;
    this.duty = new AgentDuty(run, agentId);
    this.basis =
        Basis.newBuilder()
            .setDefinition(run.digestBytes())
            .setClosed(NONE)
            .setMask(NONE)
            .setDeltas(NONE)
            .setFirstRound(0)
            .setFirstModel(NONE)
            .build();
  }

  void take(LedgerEvent event) {
    duty.take(event);
    switch (event) {
      case LedgerEvent.Joined(var joined) -> {
        joinedAgents.add(joined.getAgentId());
        isMissing &= !joined.getAgentId().equals(agentId);
      }
      case LedgerEvent.KeeperJoined(var joined) ->
          keepers.put(joined.getKeeper(), joined.getKeys());
      case LedgerEvent.Opened(var opened) -> {
        if (open == null) {
          submissionsSince = opened.getOpenedAt();
        }
        open = opened;
      }
      case LedgerEvent.Named _ -> open = null;
      case LedgerEvent.Closed(var closed) -> {
        open = null;
        isMissing |= duty.mayBeMissing(closed);
        basis.setClosed(closed.getDigest());
      }
      case LedgerEvent.Stopped(var stopped) -> open = stopped.getFinishes() ? null : open;
      case LedgerEvent.Finished(var finished) -> end = finished;
      case LedgerEvent.Accepted _,
          LedgerEvent.Rejected _,
          LedgerEvent.Excluded _,
          LedgerEvent.Resumed _ -> {}
    }
  }

  void silent(List<String> agents) {
    isMissing |= agents.contains(agentId);
  }

  void started(int firstRound, ByteBuffer model) {
    basis.setFirstRound(firstRound);
    basis.setFirstModel(model);
    basis.setDeltas(NONE);
  }

  void folded(FoldedRound round) {
    basis.setDeltas(round.deltas());
  }

  /** Whether the agent was silent in a round. It is not asked again until it rejoins. */
  boolean isMissing() {
    return isMissing;
  }

  void rejoined() {
    isMissing = false;
  }

  /** The partners that keep the first round from opening; none once it has opened. */
  List<String> awaitedPartners() {
    return submissionsSince == null ? run.partnersWithout(joinedAgents) : List.of();
  }

  AgentDuty duty() {
    return duty;
  }

  /** Whether the open round waits for this agent's update. */
  boolean owesUpdate() {
    return open != null && duty.owes(open.getRound());
  }

  /** Whether the agent owes an update, and this is the model to train. */
  boolean isAskedToTrain(RunModel model) {
    return owesUpdate()
        && model.nextRound() == open.getRound()
        && model.maskVersion() == open.getMaskVersion();
  }

  /**
   * When the open round began to count submissions. A round below its quorum opens again and keeps
   * them.
   */
  Instant submissionsSince() {
    return submissionsSince;
  }

  /** The keys of the open round's keepers, by name. */
  Map<String, KeeperKeys> roundKeepers() {
    Map<String, KeeperKeys> present = new HashMap<>(keepers);
    present.keySet().retainAll(run.keepers(open));
    return present;
  }

  /** What an update of this model is computed from. */
  Basis basis(RunModel model) {
    basis.setMask(model.published().getDigest());
    return basis;
  }

  boolean isFinished() {
    return end != null;
  }

  /** Whether the run is finished, and the newest model is its last one. */
  boolean endsWith(Optional<RunModel> newest) {
    return end != null
        && (end.getRounds() == 0
            || newest.filter(model -> model.nextRound() >= end.getRounds()).isPresent());
  }
}
