package io.coppice.page.terminal;

import static io.coppice.common.Figures.clock;
import static io.coppice.common.Figures.decimals;

import io.coppice.common.Diagnostic;
import io.coppice.protocol.ledger.EventText;
import io.coppice.run.view.Assessment;
import io.coppice.run.view.MetricsSummary;
import io.coppice.run.view.RoundProgress;
import io.coppice.run.view.RunStatus;
import io.coppice.run.view.RunView;
import io.coppice.run.view.TimeLeft;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunStopped;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalDouble;

/**
 * For output to files and pipes: prints a line for each evaluated round, and when the run stops,
 * resumes or finishes early. If nothing happens for a while, it prints what the run is doing, or
 * whom it waits for.
 */
public final class PlainDisplay implements RunDisplay {

  private static final int ROUNDS_TO_TEST = 4;

  private final PrintWriter out;
  private final Duration patience;
  private long printed = System.nanoTime();
  private boolean printedStart;
  private boolean printedWhyUnscored;
  private boolean printedStall;
  private int printedRound = -1;
  private int printedChanges = -1;
  private String printedStatus = "";
  private Map<String, String> printedMissing = Map.of();
  private String printedWait = "";
  private boolean printedHint;
  private boolean endsWithWait;
  private RunStopped printedStop;

  /** Whom the run waits for now; empty while it trains. */
  private String waiting = "";

  private long waitingSince;

  /** The newest round that was late. */
  private int lateRound = -1;

  /**
   * @param patience how long a wait must stay the same to get a line; while rounds proceed, the
   *     status gets one after ten times as long without any
   */
  public PlainDisplay(PrintWriter out, Duration patience) {
    this.out = out;
    this.patience = patience;
  }

  @Override
  public void show(RunView view) {
    if (!printedStart && view.firstVerdict().isPresent()) {
      printedStart = true;
      say("before round 0: %s", view.firstVerdict().get());
    }
    while (printedChanges < view.lastClosedRound()) {
      view.presence().outages().changeIn(++printedChanges).ifPresent(change -> say("%s", change));
    }
    for (int r = printedRound + 1; r <= view.lastClosedRound(); r++) {
      if (!show(view, r)) {
        break;
      }

      printedRound = r;
    }
    if (!printedWhyUnscored && view.validation().whyUnscored().isPresent()) {
      printedWhyUnscored = true;
      say("%s", view.validation().whyUnscored().get());
    }
    Optional<Diagnostic> stall = Assessment.stalled(view).flatMap(Assessment::diagnostic);
    if (!printedStall && stall.isPresent()) {
      printedStall = true;
      say("%s", stall.get());
    }
    showStop(view);
    if (view.stopped().isEmpty() && view.finished().isEmpty()) {
      if (view.standing() != RunView.Standing.RUNNING || RunStatus.isLate(view)) {
        showWait(view);
      } else {
        showProgress(view);
      }
    } else if (view.finished().isPresent() && !view.isComplete() && isQuiet()) {
      showStatus("The run is finished, and waits for its last score");
    }
  }

  @Override
  public void pause(String why) {
    showStatus(why);
    printedWait = "";
  }

  /** Prints a round if it is due. Returns false if its evaluation or mask may still come. */
  private boolean show(RunView view, int number) {
    Optional<RoundProgress> round = view.round(number);
    if (!view.run().isEvaluated(number) && number != view.lastRound()) {
      return true;
    }
    boolean isTested = round.flatMap(RoundProgress::verdict).isPresent();
    if (!view.run().validatesEachRound()) {
      if (isTested) {
        print(view, round.get());
      }
      return isTested || hasLaterTest(view, number);
    }
    // The next round validates the model. Whether the operator has test data only shows with time.
    boolean awaitsScore = view.validation().awaitsSumsOf(Math.min(number + 1, view.lastRound()));
    boolean hasNoTests =
        view.newestVerdict().isEmpty()
            && (view.finished().isPresent() || view.lastClosedRound() > number + ROUNDS_TO_TEST);
    if (round.isEmpty() || awaitsScore || !(isTested || hasNoTests || hasLaterTest(view, number))) {
      return false;
    }
    if (isTested || view.validation().after(number).isPresent()) {
      print(view, round.get());
    }
    return true;
  }

  private static boolean hasLaterTest(RunView view, int round) {
    return view.newestVerdict().map(MetricsSummary::round).orElse(-1) > round;
  }

  private void say(String line, Object... values) {
    out.printf(line + "%n", values);
    out.flush();
    printed = System.nanoTime();
    endsWithWait = false;
  }

  private void showStop(RunView view) {
    RunStopped stop = view.stopped().or(view::earlyEnd).orElse(null);
    boolean over = view.lastClosedRound() == view.run().lastRound();
    if (!over && !Objects.equals(stop, printedStop)) {
      printedStop = stop;
      say("%s", stop == null ? "resumed" : EventText.of(stop));
    }
  }

  private void showWait(RunView view) {
    lateRound = view.openRound().map(RoundOpened::getRound).orElse(lateRound);
    String line = RunStatus.awaited(view).orElseGet(() -> RunStatus.progress(view));
    if (!line.equals(waiting)) {
      waiting = line;
      waitingSince = System.nanoTime();
    }
    // Otherwise agents that answer one after the other would each cause a line.
    if (System.nanoTime() - waitingSince < patience.toNanos()) {
      return;
    }
    // After a round's line, a long wait is a new one, even if it is for the same partner.
    if (!line.equals(printedWait) || (!endsWithWait && isQuiet())) {
      printedWait = line;
      printedStatus = line;
      say("%s", line);
      endsWithWait = true;
    }
    if (!printedHint && !RunStatus.isYoung(view) && !RunStatus.of(view).next().isEmpty()) {
      printedHint = true;
      say("%s", RunStatus.hint(view));
      endsWithWait = true;
    }
  }

  private void showProgress(RunView view) {
    waiting = "";
    // A straggler may delay every round. It is news again only after a round without a delay.
    if (view.lastClosedRound() > lateRound) {
      printedWait = "";
    }
    if (view.newestRound().orElseThrow().getRound() > lateRound && isQuiet()) {
      RunStatus status = RunStatus.of(view);
      boolean isKnown = status.missing().equals(printedMissing);
      printedMissing = status.missing();
      // Without this check, the same round would get a second line that only lacks the names.
      if (!isKnown || !printedStatus.startsWith("The run " + status.doing() + ";")) {
        showStatus(isKnown ? "The run " + status.doing() : status.toString());
      }
    }
  }

  private boolean isQuiet() {
    return System.nanoTime() - printed >= patience.multipliedBy(10).toNanos();
  }

  private void showStatus(String status) {
    if (!status.equals(printedStatus)) {
      printedStatus = status;
      say("%s", status);
    }
  }

  private void print(RunView view, RoundProgress round) {
    OptionalDouble left = TimeLeft.seconds(view);
    say(
        "round %d (%d %%): %s, %s s per round%s",
        round.round(),
        100 * (round.round() + 1) / (view.run().lastRound() + 1),
        scores(view, round),
        decimals(TimeLeft.recentSecondsPerRound(view), 2),
        left.isPresent() && left.getAsDouble() > 0
            ? ", " + clock(left.getAsDouble()) + " left"
            : "");
  }

  /** A model is tested before a new mask prunes it, but validated after that. */
  private static String scores(RunView view, RoundProgress round) {
    String size = view.size(round.mask().density());
    String rest =
        view.validation()
            .after(round.round())
            .map(score -> view.validation().figure(score) + ", " + size)
            .orElse(size);
    return round
        .verdict()
        .map(
            test -> {
              String tested = view.size(test.density());
              return test + ", " + (tested.equals(size) ? "" : tested + ", then ") + rest;
            })
        .orElse(rest);
  }

  @Override
  public void close() {
    out.flush();
  }
}
