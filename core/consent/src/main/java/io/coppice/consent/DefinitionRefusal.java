package io.coppice.consent;

import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.settings.TrainingPlans;
import io.coppice.run.view.Absence;
import io.coppice.schemas.AbsenceReason;
import io.coppice.service.RestartingWorker;
import java.security.PrivateKey;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells the operator that an agent or keeper refuses a definition. The aggregator has accepted it,
 * so the run would otherwise wait without a reason.
 */
public final class DefinitionRefusal extends RestartingWorker.Work {

  private static final Logger LOG = LoggerFactory.getLogger(DefinitionRefusal.class);

  private final EventLog log;
  private final RunDefinition run;
  private final String transactionalId;
  private final String name;
  private final PrivateKey key;

  /**
   * @param run has a {@link TrainingPlans#fault}
   * @param name of the agent or keeper, which signs with the key
   */
  public DefinitionRefusal(
      EventLog log, RunDefinition run, String transactionalId, String name, PrivateKey key) {
    this.log = log;
    this.run = run;
    this.transactionalId = transactionalId;
    this.name = name;
    this.key = key;
  }

  @Override
  public void run() {
    if (log.state(run).isOver()) {
      return;
    }
    LOG.error(TrainingPlans.refusal(run).orElseThrow());
    try (TransactionalWriter writer =
        new TransactionalWriter(log.cluster(), transactionalId, run.id())) {
      writer.begin();
      Absence.tell(writer, log, run, name, Optional.of(AbsenceReason.DEFINITION), key);
      writer.commit();
    }
  }
}
