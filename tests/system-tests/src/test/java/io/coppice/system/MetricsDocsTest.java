package io.coppice.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.agent.AgentService;
import io.coppice.console.observe.MetricTable;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.Evaluation;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Participation;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateRejected;
import io.coppice.testing.Definitions;
import io.coppice.testing.PinnedNames;
import io.coppice.testing.Submissions;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * The table in docs/metrics.md must match the exported metrics. If it does not, the test writes a
 * new one to target/metrics.md.
 */
@Tag("slow")
@ExtendWith(SharedCluster.class)
class MetricsDocsTest {

  @Test
  void docsHaveTheTableOfAllMetrics(LocalCluster cluster) throws Exception {
    Participation both = new Participation(2, 2, Definitions.NO_DEADLINE, null);
    TrainingRun federated = measured("federated", 3, both);
    federated.setEvaluation(new Evaluation(1, EvaluationMode.FEDERATED, 0));
    TrainingPlan central = cluster.define(measured("central", 5, both));
    writeGarbage(cluster, central);
    cluster.startAgent(central, "agent-0");
    cluster.await(central, "an agent", l -> has(l, AgentAccepted.class));
    submitInTheNameOf("agent-0", cluster, central);
    cluster.await(central, "the rejection", l -> has(l, UpdateRejected.class));
    cluster.startAgent(central, "agent-1");
    cluster.finishAmidMutants(central);
    TrainingPlan second = cluster.define(federated);
    cluster.startAgent(second, "agent-0");
    cluster.startAgent(second, "agent-1");
    cluster.finishAmidMutants(second);

    try (AgentService bystander = cluster.bystander("agent-2")) {
      assertThat(bystander.phases()).isEmpty();
      String exposition = cluster.scrape();
      PinnedNames.check("metrics", names(exposition));
      String table = MetricTable.of(exposition);
      Files.writeString(Path.of("target", "metrics.md"), table);
      assertThat(MetricTable.docs()).contains(table);
    }
  }

  /** Our metrics, each alone and with each of its labels. */
  private static List<String> names(String exposition) {
    List<String> names = new ArrayList<>();
    for (MetricTable.Metric metric : MetricTable.exported(exposition)) {
      if (metric.name().startsWith("coppice_")) {
        names.add(metric.name());
        metric.labels().forEach(label -> names.add(metric.name() + " " + label));
      }
    }
    return names;
  }

  private static TrainingRun measured(String id, int rounds, Participation participation) {
    TrainingRun.Builder run = TestRuns.tiny(id, rounds, participation);
    run.getCost().setFleetQuantile(1.0);
    return run.build();
  }

  private static boolean has(RunLog log, Class<?> event) {
    return !log.events(event).isEmpty();
  }

  /** Writes records that the aggregator rejects and readers of the run ignore. */
  private static void writeGarbage(LocalCluster cluster, TrainingPlan run) throws Exception {
    Map<String, Object> settings = cluster.config().kafka();
    try (KafkaProducer<byte[], byte[]> producer =
        new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
      String masks = cluster.config().name(Topic.MASKS);
      int partition = LogKeys.runPartition(run.id(), producer.partitionsFor(masks).size());
      producer
          .send(new ProducerRecord<>(masks, partition, run.id().getBytes(UTF_8), new byte[] {1, 2}))
          .get();
    }
  }

  /** Writes a submission without the agent's signature. */
  private static void submitInTheNameOf(String agentId, LocalCluster cluster, TrainingPlan run) {
    try (TransactionalWriter writer = cluster.kafka().writer("somebody-else", run.id())) {
      writer.begin();
      writer.sendByRun(
          Topic.SUBMISSIONS,
          cluster.serdes().submissions,
          run.id(),
          Submissions.of(run.id(), 0, agentId));
      writer.commit();
    }
  }
}
