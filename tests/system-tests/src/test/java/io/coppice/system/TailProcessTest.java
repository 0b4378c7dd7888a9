package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.console.CommandRun;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.Tick;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.testing.JavaProcess;
import java.io.BufferedReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code coppice tail} as a process on a log that grows. */
@Tag("crashes")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class TailProcessTest {

  private static final int SIGTERM_EXIT = 128 + 15;
  private static final int WRITE_MILLIS = 20;

  @TempDir private Path directory;

  private final EmbeddedCluster embedded =
      EmbeddedCluster.startTemporary(new Sizing(1, 1, Optional.empty()));
  private final LogSerdes serdes = new LogSerdes(embedded.config().newRegistry());
  private final KafkaProducer<String, byte[]> producer =
      new KafkaProducer<>(
          embedded.config().kafka(), new StringSerializer(), new ByteArraySerializer());
  private final ScheduledExecutorService writer = Executors.newSingleThreadScheduledExecutor();
  private int round;

  @BeforeAll
  void keepWriting() {
    write(); // round 0 is there when the command starts
    producer.flush();
    writer.scheduleAtFixedRate(this::write, WRITE_MILLIS, WRITE_MILLIS, TimeUnit.MILLISECONDS);
  }

  @AfterAll
  void stop() {
    writer.shutdownNow();
    producer.close();
    embedded.close();
  }

  private void write() {
    String topic = embedded.config().name(Topic.TICKS);
    byte[] value = serdes.ticks.serialize(topic, new Tick("demo", round++));
    producer.send(new ProducerRecord<>(topic, 0, "demo", value));
  }

  private List<String> call(String... options) {
    ClusterConfig cluster = embedded.config();
    List<String> call = new ArrayList<>(List.of("tail", "internal.ticks"));
    call.addAll(List.of("--bootstrap", cluster.bootstrapServers()));
    call.addAll(List.of("--registry", cluster.registryUrl(), "--topic-prefix"));
    call.add(cluster.topicPrefix());
    call.addAll(List.of(options));
    return call;
  }

  private JavaProcess start(String... options) {
    return Programs.coppice(directory, call(options)).start();
  }

  @Test
  void followShowsOnlyNewRecordsAndEndsOnASignal() {
    try (JavaProcess tail = start("--follow")) {
      assertThat(tail.awaitLine("")).startsWith("Waiting for new records.");
      assertThat(tail.awaitLine(""))
          .contains("internal.ticks-0@", "Tick")
          .doesNotEndWith("round 0");
      tail.awaitLine("Tick");
      assertThat(tail.terminate()).isEqualTo(SIGTERM_EXIT);
      assertThat(tail.output().lines().skip(1)).allMatch(line -> line.contains("Tick"));
    }
  }

  @Test
  void followWaitsForTheTopic() {
    String cluster =
        " --topic-prefix soon. --bootstrap %s --registry %s"
            .formatted(embedded.config().bootstrapServers(), embedded.config().registryUrl());
    String follow = "tail runs --follow --from-beginning --limit 1" + cluster;
    try (JavaProcess tail = Programs.coppice(directory, List.of(follow.split(" "))).start()) {
      tail.awaitLine("There is no topic soon.runs");
      CommandRun start =
          CommandRun.of(("run start --no-privacy --run soon --rounds 3" + cluster).split(" "));
      assertThat(start.exitCode()).as(start.err()).isZero();
      tail.awaitLine("TrainingRun");
      assertThat(tail.awaitExit()).isZero();
    }
  }

  @Test
  @Timeout(value = 4, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void fromBeginningShowsOldAndNewRecordsUntilItsOutputIsClosed() throws Exception {
    Process tail =
        Programs.coppice(directory, call("--follow", "--from-beginning"))
            .builder()
            .redirectErrorStream(true)
            .start();
    try (BufferedReader output = tail.inputReader(StandardCharsets.UTF_8)) {
      assertThat(output.readLine()).endsWith("round 0");
      assertThat(output.readLine()).endsWith("round 1");
      String later = "round %,d".formatted(round + 10);
      assertThat(output.lines().anyMatch(line -> line.endsWith(later))).isTrue();
    }
    assertThat(tail.waitFor()).isZero();
  }
}
