package io.coppice.run.policy;

import io.coppice.common.model.Weights;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.NetworkSize;
import io.coppice.learning.solve.ChannelSurgeon;
import io.coppice.learning.solve.CuttableChannels;
import io.coppice.learning.solve.CuttableChannels.Scope;
import io.coppice.learning.solve.LayerRefit;
import io.coppice.learning.solve.LinearDiscriminant;
import io.coppice.learning.solve.Solver;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy.Removal;
import io.coppice.schemas.TrainingRun;
import java.util.List;
import java.util.function.Supplier;

/**
 * What the policy makes each round of the algorithm solve compute. If it cuts, round 0 does that. A
 * run may then refit one layer per round, and its number of rounds says whether it does. The last
 * round solves the head.
 */
public final class SolveRounds {

  private final TrainingRun run;
  private final LayerStack stack;
  private final CuttableChannels channels;

  /**
   * @param run a definition that is filled in at least up to its policy
   */
  public SolveRounds(TrainingRun run) {
    this.run = run;
    this.stack = TrainingPlan.architecture(run).stack();
    this.channels = new CuttableChannels(stack, scope(run));
  }

  /** Without a size limit, only those channels may go whose loss costs no accuracy. */
  private static Scope scope(TrainingRun run) {
    return SizeLimit.of(run).isSet() && MaskPolicy.cutsAllChannels(run.getPruning().getPolicy())
        ? Scope.ALL
        : Scope.POINTWISE;
  }

  public static boolean cuts(TrainingRun run) {
    return MaskPolicy.removes(run, Removal.SOLVED_CHANNELS);
  }

  public static int withoutRefit(TrainingRun run) {
    return cuts(run) ? 2 : 1;
  }

  /** The number of rounds with the refit; the usual number if the run cannot have one. */
  public int withRefit() {
    return withoutRefit(run) + refittable().size();
  }

  private List<LayerSpec.Convolution> refittable() {
    return channels.scope() == Scope.ALL ? LayerRefit.layers(channels) : List.of();
  }

  public boolean refits() {
    return run.getRounds() > withoutRefit(run);
  }

  /** Whether the run publishes any sums that the policy {@code surgeon} would not. */
  public boolean sumsMoreLayers() {
    return cuts(run) && (refits() || channels.exceedsPointwise());
  }

  public CuttableChannels channels() {
    return channels;
  }

  /**
   * Estimates the multiplications that an agent spends on each of its images in the whole run. The
   * head's sums also take the mirror image, and a refit runs about half of both networks.
   */
  public double multiplicationsPerImage() {
    double whole = stack.multiplications();
    if (!cuts(run)) {
      return 2 * whole;
    }
    double small = Math.min(whole, limit().multiplications());
    return 3 * whole + (run.getRounds() - 2) * 0.6 * (whole + small) + 2 * small;
  }

  /** The largest size that the network may have after its channels are pruned. */
  public NetworkSize limit() {
    return SizeLimit.of(run).isSet() ? SizeLimit.ofNetwork(run) : channels.defaultLimit();
  }

  /**
   * @param uncut the initial weights, which only the sums of a refit ask for
   */
  public Solver solver(int round, Supplier<Weights> uncut) {
    if (round >= run.getRounds() - 1) {
      return new LinearDiscriminant(stack);
    }
    return round == 0
        ? new ChannelSurgeon(channels, this::limit)
        : new LayerRefit(stack, refittable().get(round - 1), uncut);
  }

  /** For the server's side, which computes no sums. */
  public Solver solver(int round) {
    return solver(round, null);
  }
}
