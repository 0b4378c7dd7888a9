package io.coppice.run.policy;

import io.coppice.run.RunDefinition;

/** Conventional federated learning (FedAvg): the mask never changes. */
public final class Conventional extends UndecidedPolicy {

  @Override
  public String name() {
    return RunDefinition.CONVENTIONAL;
  }

  @Override
  public String summary() {
    return "conventional federated learning, nothing is pruned";
  }
}
