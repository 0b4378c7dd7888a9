package io.coppice.engine.nn;

import io.coppice.common.model.ParameterTensor;

/**
 * The size of a network, or a limit for it.
 *
 * @param bytes the size of its parameters in a packed file: 1 byte for each weight of a convolution
 *     or linear layer, 4 for the scale of each of their outputs, and 4 for any other parameter
 * @param multiplications per prediction
 */
public record NetworkSize(long bytes, long multiplications) {

  /** The size of an export, which has no {@link AddedNormalisation}. */
  public static NetworkSize of(LayerStack network) {
    long bytes = 0;
    for (ParameterTensor tensor : AddedNormalisation.remove(network).layout().tensors()) {
      long packed = tensor.size() + (long) Float.BYTES * tensor.shape().getFirst();
      bytes += Math.min(packed, (long) Float.BYTES * tensor.size());
    }
    return new NetworkSize(bytes, network.multiplications());
  }

  /** Whether either figure is above that of the limit. */
  public boolean exceeds(NetworkSize limit) {
    return bytes > limit.bytes || multiplications > limit.multiplications;
  }

  /** Whether a network is within this limit. */
  public boolean holds(LayerStack network) {
    return !of(network).exceeds(this);
  }
}
