package io.coppice.aggregator.observe;

import io.coppice.common.Backoff;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.service.Meters;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Metrics for Prometheus and faults for the health check. Tasks only write to it, and an error in
 * it never stops them.
 *
 * <p>Metrics count when a record is processed. A retried transaction counts twice, so use them for
 * graphs and alerts only. The exact numbers are in the log.
 */
public final class Telemetry {

  /** Time between two searches for metrics that are no longer needed. */
  public static final Duration SWEEP = Duration.ofMinutes(1);

  private static final Logger log = LoggerFactory.getLogger(Telemetry.class);

  private final MeterRegistry registry;
  private final Map<String, String> faults = new ConcurrentSkipListMap<>();
  private final Meters meters;
  private final Counter threadsReplaced;
  private final Counter rebuilds;
  private final Backoff backoff = new Backoff();
  private final Fences fences = new Fences(this::now);

  /** Where a task failed last; null once it got past that place. */
  private volatile String failedAt;

  private volatile String failure;
  private final AtomicBoolean broken = new AtomicBoolean();

  /** Registers the meters of one aggregator instance. All its threads share this object. */
  public Telemetry(MeterRegistry registry) {
    this.registry = registry;
    this.meters = new Meters(registry);
    this.threadsReplaced =
        meters.counter(
            "coppice.aggregator.threads.replaced",
            "Stream threads that failed for a temporary reason and were replaced");
    this.rebuilds =
        meters.counter(
            "coppice.aggregator.rebuilds", "Tasks that rebuilt their state from the log");
    meters.gauge(
        "coppice.aggregator.faults",
        "Faults that keep a round open; see /health",
        () -> faults().size());
  }

  /**
   * Registers the gauges that show whether the instance does its share of the work.
   *
   * @param running asked at every scrape
   * @param shardPartitions of all instances together
   */
  public void instance(BooleanSupplier running, int shardPartitions) {
    meters.gauge(
        "coppice.aggregator.running",
        "1 while the instance processes its share, 0 while it rebalances, restores or has stopped",
        () -> running.getAsBoolean() ? 1 : 0);
    meters.gauge(
        "coppice.aggregator.shard.partitions",
        "Partitions of the topics by shard, which all instances share",
        () -> shardPartitions);
  }

  /**
   * Creates the metrics of one round coordinator task, which must close them.
   *
   * @param definitions finds a run's definition by its id
   */
  public RoundMeters rounds(Function<String, Optional<TrainingRun>> definitions) {
    return new RoundMeters(this, definitions);
  }

  /**
   * Creates the metrics of the shard aggregator's task for one partition, which must close them.
   */
  public ShardMeters shards(int partition) {
    return new ShardMeters(this, partition);
  }

  /** Counts an unusable record of an input topic in {@code coppice.records.rejected}. */
  public void recordRejected(Topic topic, RejectReason reason) {
    String about = "Unusable records that were put into the topic rejects";
    String[] tags = {"topic", topic.suffix(), "reason", Meters.label(reason)};
    quietly(() -> meters.counter("coppice.records.rejected", about, tags).increment());
  }

  /** Counts a task that has rebuilt its state from the log. */
  public void rebuilt() {
    rebuilds.increment();
  }

  /**
   * Runs a task's work, and rethrows its exception. After a failure, the pauses of {@link
   * #threadFailed} grow until work at the same place succeeds.
   *
   * @param place such as the position of a record; only asked after a failure
   */
  public void watch(Supplier<String> place, Runnable work) {
    try {
      work.run();
    } catch (RuntimeException e) {
      failedAt = place.get();
      throw e;
    }
    if (failedAt != null && place.get().equals(failedAt)) {
      failedAt = null;
      backoff.reset();
    }
  }

  /** Notes that a stream thread failed for a temporary reason. Returns the pause before a retry. */
  public Duration threadFailed(String reason) {
    String place = failedAt;
    failure = "The aggregator retries" + (place == null ? "" : " " + place) + ": " + reason;
    threadsReplaced.increment();
    return backoff.nextPause();
  }

  public Fences fences() {
    return fences;
  }

  /**
   * Returns one sentence for a failure that is being retried, one for repeated fencing, and one for
   * each round that cannot close. Empty if all is well.
   */
  public List<String> faults() {
    Stream<String> stuck = Stream.ofNullable(backoff.isFailing() ? failure : null);
    return Stream.concat(Stream.concat(stuck, fences.fault().stream()), faults.values().stream())
        .toList();
  }

  void fault(String key, String sentence) {
    faults.put(key, sentence);
  }

  void resolved(String key) {
    faults.remove(key);
  }

  void resolvedAll(String keyPrefix) {
    faults.keySet().removeIf(key -> key.startsWith(keyPrefix));
  }

  MeterRegistry registry() {
    return registry;
  }

  /** The registry's clock in nanoseconds. */
  long now() {
    return registry.config().clock().monotonicTime();
  }

  /** Runs code that only updates metrics. Its errors are logged once. */
  void quietly(Runnable action) {
    try {
      action.run();
    } catch (RuntimeException e) {
      if (broken.compareAndSet(false, true)) {
        log.warn("Some metrics will be missing (logged only once): {}", e.getMessage(), e);
      }
    }
  }
}
