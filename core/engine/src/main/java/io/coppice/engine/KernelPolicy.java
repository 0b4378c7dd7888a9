package io.coppice.engine;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.engine.nn.LayerStack;

/**
 * Chooses how each layer is computed: with its active weights only, or with all, by Coppice's
 * kernels or by ND4J. The choice never depends on measured times, so a seed gives the same model.
 *
 * @param crossover the density up to which the sparse kernels beat our dense ones. Below 0, no
 *     layer is sparse; at 1 or above, all are
 * @param nd4j which layers may use ND4J
 */
public record KernelPolicy(double crossover, Nd4jUse nd4j) {

  /** Which layers may use ND4J. Grouped convolutions never do. */
  public enum Nd4jUse {
    NONE,
    WHERE_FASTER,
    ALL
  }

  /** The fastest of Coppice's own kernels for each layer. */
  public static final KernelPolicy DEFAULT = new KernelPolicy(0.45);

  /** Computes every layer with the dense kernels, which also multiply the pruned weights. */
  public static final KernelPolicy DENSE = new KernelPolicy(-1);

  /** Computes every layer with the sparse kernels, whatever its density. */
  public static final KernelPolicy SPARSE = new KernelPolicy(1);

  /** The density up to which the sparse kernels beat ND4J in large layers. */
  private static final double ND4J_CROSSOVER = 0.2;

  // Loading ND4J takes a second or two and 100 MB, which only pays off for larger networks.
  private static final int LARGE_PARAMETERS = 1_000_000;
  private static final long LARGE_MULTIPLICATIONS = 30_000_000;

  /** Creates a policy without ND4J. */
  public KernelPolicy(double crossover) {
    this(crossover, Nd4jUse.NONE);
  }

  /**
   * Returns the fastest policy for a network. It allows ND4J from a million parameters, or 30
   * million multiplications per sample.
   */
  public static KernelPolicy of(LayerStack network) {
    boolean isLarge =
        network.layout().size() >= LARGE_PARAMETERS
            || network.multiplications() >= LARGE_MULTIPLICATIONS;
    return isLarge ? new KernelPolicy(DEFAULT.crossover, Nd4jUse.WHERE_FASTER) : DEFAULT;
  }

  /**
   * The density up to which large convolutions are sparse, so that each pruned weight saves time.
   * It is lower if ND4J may compute them. Does not load ND4J.
   */
  public double sparseUpTo() {
    return nd4j == Nd4jUse.WHERE_FASTER && Nd4jSupport.isOffered() ? ND4J_CROSSOVER : crossover;
  }

  /**
   * Whether a model has a twentieth of its weights at most, and less than a million parameters.
   * Such a model is meant for a small device, so memory matters more than the last bit of speed.
   *
   * @param active the number of its active parameters
   */
  public static boolean isVerySparse(ParameterLayout layout, int active) {
    return active - layout.fixedSize() <= 0.05 * layout.prunableSize() && active < LARGE_PARAMETERS;
  }

  /** Whether ND4J may compute the steps under a mask. A very sparse model saves its 100 MB. */
  boolean allowsNd4j(Mask mask) {
    return nd4j != Nd4jUse.WHERE_FASTER || !isVerySparse(mask.layout(), mask.activeParameters());
  }

  boolean isSparse(double density) {
    return density <= crossover;
  }

  /**
   * Like {@link #isSparse(double)}, for a layer whose crossover is only a share of the usual one.
   */
  boolean isSparse(double density, double share) {
    return crossover >= 1 || density <= share * crossover;
  }

  /**
   * Whether ND4J computes a layer. ND4J is loaded when the first layer would benefit from it.
   *
   * @param isWide whether the layer's matrices are so large that ND4J is faster
   */
  boolean isNative(Window window, boolean isWide, double density) {
    boolean isWanted =
        switch (nd4j) {
          case NONE -> false;
          case WHERE_FASTER -> isWide && density > ND4J_CROSSOVER;
          case ALL -> !isSparse(density);
        };
    return isWanted && !window.isGrouped() && Nd4jSupport.isUsable();
  }
}
