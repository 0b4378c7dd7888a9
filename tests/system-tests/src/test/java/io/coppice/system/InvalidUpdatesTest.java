package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.page.live.LiveLog;
import io.coppice.protocol.log.LogPosition;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RejectedRecord;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateRejected;
import io.coppice.system.RunLog.At;
import io.coppice.testing.Definitions;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Two honest agents train with one that sends invalid updates. */
@Tag("variants")
@ExtendWith(SharedCluster.class)
class InvalidUpdatesTest {
  private static final String VICTIM = "agent-1";

  private static LocalCluster cluster;

  @BeforeAll
  static void open(LocalCluster shared) {
    cluster = shared;
  }

  private static TrainingPlan start(TrainingRun.Builder draft) throws InterruptedException {
    TrainingPlan run = cluster.define(draft.build());
    cluster.startAgent(run, "agent-0");
    cluster.startAgent(run, VICTIM);
    return run;
  }

  @Test
  void pageNamesSilentAndRejectedAgents() throws Exception {
    // Without the victim, no round closes before the test answers.
    TrainingPlan run = start(TestRuns.tiny("page", 5, new Participation(3, 2, 5_000L, null)));
    try (LiveLog page = new LiveLog(cluster.kafka());
        HandmadeAgent agent = new HandmadeAgent(cluster, run, "handmade")) {
      agent.answer();
      cluster.stopAgent(VICTIM);
      agent.answer(); // the victim may have been faster
      int played = agent.answer();
      RoundOpened open =
          cluster
              .await(
                  run,
                  "the next round is open",
                  log -> log.open().filter(o -> o.getRound() > played).isPresent())
              .open()
              .orElseThrow();
      agent.send(agent.sign(agent.update(open).with(0, Float.NaN)));
      cluster.await(
          "the page names its invalid values",
          () -> trouble(page, run, "handmade").contains("is NaN"));
      cluster.await(
          "the page names the silence of the victim",
          () -> trouble(page, run, VICTIM).contains("has been silent"));
      cluster.startAgent(run, VICTIM);
      agent.finish();
    }
  }

  /** The trouble that the page shows for an agent; empty if there is none. */
  private static String trouble(LiveLog page, TrainingPlan run, String agent) {
    return page.changes(Set.of(run.id()), "")
        .path("runs")
        .valueStream()
        .filter(found -> found.get("run").asText().equals(run.id()))
        .map(found -> found.path("missing").path(agent).asText())
        .findFirst()
        .orElse("");
  }

  @Test
  void someUpdatesAreInvalid() throws Exception {
    // Even pruned, an update must have four shards to spoil.
    TrainingPlan run =
        start(
            TestRuns.tiny("bad-updates", 8, new Participation(3, 3, Definitions.NO_DEADLINE, null))
                .setShardValues(600));
    try (Saboteur saboteur = new Saboteur(cluster, run)) {
      cluster.await(
          run,
          "the end of the run, which the saboteur delays",
          log -> {
            saboteur.answer(log);
            return log.isComplete();
          });
      RunLog log = cluster.finish(run);

      assertThat(saboteur.isDone()).isTrue();
      assertThat(100 * saboteur.invalid().size()).isGreaterThan(log.submissions().size());
      Map<ByteBuffer, RejectReason> rejected =
          log.rejectionsOf(Saboteur.ID).stream()
              .collect(
                  Collectors.toMap(UpdateRejected::getSubmissionDigest, UpdateRejected::getReason));
      saboteur
          .invalid()
          .forEach((digest, reasons) -> assertThat(rejected.get(digest)).isIn(reasons));
      // It had another try each time, and used it.
      assertThat(log.roundsOf(Saboteur.ID))
          .containsExactlyElementsOf(IntStream.rangeClosed(0, run.lastRound()).boxed().toList());
      assertThat(log.unreadable())
          .extracting(At::place)
          .containsExactlyInAnyOrderElementsOf(saboteur.undecodable());
      assertThat(log.records(Topic.REJECTS))
          .extracting(at -> placeOf((RejectedRecord) at.value()))
          .containsAll(saboteur.undecodable());
    }
  }

  private LogPosition placeOf(RejectedRecord rejected) {
    Topic topic =
        Stream.of(Topic.UPDATES, Topic.SUBMISSIONS)
            .filter(t -> cluster.config().name(t).equals(rejected.getTopic()))
            .findFirst()
            .orElseThrow();
    return new LogPosition(topic, rejected.getPartition(), rejected.getOffset());
  }
}
