package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.view.RunCosts;
import io.coppice.schemas.Participation;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Compares the forecast with the bytes of real logs. */
@Tag("slow")
@ExtendWith(SharedCluster.class)
class RunCostsTest {

  private static final String[] AGENTS = {"agent-0", "agent-1", "agent-2"};

  @AfterEach
  void tidyUp(LocalCluster cluster) throws InterruptedException {
    cluster.tidyUp();
  }

  @Test
  void anOpenRunWithATargetDensity(LocalCluster cluster) throws Exception {
    TrainingRun.Builder run = draft("open-costs");
    run.getEncoding().setDelta(TensorEncoding.BFLOAT16);
    run.getEncoding().setAggregate(TensorEncoding.BFLOAT16);
    run.getPruning().setPolicy("magnitude");
    run.getPruning().setTargetDensity(0.3);
    run.getPruning().setDecisions(MaskPolicy.named("magnitude").schedule(run.build()));
    compare(cluster, run.build());
  }

  @Test
  void aPrivateRun(LocalCluster cluster, @TempDir Path memory) throws Exception {
    Partners partners = new Partners("east", "north", "west");
    cluster.startKeepers(partners, memory);
    compare(cluster, cluster.makePrivate(draft("private-costs"), partners, AGENTS));
  }

  private static TrainingRun.Builder draft(String id) {
    Participation all = new Participation(3, 3, Definitions.NO_DEADLINE, null);
    TrainingRun.Builder run = TestRuns.small(id, 4, all).setCheckpointEvery(50);
    run.getEncoding().setBits(8);
    return run;
  }

  private static void compare(LocalCluster cluster, TrainingRun definition) throws Exception {
    TrainingPlan run = cluster.define(definition);
    Stream.of(AGENTS).forEach(agent -> cluster.startAgent(run, agent));
    RunLog log = cluster.finish(run);

    for (RunCosts costs : List.of(RunCosts.least(run, 4, 3), RunCosts.most(run))) {
      RunCosts.Traffic overhead = RunCosts.overhead(run, 4, 3); // TrafficLimitTest counts that
      RunCosts.Traffic partner = run.isPrivate() ? costs.keeper() : costs.agent();
      assertThat(costs.log()).isCloseTo(bytes(log, Topic.values()), withinPercentage(10));
      assertThat(3 * (partner.up() - overhead.up()))
          .isCloseTo(bytes(log, Topic.UPDATES), withinPercentage(10));
      // A keeper reads a third of the four in six updates that others have sent.
      double checked = run.isPrivate() ? bytes(log, Topic.UPDATES) * 4 / 6 / 3 : 0;
      assertThat(partner.down() - overhead.down())
          .isCloseTo(bytes(log, Topic.AGGREGATES, Topic.MASKS) + checked, withinPercentage(10));
    }
  }

  private static double bytes(RunLog log, Topic... topics) {
    return Stream.of(topics)
        .filter(topic -> !topic.isInternal())
        .flatMap(topic -> log.records(topic).stream())
        .mapToLong(record -> record.bytes().length)
        .sum();
  }
}
