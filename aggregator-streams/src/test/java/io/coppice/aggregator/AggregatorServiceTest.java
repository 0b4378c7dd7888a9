package io.coppice.aggregator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.aggregator.observe.Telemetry;
import io.coppice.aggregator.task.TaskSetup;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.InMemoryRegistry;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.SchemaRegistry;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.service.ClusterOptions;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.InvalidTxnStateException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.errors.TransactionalIdAuthorizationException;
import org.apache.kafka.common.errors.UnknownServerException;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.TopologyDescription;
import org.apache.kafka.streams.errors.StreamsException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

class AggregatorServiceTest {

  private static final ClusterConfig CLUSTER = new ClusterConfig("nowhere:1", "http://nowhere:2");

  @Test
  void shardsAndRunsAreIndependentSubTopologies() {
    TopologyDescription topology =
        AggregatorTopology.build(
                new Topology(),
                new TaskSetup(
                    "coppice.",
                    new LogSerdes(new InMemoryRegistry()),
                    Sizing.DEFAULT,
                    MemoryLog::new,
                    new TestPacing(),
                    new Telemetry(new SimpleMeterRegistry())),
                /* isOnDisk= */ true)
            .describe();
    assertThat(topology.subtopologies()).hasSize(2);
    assertThat(topology.globalStores()).isEmpty();
  }

  @Test
  void processesExactlyOnceAndReadsOnlyCommittedRecords() {
    StreamsConfig settings =
        new StreamsConfig(
            AggregatorService.settings(
                new AggregatorConfig(
                    CLUSTER,
                    Optional.of(Path.of("state")),
                    1,
                    Duration.ofMillis(100),
                    0,
                    Optional.empty())));
    assertThat(settings.getString("processing.guarantee")).isEqualTo("exactly_once_v2");
    Map<String, Object> consumer = settings.getMainConsumerConfigs("group", "client", 0);
    assertThat(consumer)
        .containsEntry("isolation.level", "read_committed")
        .containsEntry("auto.offset.reset", "earliest");
    assertThat(settings.getProducerConfigs("client")).containsEntry("enable.idempotence", true);
  }

  @Test
  void clientsGetTheirSettingsAndTheInstanceId() {
    ClusterConfig secured =
        new ClusterConfig("nowhere:1", "", "x.", Map.of("security.protocol", "SSL"), Map.of());
    AggregatorConfig config =
        new AggregatorConfig(
            secured,
            Optional.of(Path.of("state")),
            2,
            Duration.ofMillis(50),
            1,
            Optional.of("east"));
    Map<String, Object> consumer =
        new StreamsConfig(AggregatorService.settings(config))
            .getMainConsumerConfigs("group", "client", 1);
    assertThat(consumer)
        .containsEntry("security.protocol", "SSL")
        .containsEntry("group.instance.id", "east-1");
  }

  @Test
  void onlyUnnamedInstancesHaveAShortSessionTimeout() {
    ClusterConfig patient =
        new ClusterConfig("nowhere:1", "", "x.", Map.of("session.timeout.ms", "20000"), Map.of());
    assertThat(consumer(CLUSTER, Optional.empty())).containsEntry("session.timeout.ms", 10_000);
    assertThat(consumer(patient, Optional.empty())).containsEntry("session.timeout.ms", "20000");
    assertThat(consumer(CLUSTER, Optional.of("east"))).doesNotContainKey("session.timeout.ms");
  }

  private static Map<String, Object> consumer(ClusterConfig cluster, Optional<String> instanceId) {
    AggregatorConfig config =
        new AggregatorConfig(
            cluster, Optional.of(Path.of("state")), 1, Duration.ofMillis(50), 0, instanceId);
    return new StreamsConfig(AggregatorService.settings(config))
        .getMainConsumerConfigs("group", "client", 1);
  }

  @Test
  void everyPrefixHasItsOwnApplicationId() {
    assertThat(AggregatorConfig.applicationId("coppice.")).isEqualTo("coppice-aggregator");
    assertThat(
            Stream.of("a", "a.", "a-", "a_", "a..", "a-.", ".", "-")
                .map(AggregatorConfig::applicationId))
        .doesNotHaveDuplicates();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void clientPropertiesBeatOurDefaults(boolean isPrefixed) {
    String consumer = isPrefixed ? "consumer." : "";
    Map<String, String> given =
        Map.of(
            "num.stream.threads",
            "3",
            "num.standby.replicas",
            "2",
            "commit.interval.ms",
            "70",
            "state.dir",
            "mine",
            "statestore.cache.max.bytes",
            "0",
            consumer + "max.poll.records",
            "7",
            consumer + "group.instance.id",
            "west",
            isPrefixed ? "producer.batch.size" : "batch.size",
            "99");
    ClusterConfig cluster = new ClusterConfig("nowhere:1", "", "x.", given, Map.of());

    var settings =
        new StreamsConfig(
            AggregatorService.settings(
                AggregatorConfig.of(cluster, Path.of("state"), Optional.of("east"))));

    given.forEach(
        (key, value) -> assertThat(settings.originals().get(key)).as(key).hasToString(value));
    assertThat(settings.getMainConsumerConfigs("group", "client", 1))
        .containsEntry("max.poll.records", "7")
        .containsEntry("group.instance.id", "west-1");
    assertThat(settings.getProducerConfigs("client")).containsEntry("batch.size", "99");
  }

  @Test
  void optionsBeatClientProperties(@TempDir Path directory) throws IOException {
    Path file =
        Files.writeString(
            directory.resolve("file"), "num.stream.threads=3\nnum.standby.replicas=2");
    AggregatorProgram program = CommandLine.populateCommand(new AggregatorProgram(), "--threads=1");

    ClusterOptions cluster =
        CommandLine.populateCommand(new ClusterOptions(), "--command-config=" + file);

    program.prepare(cluster);

    assertThat(program.config(cluster.config()))
        .extracting("threads", "standbyReplicas", "stateDirectory")
        .containsExactly(1, 2, Optional.of(Path.of("state")));
  }

  @Test
  void outagesAreTransientButInconsistenciesAreNot() {
    assertThat(
            AggregatorService.isTransient(
                new StreamsException(
                    new SchemaRegistry.RegistryException("does not answer", null))))
        .isTrue();
    assertThat(AggregatorService.isTransient(new StreamsException(new TimeoutException("slow"))))
        .isTrue();
    assertThat(
            AggregatorService.isTransient(
                new StreamsException(new IllegalStateException("has not seen its shard"))))
        .isFalse();
  }

  @Test
  void brokerErrorsAreTransientButRefusalsAreNot() {
    // A producer throws this if a broker ends a transaction during its commit.
    assertThat(
            AggregatorService.isTransient(
                new StreamsException(
                    new KafkaException(
                        "Unhandled error in EndTxnResponse: The server experienced an unexpected"
                            + " error when processing the request."))))
        .isTrue();
    assertThat(AggregatorService.isTransient(new StreamsException(new UnknownServerException())))
        .isTrue();
    assertThat(
            AggregatorService.isTransient(
                new StreamsException(new InvalidTxnStateException("ended already"))))
        .isTrue();
    assertThat(
            AggregatorService.isTransient(
                new StreamsException(
                    new KafkaException(
                        "in an error state", new TransactionalIdAuthorizationException("no")))))
        .isFalse();
  }

  @Test
  void rejectsSettingsOutOfRange() {
    assertThatThrownBy(
            () ->
                new AggregatorConfig(
                    CLUSTER,
                    Optional.of(Path.of("state")),
                    0,
                    Duration.ofMillis(100),
                    0,
                    Optional.empty()))
        .hasMessage("At least 1 thread is needed, not 0.");
  }
}
