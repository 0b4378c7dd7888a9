package io.coppice.aggregator.observe;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MockClock;
import io.micrometer.core.instrument.simple.SimpleConfig;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.junit.jupiter.api.Test;

/** The metrics and the health of an instance and its tasks. */
class TelemetryTest {

  private final MockClock clock = new MockClock();
  private final MeterRegistry figures = new SimpleMeterRegistry(SimpleConfig.DEFAULT, clock);
  private final Telemetry telemetry = new Telemetry(figures);

  private double gauge(String name) {
    return figures.get(name).gauge().value();
  }

  @Test
  void closedRoundClearsOnlyItsFault() {
    ShardMeters shards = telemetry.shards(0);
    shards.cannotClose("run-a", 1, "First.");
    shards.cannotClose("run-a", 11, "Second.");
    assertThat(gauge("coppice.aggregator.faults")).isEqualTo(2);
    shards.closed("run-a", 1);
    assertThat(telemetry.faults()).containsExactly("Second.");
    assertThat(gauge("coppice.aggregator.faults")).isEqualTo(1);
  }

  @Test
  void closedTaskClearsOnlyItsFaults() {
    ShardMeters one = telemetry.shards(1);
    one.cannotClose("run-a", 0, "Of partition 1.");
    telemetry.shards(11).cannotClose("run-a", 0, "Of partition 11.");
    one.close();
    assertThat(telemetry.faults()).containsExactly("Of partition 11.");
  }

  @Test
  void timesRereadingByCause() {
    telemetry.shards(0).reread(ShardMeters.Cause.REBUILD, 7, 250_000_000);
    var rebuild = figures.get("coppice.shard.reread").tag("cause", "rebuild").timer();
    assertThat(rebuild.count()).isEqualTo(1);
    assertThat(rebuild.totalTime(TimeUnit.MILLISECONDS)).isEqualTo(250);
    assertThat(figures.get("coppice.shard.reread").tag("cause", "close").timer().count()).isZero();
  }

  @Test
  void runKeepsItsMetricsWhileShardsArrive() {
    ShardMeters shards = telemetry.shards(0);
    shards.taken("idle", 10);
    shards.taken("busy", 10);
    clock.add(ShardMeters.IDLE);
    shards.taken("busy", 30);
    clock.addSeconds(1);
    shards.forgetIdleRuns();
    assertThat(figures.find("coppice.updates.bytes").tag("run", "idle").counter()).isNull();
    assertThat(figures.get("coppice.updates.bytes").tag("run", "busy").counter().count())
        .isEqualTo(40);
  }

  @Test
  void instanceIsStuckUntilTheRecordThatFailedIsProcessed() {
    Runnable outage =
        () -> {
          throw new IllegalStateException();
        };
    for (int seconds : new int[] {1, 2, 4}) {
      assertThatThrownBy(() -> telemetry.watch(() -> "agents-0@7", outage));
      assertThat(telemetry.threadFailed("No registry.")).hasSeconds(seconds);
      telemetry.watch(() -> "runs-0@1", () -> {});
      assertThat(telemetry.faults())
          .containsExactly("The aggregator retries agents-0@7: No registry.");
    }

    telemetry.watch(() -> "agents-0@7", () -> {});

    assertThat(telemetry.faults()).isEmpty();
  }

  private void fence(int seconds) {
    telemetry
        .fences()
        .fenced(
            Duration.ofSeconds(seconds),
            Duration.ofSeconds(10),
            new ProducerFencedException("There is a newer producer."));
  }

  @Test
  void repeatedFencingIsAFaultUntilTransactionsSucceedForAMinute() {
    for (int i = 0; i < 3; i++) {
      assertThat(telemetry.faults()).isEmpty();
      clock.addSeconds(110);
      fence(25);
      telemetry.fences().committed();
    }
    assertThat(telemetry.faults())
        .singleElement()
        .asString()
        .contains("3 times", "took 25.0 s, but transaction.timeout.ms is 10000");

    fence(1);
    clock.addSeconds(61);
    assertThat(telemetry.faults()).singleElement().asString().endsWith("a newer producer.");
    telemetry.fences().committed();
    assertThat(telemetry.faults()).isEmpty();
  }

  @Test
  void rareFencingIsNoFault() {
    for (int i = 0; i < 5; i++) {
      clock.addSeconds(600);
      fence(25);
      assertThat(telemetry.faults()).isEmpty();
    }
  }

  @Test
  void showsStateAndReplacedThreads() {
    AtomicBoolean running = new AtomicBoolean();
    telemetry.instance(running::get, 8);
    assertThat(gauge("coppice.aggregator.running")).isZero();
    running.set(true);
    assertThat(gauge("coppice.aggregator.running")).isEqualTo(1);
    assertThat(gauge("coppice.aggregator.shard.partitions")).isEqualTo(8);
    telemetry.threadFailed("no broker");
    assertThat(figures.get("coppice.aggregator.threads.replaced").counter().count()).isEqualTo(1);
  }
}
