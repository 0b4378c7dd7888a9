package io.coppice.engine;

/**
 * Which layers are computed sparsely, with their active weights only: those up to a density. All
 * others are dense, with zeros for the pruned weights.
 *
 * @param crossover that density. Below 0: no layer is sparse; from 1 on: all are
 */
public record KernelPolicy(double crossover) {

  /**
   * Where sparse and dense are about equally fast in the larger layers (docs/architecture.md). The
   * same on all machines, so that a seed always gives the same model.
   */
  public static final KernelPolicy DEFAULT = new KernelPolicy(0.45);

  /** Every layer with all its weights. */
  public static final KernelPolicy DENSE = new KernelPolicy(-1);

  /** Every layer with its active weights, whatever its density. */
  public static final KernelPolicy SPARSE = new KernelPolicy(1);

  boolean isSparse(double density) {
    return density <= crossover;
  }
}
