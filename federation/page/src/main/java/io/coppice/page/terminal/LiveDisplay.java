package io.coppice.page.terminal;

import static io.coppice.common.Figures.clock;

import io.coppice.common.PlainText;
import io.coppice.run.view.Assessment;
import io.coppice.run.view.RunStatus;
import io.coppice.run.view.RunView;
import io.coppice.run.view.StatusLine;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jline.terminal.Terminal;
import org.jline.utils.AttributedString;
import org.jline.utils.AttributedStringBuilder;
import org.jline.utils.AttributedStyle;
import org.jline.utils.Display;

/** A few lines of a terminal that are redrawn while the run continues. */
public final class LiveDisplay implements RunDisplay {

  private static final int BAR_WIDTH = 40;

  private final Terminal terminal;
  private final Display display;
  private final long opened = System.nanoTime();

  public LiveDisplay(Terminal terminal) {
    this.terminal = terminal;
    this.display = new Display(terminal, false);
  }

  @Override
  public void show(RunView view) {
    display.update(lines(view, resize(), (System.nanoTime() - opened) / 1e9), -1);
  }

  @Override
  public void pause(String why) {
    display.update(new ArrayList<>(List.of(line("paused", why, resize()))), -1);
  }

  /** Follows the terminal's size, and returns its width. */
  private int resize() {
    display.resize(terminal.getHeight(), terminal.getWidth());
    // A terminal of unknown size has width 0.
    return terminal.getWidth() > 0 ? terminal.getWidth() : Integer.MAX_VALUE;
  }

  /**
   * @param seconds since the display was opened; a clock that moves shows that the run is alive
   */
  static List<AttributedString> lines(RunView view, int width, double seconds) {
    List<AttributedString> lines = new ArrayList<>();
    Optional<String> awaited = RunStatus.awaited(view).filter(_ -> RunStatus.isLate(view));
    lines.add(line(clock(seconds), progress(view, awaited.isPresent()), width));
    if (awaited.isPresent()) {
      lines.add(line("slow round", awaited.get(), width));
      lines.add(line("", RunStatus.hint(view), width));
    }
    StatusLine.of(view).forEach(line -> lines.add(line(line.label(), line.text(), width)));
    if (Assessment.stalled(view).isPresent()) {
      lines.add(line("warning", "still no better than guessing; see docs/improve.md", width));
    }
    return lines;
  }

  /** An ellipsis shows that a line is too long. */
  private static AttributedString line(String label, String text, int width) {
    AttributedString whole =
        new AttributedStringBuilder()
            .styled(AttributedStyle.DEFAULT.faint(), "%-12s".formatted(label))
            .append(PlainText.line(text))
            .toAttributedString();
    return whole.length() <= width
        ? whole
        : AttributedString.join(
            AttributedString.EMPTY, whole.subSequence(0, width - 1), new AttributedString("…"));
  }

  private static String progress(RunView view, boolean isWaiting) {
    int done = view.lastClosedRound() + 1;
    if (view.standing() != RunView.Standing.RUNNING || done == 0) {
      return "The run " + RunStatus.of(view).doing();
    }
    int rounds = view.run().lastRound() + 1;
    int filled = BAR_WIDTH * done / rounds;
    return "%d of %d rounds done %s%s  %s"
        .formatted(
            done,
            rounds,
            "█".repeat(filled),
            "·".repeat(BAR_WIDTH - filled),
            isWaiting ? "" : RunStatus.of(view).next());
  }

  @Override
  public void close() {
    try {
      terminal.writer().println();
      terminal.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
