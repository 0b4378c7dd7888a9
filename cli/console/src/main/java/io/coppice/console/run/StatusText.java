package io.coppice.console.run;

import static io.coppice.common.Figures.clock;
import static io.coppice.common.Figures.decimals;

import io.coppice.common.Figures;
import io.coppice.common.TextTable;
import io.coppice.planner.SettingsText;
import io.coppice.run.view.Assessment;
import io.coppice.run.view.MetricsSummary;
import io.coppice.run.view.OpenRound;
import io.coppice.run.view.PrivacyGuarantee;
import io.coppice.run.view.RunStatus;
import io.coppice.run.view.RunView;
import io.coppice.run.view.StatusLine;
import io.coppice.schemas.RoundOpened;
import java.io.PrintWriter;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/** The state of runs in a terminal: a table of all, or one run on a screen. */
public record StatusText(PrintWriter out) {

  private static final int MAX_NAMED = 12;

  /** Prints a table. The runs' logs must be read. */
  public void print(List<RunView> runs) {
    TextTable table =
        new TextTable(
            2, "run", "state", "rounds done", "agents", "density", "score", "defined (UTC)");
    for (RunView run : runs) {
      int expected = run.run().definition().getParticipation().getExpectedAgents();
      Optional<MetricsSummary> verdict = run.newestVerdict();
      table.row(
          run.run().id(),
          run.standing(),
          (run.lastClosedRound() + 1) + "/" + (run.run().lastRound() + 1),
          run.agents().size() + "/" + expected,
          run.mask().isPresent() && run.run().algorithm().trainsNetwork()
              ? decimals(verdict.map(MetricsSummary::density).orElse(run.mask().get().density()), 4)
              : "-",
          verdict.map(newest -> score(newest) + age(run, newest)).orElse("-"),
          time(Instant.ofEpochMilli(run.run().since())));
    }
    table.print(out);
  }

  /** The accuracy; where that is not what counts, another figure with its name. */
  private static String score(MetricsSummary verdict) {
    if (!verdict.isJudged()) {
      return "-";
    }
    String score = decimals(verdict.score(), 4);
    return verdict.scoreName().equals("accuracy") ? score : verdict.scoreName() + " " + score;
  }

  /** Names the round of a score, if later rounds are done. */
  private static String age(RunView run, MetricsSummary verdict) {
    return verdict.round() < run.lastClosedRound()
        ? " (" + Figures.round(verdict.round()) + ")"
        : "";
  }

  private static String time(Instant time) {
    return time.toString().substring(0, 19).replace('T', ' ');
  }

  /**
   * Prints one run.
   *
   * @param run with its log read
   * @param now the current time
   * @param isVerbose whether to list its settings
   */
  public void print(RunView run, Optional<OpenRound> open, Instant now, boolean isVerbose) {
    RunStatus status = RunStatus.of(run, open);
    out.println("Run %s %s. %s".formatted(run.run().id(), status.doing(), status.next()).strip());
    out.println();
    SettingsText.summary(run.run(), Optional.empty()).forEach(out::println);
    run.protection().promise().forEach(out::println);
    if (run.run().isPrivate() && !run.run().hasDifferentialPrivacy()) {
      out.println(PrivacyGuarantee.withoutNoise(run.run()));
    }
    out.println();
    if (isVerbose) {
      SettingsText.description(run.run().definition()).forEach(this::line);
    }
    line("defined", time(Instant.ofEpochMilli(run.run().since())) + " UTC");
    run.finished().ifPresent(end -> line("finished", time(end.getFinishedAt()) + " UTC"));
    line("rounds", run.lastClosedRound() + 1 + " of " + (run.run().lastRound() + 1) + " are done");
    names("joined", run.agents());
    status.versions().forEach((version, agents) -> line("version", version + ": " + agents));
    StatusLine.of(run).forEach(line -> line(line.label(), line.text()));
    open.ifPresent(round -> print(round, now, run.run().needsAllPartners()));
    if (!run.seal().isEmpty()) {
      String of = run.finished().isPresent() ? "" : " of " + Figures.round(run.lastClosedRound());
      line("seal", run.seal() + of);
    }
    Assessment.of(run).print(out);
  }

  private void line(String label, String text) {
    out.printf("%-12s%s%n", label, text);
  }

  private void names(String label, Collection<String> names) {
    if (!names.isEmpty()) {
      line(label, names.size() + ": " + Figures.list(names, MAX_NAMED));
    }
  }

  private void print(OpenRound open, Instant now, boolean needsAll) {
    RoundOpened round = open.round();
    double age = (now.toEpochMilli() - round.getOpenedAt().toEpochMilli()) / 1e3;
    double left = (round.getDeadlineAt().toEpochMilli() - now.toEpochMilli()) / 1e3;
    String deadline =
        left > 0 ? "deadline in " + clock(left) : "past its deadline by " + clock(-left);
    line(
        "open",
        "%s for %s, %s"
            .formatted(
                Figures.round(round.getRound()),
                clock(Math.max(0, age)),
                needsAll ? "until every partner has answered" : deadline));
    names("reported", open.reported());
    names("rejected", open.rejected());
    names("waits for", open.missing());
  }
}
