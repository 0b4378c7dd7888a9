package io.coppice.run.view;

import io.coppice.common.Figures;
import io.coppice.run.TrainingPlan;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Collections;
import java.util.List;

/**
 * Since when an open round lacks answers, and whether it will continue without them. The log cannot
 * tell a device that still trains from one that is switched off.
 *
 * @param outlook sentences that stay true as time passes, because a stalled run sends no news
 */
public record Silence(Instant since, String outlook) {

  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuu-MM-dd HH:mm:ss 'UTC'").withZone(ZoneOffset.UTC);

  public static Silence of(RunView view, OpenRound open) {
    Instant since = view.askedAt();
    return new Silence(
        since, view.isUnblinding() ? ofKeepers(view.run()) : ofAgents(view.run(), open, since));
  }

  private static boolean sparesKeepers(TrainingPlan run) {
    return run.mayLackKeepers() && !run.hasExactSums();
  }

  private static String ofKeepers(TrainingPlan run) {
    return sparesKeepers(run)
        ? RunStatus.patience(run)
        : "The round cannot continue without them, because it needs every keeper.";
  }

  private static String ofAgents(TrainingPlan run, OpenRound open, Instant since) {
    if (run.isPrivate()) {
      int least = run.leastPartners(open.round().getRound());
      int partners = run.partnersOf(open.reported()).size();
      if (partners < least) {
        return least >= run.partners().size()
            ? "The round cannot continue without them, because it needs every partner."
            : "The round needs updates from %d partners, and has %d.".formatted(least, partners);
      }
    }
    int quorum = run.definition().getParticipation().getQuorum();
    if (open.reported().size() < quorum) {
      return "The round needs %s, and has %d."
          .formatted(Figures.count(quorum, "update"), open.reported().size());
    }
    Duration wait = Duration.between(since, open.round().getDeadlineAt());
    String when = "";
    if (run.hasNoiselessQuorum()) {
      wait = Collections.max(List.of(wait, run.patience().orElse(Duration.ZERO)));
      when = ", or later if they usually take longer";
    }
    String continues =
        "The round continues without their updates once it has waited %s%s."
            .formatted(Figures.clock(wait.toSeconds()), when);
    if (!run.isPrivate()
        || Collections.disjoint(run.partnersOf(open.missing()), run.keepers(open.round()))) {
      return continues;
    }
    return continues
        + " It still needs their keepers."
        + (sparesKeepers(run) ? " " + RunStatus.patience(run) : "");
  }

  /** Since when answers are missing, as a sentence for terminals. */
  String sinceText() {
    return "No answer since %s.".formatted(TIME.format(since));
  }
}
