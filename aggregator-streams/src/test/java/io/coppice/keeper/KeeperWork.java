package io.coppice.keeper;

import io.coppice.audit.VerifiedModels;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.TrainingPlan;
import io.coppice.service.Meters;
import io.coppice.service.RestartingWorker.Work;
import io.micrometer.core.instrument.MeterRegistry;
import java.nio.file.Path;
import java.time.InstantSource;

/** Lets the simulation run a keeper without the threads of its service. */
public final class KeeperWork {

  private KeeperWork() {}

  public static Work of(
      EventLog log,
      TrainingPlan run,
      KeeperIdentity identity,
      Path file,
      VerifiedModels verified,
      MeterRegistry meters,
      InstantSource clock) {
    return new RunUnblinder(log, run, identity, file, verified, new Meters(meters), clock);
  }
}
