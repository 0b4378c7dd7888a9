package io.coppice.partner;

import io.coppice.agent.AgentService;
import io.coppice.agent.EdgeAgent;
import io.coppice.audit.LiveVerifier;
import io.coppice.audit.VerifiedModels;
import io.coppice.consent.PartnerHome;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.RunRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.RunContext;
import io.coppice.schemas.Topic;
import io.coppice.service.RestartingWorker;
import io.coppice.service.RunService;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.List;
import java.util.Optional;

/**
 * Verifies the rounds of runs in which this partner trains without a keeper. It reads the
 * aggregates while the agent's downloads are still cached, and updates only if a receipt is
 * missing. It only fills the {@link VerifiedModels}; a wrong record is reported when the run's
 * model is fetched.
 */
final class RoundVerifiers extends RunService {

  private final PartnerHome home;
  private final AgentService agent;

  RoundVerifiers(EventLog log, PartnerHome home, AgentService agent, MeterRegistry registry) {
    super("verifier", log, registry);
    this.home = home;
    this.agent = agent;
  }

  @Override
  protected List<RestartingWorker<?>> workers(RunDefinition run) {
    if (run.keepers().contains(home.partner()) || wasFinished(run)) {
      return List.of();
    }
    return TrainingPlans.of(run).filter(plan -> plan.algorithm().trainsNetwork()).stream()
        .<RestartingWorker<?>>map(
            plan ->
                new RestartingWorker<>(
                    "verifier-" + run.id(),
                    () -> RunContext.of(run.id()),
                    () -> new Follower(plan),
                    failures))
        .toList();
  }

  private final class Follower extends RestartingWorker.Work {
    private final TrainingPlan run;

    Follower(TrainingPlan run) {
      this.run = run;
    }

    @Override
    public void run() {
      RunState state = RunState.ofRounds(run);
      try (LogReader ledger = log.reader(run.id());
          LiveVerifier verifier =
              new LiveVerifier(log, run, home.verifiedModels(), Optional.empty())) {
        RunRecords records =
            new RunRecords(log.serdes(), state, ledger.partitions(Topic.AGGREGATES), _ -> {});
        int partition = LogKeys.runPartition(run.id(), ledger.partitions(Topic.ROUNDS));
        ledger.followSince(List.of(Topic.ROUNDS), partition, run.searchedSince());
        int next = 0;
        while (!stopped && !state.isOver()) {
          // Once a round is closed, the log has all aggregates and masks of the rounds before it.
          if (ledger.hasReachedEnd() && next < state.lastClosedRound() && takesPart()) {
            next = state.lastClosedRound();
            if (verifier.verifyBefore(next, /* waits= */ false).isPresent()) {
              return;
            }
            progressed();
          }
          ledger.poll(POLL).stream()
              .filter(entry -> LogKeys.isOfRun(entry.key(), run.id()))
              .forEach(records::ledger);
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    /** A run that the owner has not accepted must cost no download of a model. */
    private boolean takesPart() {
      EdgeAgent.Phase phase = agent.phases().get(run.id());
      return phase == EdgeAgent.Phase.TRAINING || phase == EdgeAgent.Phase.WAITING_FOR_ROUND;
    }
  }
}
