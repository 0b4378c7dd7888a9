package io.coppice.learning.training;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.model.Mask;
import io.coppice.engine.KernelPolicy;
import io.coppice.engine.Network;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Loss;
import io.coppice.pruning.CompactStack;
import java.util.Optional;

/**
 * A network that is as small as the mask allows. If a mask cuts whole units, the tensors really
 * shrink, because small dense ones are faster than large ones with zeros. Not thread-safe.
 */
final class FittingNetwork {

  private final Architecture architecture;
  private final Loss loss;
  private final int batchSize;
  private final boolean training;

  /** That of the whole network, so that cutting units does not take ND4J away. */
  private final KernelPolicy policy;

  private Mask mask;

  /** What the mask leaves; empty if it cuts no units. */
  private Optional<CompactStack> fitting = Optional.empty();

  /** What the network has been created for; empty if for all units. */
  private Optional<CompactStack> used = Optional.empty();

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
    create(architecture.stack());
  }

  private void create(LayerStack stack) {
    network =
        training
            ? Network.forTraining(stack, batchSize, policy)
            : Network.forInference(stack, batchSize, policy);
    batch = new LabelledBatch(architecture, network, loss);
  }

  /**
   * Takes a model's active parameters.
   *
   * @param model in layout order
   * @param whole whether cut units are needed, too, because someone asks for their gradients
   * @throws IllegalArgumentException if parameters or mask belong to another model
   */
  void load(float[] model, Mask wanted, boolean whole) {
    checkArgument(
        wanted.layout().equals(architecture.layout()), "The mask belongs to another model.");
    if (!wanted.equals(mask)) {
      // Sparse layers skip cut units by themselves.
      fitting = CompactStack.of(architecture.stack(), wanted, policy.sparseUpTo());
      mask = wanted;
    }
    Optional<CompactStack> needed = whole ? Optional.empty() : fitting;
    if (!needed.equals(used)) {

      create(needed.map(CompactStack::stack).orElse(architecture.stack()));
      used = needed;
    }
    if (used.isPresent()) {
      network.load(used.get().parameters(model), used.get().mask());
    } else {
      network.load(model, wanted);
    }
  }

  /** The active parameters minus a model's, in the order of {@link Mask#gather}. */
  float[] activeDelta(float[] model) {
    return used.map(smaller -> smaller.spread(network.activeDelta(smaller.parameters(model))))
        .orElseGet(() -> network.activeDelta(model));
  }

  /** What the network has of the model; empty if it has all units. */
  Optional<CompactStack> compact() {
    return used;
  }

  /** The network for the mask. */
  Network network() {
    return network;
  }

  /** The network's batch. */
  LabelledBatch batch() {
    return batch;
  }
}
