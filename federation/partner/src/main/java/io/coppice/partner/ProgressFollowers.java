package io.coppice.partner;

import io.coppice.consent.PartnerHome;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.RunRecords;
import io.coppice.protocol.relay.RelayTransport;
import io.coppice.protocol.relay.Traffic;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.RoundClock;
import io.coppice.run.view.TimeLeft;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.RunContext;
import io.coppice.schemas.Topic;
import io.coppice.service.RestartingWorker;
import io.coppice.service.RunService;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * Follows the ledgers of a member's training runs, to report their {@link Progress}. Agent and
 * keeper download the same records, so this costs next to no traffic.
 */
final class ProgressFollowers extends RunService {

  /** This member's traffic when it found a run, and whether the run had trained by then. */
  private record Start(Traffic traffic, boolean isResumed) {}

  /**
   * @param seconds that each closed round took, by the operator's clock
   * @param since when this member saw the last round close, by its own monotonic clock
   */
  private record Position(RunDefinition run, double[] seconds, long since, Start start) {}

  private final PartnerHome home;
  private final Map<String, Position> positions = new ConcurrentSkipListMap<>();

  ProgressFollowers(EventLog log, PartnerHome home, MeterRegistry registry) {
    super("progress", log, registry);
    this.home = home;
  }

  /** The runs that have begun and not ended, by id. */
  List<Progress> all() {
    Traffic now = traffic();
    return positions.values().stream().map(position -> progress(position, now)).toList();
  }

  private static Progress progress(Position at, Traffic now) {
    int rounds = at.run.lastRound() + 1;
    Traffic before = at.start.traffic;
    double waited = (System.nanoTime() - at.since) / 1e9;
    return new Progress(
        at.run.id(),
        at.seconds.length,
        rounds,
        TimeLeft.seconds(at.seconds, rounds, waited),
        new Traffic(now.sent() - before.sent(), now.received() - before.received()),
        at.start.isResumed);
  }

  private Traffic traffic() {
    return RelayTransport.of(log.cluster()).traffic();
  }

  @Override
  protected void forgetRuns() {
    super.forgetRuns();
    positions.clear();
  }

  @Override
  protected List<RestartingWorker<?>> workers(RunDefinition run) {
    if (TrainingPlans.of(run).filter(plan -> plan.algorithm().trainsNetwork()).isEmpty()
        || (run.isPrivate() && !home.isAmong(run.members()))
        || wasFinished(run)) {
      return List.of();
    }
    Start start = new Start(traffic(), log.state(run).closedRounds() > 0);
    return List.of(
        new RestartingWorker<>(
            "progress-" + run.id(),
            () -> RunContext.of(run.id()),
            () -> new Follower(run, start),
            failures));
  }

  private final class Follower extends RestartingWorker.Work {
    private final RunDefinition run;
    private final Start start;
    private final RunState state;
    private final RoundClock clock = new RoundClock();

    Follower(RunDefinition run, Start start) {
      this.run = run;
      this.start = start;
      this.state = RunState.ofRounds(run);
    }

    @Override
    public void run() {
      try (LogReader ledger = log.reader(run.id())) {
        RunRecords records = new RunRecords(log.serdes(), state, 1, _ -> {});
        int partition = LogKeys.runPartition(run.id(), ledger.partitions(Topic.ROUNDS));
        ledger.followSince(List.of(Topic.ROUNDS), partition, run.searchedSince());
        while (!stopped && !state.isOver()) {
          if (ledger.hasReachedEnd()) {
            publish();
            progressed();
          }
          ledger.poll(POLL).stream()
              .filter(entry -> LogKeys.isOfRun(entry.key(), run.id()))
              .forEach(entry -> records.ledger(entry).ifPresent(clock::take));
        }
        positions.remove(run.id());
      }
    }

    private void publish() {
      Position last = positions.get(run.id());
      if (state.round() >= 0 && (last == null || last.seconds.length < state.closedRounds())) {
        double[] seconds = clock.firstSeconds(state.closedRounds());
        positions.put(run.id(), new Position(run, seconds, System.nanoTime(), start));
      }
    }
  }
}
