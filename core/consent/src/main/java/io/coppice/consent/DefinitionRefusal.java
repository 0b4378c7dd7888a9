package io.coppice.consent;

import io.coppice.run.settings.TrainingPlans;
import io.coppice.schemas.AbsenceReason;
import io.coppice.service.RestartingWorker;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports that a participant finds a run's settings invalid, although the aggregator has accepted
 * them. Without this report, the run would wait and its operator would not know why.
 */
public final class DefinitionRefusal extends RestartingWorker.Work {

  private static final Logger LOG = LoggerFactory.getLogger(DefinitionRefusal.class);

  private final RunMember member;

  /**
   * Creates the task that sends the report.
   *
   * @param member the participant that refuses; {@link TrainingPlans#fault} must have found a fault
   *     in its run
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
