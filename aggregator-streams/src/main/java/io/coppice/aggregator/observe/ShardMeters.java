package io.coppice.aggregator.observe;

import io.coppice.service.Meters;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Timer;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Metrics of the shard aggregator's task for one partition. Only {@link #reread} is thread-safe.
 */
public final class ShardMeters implements AutoCloseable {

  /** A run's metrics are removed after this time without new shards. */
  static final Duration IDLE = Duration.ofHours(1);

  /** Why records are read again. */
  public enum Cause {
    /** The sums of open rounds were lost in a restart, a crash or a rebalance. */
    REBUILD,
    /** A round closed with other contributors than its sum on the heap. */
    CLOSE
  }

  private final Telemetry telemetry;
  private final String partition;
  private final Meters meters;
  private final Map<String, RunBytes> runs = new HashMap<>();

  ShardMeters(Telemetry telemetry, int partition) {
    this.telemetry = telemetry;
    this.partition = String.valueOf(partition);
    this.meters = new Meters(telemetry.registry(), "partition", this.partition);
    telemetry.quietly(this::register);
    onHeap(0, 0);
  }

  private void register() {
    for (Cause cause : Cause.values()) {
      rereads(cause);
      rereadRecords(cause);
    }
  }

  private Timer rereads(Cause cause) {
    return meters.timer(
        "coppice.shard.reread", "Time to read records again", "cause", Meters.label(cause));
  }

  private Counter rereadRecords(Cause cause) {
    return meters.counter(
        "coppice.shard.reread.records",
        "Records that were read again",
        "cause",
        Meters.label(cause));
  }

  /**
   * Counts an accepted shard of an update.
   *
   * @param bytes the size of the record's whole value
   */
  public void taken(String runId, long bytes) {
    telemetry.quietly(
        () -> {
          RunBytes run = run(runId);
          run.shards.increment();
          run.updateBytes.increment((double) bytes);
        });
  }

  /**
   * Counts a shard of an aggregate.
   *
   * @param bytes the size of its encoded values, without the other fields
   */
  public void written(String runId, long bytes) {
    telemetry.quietly(() -> run(runId).aggregateBytes.increment((double) bytes));
  }

  /**
   * Sets the gauges for this partition's memory.
   *
   * @param rounds the open rounds of all runs
   * @param values the numbers in all their sums, 8 bytes each
   */
  public void onHeap(int rounds, long values) {
    telemetry.quietly(
        () -> {
          meters.set(
              "coppice.shard.rounds.open", "Open rounds with shards in the partition", rounds);
          meters.set("coppice.shard.heap.values", "Values in its sums, 8 bytes each", values);
        });
  }

  /** Counts one pass in which records of {@code updates} were read again, and its duration. */
  public void reread(Cause cause, long records, long nanos) {
    telemetry.quietly(
        () -> {
          rereads(cause).record(nanos, TimeUnit.NANOSECONDS);
          rereadRecords(cause).increment((double) records);
        });
  }

  /**
   * Reports that a round cannot close in this partition, so its run is stuck. The health check
   * shows this until the round closes.
   */
  public void cannotClose(String runId, int round, String sentence) {
    telemetry.fault(key(runId, round), sentence);
  }

  /** Takes back the fault of {@link #cannotClose} for this round, if there is one. */
  public void closed(String runId, int round) {
    telemetry.resolved(key(runId, round));
  }

  /** Removes the metrics of runs that have had no shard here for an hour. */
  public void forgetIdleRuns() {
    long since = telemetry.now() - IDLE.toNanos();
    runs.values()
        .removeIf(
            run -> {
              boolean idle = run.usedAt - since < 0;
              if (idle) {
                telemetry.quietly(run.meters::close);
              }
              return idle;
            });
  }

  private RunBytes run(String runId) {
    RunBytes run = runs.computeIfAbsent(runId, RunBytes::new);
    run.usedAt = telemetry.now();
    return run;
  }

  private String key(String runId, int round) {
    return partition + "/" + runId + "/" + round;
  }

  /** Removes all metrics: the task ends or moves to another instance. */
  @Override
  public void close() {
    telemetry.resolvedAll(partition + "/");
    telemetry.quietly(
        () -> {
          runs.values().forEach(run -> run.meters.close());
          runs.clear();
          meters.close();
        });
  }

  private final class RunBytes {
    private final Meters meters;
    private final Counter shards;
    private final Counter updateBytes;
    private final Counter aggregateBytes;
    private long usedAt;

    RunBytes(String runId) {
      meters = new Meters(telemetry.registry(), "run", runId, "partition", partition);
      shards = meters.counter("coppice.updates.shards", "Shards of updates that were accepted");
      updateBytes = meters.counter("coppice.updates.bytes", "Bytes of the accepted shards");
      aggregateBytes =
          meters.counter("coppice.aggregates.bytes", "Bytes of values of the aggregates written");
    }
  }
}
