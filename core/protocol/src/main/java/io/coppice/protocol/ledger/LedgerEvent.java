package io.coppice.protocol.ledger;

import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.AgentExcluded;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.KeeperAccepted;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.RunResumed;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.UpdateRejected;

/**
 * The event of a ledger entry. The type is sealed: after adding an event, the compiler finds all
 * code that must handle it.
 */
public sealed interface LedgerEvent {

  /** The coordinator has accepted the run's definition. */
  record Accepted(RunAccepted event) implements LedgerEvent {}

  /** An agent has joined, maybe again after a restart. */
  record Joined(AgentAccepted event) implements LedgerEvent {}

  /** A keeper of a private run has joined. */
  record KeeperJoined(KeeperAccepted event) implements LedgerEvent {}

  /**
   * A round opens, and asks its participants for updates. This event may repeat for the open round,
   * with more participants.
   */
  record Opened(RoundOpened event) implements LedgerEvent {}

  /** An update does not count. */
  record Rejected(UpdateRejected event) implements LedgerEvent {}

  /** In a private run: the open round takes no more updates, and its keepers unblind the sum. */
  record Named(ContributorsNamed event) implements LedgerEvent {}

  /** A round has ended with these updates. */
  record Closed(RoundClosed event) implements LedgerEvent {}

  /** No further round opens until the run is resumed. */
  record Stopped(RunStopped event) implements LedgerEvent {}

  /** Rounds open again. */
  record Resumed(RunResumed event) implements LedgerEvent {}

  /** An agent is left out of later rounds, or admitted again. */
  record Excluded(AgentExcluded event) implements LedgerEvent {}

  /** The run is over. */
  record Finished(RunFinished event) implements LedgerEvent {}

  /**
   * The event of an entry.
   *
   * @throws IllegalArgumentException if this version does not know the event
   */
  static LedgerEvent of(LedgerEntry entry) {
    return switch (entry.getEvent()) {
      case RunAccepted event -> new Accepted(event);
      case AgentAccepted event -> new Joined(event);
      case KeeperAccepted event -> new KeeperJoined(event);
      case ContributorsNamed event -> new Named(event);
      case RoundOpened event -> new Opened(event);
      case UpdateRejected event -> new Rejected(event);
      case RoundClosed event -> new Closed(event);
      case RunStopped event -> new Stopped(event);
      case RunResumed event -> new Resumed(event);
      case AgentExcluded event -> new Excluded(event);
      case RunFinished event -> new Finished(event);
      default ->
          throw new IllegalArgumentException(
              "Unknown ledger event: " + entry.getEvent().getClass().getSimpleName() + ".");
    };
  }
}
