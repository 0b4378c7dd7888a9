package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.Topic;
import io.coppice.testing.Definitions;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * A real broker loses what the aggregator keeps there. The seeded simulation tries far more
 * histories; these show that Kafka behaves as the simulation assumes.
 */
@Tag("slow")
@ExtendWith(SharedCluster.class)
class LostStateTest {

  private static final Participation BOTH = new Participation(2, 2, Definitions.NO_DEADLINE, null);

  private static LocalCluster cluster;
  private static Admin admin;
  private static final List<TrainingPlan> FINISHED = new ArrayList<>();

  private enum Loss {
    OFFSETS,
    STORES,
    BOTH
  }

  @BeforeAll
  static void open(LocalCluster shared) throws InterruptedException {
    cluster = shared;
    admin = Admin.create(cluster.config().kafka());
    finish(cluster.define(TestRuns.tiny("before", 2, BOTH).build()), "agent-0", "agent-1");
  }

  @AfterEach
  void finishedRunsStillVerify() throws InterruptedException {
    for (TrainingPlan run : FINISHED) {
      cluster.audit(run);
    }
  }

  @AfterAll
  static void close() {
    admin.close();
  }

  private static void finish(TrainingPlan run, String... agents) throws InterruptedException {
    for (String agent : agents) {
      cluster.startAgent(run, agent);
    }
    cluster.finish(run);
    FINISHED.add(run);
  }

  @ParameterizedTest
  @EnumSource
  void runResumesInAnOpenRoundAndAfterAClosedOne(Loss loss) throws Exception {
    TrainingPlan run = cluster.define(TestRuns.tiny("run-" + loss.ordinal(), 4, BOTH).build());
    try (TransactionalWriter writer = writer(run)) {
      cluster.join(writer, run, "agent-1", cluster.keys("agent-1"), 1, run.samplesPerRound());
    }
    cluster.startAgent(run, "agent-0");
    cluster.await(run, "one of two agents has submitted", log -> !log.submissions().isEmpty());
    cluster.kafka().command(run.id(), RunAction.STOP, "", "");
    cluster.await(run, "the run is stopped", log -> !log.events(RunStopped.class).isEmpty());

    lose(loss);
    cluster.startAgent(run, "agent-1");
    cluster.await(run, "round 0 has its aggregate", log -> !log.aggregates().isEmpty());
    lose(loss);
    cluster.kafka().command(run.id(), RunAction.RESUME, "", "");

    finish(run);
  }

  private static TransactionalWriter writer(TrainingPlan run) {
    return cluster.kafka().writer("test." + run.id(), run.id());
  }

  private static void lose(Loss loss) throws Exception {
    cluster.stopAggregator();
    if (loss != Loss.STORES) {
      admin.deleteConsumerGroups(List.of("coppice-aggregator")).all().get();
    }
    if (loss != Loss.OFFSETS) {
      cluster.deleteAggregatorState();
      List<String> changelogs = topics().stream().filter(t -> t.endsWith("-changelog")).toList();
      admin.deleteTopics(changelogs).all().get();
      cluster.await("they are deleted", () -> changelogs.stream().noneMatch(topics()::contains));
    }
    cluster.startAggregator();
  }

  private static Set<String> topics() {
    try {
      return admin.listTopics().names().get();
    } catch (ExecutionException | InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void keyWithoutBitsIsRejected() throws Exception {
    TrainingPlan run = cluster.define(TestRuns.tiny("twelve-bytes", 2, BOTH).build());
    try (TransactionalWriter writer = writer(run)) {
      ByteBuffer key = ByteBuffer.wrap(HexFormat.of().parseHex("300a300506032b6570030100"));
      writer.begin();
      writer.sendJoin(cluster.serdes(), "evil", key, _ -> {});
      writer.commit();
    }

    finish(run, "agent-0", "agent-1");

    assertThat(cluster.log(run).rejects())
        .extracting(rejected -> Map.entry(rejected.getTopic(), rejected.getReason()))
        .contains(Map.entry(cluster.config().name(Topic.AGENTS), RejectReason.MALFORMED));
  }
}
