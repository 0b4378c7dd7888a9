package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.embedded.EmbeddedBroker;
import io.coppice.serving.OwnTopic;
import io.coppice.serving.TopicWriter;
import io.coppice.testing.Await;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.Writer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.FutureTask;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The broker of a topic with predictions goes away before the first record. */
@Tag("slow")
class CameraOutageTest {

  private static final int LIMIT = 50_000;

  private final StringWriter told = new StringWriter();

  @Test
  void aCameraDropsAndCountsBeyondTheLimitWhileAFileWaits(@TempDir Path directory)
      throws Exception {
    String address;
    TopicWriter camera;
    TopicWriter file;
    try (EmbeddedBroker broker = EmbeddedBroker.start(directory, 0)) {
      address = broker.bootstrap();
      camera = writer(address, "camera", TopicWriter.Source.LIVE);
      file = writer(address, "file", TopicWriter.Source.PATIENT);
    }
    String lines = String.join("\n", numbers(LIMIT + 7)) + "\n";

    camera.write(lines);
    FutureTask<Writer> waiting = new FutureTask<>(() -> file.append(lines));
    Thread.ofPlatform().start(waiting);
    assertThat(told.toString()).containsOnlyOnce("camera is 50,000 events behind");

    int port = Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
    try (var _ = EmbeddedBroker.start(directory, port)) {
      assertThat(read(address, "camera", LIMIT)).isEqualTo(numbers(LIMIT));
      camera.write("later\n");
      assertThat(read(address, "camera", LIMIT + 1)).endsWith("later");
      assertThat(told.toString()).containsOnlyOnce("Coppice has dropped 7 events.");
      assertThatThrownBy(camera::close).hasMessage("7 records did not reach the topic camera.");

      waiting.get().close();
      assertThat(read(address, "file", LIMIT + 7)).isEqualTo(numbers(LIMIT + 7));
    }
  }

  private static List<String> numbers(int count) {
    return IntStream.range(0, count).mapToObj(String::valueOf).toList();
  }

  private TopicWriter writer(String address, String name, TopicWriter.Source source)
      throws InterruptedException {
    OwnTopic topic = OwnTopic.of("topic", "kafka://" + address + "/" + name, Optional.empty());
    return new TopicWriter(topic, "key", new PrintWriter(told, true), source);
  }

  private List<String> read(String address, String topic, int count) {
    List<String> values = new ArrayList<>();
    try (var consumer =
        new KafkaConsumer<>(
            Map.<String, Object>of("bootstrap.servers", address, "auto.offset.reset", "earliest"),
            new StringDeserializer(),
            new StringDeserializer())) {
      consumer.assign(List.of(new TopicPartition(topic, 0)));
      Await.until(
          count + " records",
          () -> {
            for (int polls = 0; polls < 200 && values.size() < count; polls++) {
              consumer.poll(Duration.ofMillis(10)).forEach(record -> values.add(record.value()));
            }
            return values.size() >= count;
          },
          told::toString);
    }
    return values;
  }
}
