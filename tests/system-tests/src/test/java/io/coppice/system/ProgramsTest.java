package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.embedded.EmbeddedCluster;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.testing.FreePorts;
import io.coppice.testing.JavaProcess;
import io.coppice.testing.Repository;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Uses every program like an operator: a process with options, a port, signals and an exit code.
 */
@Tag("crashes")
class ProgramsTest {

  private static EmbeddedCluster cluster;

  @TempDir private Path directory;

  @BeforeAll
  static void startCluster() {
    cluster = EmbeddedCluster.startTemporary(new Sizing(3, 1, Optional.empty()));
  }

  @AfterAll
  static void stopCluster() {
    cluster.close();
  }

  /** Starts a program, waits until it is healthy, reads its metrics and stops it. */
  private String metricsOf(String health, Map<String, String> environment, String... command) {
    int port = FreePorts.next();
    try (JavaProcess program =
        Programs.program(command[0], directory, List.of(command))
            .environment(environment)
            .environment(
                Map.of(
                    "COPPICE_BOOTSTRAP", cluster.config().bootstrapServers(),
                    "COPPICE_REGISTRY", cluster.config().registryUrl(),
                    "COPPICE_HTTP_PORT", String.valueOf(port)))
            .start()) {
      program.awaitAnswer(
          port, "/health", answer -> !answer.contains("\"DOWN\"") && answer.contains(health));
      String metrics =
          program.awaitAnswer(port, "/prometheus", answer -> answer.contains("coppice_"));
      assertThat(program.terminate()).isIn(0, 143);
      assertThat(program.output()).doesNotContain("Exception", "ERROR");
      return metrics;
    }
  }

  @Test
  void aggregatorShowsPartitionsClientsAndMachine() {
    assertThat(
            metricsOf(
                "\"state\":\"RUNNING\"", Map.of(), "aggregator", "--state-dir", at("aggregator")))
        .contains(
            "coppice_aggregator_running 1.0",
            "coppice_aggregator_shard_partitions 3.0",
            "coppice_aggregator_faults 0.0",
            "jvm_gc_max_data_size_bytes",
            "process_cpu_usage",
            "kafka_");
  }

  @Test
  void pruningServiceShowsItsRuns() {
    assertThat(metricsOf("\"activeRuns\":0", Map.of(), "pruning-service"))
        .contains("coppice_pruning_runs 0.0");
  }

  @Test
  void agentTakesNameAndKeyFromItsSlot() {
    assertThat(
            metricsOf(
                "\"runs\":{\"one\":\"WAITING_FOR_RUN\",\"two\":\"WAITING_FOR_RUN\"}",
                Map.of("COPPICE_AGENT_RUN", "one, two", "COPPICE_AGENT_SLOTS", at("slots")),
                "agent",
                "--data",
                Repository.file("data/mnist").toString()))
        .contains("coppice_agent_runs{agent=\"agent-0-00\"} 0.0");
    assertThat(directory.resolve("slots/00/key.pem")).exists();
  }

  private String at(String name) {
    return directory.resolve(name).toString();
  }
}
