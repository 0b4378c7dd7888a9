package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.log.LogRecord;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.LongSums;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.SumSkipped;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** What the pruning service makes of values that are finite, and so admitted, but absurd. */
@Tag("variants")
@ExtendWith(SharedCluster.class)
class HostileValuesTest {

  private static final int DELTA = 0;
  private static final int IMPORTANCE = 1;

  /** Its updates have one shard of each kind, and the first mask is decided after round 2. */
  private static TrainingRun.Builder definition(String id, LongSums longSums) {
    TrainingRun.Builder run =
        TestRuns.tiny(id, 4, new Participation(1, 1, Definitions.NO_DEADLINE, null))
            .setShardValues(10_000);
    run.getTraining().setLongSums(longSums);
    return run;
  }

  @Test
  void reportsASkippedSumOnceAndDecidesDespiteNegativeImportance(LocalCluster cluster)
      throws Exception {
    int failures = cluster.failures();
    TrainingPlan run = cluster.define(definition("absurd", LongSums.SKIP).build());
    try (HandmadeAgent agent = new HandmadeAgent(cluster, run, "handmade")) {
      send(cluster, run, agent, 0, DELTA, 1e9f);
      cluster.await("the sum is skipped", () -> !skipped(cluster, run).isEmpty());
      cluster.stopPruning();
      cluster.startPruning();
      send(cluster, run, agent, 1, DELTA, 0);
      send(cluster, run, agent, 2, IMPORTANCE, -1);
      send(cluster, run, agent, 3, DELTA, 0);
    }
    cluster.await(run, "the run is complete", RunLog::isComplete);

    cluster.audit(run);
    assertThat(skipped(cluster, run)).containsExactly(new SumSkipped(0));
    assertThat(cluster.failures()).isEqualTo(failures);
  }

  @Test
  void aRunWhoseModelIsNotANumberIsAFaultOnlyUntilItIsFinished(LocalCluster cluster)
      throws Exception {
    TrainingRun.Builder definition = definition("ruined", LongSums.TAKE);
    definition.getTraining().setServerMomentum(0);
    definition.getTraining().setServerOptimiser(ServerOptimiser.PLAIN);
    definition.getEncoding().setAggregate(TensorEncoding.BFLOAT16); // rounds to infinity
    int failures = cluster.failures();
    TrainingPlan run = cluster.define(definition.build());
    try (HandmadeAgent agent = new HandmadeAgent(cluster, run, "handmade")) {
      send(cluster, run, agent, 0, DELTA, Float.MAX_VALUE);
      send(cluster, run, agent, 1, DELTA, -Float.MAX_VALUE);
      send(cluster, run, agent, 2, DELTA, 0);
    }
    cluster.await("the pruning service fails", () -> cluster.failures() > failures);

    cluster.kafka().command(run.id(), RunAction.FINISH, "", "");

    cluster.await("it gives the run up", () -> !cluster.isPruning(run));
  }

  private static void send(
      LocalCluster cluster,
      TrainingPlan run,
      HandmadeAgent agent,
      int round,
      int shard,
      float value) {
    RoundOpened open =
        cluster
            .await(
                run,
                "round " + round + " is open",
                log -> log.open().filter(found -> found.getRound() == round).isPresent())
            .open()
            .orElseThrow();
    agent.send(agent.sign(agent.update(open).with(shard, value)));
  }

  private static List<Object> skipped(LocalCluster cluster, TrainingPlan run) {
    List<Object> events = new ArrayList<>();
    cluster
        .kafka()
        .read(
            run,
            Topic.METRICS,
            run.since(),
            entry ->
                events.add(
                    ((MetricEntry) LogRecord.of(entry, cluster.serdes()).value()).getEvent()));
    return events.stream().filter(SumSkipped.class::isInstance).toList();
  }
}
