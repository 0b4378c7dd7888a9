package io.coppice.run.policy;

import io.coppice.common.model.DecisionRounds;
import io.coppice.common.model.Mask;
import io.coppice.pruning.IterativePruning;
import io.coppice.pruning.MagnitudePruning;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.TrainingRun;
import java.util.Map;

/**
 * Iterative magnitude pruning ({@link IterativePruning}): removes the smallest weights of every
 * layer in 20 steps. None returns.
 */
public final class Iterative implements MaskPolicy {

  public static final String NAME = "iterative";

  @Override
  public String name() {
    return NAME;
  }

  @Override
  public String summary() {
    return "magnitude pruning in 20 steps to a given density";
  }

  @Override
  public boolean needsDensity() {
    return true;
  }

  @Override
  public void check(TrainingRun run) {
    PolicyChecks.targetDensity(this, run);
    PolicyChecks.noInitialPruning(this, run);
    IterativePruning.rounds(run.getRounds());
  }

  @Override
  public DecisionSchedule schedule(TrainingRun run) {
    DecisionRounds rounds = IterativePruning.rounds(run.getRounds());
    return new DecisionSchedule(
        rounds.first(), rounds.every(), rounds.last(), DecisionUpload.NOTHING);
  }

  @Override
  public Decider begin(TrainingPlan run) {
    return this::decide;
  }

  private PruningDecision decide(RoundOutcome round) {
    DecisionRounds rounds = round.run().decisions();
    TrainingRun run = round.run().definition();
    double density =
        Math.min(1, PolicyChecks.targetDensity(this, run) / ImportedNetwork.density(run));
    double rate = IterativePruning.rate(density, rounds.count());
    Mask mask = MagnitudePruning.prune(round.mask(), round.parameters(), rate);
    double pruning = 1 + (round.round() - rounds.first()) / rounds.every();
    return new PruningDecision(mask, rate, 0, 0, "pruned", Map.of("pruning", pruning));
  }
}
