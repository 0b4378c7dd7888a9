package io.coppice.run.policy;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.random.SplitMix64;
import io.coppice.engine.model.Mask;
import io.coppice.pruning.CostModel;
import io.coppice.pruning.MagnitudePruning;
import io.coppice.pruning.OnlineDensity;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.RunDefinition;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.TrainingRun;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/**
 * Adjusts the number of weights to the progress of the loss ({@link OnlineDensity}). Which weights
 * are active is decided after every round, by magnitude. Agents report losses of the models that a
 * round starts from, on some of their own samples. In the paper, the server tests the models after
 * the round; so here the control reacts one round later.
 */
public final class Online implements MaskPolicy {

  private static final long STREAM = SplitMix64.seed("online");

  @Override
  public String name() {
    return "online";
  }

  @Override
  public String summary() {
    return "the largest weights; their number follows the loss per second of round time";
  }

  @Override
  public void check(TrainingRun run) {
    PolicyChecks.fullMask(this, run);
    checkArgument(
        ImportedNetwork.density(run) >= 1,
        "Policy online compares all weights by size, but model.file is pruned already; use"
            + " another policy.");
    checkArgument(
        run.getEvaluation().getEvery() < run.getRounds(),
        "Policy online decides from the second evaluation on, after round %d, so the run"
            + " needs more than %d rounds.",
        run.getEvaluation().getEvery(),
        run.getRounds());
  }

  @Override
  public DecisionSchedule schedule(TrainingRun run) {
    return new DecisionSchedule(
        run.getEvaluation().getEvery(), 1, run.getRounds() - 1, DecisionUpload.NOTHING);
  }

  /** It never aims for a size. */
  @Override
  public int lastPruning(TrainingRun run) {
    return -1;
  }

  @Override
  public Decider begin(RunDefinition run) {
    return new Control(run);
  }

  private static final class Control implements Decider {
    private final RunDefinition run;
    private final double weights;
    private final OnlineDensity density;

    Control(RunDefinition run) {
      this.run = run;
      this.weights = run.layout().prunableSize();
      this.density = new OnlineDensity(run.layout().prunableSize());
    }

    @Override
    public boolean remembers() {
      return true;
    }

    @Override
    public PruningDecision decide(RoundOutcome round) {
      Map<String, Double> figures = new TreeMap<>();
      Mask mask = round.mask();
      String reason = "no_probe";
      if (round.probe().isPresent()) {
        OnlineDensity.Observation observed = observe(round, round.probe().get());
        SplitMix64 random =
            new SplitMix64(SplitMix64.seed(run.definition().getSeed(), STREAM, round.round()));
        reason = density.step(round.round(), observed, random).name().toLowerCase(Locale.ROOT);
        mask = MagnitudePruning.toDensity(run.layout(), round.parameters(), density.k() / weights);
        figures.put("lossPrevious", observed.previousLoss());
        figures.put("loss", observed.loss());
        figures.put("lossAux", observed.auxiliaryLoss());
        figures.put("cost", observed.cost());
        figures.put("costAux", observed.auxiliaryCost());
        figures.put("eta", density.stepSize());
        figures.values().removeIf(figure -> !Double.isFinite(figure));
      }
      figures.put("k", (double) density.k());
      figures.put("kAux", (double) density.auxiliary());
      return PruningDecision.of(mask, reason)
          .with(figures)
          .withProbe(density.auxiliary() / weights);
    }

    /**
     * Multiplies by the share of weights twice, as the authors' code does. So the variable cost
     * falls almost with the square of the density.
     */
    private OnlineDensity.Observation observe(RoundOutcome round, RoundOutcome.Probe probe) {
      Mask auxiliary =
          MagnitudePruning.toDensity(run.layout(), round.before(), density.auxiliary() / weights);
      CostModel cost = round.cost();
      double seconds = cost.roundSeconds(auxiliary.keptPerLayer()) - cost.fixedSeconds();
      return new OnlineDensity.Observation(
          probe.previous(),
          probe.current(),
          probe.smaller(),
          cost.fixedSeconds() + density.k() / weights * seconds,
          cost.fixedSeconds() + density.auxiliary() / weights * seconds);
    }
  }
}
