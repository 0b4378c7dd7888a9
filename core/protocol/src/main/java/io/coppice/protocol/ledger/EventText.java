package io.coppice.protocol.ledger;

import static io.coppice.common.Figures.count;

import io.coppice.common.PlainText;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.StopCause;
import java.util.List;
import java.util.Locale;

/**
 * Describes ledger events in sentences for people. The reasons and names in an event are untrusted
 * text.
 */
public final class EventText {

  private EventText() {}

  public static String of(LedgerEvent event) {
    return switch (event) {
      case LedgerEvent.Accepted _ -> "The run starts.";
      case LedgerEvent.Joined(var joined) ->
          String.format(
              "%s joins with %s.", joined.getAgentId(), count(joined.getSampleCount(), "sample"));
      case LedgerEvent.KeeperJoined(var joined) ->
          "The keeper of " + joined.getKeeper() + " joins.";
      case LedgerEvent.Opened(var opened) ->
          String.format(
              "%s asks %s.",
              name(opened.getRound()),
              opened.getParticipants().size() == 1
                  ? opened.getParticipants().getFirst()
                  : count(opened.getParticipants().size(), "agent"));
      case LedgerEvent.Rejected(var rejected) ->
          String.format(
              "%s rejects the update of %s. %s",
              name(rejected.getRound()), rejected.getAgentId(), rejected.getDetail());
      case LedgerEvent.Named(var named) ->
          String.format(
              "%s accepts no more updates. The keepers unblind the sum of %s.",
              name(named.getRound()), count(named.getContributors().size(), "update"));
      case LedgerEvent.Closed(var closed) -> of(closed);
      case LedgerEvent.Stopped(var stopped) -> "The run is " + of(stopped) + ".";
      case LedgerEvent.Resumed(var resumed) ->
          "The run is resumed" + by(resumed.getIssuer(), resumed.getReason()) + ".";
      case LedgerEvent.Excluded(var excluded) ->
          excluded.getAgentId()
              + (excluded.getReadmitted() ? " is readmitted" : " is excluded")
              + by(excluded.getIssuer(), excluded.getReason())
              + ".";
      case LedgerEvent.Finished _ -> "The run is finished.";
    };
  }

  public static String of(RoundClosed closed) {
    if (closed.getDropped() == null) {
      return String.format(
          "%s closes with %s%s.",
          name(closed.getRound()),
          count(closed.getContributors().size(), "update"),
          closed.getReason() == CloseReason.DEADLINE ? " at its deadline" : "");
    }
    List<String> silent = closed.getDropped().getSilentKeepers();
    return "%s is dropped, because %s."
        .formatted(
            name(closed.getRound()),
            silent.isEmpty()
                ? "it is below its quorum, and only a new round can include returning partners"
                : String.join(", ", silent) + " did not unblind its sum in time");
  }

  /** The event's kind, such as {@code opened}. */
  public static String kind(LedgerEvent event) {
    return event.getClass().getSimpleName().toLowerCase(Locale.ROOT);
  }

  private static String name(int round) {
    return "Round " + round;
  }

  /**
   * Describes a stop, such as {@code stopped by ann@desk: the lab moves}, or {@code finished early
   * by ...}.
   */
  public static String of(RunStopped stopped) {
    return (stopped.getFinishes() ? "finished early" : "stopped")
        + (stopped.getCause() == StopCause.WITHDRAWAL ? " after a member's withdrawal" : "")
        + by(stopped.getIssuer(), stopped.getReason());
  }

  /** Who asked for something and why, such as {@code by ann@desk: the lab moves}. */
  public static String by(String issuer, String reason) {
    String who = PlainText.line(issuer.strip());
    String why = PlainText.line(reason.strip());
    return (who.isEmpty() ? "" : " by " + who) + (why.isEmpty() ? "" : ": " + why);
  }
}
