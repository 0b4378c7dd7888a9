package io.coppice.aggregator;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.embedded.EmbeddedBroker;
import io.coppice.testing.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class BrokerProbeTest {

  @Test
  void namesAnOpenTransactionUntilItEndsAndThenAnOutage(@TempDir Path directory) throws Exception {
    EmbeddedBroker broker = EmbeddedBroker.start(directory, 0);
    Admin admin = Admin.create(Map.of("bootstrap.servers", broker.bootstrap()));
    try {
      BrokerProbe probe =
          new BrokerProbe(
              admin,
              List.of(new TopicPartition("updates", 0), new TopicPartition("updates", 1)),
              Duration.ofSeconds(1),
              Duration.ofMillis(1));
      try (broker;
          KafkaProducer<String, String> partner = partner(broker)) {
        admin.createTopics(List.of(new NewTopic("updates", 2, (short) 1))).all().get();
        partner.initTransactions();
        partner.beginTransaction();
        partner.send(new ProducerRecord<>("updates", 1, "key", "held back")).get();
        awaitFault(probe, "A transaction has been open at updates-1@0 for ");

        partner.abortTransaction();
        Await.until("no fault", () -> probe.faults().isEmpty(), () -> probe.faults().toString());
      }

      awaitFault(probe, "The brokers have not answered");
      assertThat(probe.faults()).containsExactly("The brokers have not answered for 1 s.");
    } finally {
      admin.close(Duration.ZERO);
    }
  }

  private static void awaitFault(BrokerProbe probe, String start) throws Exception {
    Await.until(
        start,
        () -> probe.faults().stream().anyMatch(fault -> fault.startsWith(start)),
        () -> probe.faults().toString());
  }

  private static KafkaProducer<String, String> partner(EmbeddedBroker broker) {
    return new KafkaProducer<>(
        Map.of(
            "bootstrap.servers",
            broker.bootstrap(),
            "transactional.id",
            "partner",
            "transaction.timeout.ms",
            600_000),
        new StringSerializer(),
        new StringSerializer());
  }
}
