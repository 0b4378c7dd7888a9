package io.coppice.keeper;

import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.ledger.RunState;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** Tracks from the ledger whether one keeper must join a run, and which sum it must unblind. */
final class KeeperDuty {

  private final RunDefinition run;
  private final String name;

  /** This keeper's keys in the ledger; null until they are accepted. */
  private KeeperKeys published;

  private boolean hasSentJoin;
  private RoundOpened opened;

  /** When this keeper first found the run in that round without it; null until then. */
  private Instant openSince;

  /** Rounds that were dropped because this keeper was silent. */
  private int droppedRounds;

  /** The round from which it may return after such a round. */
  private int backIn;

  /** The list that waits for this keeper; null if there is none. */
  private ContributorsNamed due;

  KeeperDuty(RunDefinition run, String name) {
    this.run = run;
    this.name = name;
  }

  void take(LedgerEvent event) {
    switch (event) {
      case LedgerEvent.KeeperJoined(var joined) when joined.getKeeper().equals(name) ->
          published = joined.getKeys();
      case LedgerEvent.Opened(var round) -> {
        opened = round;
        openSince = null;
      }
      case LedgerEvent.Named(var named) -> due = roundKeepers().contains(name) ? named : null;
      case LedgerEvent.Closed(var closed) -> closed(closed);
      case LedgerEvent.Stopped(var stopped) -> due = stopped.getFinishes() ? null : due;
      case LedgerEvent.Accepted _,
          LedgerEvent.Joined _,
          LedgerEvent.KeeperJoined _,
          LedgerEvent.Rejected _,
          LedgerEvent.Excluded _,
          LedgerEvent.Resumed _,
          LedgerEvent.Finished _ -> {}
    }
  }

  private void closed(RoundClosed closed) {
    due = null;
    if (closed.getDropped() != null && closed.getDropped().getSilentKeepers().contains(name)) {
      hasSentJoin = false;
      backIn = closed.getRound() + (1 << Math.min(2 * droppedRounds++, 20));
    }
  }

  Optional<KeeperKeys> published() {
    return Optional.ofNullable(published);
  }

  boolean mustJoin() {
    return published == null && !hasSentJoin;
  }

  /**
   * Whether the run does without this keeper, and it may join again. One that is always too slow
   * would cost every other round, so it pauses longer each time, unless the run is stuck.
   */
  boolean mayReturn(RunState state, Instant now) {
    if (hasSentJoin || !state.progress().getSilentKeepers().contains(name)) {
      return false;
    }
    if (openSince == null) {
      openSince = now;
    }
    // A clock that is behind the log's must not delay the return, so elapsed time counts, too.
    Duration behind = Duration.between(openSince, opened.getOpenedAt());
    Instant stuck =
        opened
            .getDeadlineAt()
            .plus(run.patience().orElseThrow())
            .minus(behind.isPositive() ? behind : Duration.ZERO);
    return state.lastClosedRound() + 1 >= backIn || now.isAfter(stuck);
  }

  void sentJoin() {
    hasSentJoin = true;
  }

  Optional<ContributorsNamed> due() {
    return Optional.ofNullable(due);
  }

  void answered() {
    due = null;
  }

  List<String> roundKeepers() {
    return run.keepers(opened);
  }
}
