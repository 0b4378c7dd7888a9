package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Weights;
import io.coppice.protocol.LogTensors;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.RunModels;
import io.coppice.run.view.RunStatus;
import io.coppice.run.view.RunView;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.MaskOrigin;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.Participation;
import io.coppice.testing.Definitions;
import java.nio.ByteOrder;
import java.nio.FloatBuffer;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Whole runs with agents, an aggregator, a pruning service and a broker. {@link Proof} recomputes
 * every run from the agents' records.
 */
@Tag("slow")
@ExtendWith(SharedCluster.class)
class FederationTest {

  private static LocalCluster cluster;

  @BeforeAll
  static void open(LocalCluster shared) {
    cluster = shared;
  }

  @Test
  void runHasItsMasksAndCheckpoints() throws Exception {
    Participation everybody = new Participation(3, 3, Definitions.NO_DEADLINE, null);
    TrainingPlan run = cluster.define(TestRuns.prunefl("whole", 8, everybody).build());
    for (String agent : List.of("agent-0", "agent-1", "agent-2")) {
      cluster.startAgent(run, agent);
    }
    RunLog log = cluster.finish(run);

    theModelOfEveryCheckpointIsFoundByItsRound(log);
    assertThat(log.closed()).hasSize(8).allMatch(c -> c.getReason() == CloseReason.ALL_REPORTED);
    assertThat(log.masks())
        .extracting(MaskPublished::getOrigin)
        .containsExactly(
            MaskOrigin.INITIAL,
            MaskOrigin.RECONFIGURATION,
            MaskOrigin.RECONFIGURATION,
            MaskOrigin.RECONFIGURATION);
    assertThat(log.masks().getFirst().getDensity()).isEqualTo(1);
    assertThat(log.masks().stream().skip(1)).allMatch(mask -> mask.getDensity() < 0.9);
    assertThat(log.masks().stream().skip(1))
        .allMatch(mask -> mask.getDecision().getRemoved().stream().anyMatch(n -> n > 0));
    // There is a checkpoint with the mask of round 3, one by the clock before 6, and
    // one at the end, 8. Before 5 and 7 it is too soon.
    assertThat(log.checkpoints().stream().map(CheckpointShard::getRound).distinct())
        .containsExactlyInAnyOrder(3, 6, 8);
    assertThat(log.roundsOf("agent-2")).containsExactly(0, 1, 2, 3, 4, 5, 6, 7);
  }

  private static void theModelOfEveryCheckpointIsFoundByItsRound(RunLog log) {
    TrainingPlan run = log.run();
    log.checkpoints().stream()
        .collect(Collectors.groupingBy(CheckpointShard::getRound))
        .forEach(
            (next, checkpoint) -> {
              RunModel model = RunModels.after(next - 1, cluster.kafka(), run).orElseThrow();
              assertThat(model.round()).isEqualTo(next - 1);
              assertThat(checkpoint)
                  .allMatch(shard -> shard.getMaskVersion() == model.maskVersion());
              FloatBuffer values =
                  FloatBuffer.allocate(run.checkpointValues(next, model.mask().activeParameters()));
              checkpoint.stream()
                  .sorted(Comparator.comparing(CheckpointShard::getShard))
                  .forEach(
                      shard ->
                          values.put(
                              shard
                                  .getValues()
                                  .duplicate()
                                  .order(ByteOrder.LITTLE_ENDIAN)
                                  .asFloatBuffer()));
              assertThat(values.remaining()).isZero();
              // With prunefl, a checkpoint also has the pruned parameters.
              float[] all = Arrays.copyOf(values.array(), run.layout().size());
              assertThat(Weights.ofDense(model.mask(), all)).isEqualTo(model.weights());
              assertThat(LogTensors.toLog(model.mask()))
                  .isEqualTo(log.masks().get(model.maskVersion()).getLayers());
            });
    RunModel newest = RunModels.newest(cluster.kafka(), run).orElseThrow();
    assertThat(newest.round()).isEqualTo(run.lastRound());
    assertThat(newest.maskVersion()).isEqualTo(log.masks().size() - 1);
  }

  /** No device does this much work in time. */
  @Test
  void slowAgentsHandInWhatTheyHave() throws Exception {
    int steps = 60_000;
    TrainingPlan run =
        cluster.define(
            TestRuns.tiny("weak", 2, new Participation(2, 2, 20L, null))
                .setTraining(Definitions.training(steps, 1, 1e-3, 1.0))
                .build());
    cluster.startAgent(run, "agent-0");
    cluster.startAgent(run, "agent-1");
    RunLog log = cluster.finish(run);

    assertThat(log.closed()).hasSize(2);
    assertThat(log.closed().getLast().getContributors())
        .hasSize(2)
        .allMatch(contributor -> contributor.getWeight() < steps);
    try (RunView view = new RunView(cluster.kafka(), run).readHistory()) {
      assertThat(RunStatus.of(view).slow().values())
          .hasSize(2)
          .allMatch(text -> text.endsWith("of the steps of round 1"));
    }
  }
}
