package io.coppice.consent;

import io.coppice.run.settings.TrainingPlans;
import io.coppice.schemas.AbsenceReason;
import io.coppice.service.RestartingWorker;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells the operator that an agent or keeper refuses a definition. The aggregator has accepted it,
 * so the run would otherwise wait without a reason.
 */
public final class DefinitionRefusal extends RestartingWorker.Work {

  private static final Logger LOG = LoggerFactory.getLogger(DefinitionRefusal.class);

  private final RunMember member;

  /**
   * @param member in a run that has a {@link TrainingPlans#fault}
   */
  public DefinitionRefusal(RunMember member) {
    this.member = member;
  }

  @Override
  public void run() {
    if (member.log().state(member.run()).isOver()) {
      return;
    }
    LOG.error(TrainingPlans.refusal(member.run()).orElseThrow());
    member.decline(AbsenceReason.DEFINITION);
  }
}
