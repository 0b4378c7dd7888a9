package io.coppice.page.terminal;

import io.coppice.run.TrainingPlan;
import io.coppice.run.view.RunView;
import java.io.IOException;
import java.io.PrintWriter;
import java.time.Duration;
import java.time.InstantSource;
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
    ScoreWait scores = new ScoreWait(InstantSource.system());
    while (!view.isComplete()
        && !isEnough.getAsBoolean()
        && view.standing() != RunView.Standing.VOID
        && (hasEvaluator || !scores.isOver(view))) {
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
