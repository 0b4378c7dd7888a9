package io.coppice.keeper;

import io.coppice.consent.PartnerFiles;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.RefusedRun;
import io.coppice.protocol.log.RunCatalogue;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.RunContext;
import io.coppice.schemas.Signatures;
import io.coppice.service.RestartingWorker;
import io.coppice.service.RunService;
import io.micrometer.core.instrument.MeterRegistry;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A partner's keeper: unblinds the sums of all private runs that name it. An update stays secret as
 * long as one keeper of its run is honest.
 */
public final class KeeperService extends RunService {

  private static final Logger LOG = LoggerFactory.getLogger(KeeperService.class);

  private final KeeperIdentity identity;
  private final Path directory;

  /**
   * @param directory keeps what must not be lost while a run continues; never restore it from a
   *     backup
   */
  public KeeperService(
      EventLog log, KeeperIdentity identity, Path directory, MeterRegistry registry) {
    super("keeper", log, registry);
    this.identity = identity;
    this.directory = directory;
  }

  @Override
  protected List<RestartingWorker<?>> workers(RunDefinition run) {
    if (!run.keepers().contains(identity.name())) {
      return List.of();
    }
    if (!run.partnerKey(identity.name())
        .equals(Optional.of(Signatures.encode(identity.key().getPublic())))) {
      LOG.error("run {} names keeper {} with another key", run.id(), identity.name());
      return List.of();
    }
    Path file = directory.resolve(run.id() + PartnerFiles.KEYS_SUFFIX);
    if (!Files.exists(file) && wasFinished(run)) {
      return List.of();
    }
    Optional<RefusedRun> refused =
        TrainingPlans.partnersRefusal(
            run, () -> wasFinished(run) ? RunCatalogue.EMPTY : log.catalogue());
    if (refused.isPresent()) {
      return refuse(refused.get());
    }
    TrainingPlan plan = TrainingPlans.require(run);
    return List.of(
        new RestartingWorker<>(
            "keeper-" + run.id(),
            () -> RunContext.of(run.id()),
            () ->
                new RunUnblinder(
                    log,
                    plan,
                    identity,
                    file,
                    identity.consent().verifiedModels(),
                    meters,
                    InstantSource.system()),
            failures));
  }

  @Override
  protected List<RestartingWorker<?>> refuse(RefusedRun run) {
    return reporting(run, () -> identity.in(log, run.id()).decline(AbsenceReason.DEFINITION));
  }
}
