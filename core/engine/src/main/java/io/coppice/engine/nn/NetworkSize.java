package io.coppice.engine.nn;

/**
 * The size of a network, or a limit for it.
 *
 * @param multiplications per answer
 */
public record NetworkSize(long parameters, long multiplications) {

  public static NetworkSize of(LayerStack network) {
    return new NetworkSize(network.layout().size(), network.multiplications());
  }

  /** Whether either figure is above that of the limit. */
  public boolean exceeds(NetworkSize limit) {
    return parameters > limit.parameters || multiplications > limit.multiplications;
  }

  /** Whether a network is within this limit. */
  public boolean holds(LayerStack network) {
    return !of(network).exceeds(this);
  }
}
