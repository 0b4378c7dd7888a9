package io.coppice.run.view;

import static io.coppice.common.Figures.bytes;
import static io.coppice.common.Figures.count;
import static io.coppice.common.Figures.decimals;

import io.coppice.common.Figures;
import io.coppice.run.validation.ValidationCurve;
import io.coppice.run.validation.ValidationScore;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A line about a run in a terminal. {@code run status} prints them, and a live display redraws
 * them.
 *
 * @param label one or two words
 */
public record StatusLine(String label, String text) {

  private static final int MAX_SLOW = 5;

  /** Who takes part, how good the model is, and what a round takes. */
  public static List<StatusLine> of(RunView run) {
    List<StatusLine> lines = new ArrayList<>();
    RunStatus status = RunStatus.of(run);
    Absence.sentences(status.missing()).forEach(text -> lines.add(new StatusLine("missing", text)));
    List<String> slow =
        status.slow().entrySet().stream()
            .map(entry -> entry.getKey() + " " + entry.getValue())
            .toList();
    slow.stream().limit(MAX_SLOW).forEach(text -> lines.add(new StatusLine("slow", text)));
    if (slow.size() > MAX_SLOW) {
      lines.add(new StatusLine("slow", count(slow.size() - MAX_SLOW) + " more"));
    }
    if (!run.rejections().isEmpty()) {
      int all = run.rejections().values().stream().mapToInt(Integer::intValue).sum();
      lines.add(
          new StatusLine("rejected", count(all, "update") + "; 'coppice tail rounds' says why"));
    }
    run.spent().ifPresent(spent -> lines.add(new StatusLine("privacy", spent)));
    if (run.mask().isPresent() && run.run().algorithm().trainsNetwork()) {
      lines.add(new StatusLine("mask", text(run.mask().get())));
    }
    ValidationCurve curve = run.validation();
    curve.whyUnscored().ifPresent(why -> lines.add(new StatusLine("validated", why)));
    curve
        .newest()
        .map(score -> text(run, score))
        .ifPresent(text -> lines.add(new StatusLine("validated", text)));
    run.newestVerdict().ifPresent(verdict -> add(run, verdict, lines));
    run.newestClosedRound()
        .ifPresent(last -> lines.add(new StatusLine("per round", text(run, last))));
    return lines;
  }

  private static String text(MaskSize mask) {
    return "density %s, %s of %s parameters active, since round %d"
        .formatted(
            decimals(mask.density(), 4),
            count(mask.activeParameters()),
            count(mask.layout().size()),
            mask.effectiveRound());
  }

  /** The partners validate a model in the next round, and so under that round's mask. */
  private static String text(RunView run, ValidationScore score) {
    Optional<MaskSize> mask = run.round(score.round()).map(RoundProgress::mask);
    return "%s: %s (guessing: 1)"
        .formatted(
            when(run, score.round(), mask.map(MaskSize::density)), run.validation().text(score));
  }

  /** Which model a score belongs to. It may be older and larger than the newest mask. */
  private static String when(RunView run, int round, Optional<Double> density) {
    String when = round < 0 ? "before round 0" : "after round " + round;
    boolean isPruned = run.mask().filter(mask -> mask.density() < 1).isPresent();
    return when + density.filter(_ -> isPruned).map(own -> ", at " + run.size(own)).orElse("");
  }

  private static void add(RunView run, MetricsSummary verdict, List<StatusLine> lines) {
    String when = when(run, verdict.round(), Optional.of(verdict.density()));
    lines.add(new StatusLine("evaluated", when + ": " + verdict.withBaseline()));
    verdict.recall().ifPresent(recall -> lines.add(new StatusLine("recall", recall)));
  }

  private static String text(RunView run, RoundProgress last) {
    return "%s s; %s from %s, %s up, %s down"
        .formatted(
            decimals(TimeLeft.recentSecondsPerRound(run), 2),
            count(last.contributors(), "update"),
            Figures.count(run.agents().size(), "agent"),
            bytes(last.bytesUp()),
            bytes(last.bytesDown()));
  }
}
