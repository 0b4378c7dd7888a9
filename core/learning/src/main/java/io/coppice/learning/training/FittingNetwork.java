package io.coppice.learning.training;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.engine.KernelPolicy;
import io.coppice.engine.Network;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Loss;
import io.coppice.pruning.CompactStack;
import java.util.Optional;

/**
 * A network that is as small as the mask allows. If a mask prunes whole neurons or channels
 * ("units"), the tensors really shrink, because small dense ones are faster than large ones with
 * zeros. Not thread-safe.
 */
final class FittingNetwork {

  private final Architecture architecture;
  private final Loss loss;
  private final int batchSize;
  private final boolean training;

  /** Chosen for the full network, so that a shrunken one can still use ND4J. */
  private final KernelPolicy policy;

  private Mask mask;

  /** The smaller network that the mask leaves; empty if the mask removes no units. */
  private Optional<CompactStack> fitting = Optional.empty();

  /** The smaller network that {@link #network} was created for; empty if that is the full one. */
  private Optional<CompactStack> used = Optional.empty();

  /** Null until a model is loaded, because the full network may need far more memory. */
  private Network network;

  private LabelledBatch batch;

  /**
   * @param training whether the network needs gradients
   */
  FittingNetwork(Architecture architecture, Loss loss, int batchSize, boolean training) {
    this.architecture = architecture;
    this.loss = loss;
    this.batchSize = batchSize;
    this.training = training;
    this.policy = KernelPolicy.of(architecture.stack());
  }

  private void create(LayerStack stack) {
    network = null; // frees its memory first
    batch = null;
    network =
        training
            ? Network.forTraining(stack, batchSize, policy)
            : Network.forInference(stack, batchSize, policy);
    batch = new LabelledBatch(architecture, network, loss);
  }

  /**
   * Loads a model's active parameters, and resizes the network if the mask has changed.
   *
   * @param whole whether to keep pruned units, too, because their gradients are needed for
   *     importance
   * @throws IllegalArgumentException if the model belongs to another network
   */
  void load(Weights model, boolean whole) {
    Mask wanted = model.mask();
    checkArgument(
        wanted.layout().equals(architecture.layout()), "The weights belong to another network.");
    if (!wanted.equals(mask)) {
      // Layers with sparse kernels skip pruned units anyway, so they need not shrink.
      fitting = CompactStack.of(architecture.stack(), wanted, policy.sparseUpTo());
      mask = wanted;
    }
    Optional<CompactStack> needed = whole ? Optional.empty() : fitting;
    if (network == null || !needed.equals(used)) {
      create(needed.map(CompactStack::stack).orElse(architecture.stack()));
      used = needed;
    }
    network.load(used.map(smaller -> smaller.weights(model)).orElse(model));
  }

  /** The active values minus those of a model under the same mask. */
  float[] activeDelta(Weights model) {
    return used.map(smaller -> smaller.spread(network.activeDelta(smaller.weights(model))))
        .orElseGet(() -> network.activeDelta(model));
  }

  /** The smaller network that is in use; empty if it is the full one. */
  Optional<CompactStack> compact() {
    return used;
  }

  Network network() {
    return network;
  }

  LabelledBatch batch() {
    return batch;
  }
}
