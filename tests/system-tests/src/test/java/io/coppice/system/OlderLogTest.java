package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.user.UserError;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.LogFormat;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.service.ClusterOptions;
import io.coppice.testing.Definitions;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** Topics of an older format are refused, but stray records of that format stop nothing. */
@Tag("slow")
class OlderLogTest {

  private static final Sizing SIZING = new Sizing(1, 1, Optional.empty());

  @AutoClose private final EmbeddedCluster cluster = EmbeddedCluster.startTemporary(SIZING);
  private final ClusterConfig config = cluster.config();

  @Test
  void onlyALedgerWithoutAnyCurrentRunIsRefused() throws Exception {
    ClusterOptions options =
        CommandLine.populateCommand(
            new ClusterOptions(),
            "--bootstrap",
            config.bootstrapServers(),
            "--registry",
            config.registryUrl());
    writeOlder(Topic.RUNS);
    options.createTopics(SIZING);
    assertThat(TrainingPlans.all(options.open())).isEmpty();

    writeOlder(Topic.ROUNDS);
    assertThatThrownBy(options::open)
        .isInstanceOf(UserError.class)
        .hasMessageContaining("has format 21, but");
    assertThatThrownBy(() -> options.createTopics(SIZING))
        .isInstanceOf(UserError.class)
        .hasMessageContaining("has format 21, but");

    TrainingPlans.define(EventLog.of(config), Definitions.run("current").build());
    for (Topic topic : List.of(Topic.RUNS, Topic.AGENTS, Topic.SUBMISSIONS)) {
      writeOlder(topic);
    }
    options.createTopics(SIZING);
    assertThat(TrainingPlans.all(options.open()))
        .extracting(TrainingPlan::id)
        .containsExactly("current");
  }

  private void writeOlder(Topic topic) throws Exception {
    byte[] value =
        ByteBuffer.allocate(9).putInt(1, LogFormat.firstId(LogFormat.CURRENT - 1)).array();
    try (var producer =
        new KafkaProducer<>(config.kafka(), new StringSerializer(), new ByteArraySerializer())) {
      producer.send(new ProducerRecord<>(config.name(topic), "older", value)).get();
    }
  }
}
