package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.log.IgnoredRecord;
import io.coppice.protocol.log.LogPosition;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.FoldDetail;
import io.coppice.run.model.RunFollower;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RecordMutator.Mutant;
import io.coppice.schemas.RecordMutator.Raw;
import io.coppice.schemas.Topic;
import io.coppice.testing.Definitions;
import io.coppice.testing.Fuzzing;
import java.nio.charset.StandardCharsets;
import java.security.KeyPair;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * An {@link Adversary} writes more than ten thousand mutated records into the topics of a run.
 * Agents and pruning service never fail, whether they were there all the time or start later. They
 * report every mutant that they read, and end with the model that {@link Proof} recomputes from the
 * genuine records.
 *
 * <p>Well-formed lies are left out: a forged event of the ledger cannot be told from a true one
 * when it comes, and only the aggregator may write there.
 */
@Tag("search")
@ExtendWith(SharedCluster.class)
class MutantsTest {

  private static final int WHILE_THE_RUN_WAITS = 20_000;
  private static final int WHILE_IT_GOES_ON = 600;
  private static final int PER_READER = 8_000;

  /** Topics in which a follower that starts from a checkpoint reports every invalid record. */
  private static final Set<Topic> FOLLOWED =
      Set.of(Topic.ROUNDS, Topic.MASKS, Topic.CHECKPOINTS, Topic.AGGREGATES, Topic.IMPORTANCE);

  @Test
  void agentsAndPruningServiceIgnoreInvalidRecords(LocalCluster cluster) throws Exception {
    TrainingPlan run =
        cluster.define(
            TestRuns.tiny("mutants", 8, new Participation(3, 3, Definitions.NO_DEADLINE, null))
                .setShardValues(500)
                .build());
    Map<String, KeyPair> keys = new HashMap<>();
    for (String agent : List.of("agent-0", "agent-1")) {
      cluster.startAgent(run, agent);
      keys.put(agent, cluster.keys(agent));
    }

    try (HandmadeAgent agent = new HandmadeAgent(cluster, run, "handmade");
        Adversary adversary =
            new Adversary(cluster.kafka(), cluster.log(run), keys, Fuzzing.SEED)) {
      agent.play(4);
      agent.awaitOthers();
      cluster.await(run, "a checkpoint", log -> !log.checkpoints().isEmpty());
      cluster.stopAgent("agent-1");
      adversary.write(WHILE_THE_RUN_WAITS);
      assertThat(TrainingPlans.find(cluster.kafka(), Optional.of(run.id()))).contains(run);

      assertThat(cluster.failures()).isZero();
      cluster.stopPruning();
      cluster.startPruning();
      cluster.startAgent(run, "agent-1");
      agent.play(2);
      agent.answer();
      adversary.write(WHILE_IT_GOES_ON);
      agent.answer();
      cluster.finishAmidMutants(run);

      assertThat(cluster.failures()).isZero();
      assertThat(cluster.verify(run).violation()).as("the result of the audit").isPresent();
      assertThat(cluster.ignoredBy("agent-0")).isGreaterThan(PER_READER / 2);
      assertThat(cluster.ignoredBy("agent-1")).isGreaterThan(PER_READER);
      assertThat(cluster.ignoredByPruning()).isGreaterThan(PER_READER);
      lateFollowersReportEveryMutant(cluster, run, adversary);
    }
  }

  /** Followers that start after the end of the run must report every mutant that they read. */
  private static void lateFollowersReportEveryMutant(
      LocalCluster cluster, TrainingPlan run, Adversary adversary) {
    Map<LogPosition, IgnoredRecord> told = new HashMap<>();
    RunFollower.Listener listener =
        new RunFollower.Listener() {
          @Override
          public void ignored(IgnoredRecord record) {
            told.put(record.at(), record);
          }
        };
    try (RunFollower follower =
        new RunFollower(
            cluster.kafka(),
            run,
            FoldDetail.DECISIONS,
            RunFollower.Start.INITIAL_MODEL,
            listener)) {
      while (!follower.isCaughtUp()) {
        follower.poll(Duration.ofMillis(250));
      }
      assertThat(follower.fold().nextRound()).isEqualTo(run.lastRound() + 1);
    }
    // Otherwise the follower would find the newest checkpoint at once, and skip all mutants.
    adversary.buryCheckpoints();
    try (RunFollower follower = new RunFollower(cluster.kafka(), run, FoldDetail.MODEL, listener)) {
      while (!follower.isCaughtUp()) {
        follower.poll(Duration.ofMillis(250));
      }
    }
    Set<LogPosition> expected = new HashSet<>();
    adversary
        .written()
        .forEach(
            (at, mutant) -> {
              if (FOLLOWED.contains(at.topic()) && isRead(run, at, mutant)) {
                expected.add(at);
              }
            });
    Set<LogPosition> untold = new HashSet<>(expected);
    untold.removeAll(told.keySet());
    assertThat(untold.stream().map(at -> at + " " + adversary.written().get(at).change()))
        .isEmpty();
    assertThat(told.keySet()).allMatch(adversary.written()::containsKey);
    assertThat(told.values()).allMatch(record -> !record.detail().isBlank());
    assertThat(expected).hasSizeGreaterThan(PER_READER);
  }

  /** Followers skip records with another run's key, or in partitions without records of the run. */
  private static boolean isRead(TrainingPlan run, LogPosition at, Mutant mutant) {
    Raw raw = mutant.raw();
    return raw.key() != null
        && LogKeys.isOfRun(new String(raw.key(), StandardCharsets.UTF_8), run.id())
        && (at.topic().partitioning() == Topic.Partitioning.BY_SHARD
            || at.partition() == LogKeys.runPartition(run.id(), TestCluster.RUN_PARTITIONS));
  }
}
