package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.audit.records.MemoryEvidence;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.RunView;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.CostCoefficients;
import io.coppice.schemas.CostProfile;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.MaskOrigin;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.Participation;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Topic;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * A run whose agents measure its cost. Checks what they publish, how masks are decided, and the
 * audit.
 */
@Tag("variants")
@ExtendWith(SharedCluster.class)
class MeasuredCostTest {

  @Test
  void masksUseTheMeasuredCostOfTheFleet(LocalCluster cluster) throws Exception {
    TrainingPlan run =
        cluster.define(TestRuns.measured("measured", 5, new Participation(3, 3, 1000L, null)));
    cluster.startAgent(run, "agent-0");
    cluster.startAgent(run, "agent-1");
    HandmadeAgent unmeasured = new HandmadeAgent(cluster, run, "unmeasured");
    unmeasured.play(3);
    RunLog log = cluster.await(run, "a decision", l -> !decisions(l).isEmpty());
    MaskPublished first = decisions(log).getFirst();
    assertThat(log.joins())
        .extracting(AgentJoined::getAgentId)
        .containsExactlyInAnyOrder("agent-0", "agent-1", "unmeasured");
    CostProfile measured =
        log.joins().stream()
            .map(AgentJoined::getCostProfile)
            .filter(Objects::nonNull)
            .findFirst()
            .orElseThrow();
    assertThat(measured.getBytesPerSecond()).isPositive().isFinite();
    assertThat(measured.getComputationSecondsPerWeight())
        .hasSize(3)
        .allMatch(seconds -> seconds >= 0 && seconds < 1);
    assertThat(first.getCost())
        .isEqualTo(
            new CostCoefficients(
                "measured by 2 of 3 agents",
                measured.getFixedSeconds(),
                8 / measured.getBytesPerSecond(),
                measured.getComputationSecondsPerWeight(),
                1.0));

    // Two agents that never train: one is slow, the other has measured nonsense.
    join(cluster, run, "slow", new CostProfile(900.0, Collections.nCopies(3, 1e-3), 1e3));
    join(cluster, run, "nonsense", new CostProfile(Double.NaN, Collections.nCopies(3, 1.0), 1.0));
    unmeasured.finish();
    unmeasured.close();

    assertThat(decisions(log).getLast().getCost())
        .isEqualTo(
            new CostCoefficients(
                "measured by 3 of 5 agents", 900.0, 8e-3, Collections.nCopies(3, 1e-3), 1.0));
    assertThat(log.masks())
        .filteredOn(mask -> mask.getOrigin() != MaskOrigin.RECONFIGURATION)
        .allMatch(mask -> mask.getCost() == null);

    try (RunView view = new RunView(cluster.kafka(), run)) {
      while (!view.hasReadHistory()) {
        view.poll(Duration.ofMillis(100));
      }
      assertThat(view.cost().fixedSeconds()).isEqualTo(900);
      assertThat(view.rounds()).hasSize(5).allMatch(round -> round.estimatedSeconds() > 900);
    }

    assertThat(cluster.verify(run).masks()).isEqualTo(decisions(log).size());
    MemoryEvidence forged = cluster.evidence(run);
    var last = forged.all(Topic.MASKS).getLast();
    forged.change(
        last,
        MaskPublished.class,
        mask -> {
          mask.getCost().setFleetQuantile(0.5);
          mask.setDigest(ContentDigest.of(mask));
          return mask;
        });
    assertThat(forged.verify().violation().orElseThrow().getMessage())
        .startsWith(last.position() + ", field cost")
        .endsWith(
            "has a cost of its own (measured by 3 of 5 agents), which the run does not ask for.");
  }

  private static List<MaskPublished> decisions(RunLog log) {
    return log.masks().stream().filter(m -> m.getOrigin() == MaskOrigin.RECONFIGURATION).toList();
  }

  private static void join(
      LocalCluster cluster, TrainingPlan run, String agent, CostProfile profile) {
    AgentJoined joined =
        AgentJoined.newBuilder()
            .setRunId(run.id())
            .setAgentId(agent)
            .setJoinedAt(Instant.EPOCH)
            .setSampleCount(1)
            .setMaxWeight(1)
            .setCostProfile(profile)
            .setPublicKey(Signatures.encode(cluster.keys(agent).getPublic()))
            .build();
    try (TransactionalWriter writer = new TransactionalWriter(cluster.config(), agent, run.id())) {
      writer.begin();
      writer.sendByRun(
          Topic.AGENTS, cluster.serdes().agents, LogKeys.agent(run.id(), agent), joined);
      writer.commit();
    }
  }
}
