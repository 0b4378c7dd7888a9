package io.coppice.console.join;

import static io.coppice.common.Figures.bytes;
import static java.util.stream.Collectors.joining;

import io.coppice.common.Figures;
import io.coppice.console.common.PlainWriter;
import io.coppice.partner.Progress;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;

/**
 * Shows the progress of a partner's runs. A terminal gets one line that is redrawn. A log gets a
 * line at the start and at the end, and at most ten in between.
 */
public final class ProgressDisplay {

  private static final Duration LOG_PAUSE = Duration.ofSeconds(30);

  private record Logged(int tenth, long nanos) {}

  private final PlainWriter out;
  private final boolean isTerminal;
  private final LongSupplier nanos;
  private final Map<String, Logged> logged = new HashMap<>();
  private List<Progress> shown = List.of();

  /**
   * @param nanos a monotonic clock, such as {@link System#nanoTime}
   */
  public ProgressDisplay(PlainWriter out, boolean isTerminal, LongSupplier nanos) {
    this.out = out;
    this.isTerminal = isTerminal;
    this.nanos = nanos;
  }

  /** Takes the runs that are training now. Each that is no longer among them gets a last line. */
  public void show(List<Progress> runs) {
    for (Progress last : shown) {
      if (runs.stream().noneMatch(run -> run.run().equals(last.run()))) {
        logged.remove(last.run());
        out.printf("Traffic of run %s: %s.%n", last.run(), traffic(last));
      }
    }
    shown = runs;
    if (isTerminal) {
      out.status(runs.stream().map(ProgressDisplay::line).collect(joining(" | ")));
    } else {
      runs.forEach(this::log);
    }
  }

  private void log(Progress run) {
    Logged now = new Logged(10 * run.round() / run.rounds(), nanos.getAsLong());
    Logged last = logged.get(run.run());
    if (last == null || (now.tenth > last.tenth && now.nanos - last.nanos >= LOG_PAUSE.toNanos())) {
      logged.put(run.run(), now);
      out.println(line(run));
    }
  }

  private static String line(Progress run) {
    return "Run %s: round %d (%d %%), %s%s"
        .formatted(
            run.run(),
            run.round(),
            100 * run.round() / run.rounds(),
            run.secondsLeft().isPresent()
                ? Figures.clock(run.secondsLeft().getAsDouble()) + " left, "
                : "",
            traffic(run));
  }

  private static String traffic(Progress run) {
    return "%s up and %s down%s"
        .formatted(
            bytes(run.traffic().sent()),
            bytes(run.traffic().received()),
            run.isResumed() ? " since this start" : "");
  }
}
