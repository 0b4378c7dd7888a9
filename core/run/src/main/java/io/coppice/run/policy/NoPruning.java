package io.coppice.run.policy;

import io.coppice.run.RunDefinition;

/** Federated averaging (FedAvg): the mask never changes. */
public final class NoPruning extends UndecidedPolicy {

  @Override
  public String name() {
    return RunDefinition.NO_PRUNING;
  }

  @Override
  public String summary() {
    return "federated averaging (FedAvg), nothing is pruned";
  }
}
