package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.Checkpoints;
import io.coppice.run.model.FoldDetail;
import io.coppice.run.model.FoldedRound;
import io.coppice.run.model.RunFollower;
import io.coppice.run.model.SharedFollower;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.Participation;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Several followers of a run share one reader. Each takes new records when it wants. */
@Tag("variants")
@ExtendWith(SharedCluster.class)
class SharedFollowerTest {

  private static final Duration POLL = Duration.ofMillis(200);

  private final SharedFollower.Group group = new SharedFollower.Group();

  /** Records what a follower is told, in order. */
  private static final class Told implements RunFollower.Listener {
    private final List<Object> events = new ArrayList<>();

    @Override
    public void ledger(LedgerEvent event) {
      events.add(event);
    }

    @Override
    public void folded(FoldedRound round) {
      events.add(round);
    }
  }

  @Test
  void onlyEarlyReadersShareAFollower(LocalCluster cluster) throws Exception {
    TrainingPlan run =
        cluster.define(
            TestRuns.tiny("shared", 2, new Participation(1, 1, Definitions.NO_DEADLINE, null))
                .build());
    Told quick = new Told();
    Told slow = new Told();
    Told late = new Told();
    try (SharedFollower first = group.follow(cluster.kafka(), run, quick);
        SharedFollower second = group.follow(cluster.kafka(), run, slow)) {
      cluster.startAgent(run, "agent-0");
      RunModel last = modelAfter(run, first);
      assertThat(slow.events).isEmpty();
      assertThat(second.model()).isEmpty();
      assertThat(second.bytesRead()).isZero();

      second.poll(Duration.ZERO);
      assertThat(slow.events).isEqualTo(quick.events).isNotEmpty();
      assertThat(second.model()).contains(last);
      assertThat(second.bytesRead()).isEqualTo(first.bytesRead()).isPositive();

      cluster.finish(run);
      try (SharedFollower third = group.follow(cluster.kafka(), run, late)) {
        assertThat(late.events).isEmpty();
        RunModel own = modelAfter(run, third);
        assertThat(own.weights()).isNotSameAs(last.weights()).isEqualTo(last.weights());
      }
    }
  }

  @Test
  void allReadersRestartAfterAFailure(LocalCluster cluster) throws Exception {
    TrainingPlan run =
        cluster.define(
            TestRuns.tiny("failed", 1, new Participation(1, 1, Definitions.NO_DEADLINE, null))
                .build());
    try (SharedFollower reader = group.follow(cluster.kafka(), run, new Told());
        SharedFollower other = group.follow(cluster.kafka(), run, new Told())) {
      Thread.currentThread().interrupt();
      assertThatThrownBy(() -> reader.poll(POLL)).isInstanceOf(InterruptException.class);
      assertThat(Thread.interrupted()).isTrue();
      assertThatThrownBy(() -> other.poll(POLL)).hasMessageContaining("can no longer be read");
      try (SharedFollower next = group.follow(cluster.kafka(), run, new Told())) {
        cluster.startAgent(run, "agent-0");
        modelAfter(run, next);
      }
    }
    cluster.finish(run);
  }

  @Test
  void readsOnlyTheNewestCheckpoint(LocalCluster cluster) throws Exception {
    TrainingPlan run = finishWithCheckpoints(cluster, "checkpoints");
    List<String> keys = new ArrayList<>();
    EventLog log =
        cluster
            .kafka()
            .observedBy(
                entry -> {
                  if (entry.topic() == Topic.CHECKPOINTS) {
                    keys.add(entry.key());
                  }
                });
    assertThat(startOf(log, run)).isEqualTo(3);
    assertThat(keys).hasSizeGreaterThan(1).doesNotHaveDuplicates();

    finishWithCheckpoints(cluster, "later-checkpoints");
    assertThat(startOf(log, run)).as("after the checkpoints of another run").isEqualTo(3);
  }

  @Test
  void prefersTheFirstCheckpointToALaterCopyWithOtherValues(LocalCluster cluster) throws Exception {
    TrainingPlan run = finishWithCheckpoints(cluster, "forged-checkpoint");
    EventLog log = cluster.kafka();
    Checkpoints.Checkpoint last = Checkpoints.newest(log, run).orElseThrow();
    float[] zeros = new float[last.values().length];
    MaskPublished mask = cluster.log(run).masks().get(last.maskVersion());
    String topic = log.cluster().name(Topic.CHECKPOINTS);
    try (var producer =
        new KafkaProducer<>(
            log.cluster().kafka(), new StringSerializer(), new ByteArraySerializer())) {
      int partitions = producer.partitionsFor(topic).size();
      for (CheckpointShard shard :
          Checkpoints.cut(run, 3, mask, zeros, last.aggregatePositions())) {
        producer.send(
            new ProducerRecord<>(
                topic,
                run.partitionOf(shard.getShard(), partitions),
                LogKeys.checkpoint(run.id(), shard.getShard()),
                log.serdes().checkpoints.serialize(topic, shard)));
      }
    }

    try (RunFollower follower = new RunFollower(log, run, FoldDetail.MODEL, new Told())) {
      while (!follower.isCaughtUp()) {
        follower.poll(POLL);
      }
      assertThat(follower.fold().checkpoint()).isEqualTo(last.values());
    }
  }

  private static TrainingPlan finishWithCheckpoints(LocalCluster cluster, String id)
      throws InterruptedException {
    Participation one = new Participation(1, 1, Definitions.NO_DEADLINE, null);
    TrainingRun.Builder definition = TestRuns.tiny(id, 3, one).setCheckpointEvery(1);
    // Followers guess the longest checkpoint. Without moments, those of prunefl never shrink.
    definition.getTraining().setServerOptimiser(ServerOptimiser.PLAIN);
    definition.getTraining().setServerMomentum(0);
    TrainingPlan run = cluster.define(definition.build());
    cluster.startAgent(run, "agent-0");
    cluster.finish(run);
    cluster.await(
        "the last checkpoint is there",
        () ->
            Checkpoints.newest(cluster.kafka(), run).filter(last -> last.round() == 3).isPresent());
    return run;
  }

  /** The round of the checkpoint that a new follower starts from. */
  private static int startOf(EventLog log, TrainingPlan run) {
    try (RunFollower follower = new RunFollower(log, run, FoldDetail.MODEL, new Told())) {
      while (!follower.isCaughtUp()) {
        follower.poll(POLL);
      }
      return follower.newestCheckpointRound();
    }
  }

  /** The model after the last round. */
  private static RunModel modelAfter(TrainingPlan run, SharedFollower follower)
      throws InterruptedException {
    while (follower.model().filter(model -> model.round() == run.lastRound()).isEmpty()) {
      follower.poll(POLL);
    }
    return follower.model().orElseThrow();
  }
}
