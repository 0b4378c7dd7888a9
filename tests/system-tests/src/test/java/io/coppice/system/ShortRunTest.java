package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.console.CommandRun;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Participation;
import io.coppice.testing.Definitions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The only quick test with a broker: one pruned run, from its first round to its audit. */
@ExtendWith(SharedCluster.class)
class ShortRunTest {

  @Test
  void agentsTrainAPrunedModelAndTheAuditRecomputesIt(LocalCluster cluster) throws Exception {
    Participation both = new Participation(2, 2, Definitions.NO_DEADLINE, null);
    TrainingPlan run = cluster.define(TestRuns.tiny("short", 4, both).build());
    cluster.startAgent(run, "agent-0");
    cluster.startAgent(run, "agent-1");

    RunLog log = cluster.finish(run);
    CommandRun audit = cluster.command("audit verify short");

    assertThat(log.masks().getLast().getDensity()).isLessThan(1);
    assertThat(audit.exitCode()).as(audit.toString()).isZero();
    assertThat(audit.out()).contains("Recomputed bit for bit: 4 rounds, 8 updates");
  }
}
