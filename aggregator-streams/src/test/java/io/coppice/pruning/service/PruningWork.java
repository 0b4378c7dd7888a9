package io.coppice.pruning.service;

import io.coppice.protocol.log.EventLog;
import io.coppice.run.TrainingPlan;
import io.coppice.service.RestartingWorker.Work;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.concurrent.Semaphore;

/** Lets the simulation publish masks without the consumer group of the pruning service. */
public final class PruningWork {

  private PruningWork() {}

  public static Work of(EventLog log, TrainingPlan run, MeterRegistry meters) {
    return new RunPublisher(log, run, new PruningMetrics(meters), new Semaphore(1));
  }
}
