package io.coppice.page.terminal;

import io.coppice.run.EvaluatorPresence;
import io.coppice.run.view.RunView;
import io.coppice.schemas.EvaluationMode;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Collections;
import java.util.List;

/**
 * Decides how long a display waits for the last scores of a finished run. Only silence ends the
 * wait: every score and every sign of the evaluator starts it again.
 */
final class ScoreWait {

  /** Agents, the pruning service's validation and older evaluators give no signs. */
  private static final Duration AFTER_SCORES = Duration.ofMinutes(10);

  private static final Duration WITHOUT_EVALUATOR = Duration.ofSeconds(10);

  private final InstantSource clock;
  private Instant newest = Instant.MIN;

  /** When this display first saw the {@link #newest} record. */
  private Instant seenAt;

  ScoreWait(InstantSource clock) {
    this.clock = clock;
  }

  /** Whether the missing scores will not come. Ask after each poll. */
  boolean isOver(RunView view) {
    if (view.finished().isEmpty() || !view.hasReadHistory()) {
      return false;
    }
    Instant now = clock.instant();
    Instant last =
        Collections.max(List.of(view.finished().get().getFinishedAt(), view.scoringAt()));
    if (!last.equals(newest)) {
      newest = last;
      seenAt = now;
    }
    // This needs no second clock, and gives the evaluator of a restarted host time to come back.
    if (view.hasEvaluator() && now.isBefore(seenAt.plus(EvaluatorPresence.SILENCE))) {
      return false;
    }
    // The absolute difference, because this machine's clock may be behind the host's.
    return Duration.between(last, now).abs().compareTo(patience(view)) > 0;
  }

  private static Duration patience(RunView view) {
    if (view.newestVerdict().isPresent() || view.awaitsLastValidation()) {
      return AFTER_SCORES;
    }
    return view.run().definition().getEvaluation().getMode() == EvaluationMode.FEDERATED
        ? EvaluatorPresence.SILENCE
        : WITHOUT_EVALUATOR;
  }
}
