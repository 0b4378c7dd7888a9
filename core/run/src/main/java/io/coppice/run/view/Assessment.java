package io.coppice.run.view;

import io.coppice.run.user.Figures;
import java.util.List;
import java.util.Optional;

/**
 * What a finished run's model is worth, by its public evaluations. Verification cannot tell: it
 * proves that the sums are right, also those of wrong updates.
 *
 * @param text sentences for people; empty if there is nothing to say
 */
public record Assessment(Level level, String text) {

  private static final String ADVICE =
      " Check settings, data and partners: \"verified\" only means that the sums are right.";

  /** From good to bad. */
  public enum Level {
    /** Nothing speaks against the model, or the run is not finished. */
    FINE,
    /** No round was evaluated. */
    UNTESTED,
    /** The run's first model stays its best, though the last is worse only by chance. */
    NO_GAIN,
    /** Sums were skipped. The tests, if any, show no harm. */
    SKIPPED,
    /** The last model is bad. The best one may still be of use. */
    WORSE,
    /** Even the best model is no better than guessing. */
    USELESS
  }

  /** Judges a run. Before its end, only skipped sums are told. */
  public static Assessment of(RunView run) {
    Assessment model = ofModel(run);
    List<String> rounds = run.skipped().stream().map(String::valueOf).toList();
    if (rounds.isEmpty()) {
      return model;
    }
    String text =
        "Skipped %s, far too long (round %s): somebody may send wrong updates. %s"
            .formatted(Figures.count(rounds.size(), "sum"), Figures.list(rounds, 5), model.text);
    return new Assessment(model.isWarning() ? model.level : Level.SKIPPED, text.strip());
  }

  private static Assessment ofModel(RunView run) {
    if (run.finished().isEmpty()
        || run.lastClosedRound() < 0
        || !run.run().algorithm().trainsNetwork()) {
      return new Assessment(Level.FINE, "");
    }
    MetricsSummary best = run.bestRound().flatMap(RoundProgress::verdict).orElse(null);
    if (best == null) {
      return new Assessment(Level.UNTESTED, "The model was not tested, so it may be useless.");
    }
    MetricsSummary last = run.newestVerdict().orElseThrow();
    if (last.round() < run.lastClosedRound()) {
      return new Assessment(Level.UNTESTED, "The last model was not tested yet.");
    }
    long tried = run.rounds().stream().filter(round -> round.verdict().isPresent()).count();
    return of(run.comparableStart(), best, last, tried);
  }

  /**
   * @param tried evaluated rounds; the best of many looks better than it is
   */
  static Assessment of(
      Optional<MetricsSummary> start, MetricsSummary best, MetricsSummary last, long tried) {
    if (last.isGuessing(1) && best.isGuessing(tried)) {
      return new Assessment(
          Level.USELESS, "The model is no better than guessing" + figures(last) + ADVICE);
    }
    String kept =
        best.round() < 0
            ? " The model that it began with stays the best."
            : " Its best model is that after round " + best.round() + ".";

    if (start.filter(last::isWorseThan).isPresent()) {
      return new Assessment(
          Level.WORSE, "The run made the model worse" + fall(start.get(), last) + kept + ADVICE);
    }
    if (last.isGuessing(1)) {
      return new Assessment(
          Level.WORSE, "The run ended no better than guessing" + figures(last) + kept + ADVICE);
    }
    if (last.hasDiverged()) {
      return new Assessment(
          Level.WORSE,
          "The run ended with a far higher loss than guessing" + figures(last) + kept + ADVICE);
    }
    return best.round() < 0
        ? new Assessment(Level.NO_GAIN, "No round improved the model" + fall(best, last) + kept)
        : new Assessment(Level.FINE, "");
  }

  private static String figures(MetricsSummary verdict) {
    return " on %s: %s.".formatted(Figures.count(verdict.samples(), "test sample"), verdict);
  }

  private static String fall(MetricsSummary from, MetricsSummary to) {
    String score = to.isJudged() ? change(to.scoreName(), from.score(), to.score()) + ", " : "";
    return ": " + score + change("loss", from.loss(), to.loss()) + ".";
  }

  private static String change(String name, double from, double to) {
    return "%s from %s to %s".formatted(name, Figures.decimals(from, 4), Figures.decimals(to, 4));
  }

  /** Whether somebody should look for a cause. */
  public boolean isWarning() {
    return level == Level.SKIPPED || level == Level.WORSE || level == Level.USELESS;
  }

  /** The text as a line for a terminal, if there is any. */
  public Optional<String> line() {
    return text.isEmpty() ? Optional.empty() : Optional.of((isWarning() ? "Warning: " : "") + text);
  }
}
