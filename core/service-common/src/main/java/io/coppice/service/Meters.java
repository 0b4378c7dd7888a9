package io.coppice.service;

import io.coppice.protocol.log.IgnoredRecord;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.Timer;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;

/**
 * Meters with common tags, such as those of one run. Closing removes them, so that finished runs
 * leave no metrics behind. docs/metrics.md shows their names and descriptions.
 */
public final class Meters implements AutoCloseable {

  /** Buckets of histograms: rounds take from less than a second to hours. */
  private static final Duration[] BUCKETS = {
    Duration.ofMillis(100),
    Duration.ofMillis(500),
    Duration.ofSeconds(1),
    Duration.ofSeconds(5),
    Duration.ofSeconds(15),
    Duration.ofMinutes(1),
    Duration.ofMinutes(5),
    Duration.ofMinutes(15),
    Duration.ofHours(1)
  };

  private final MeterRegistry registry;
  private final Tags tags;
  private final Set<Meter> meters = ConcurrentHashMap.newKeySet();
  private final Map<String, AtomicReference<Double>> values = new ConcurrentHashMap<>();

  /**
   * @param tags keys and values
   */
  public Meters(MeterRegistry registry, String... tags) {
    this.registry = registry;
    this.tags = Tags.of(tags);
  }

  /**
   * Shows a value until it is set again.
   *
   * @param more keys and values of further tags
   */
  public void set(String name, String description, double value, String... more) {
    values
        .computeIfAbsent(
            name + String.join(",", more),
            k -> {
              AtomicReference<Double> shown = new AtomicReference<>();
              gauge(name, description, shown::get, more);
              return shown;
            })
        .set(value);
  }

  /** Shows whatever the value is when Prometheus asks. */
  public void gauge(String name, String description, Supplier<Number> value, String... more) {
    own(
        Gauge.builder(name, value)
            .description(description)
            .tags(tags.and(more))
            .strongReference(true)
            .register(registry));
  }

  public Counter counter(String name, String description, String... more) {
    return own(
        Counter.builder(name).description(description).tags(tags.and(more)).register(registry));
  }

  public Timer timer(String name, String description, String... more) {
    return own(
        Timer.builder(name).description(description).tags(tags.and(more)).register(registry));
  }

  /** A timer with buckets. */
  public Timer histogram(String name, String description) {
    return own(
        Timer.builder(name)
            .description(description)
            .tags(tags)
            .serviceLevelObjectives(BUCKETS)
            .register(registry));
  }

  /** Counts a record of the log that is invalid and ignored. */
  public void ignored(IgnoredRecord record) {
    counter(
            "coppice.records.ignored",
            "Invalid records that were skipped",
            "topic",
            record.at().topic().suffix(),
            "reason",
            label(record.reason()))
        .increment();
  }

  /** Counts the bytes that were written to the log and read from it. */
  public void traffic(String name, long up, long down) {
    String description = "Bytes written (up) and read (down)";
    counter(name, description, "direction", "up").increment(up);
    counter(name, description, "direction", "down").increment(down);
  }

  /** An enum's constant as the value of a tag. */
  public static String label(Enum<?> value) {
    return value.name().toLowerCase(Locale.ROOT);
  }

  private <M extends Meter> M own(M meter) {
    meters.add(meter);
    return meter;
  }

  @Override
  public void close() {
    meters.forEach(registry::remove);
    meters.clear();
    values.clear();
  }
}
