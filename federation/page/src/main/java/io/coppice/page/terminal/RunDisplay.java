package io.coppice.page.terminal;

import io.coppice.run.TrainingPlan;
import io.coppice.run.view.RunView;
import java.io.IOException;
import java.io.PrintWriter;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jline.terminal.TerminalBuilder;

/** Shows a run while it trains. */
public interface RunDisplay extends AutoCloseable {

  /** Shows what is known now; called several times a second. */
  void show(RunView view);

  /** Shows why the run cannot be followed at the moment, until the next {@link #show}. */
  void pause(String why);

  /** Leaves the output as it is, ready for other text. */
  @Override
  void close();

  /**
   * Shows a run until it is complete.
   *
   * @param hasEvaluator whether the caller runs the evaluator, and so knows that the last
   *     evaluation will come
   * @param isEnough asked several times a second; the display ends as soon as it is
   */
  static void watch(RunView view, boolean hasEvaluator, BooleanSupplier isEnough, PrintWriter out) {
    try (RunDisplay display = open(view.run(), out)) {
      display.follow(view, hasEvaluator, isEnough);
    }
  }

  /** Like {@link #watch}, but the display stays open, and can continue with a new view. */
  default void follow(RunView view, boolean hasEvaluator, BooleanSupplier isEnough) {
    Duration interval = Duration.ofMillis(250);
    while (!view.isComplete() && !isEnough.getAsBoolean() && !isGivenUp(view, hasEvaluator)) {
      view.poll(interval);
      if (view.hasReadHistory()) {
        view.followSubmissions();
      }
      if (view.isUpToDate()) {
        show(view);
        LockSupport.parkNanos(interval.toNanos()); // otherwise each record would cost a request
      }
    }
    show(view);
  }

  /**
   * Whether nothing more will come. A private run may end early, and if nobody evaluates, the last
   * evaluation never comes.
   */
  private static boolean isGivenUp(RunView view, boolean hasEvaluator) {
    if (view.standing() == RunView.Standing.VOID) {
      return true;
    }
    Duration patience =
        view.newestVerdict().isEmpty() ? Duration.ofSeconds(10) : Duration.ofMinutes(10);
    return !hasEvaluator
        && view.hasReadHistory()
        && view.finished()
            // The absolute difference, because this machine's clock may be behind the host's.
            .map(end -> Duration.between(end.getFinishedAt(), Instant.now()).abs())
            .filter(passed -> passed.compareTo(patience) > 0)
            .isPresent();
  }

  /** Opens a display that redraws its lines if the output is a terminal, and else a plain one. */
  static RunDisplay open(TrainingPlan run, PrintWriter out) {
    if (!run.algorithm().trainsNetwork()
        || System.console() == null
        || !System.console().isTerminal()
        || "dumb".equals(System.getenv("TERM"))) { // it cannot redraw a line
      return new PlainDisplay(out, Duration.ofSeconds(3));
    }
    try {
      // With native signals Ctrl-C would end the process at once, before anything is closed.
      return new LiveDisplay(TerminalBuilder.builder().system(true).nativeSignals(false).build());
    } catch (IOException e) {
      return new PlainDisplay(out, Duration.ofSeconds(3));
    }
  }
}
