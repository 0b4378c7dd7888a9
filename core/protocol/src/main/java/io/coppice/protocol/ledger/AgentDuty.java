package io.coppice.protocol.ledger;

import io.coppice.protocol.RunDefinition;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;

/**
 * Tracks whether one agent owes an update, from the events in topic {@code rounds}. With a {@link
 * ShortLedger}, the agent may send a needless update, but never misses one that is due.
 */
public final class AgentDuty {

  private static final int NEVER = Integer.MIN_VALUE;

  private final RunDefinition run;
  private final String agentId;
  private int askedRound = NEVER;
  private int answeredRound = NEVER;
  private int sentRound = NEVER;
  private boolean isExcluded;

  public AgentDuty(RunDefinition run, String agentId) {
    this.run = run;
    this.agentId = agentId;
  }

  /** Applies the next ledger event. */
  public void take(LedgerEvent event) {
    if (event instanceof LedgerEvent.Opened(var opened)) {
      take(opened);
    } else if (event instanceof LedgerEvent.Excluded(var e) && e.getAgentId().equals(agentId)) {
      isExcluded = !e.getReadmitted();
    }
  }

  private void take(RoundOpened opened) {
    boolean isNamed = opened.getParticipants().contains(agentId);
    // A short ledger names an agent only when a round reopens to add it. The coordinator has
    // rejected anything that the agent sent earlier, so it must send again.
    if (isNamed && run.hasShortLedger()) {
      askedRound = NEVER;
      answeredRound = NEVER;
      sentRound = NEVER;
    }
    if (isNamed || (!isExcluded && ShortLedger.draws(run, opened, agentId))) {
      askedRound = opened.getRound();
    }
  }

  /** Whether the given round asks the agent for an update, and the agent has not answered yet. */
  public boolean owes(int round) {
    return askedRound == round && answeredRound < round;
  }

  /** Notes that the agent will not try again in a round, whether its update has arrived or not. */
  public void answered(int round) {
    answeredRound = Math.max(answeredRound, round);
  }

  /** Notes that the agent's update is in the log. */
  public void sent(int round) {
    answered(round);
    sentRound = round;
  }

  /**
   * Whether a round may have marked the agent as missing, so that it must join again. The agent has
   * to infer this, because a short ledger does not list who missed the deadline.
   */
  public boolean mayBeMissing(RoundClosed closed) {
    return run.hasShortLedger()
        && closed.getReason() == CloseReason.DEADLINE
        && askedRound == closed.getRound()
        && sentRound != askedRound;
  }
}
