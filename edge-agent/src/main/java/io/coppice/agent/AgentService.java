package io.coppice.agent;

import io.coppice.protocol.RefusedException;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.RefusedRun;
import io.coppice.protocol.log.RunCatalogue;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.AbsenceReason;
import io.coppice.service.Health;
import io.coppice.service.RestartingWorker;
import io.coppice.service.RunService;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The runs that a device takes part in: all that have not ended, or those that its settings name.
 *
 * <p>The device computes for one run at a time ({@link SharedDevice}), and waits for nothing while
 * it does. So runs never wait for each other in a circle.
 */
public final class AgentService extends RunService {

  private static final Logger LOG = LoggerFactory.getLogger(AgentService.class);
  private static final Duration REFUSALS_CHECKED = Duration.ofMinutes(1);

  private final AgentIdentity identity;
  private final List<String> wanted;
  private final Workload workload;
  private final SharedDevice device;
  private final MeterRegistry registry;

  /** By run id. */
  private final Map<String, AgentRunner> runners = new ConcurrentHashMap<>();

  /** Says which runners must start over. */
  private final Queue<Predicate<AgentRunner>> restarts = new ConcurrentLinkedQueue<>();

  private Instant checked = Instant.now();

  /**
   * Prepares the agent; {@link #start} begins to look for runs.
   *
   * @param wanted ids of the runs, which need not exist yet; empty for all
   * @param workload asked whenever the agent joins a run
   * @param device shared by the runs
   * @param registry gets the meters {@code coppice.agent.*}
   */
  public AgentService(
      EventLog log,
      AgentIdentity identity,
      List<String> wanted,
      Workload workload,
      SharedDevice device,
      MeterRegistry registry) {
    super("agent", log, registry, "agent", identity.agentId());
    this.identity = identity;
    this.wanted = List.copyOf(wanted);
    this.workload = workload;
    this.device = device;
    this.registry = registry;
  }

  @Override
  protected List<RestartingWorker<?>> workers(RunDefinition run) {
    Optional<RefusedRun> refused =
        TrainingPlans.partnersRefusal(
            run, () -> wasFinished(run) ? RunCatalogue.EMPTY : log.catalogue());
    if (refused.isEmpty()) {
      return workersOf(TrainingPlans.require(run));
    }
    boolean isNamed =
        run.definition().getTrustedKeys() == null || run.trustedKey(identity.agentId()).isPresent();
    return isNamed ? refuse(refused.get()) : List.of();
  }

  @Override
  protected List<RestartingWorker<?>> refuse(RefusedRun run) {
    return wanted.isEmpty() || wanted.contains(run.id())
        ? reporting(run, () -> identity.in(log, run).decline(AbsenceReason.DEFINITION))
        : List.of();
  }

  private List<RestartingWorker<?>> workersOf(TrainingPlan run) {
    if (!wanted.isEmpty()) {
      boolean isPart =
          wanted.stream()
              .anyMatch(
                  id ->
                      run.precedes(id)
                          && !wasFinished(run)
                          && isOnlyAttempt(run, id, TrainingPlans.all(log), this::endedEmpty));
      return wanted.contains(run.id()) || isPart ? List.of(runner(run)) : List.of();
    }
    if (run.definition().getTrustedKeys() != null && run.trustedKey(identity.agentId()).isEmpty()) {
      LOG.info("run {} does not name agent {}", run.id(), identity.agentId());
      return List.of();
    }
    if (wasFinished(run)) {
      LOG.info("run {} has ended already", run.id());
      return List.of();
    }
    // The figures of a finished run stay until the next one starts.
    runners(runner -> runner.phase() == EdgeAgent.Phase.FINISHED).forEach(this::forget);
    return List.of(runner(run));
  }

  /**
   * Whether the agent may join a statistics run because its owner has named the training run. The
   * training run must not exist yet, and all its other statistics runs must have ended without
   * submissions.
   */
  static boolean isOnlyAttempt(
      TrainingPlan statistics,
      String training,
      List<TrainingPlan> all,
      Predicate<TrainingPlan> endedEmpty) {
    return all.stream().noneMatch(run -> run.id().equals(training))
        && all.stream()
            .filter(run -> run.precedes(training) && !run.id().equals(statistics.id()))
            .allMatch(endedEmpty);
  }

  /**
   * Whether a run has ended without any submission. Closed rounds alone do not tell, because
   * updates can be summed even if their round never closes.
   */
  private boolean endedEmpty(TrainingPlan run) {
    RunState state = log.state(run);
    return state.isOver()
        && state.closedRounds() == 0
        && log.submissions(run, run.since()).isEmpty();
  }

  private AgentRunner runner(TrainingPlan run) {
    AgentMetrics metrics = new AgentMetrics(registry, identity.agentId(), run.id());
    AgentRunner runner =
        new AgentRunner(log, run, identity, workload, device, DeviceLink.UNLIMITED, metrics);
    runners.put(run.id(), runner);
    return runner;
  }

  private List<AgentRunner> runners(Predicate<AgentRunner> which) {
    return runners.values().stream().filter(which).toList();
  }

  private void forget(AgentRunner runner) {
    runner.close();
    runner.forget();
    runners.remove(runner.run().id());
    work(runner.run().id(), List.of());
  }

  @Override
  protected void forgetRuns() {
    super.forgetRuns();
    runners.values().forEach(AgentRunner::forget);
    runners.clear();
  }

  /**
   * Joins unfinished runs again, as after a crash, because the data have changed. Returns at once;
   * the service's thread does the work.
   *
   * @param upToDate ids of runs that have the new data already
   */
  public void rejoin(List<String> upToDate) {
    restarts.add(
        runner ->
            runner.phase() != EdgeAgent.Phase.FINISHED && !upToDate.contains(runner.run().id()));
  }

  /**
   * Checks the refused and waiting runs again, because the owner has answered. Returns at once; the
   * service's thread does the work.
   */
  public void reconsider() {
    restarts.add(runner -> runner.isRefused() || runner.phase() == EdgeAgent.Phase.WAITING_FOR_RUN);
  }

  @Override
  protected void polled() {
    restarts.add(runner -> runner.isRefused() && device.memory().hasRoomNow(runner.run()));
    while (!restarts.isEmpty()) {
      for (AgentRunner runner : runners(restarts.remove())) {
        forget(runner);
        work(runner.run().id(), List.of(runner(runner.run())));
      }
    }
    if (checked.plus(REFUSALS_CHECKED).isBefore(Instant.now())) {
      checked = Instant.now();
      runners(
              runner ->
                  runner.isRefused()
                      && !wanted.contains(runner.run().id())
                      && log.state(runner.run()).isOver())
          .forEach(this::forget);
    }
  }

  /**
   * Returns a snapshot of the agent's phase in each run, by run id. A wanted run that does not
   * exist yet is {@code WAITING_FOR_RUN}.
   */
  public SortedMap<String, EdgeAgent.Phase> phases() {
    SortedMap<String, EdgeAgent.Phase> phases = new TreeMap<>();
    wanted.forEach(run -> phases.put(run, EdgeAgent.Phase.WAITING_FOR_RUN));
    runners.forEach((run, runner) -> phases.put(run, runner.phase()));
    return phases;
  }

  /** Why the agent stays away from runs, by run id. */
  public Map<String, RefusedException> refusals() {
    Map<String, RefusedException> refusals = new HashMap<>();
    runners.forEach((run, runner) -> runner.refused().ifPresent(why -> refusals.put(run, why)));
    return refusals;
  }

  /** A sentence for each run that this device was too slow for. */
  public List<String> slowness() {
    return runners.values().stream().flatMap(runner -> runner.slowness().stream()).toList();
  }

  /** A sentence for each run that has waited for this agent, or for other partners. */
  public List<String> waiting() {
    return runners.values().stream().flatMap(runner -> runner.waiting().stream()).toList();
  }

  @Override
  public Health health() {
    return new Health(Map.of("runs", phases()), faults());
  }
}
