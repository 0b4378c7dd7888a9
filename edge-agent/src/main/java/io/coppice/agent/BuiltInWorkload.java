package io.coppice.agent;

import io.coppice.common.user.DataFormatException;
import io.coppice.consent.PartnerData;
import io.coppice.consent.RunFacts;
import io.coppice.learning.training.Evaluation;
import io.coppice.learning.training.Evaluator;
import io.coppice.protocol.RefusedException;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.AgentData;
import io.coppice.run.ClientWork;
import io.coppice.run.Device;
import io.coppice.run.EvaluationRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.FoldedRound;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.RoundEvaluated;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Lets the run's algorithm compute on data that Coppice has read. */
final class BuiltInWorkload implements Workload {
  private static final Logger LOG = LoggerFactory.getLogger(BuiltInWorkload.class);

  private final PartnerData source;

  /**
   * Makes continued private runs without noise choose their samples one at a time. New people in
   * the data let one such run start without asking the owner. Without this lock, all runs that
   * start together would count the same people as new.
   */
  private final Lock continuing = new ReentrantLock();

  BuiltInWorkload(PartnerData source) {
    this.source = source;
  }

  @Override
  public void checkNetwork(TrainingPlan run) {
    try {
      if (run.algorithm().trainsNetwork()) {
        run.architecture();
      }
    } catch (IllegalArgumentException e) {
      throw new RefusedException(AbsenceReason.NETWORK, e.getMessage());
    }
  }

  @Override
  public Prepared prepare(EventLog log, TrainingPlan run, AgentIdentity agent, Device device)
      throws InterruptedException {
    if (!run.isPrivate() || run.hasDifferentialPrivacy() || run.continuesFrom().isEmpty()) {
      return new Fitted(run, agent.agentId(), fittingData(log, run, agent), device);
    }
    continuing.lockInterruptibly();
    try {
      return new Fitted(run, agent.agentId(), fittingData(log, run, agent), device);
    } finally {
      continuing.unlock();
    }
  }

  private AgentData fittingData(EventLog log, TrainingPlan run, AgentIdentity agent)
      throws InterruptedException {
    try {
      agent
          .consent()
          .decideData(log, run, source.schemaFor(run), source::hasNewPeople, source::cohort)
          .enforce();
      AgentData own =
          source.samplesFor(run).choosing(data -> agent.consent().withinBudgets(run, data));
      // Check the cohort's size, because the run's classes may exclude all but a few people.
      AgentData fitted =
          run.algorithm()
              .prepare(
                  run,
                  own,
                  people -> agent.consent().decide(run, new RunFacts.Cohort(people)).enforce());
      if (run.hasDifferentialPrivacy()) {

        LOG.info("run {}: {}", run.id(), fitted.train().aboutRecords());
      }
      fitted.train().notes().forEach(note -> LOG.warn("run {}: {}", run.id(), note));
      return fitted;
    } catch (DataFormatException e) {
      throw new RefusedException(
          AbsenceReason.DATA,
          "Run %s cannot use the data of agent %s: %s",
          run.id(),
          agent.agentId(),
          e.getMessage());
    }
  }

  private static final class Fitted implements Prepared {
    private final TrainingPlan run;
    private final String agentId;
    private final AgentData data;
    private final Device device;

    /** Null until the agent evaluates. */
    private Evaluator evaluator;

    Fitted(TrainingPlan run, String agentId, AgentData data, Device device) {
      this.run = run;
      this.agentId = agentId;
      this.data = data;
      this.device = device;
    }

    @Override
    public int sampleCount() {
      return data.train().size();
    }

    @Override
    public boolean isMeasurable() {
      return true;
    }

    @Override
    public ClientWork work() {
      return run.algorithm().client(run, agentId, data, device);
    }

    @Override
    public void evaluate(FoldedRound round, Consumer<RoundEvaluated> publish) {
      if (data.holdOut().isEmpty()) {
        return;
      }
      if (evaluator == null) {
        evaluator = run.evaluator();
      }
      long start = System.nanoTime();
      Evaluation found = evaluator.evaluate(round.after(), data.holdOut().get());
      publish.accept(
          EvaluationRecords.toLog(
              run, round.round(), agentId, found, round.mask().density(), start));
    }

    @Override
    public void close() {
      evaluator = null;
    }
  }
}
