package io.coppice.page.live;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.protocol.log.DefinitionReader;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.IgnoredLog;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.RunView;
import io.coppice.schemas.Topic;
import io.coppice.service.RestartingWorker;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;

/**
 * Follows a log for any number of browsers. A single reader reads the topics {@code runs}, {@code
 * rounds}, {@code rosters}, {@code masks} and {@code metrics}, and submissions from the oldest open
 * round on. It never reads updates.
 */
public final class LiveLog implements AutoCloseable {

  private static final Duration POLL = Duration.ofMillis(200);
  private static final Duration PATIENCE = Duration.ofMillis(500);

  private final EventLog log;
  private final MaskStore masks;
  private final RestartingWorker<Follower> follower;
  private volatile LiveRuns runs;

  public LiveLog(EventLog log) {
    this.log = log;
    this.masks = new MaskStore(log);
    this.runs = new LiveRuns(masks);
    this.follower =
        new RestartingWorker<>(
            "page", () -> null, Follower::new, new SimpleMeterRegistry().counter("failures"));
    follower.start();
  }

  public EventLog log() {
    return log;
  }

  /** The version of the current state. */
  public String version() {
    return runs.version();
  }

  /**
   * The changes after a version, as JSON.
   *
   * @param wanted runs to describe in detail; empty for the status of all runs
   * @param since empty for everything
   */
  public ObjectNode changes(Set<String> wanted, String since) {
    ObjectNode json = runs.changes(wanted, since);
    follower.fault().ifPresent(fault -> json.put("fault", fault));
    return json;
  }

  /** A mask: for each layer a length in four bytes, and then its encoded bitmap from the log. */
  public Optional<byte[]> mask(String run, int version) {
    return runs.maskPosition(run, version).map(position -> masks.get(run, version, position));
  }

  @Override
  public void close() {
    follower.close();
  }

  /** Reads the log once, from its start. After a failure, a new follower starts from nothing. */
  private final class Follower extends RestartingWorker.Work {
    private final LiveRuns state = new LiveRuns(masks);
    private final DefinitionReader definitions =
        new DefinitionReader(log.serdes(), new IgnoredLog());
    private long entries;

    @Override
    public void run() {
      try (LogReader reader = log.reader()) {
        runs = state;
        // The ledger names the agents, so it is read before their reports.
        readWhole(reader, Topic.RUNS);
        readWhole(reader, Topic.ROUNDS);
        readWhole(reader, Topic.ROSTERS);
        reader.followFromStart(Topic.MASKS);
        reader.followFromStart(Topic.METRICS);
        reader.followSince(List.of(Topic.SUBMISSIONS), state.openSince());
        while (!stopped) {
          long before = entries;
          poll(reader);
          state.read(
              reader.hasReachedEnd()
                  ? 1
                  : (double) entries / (entries + Math.max(1, reader.lag())));
          if (reader.hasReachedEnd() && reader.lag() == 0) {
            progressed();
            // Without this pause, each record would cost a request.
            LockSupport.parkNanos(entries == before ? 0 : POLL.toNanos());
          }
        }
      }
    }

    private void readWhole(LogReader reader, Topic topic) {
      reader.followFromStart(topic);
      while (!stopped && !reader.hasReachedEnd(topic)) {
        poll(reader);
      }
    }

    private void poll(LogReader reader) {
      Map<Boolean, List<Entry>> read =
          reader.poll(PATIENCE).stream()
              .collect(Collectors.partitioningBy(entry -> entry.topic() == Topic.RUNS));
      boolean addsAll = true;
      for (Entry entry : read.get(true)) {
        addsAll &= define(entry, reader);
      }
      if (!addsAll) {
        state.refuse(TrainingPlans.refused(log.catalogue()));
      }
      state.take(read.get(false));
      entries += read.get(false).size();
    }

    /** Returns whether the record has added a run. */
    private boolean define(Entry entry, LogReader reader) {
      Optional<TrainingPlan> plan =
          definitions.take(entry, reader.partitions(Topic.RUNS)).flatMap(TrainingPlans::of);
      plan.ifPresent(
          run -> state.add(new RunView(log.serdes(), run, reader, () -> TrainingPlans.all(log))));
      return plan.isPresent();
    }
  }
}
