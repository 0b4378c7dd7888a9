package io.coppice.service;

import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.DefinitionReader;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.IgnoredLog;
import io.coppice.protocol.log.IgnoredRecord;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.RefusedRun;
import io.coppice.protocol.log.RunRecords;
import io.coppice.schemas.RunContext;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.Topic;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A service that finds the runs in the log and has workers for those that concern it. Workers and
 * the search start over after a failure.
 */
public abstract class RunService implements Service {

  private static final Logger LOG = LoggerFactory.getLogger(RunService.class);

  protected static final Duration POLL = Duration.ofMillis(500);

  protected final EventLog log;
  protected final Meters meters;

  /** Counts the attempts that failed. */
  protected final Counter failures;

  private final IgnoredLog ignored;
  private final Supplier<RestartingWorker<RestartingWorker.Work>> finders;
  private final Map<String, List<RestartingWorker<?>>> workers = new ConcurrentSkipListMap<>();
  private final Map<String, RefusedRun> refusals = new ConcurrentHashMap<>();
  private final Set<String> reported = ConcurrentHashMap.newKeySet();

  private volatile RestartingWorker<RestartingWorker.Work> finder;
  private boolean isClosed;

  /** Null until {@link #wasFinished} has read the ledgers. */
  private Set<String> finished;

  /**
   * @param name such as keeper: of threads, and in the names of metrics
   * @param tags keys and values, common to all metrics
   */
  protected RunService(String name, EventLog log, MeterRegistry registry, String... tags) {
    this.log = log;
    this.meters = new Meters(registry, tags);
    this.ignored = new IgnoredLog(meters::ignored);
    this.failures =
        meters.counter(
            "coppice." + name + ".failures", "Times that work on a run failed and started over");
    this.finders = () -> new RestartingWorker<>(name, () -> null, this::finder, failures);
    this.finder = finders.get();
    meters.gauge("coppice." + name + ".runs", "Runs that it works on", this::activeRuns);
    meters.gauge(
        "coppice." + name + ".faults", "What is failing now; see /health", () -> faults().size());
  }

  /** Starts to look for runs and returns at once. */
  public final void start() {
    finder.start();
  }

  /**
   * Starts, and first drops all that it has read. After the log was rolled back, no offset is
   * valid.
   */
  public final synchronized void startOver() {
    if (!isClosed) {
      finder.close();
      forgetRuns();
      finder = finders.get();
      finder.start();
    }
  }

  protected void forgetRuns() {
    release(runs());
    refusals.clear();
    reported.clear();
    finished = null;
  }

  /**
   * The workers of a run that was found. They are started then.
   *
   * @return none if the run does not concern this service
   */
  protected abstract List<RestartingWorker<?>> workers(RunDefinition run);

  /** Whether a run had ended when the service found its first one. After years, most have. */
  protected final boolean wasFinished(RunDefinition run) {
    if (finished == null) {
      finished =
          log.states(log.runs()).stream()
              .filter(RunState::isOver)
              .map(state -> state.run().id())
              .collect(Collectors.toSet());
    }
    return finished.contains(run.id());
  }

  /** Called twice a second once all runs that the log had at the start were found. */
  protected void polled() {}

  /** One attempt to follow the topic {@code runs}. */
  protected RestartingWorker.Work finder() {
    return new Finder();
  }

  /** Takes a record of the topic {@code runs}. */
  protected final void take(LogReader.Entry entry, int partitions) {
    IgnoredRecord.Listener skip =
        why -> {
          ignored.ignored(why);
          DefinitionReader.newer(entry, partitions, why)
              .filter(run -> !workers.containsKey(run.id()))
              .ifPresent(run -> work(run.id(), refuse(run)));
        };
    RunRecords.definition(entry, log.serdes(), partitions, skip)
        .filter(run -> !workers.containsKey(run.id()))
        .ifPresent(run -> work(run.id(), workers(run)));
  }

  /** The workers of a run that this version cannot work with. */
  protected List<RestartingWorker<?>> refuse(RefusedRun run) {
    return List.of();
  }

  /**
   * Returns a worker that reports a refusal, unless the run is finished. Otherwise the run would
   * wait, and neither its operator nor this service's owner would know why.
   */
  protected final List<RestartingWorker<?>> reporting(RefusedRun run, Runnable tellOperator) {
    refusals.put(run.id(), run);
    RestartingWorker.Work report =
        new RestartingWorker.Work() {
          @Override
          public void run() {
            if (!log.ledgerHas(run, RunFinished.class)) {
              LOG.error("{}", run.sentence());
              reported.add(run.sentence());
              tellOperator.run();
            }
          }
        };
    return List.of(
        new RestartingWorker<>(
            "refusal-" + run.id(), () -> RunContext.of(run.id()), () -> report, failures));
  }

  /** Why this version cannot work with a run; empty if it can, or has not found the run yet. */
  public final Optional<RefusedRun> refusal(String runId) {
    return Optional.ofNullable(refusals.get(runId));
  }

  /** The refusals of the runs that were unfinished when they were found, one sentence each. */
  public final List<String> reportedRefusals() {
    return List.copyOf(reported);
  }

  protected final void work(String run, List<RestartingWorker<?>> started) {
    // Workers that are done still hold their models.
    workers.replaceAll(
        (id, old) ->
            old.stream().filter(worker -> worker.isAlive() || worker.fault().isPresent()).toList());
    workers.put(run, started);
    started.forEach(RestartingWorker::start);
  }

  /** Stops the work on some runs, and forgets them. */
  protected final void release(Collection<String> runs) {
    List<RestartingWorker<?>> released =
        List.copyOf(runs).stream().flatMap(run -> workers.remove(run).stream()).toList();
    released.forEach(RestartingWorker::stop);
    released.forEach(RestartingWorker::close);
  }

  /** All runs that were found and not released. */
  public final Set<String> runs() {
    return Collections.unmodifiableSet(workers.keySet());
  }

  /** Runs that are being worked on. */
  public final Set<String> activeRunIds() {
    return workers.entrySet().stream()
        .filter(run -> run.getValue().stream().anyMatch(RestartingWorker::isAlive))
        .map(Map.Entry::getKey)
        .collect(Collectors.toSet());
  }

  /** Whether the work on a run refuses to continue, as opposed to a failure that is retried. */
  public final boolean refuses(String runId) {
    return workers.getOrDefault(runId, List.of()).stream()
        .anyMatch(worker -> worker.current().flatMap(RestartingWorker.Work::refusal).isPresent());
  }

  public final int activeRuns() {
    return activeRunIds().size();
  }

  /** What is wrong, one sentence each; empty while all is well. */
  public final List<String> faults() {
    return Stream.concat(Stream.of(finder), workers.values().stream().flatMap(List::stream))
        .flatMap(worker -> worker.fault().stream())
        .toList();
  }

  /** Times that work on a run failed and started over. */
  public final int failures() {
    return (int) failures.count();
  }

  @Override
  public Health health() {
    return new Health(Map.of("activeRuns", activeRuns()), faults());
  }

  @Override
  public void close() {
    synchronized (this) {
      isClosed = true;
    }
    finder.close();
    release(runs());
  }

  /** Follows the topic {@code runs}. */
  private final class Finder extends RestartingWorker.Work {

    @Override
    public void run() {
      try (LogReader reader = log.follower()) {
        int partitions = reader.partitions(Topic.RUNS);
        reader.followFromStart(Topic.RUNS);
        while (!stopped) {
          reader.poll(POLL).forEach(entry -> take(entry, partitions));
          if (reader.hasReachedEnd()) {
            polled();
            progressed();
          }
        }
      }
    }
  }
}
