package io.coppice.benchmarks;

import io.coppice.embedded.EmbeddedCluster;
import io.coppice.schemas.TopicCatalogue;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * {@code coppice predict} on a topic, against a loop that only copies the topic with the same
 * guarantee and client settings. Each is a process of its own, beside the same broker.
 */
public final class TopicBenchmark {

  private static final int RECORDS = 1_000_000;
  private static final int SINGLES = 200;
  private static final Duration POLL = Duration.ofMillis(200);

  private TopicBenchmark() {}

  /** Takes the launcher, a model, and a file of JSON lines for it. */
  public static void main(String[] args) throws Exception {
    if (args[0].equals("copy")) {
      copy(args[1]);
    }
    List<String> lines = Files.readAllLines(Path.of(args[2]));
    var sizing = new TopicCatalogue.Sizing(1, 1, Optional.empty());
    try (EmbeddedCluster cluster = EmbeddedCluster.startTemporary(sizing)) {
      String brokers = cluster.config().bootstrapServers();
      String java = System.getProperty("java.home") + "/bin/java";
      String topic = "kafka://" + brokers + "/";
      double copied =
          measure(
              brokers,
              "copy",
              lines,
              new ProcessBuilder(
                  java, "-XX:+UseSerialGC", TopicBenchmark.class.getName(), "copy", brokers));
      double predicted =
          measure(
              brokers,
              "predict",
              lines,
              new ProcessBuilder(
                  args[0],
                  "predict",
                  "--model=" + args[1],
                  "--data=" + topic + "predict-in",
                  "--predictions=" + topic + "predict-out"));
      System.out.printf(Locale.ROOT, "predict has %.2f of the loop's rate%n", predicted / copied);
    }
  }

  /** Prints and returns the records per second after the first fifth, which warms Java up. */
  private static double measure(
      String brokers, String name, List<String> lines, ProcessBuilder program) throws Exception {
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", brokers))) {
      for (String side : List.of("-in", "-out")) {
        admin.createTopics(List.of(new NewTopic(name + side, 1, (short) 1))).all().get();
      }
    }
    try (var producer = producer(Map.of("bootstrap.servers", brokers, "linger.ms", 0));
        var consumer = consumer(brokers, "reader")) {
      for (int i = 0; i < RECORDS; i++) {
        var _ = producer.send(new ProducerRecord<>(name + "-in", lines.get(i % lines.size())));
      }
      producer.flush();
      consumer.assign(List.of(new TopicPartition(name + "-out", 0)));
      Process process = program.redirectOutput(ProcessBuilder.Redirect.DISCARD).start();
      try {
        int warm = await(consumer, RECORDS / 5, process);
        long start = System.nanoTime();
        double rate = await(consumer, RECORDS - warm, process) * 1e9 / (System.nanoTime() - start);
        double[] millis = new double[SINGLES];
        for (int i = 0; i < SINGLES; i++) {
          Thread.sleep(50);
          start = System.nanoTime();
          var _ = producer.send(new ProducerRecord<>(name + "-in", lines.getFirst()));
          await(consumer, 1, process);
          millis[i] = (System.nanoTime() - start) / 1e6;
        }
        Arrays.sort(millis);
        System.out.printf(
            Locale.ROOT,
            "%-7s %,7.0f records per second; a single one takes %.0f ms, and 95 %% at most %.0f%n",
            name,
            rate,
            millis[SINGLES / 2],
            millis[SINGLES * 95 / 100]);
        return rate;
      } finally {
        process.destroyForcibly();
      }
    }
  }

  private static int await(KafkaConsumer<String, String> consumer, int least, Process process) {
    int count = 0;
    while (count < least) {
      if (!process.isAlive()) {
        throw new IllegalStateException("The program has ended; do model and records fit?");
      }
      count += consumer.poll(POLL).count();
    }
    return count;
  }

  private static void copy(String brokers) {
    var consumer = consumer(brokers, "copy");
    var producer =
        producer(
            Map.of(
                "bootstrap.servers", brokers, "transactional.id", "copy", "batch.size", 1 << 17));
    producer.initTransactions();
    consumer.subscribe(List.of("copy-in"));
    while (true) {
      var records = consumer.poll(POLL);
      if (!records.isEmpty()) {
        producer.beginTransaction();
        for (var record : records) {
          var _ = producer.send(new ProducerRecord<>("copy-out", record.key(), record.value()));
        }
        producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
        producer.commitTransaction();
      }
    }
  }

  private static KafkaProducer<String, String> producer(Map<String, Object> settings) {
    return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
  }

  private static KafkaConsumer<String, String> consumer(String brokers, String group) {
    return new KafkaConsumer<>(
        Map.of(
            "bootstrap.servers",
            brokers,
            "group.id",
            group,
            "enable.auto.commit",
            false,
            "auto.offset.reset",
            "earliest",
            "isolation.level",
            "read_committed",
            "max.poll.records",
            2000),
        new StringDeserializer(),
        new StringDeserializer());
  }
}
