package io.coppice.audit.explain;

import io.coppice.audit.DecisionFigures;
import io.coppice.audit.RoundReader;
import io.coppice.audit.RoundReader.Round;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.FoldDetail;
import io.coppice.run.model.FoldedRound;
import io.coppice.run.model.ModelFold;
import io.coppice.run.policy.Decider;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.PruningDecision;
import io.coppice.run.policy.RoundOutcome;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.MeasuredCost;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * Folds a run's model up to a round and repeats the mask decision, like the pruning service. A
 * policy with memory also repeats the earlier ones.
 */
final class DecisionReplay {

  private final TrainingPlan run;
  private final int round;
  private final Decider decider;
  private MeasuredCost cost;
  private RoundOutcome outcome;
  private PruningDecision decision;

  /**
   * @throws IllegalStateException if the log lacks records up to the round
   * @throws IllegalArgumentException if the policy is not installed, or cannot decide from these
   *     records
   */
  DecisionReplay(EvidenceSource source, TrainingPlan run, int round) {
    this.run = run;
    this.round = round;
    this.decider = MaskPolicy.of(run.definition()).begin(run);
    ModelFold fold = new ModelFold(run, FoldDetail.DECISIONS, this::folded);
    try (RoundReader rounds = new RoundReader(source, run)) {
      while (rounds.last() < round) {
        Round next =
            rounds.next().orElseThrow(() -> new IllegalStateException(rounds.end().orElseThrow()));
        rounds.fold(next, fold);
        if (fold.nextRound() <= rounds.last()) {
          throw new IllegalStateException("the log lacks a submission of round " + rounds.last());
        }
      }
    }
  }

  private void folded(FoldedRound folded) {
    boolean wanted = folded.round() == round || decider.remembers();
    if (wanted && run.decisions().contains(folded.round())) {
      outcome = folded.outcome(run);
      cost = folded.cost();
      decision = decider.decide(outcome);
    }
  }

  /** What agents uploaded for the last decision: a value per parameter; null if nothing. */
  float[] upload() {
    return outcome.upload();
  }

  /** The fields of a published mask that differ from the last decision. */
  List<String> differences(MaskPublished published) {
    List<String> differences = new ArrayList<>();
    if (!decision.mask().equals(LogTensors.fromLog(run.layout(), published.getLayers()))) {
      differences.add("layers");
    }
    if (!Objects.equals(cost, published.getCost())) {
      differences.add("cost");
    }
    differences.addAll(DecisionFigures.differences(published, outcome.mask(), decision).keySet());
    return differences;
  }
}
