package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.agent.DeviceLink;
import io.coppice.audit.explain.Explanation;
import io.coppice.audit.explain.Explanation.Outcome;
import io.coppice.audit.explain.RoundExplainer;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.Participation;
import io.coppice.schemas.StatedSpeed;
import io.coppice.schemas.Topic;
import io.coppice.testing.Definitions;
import java.util.OptionalInt;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Two agents time a thin link, while a third claims to send one byte per second. */
@Tag("variants")
@ExtendWith(SharedCluster.class)
class MeasuredCostTest {

  private static final double BYTES_PER_SECOND = 1e6;

  @Test
  void masksFollowTheHonestStatements(LocalCluster cluster) throws Exception {
    TrainingPlan run =
        cluster.define(
            TestRuns.measured(
                "measured", 5, new Participation(3, 3, Definitions.NO_DEADLINE, null)));
    cluster.startAgent(run, "agent-0", new DeviceLink(BYTES_PER_SECOND));
    cluster.startAgent(run, "agent-1", new DeviceLink(BYTES_PER_SECOND));
    RunLog log;
    try (HandmadeAgent liar = new HandmadeAgent(cluster, run, "liar")) {
      log = liar.finish();
    }

    MaskPublished last = log.masks().getLast();
    double speed = last.getCost().getProfile().getBytesPerSecond();
    assertThat(speed).isBetween(BYTES_PER_SECOND / 10, BYTES_PER_SECOND * 3);
    assertThat(last.getCost().getStatements())
        .extracting(StatedSpeed::getAgentId)
        .containsExactly("agent-0", "agent-1", "liar");

    MemoryEvidence evidence = cluster.evidence(run);
    OptionalInt round = OptionalInt.of(last.getEffectiveRound() - 1);
    Explanation.PruneFlDecision explained =
        new RoundExplainer(evidence, run).explain(round).decision();
    assertThat(explained.bytesPerSecond()).isEqualTo(speed);
    assertThat(explained.statedSpeeds()).containsEntry("liar", 1.0);
    assertThat(explained.recomputation().outcome()).isEqualTo(Outcome.SAME);

    var record = evidence.all(Topic.MASKS).getLast();
    evidence.change(
        record,
        MaskPublished.class,
        mask -> {
          mask.getCost().getProfile().setBytesPerSecond(1);
          mask.setDigest(ContentDigest.of(mask));
          return mask;
        });
    assertThat(evidence.verify().violation().orElseThrow().getMessage())
        .startsWith(record.position() + ", field cost");
    assertThat(
            new RoundExplainer(evidence, run).explain(round).decision().recomputation().outcome())
        .isEqualTo(Outcome.DIFFERENT);
  }
}
