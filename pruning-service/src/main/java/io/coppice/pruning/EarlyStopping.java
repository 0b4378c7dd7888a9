package io.coppice.pruning;

import static io.coppice.learning.Preconditions.unless;

import io.coppice.run.RunDefinition;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.user.Figures;
import io.coppice.run.view.MetricsSummary;
import io.coppice.schemas.RoundEvaluated;
import java.util.Optional;

/**
 * Notices when a run has not improved for {@code evaluation.patience} rounds. Evaluations from
 * before the pruning is done do not count: those models are larger than what the run is for.
 */
final class EarlyStopping {

  private final RunDefinition run;
  private final int rounds;
  private final int firstRound;
  private double best = Double.NEGATIVE_INFINITY;
  private int bestRound;
  private boolean ended;

  EarlyStopping(RunDefinition run) {
    this.run = run;
    this.rounds = run.definition().getEvaluation().getPatience();
    MaskPolicy policy = MaskPolicy.named(run.definition().getPruning().getPolicy());
    this.firstRound = rounds == 0 ? 0 : policy.lastPruning(run.definition()) + 1;
    this.bestRound = firstRound;
  }

  /**
   * Takes the next evaluation.
   *
   * @return why the run should end; empty if it should not, or was told before
   */
  Optional<String> take(RoundEvaluated evaluated) {
    int round = evaluated.getRound();
    if (rounds == 0 || ended || round < firstRound) {
      return Optional.empty();
    }
    MetricsSummary verdict = new MetricsSummary(run, evaluated);
    if (verdict.score() > best) {
      best = verdict.score();
      bestRound = round;
    }
    ended = round - bestRound >= rounds;
    String score = Figures.decimals(best, 4);
    return unless(
        !ended, "no better %s than %s since round %d", verdict.scoreName(), score, bestRound);
  }
}
