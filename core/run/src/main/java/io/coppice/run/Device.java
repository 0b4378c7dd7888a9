package io.coppice.run;

import io.coppice.learning.training.LocalTrainer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * The processors that an agent shares with other agents and runs in its process. Each method blocks
 * until a processor is free.
 */
public interface Device {

  /** Computes on one processor. */
  <V> V compute(Supplier<V> work) throws InterruptedException;

  /** Computes on one processor, with a borrowed trainer for the run's network. */
  <V> V train(TrainingPlan run, Function<LocalTrainer, V> work) throws InterruptedException;
}
