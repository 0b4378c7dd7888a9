package io.coppice.run.policy;

/**
 * A forecast of the share of prunable weights that will be active. It is a range, because a pruning
 * decision may depend on the data.
 */
public record DensityRange(double least, double most) {

  public static DensityRange exactly(double density) {
    return new DensityRange(density, density);
  }
}
