package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.Participation;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Runs the policies in the whole cluster. A replay of the log must decide the same masks. */
@Tag("variants")
@ExtendWith(SharedCluster.class)
class PoliciesTest {

  private static final double DENSITY = 0.3;

  private static LocalCluster cluster;

  @BeforeAll
  static void open(LocalCluster shared) {
    cluster = shared;
  }

  /** A run of a small network with two agents, as the command would define it. */
  private static TrainingRun.Builder definition(String policy, int rounds) {
    Participation both = new Participation(2, 2, Definitions.NO_DEADLINE, null);
    TrainingRun.Builder run = TestRuns.tiny(policy + "-run", rounds, both);
    run.getPruning().setPolicy(policy);
    return run;
  }

  private static TrainingRun scheduled(TrainingRun.Builder run) {
    MaskPolicy policy = MaskPolicy.named(run.getPruning().getPolicy());
    TrainingRun draft = run.build();
    policy.check(draft);
    run.getPruning().setDecisions(policy.schedule(draft));
    return run.build();
  }

  private static RunLog finish(TrainingRun run) throws Exception {
    TrainingPlan definition = cluster.define(run);
    for (int a = 0; a < run.getParticipation().getExpectedAgents(); a++) {
      cluster.startAgent(definition, "agent-" + a);
    }
    RunLog log = cluster.finishAmidMutants(definition);
    assertThat(cluster.audit(definition).masks()).isEqualTo(log.masks().size() - 1);
    return log;
  }

  @Test
  void magnitudePrunesInTheFirstThird() throws Exception {
    TrainingRun.Builder run = definition("magnitude", 6);
    run.getPruning().setTargetDensity(DENSITY);
    RunLog log = finish(scheduled(run));
    assertThat(log.masks()).hasSize(3);
    assertThat(log.masks().getLast().getEffectiveRound()).isEqualTo(2);
    assertThat(log.masks().getLast().getDensity()).isBetween(DENSITY - 0.01, DENSITY + 0.01);
    auditFindsAMaskThatNobodyDecided(log);
  }

  private static void auditFindsAMaskThatNobodyDecided(RunLog log) throws Exception {
    MaskPublished forged =
        MaskPublished.newBuilder(log.masks().getLast()).setVersion(3).setEffectiveRound(4).build();
    forged.setDigest(ContentDigest.of(forged));
    String id = log.run().id();
    try (TransactionalWriter writer = cluster.kafka().writer("forger", id)) {
      writer.begin();
      writer.sendByRun(Topic.MASKS, cluster.serdes().masks, id, forged);
      writer.commit();
    }
    assertThat(cluster.verify(log.run()).violation().orElseThrow().getMessage())
        .startsWith("masks-")
        .endsWith("The run has no further mask.");
  }

  @Test
  void policyThatRemembersResumesInANewPruningService() throws Exception {
    Participation both = new Participation(2, 2, Definitions.NO_DEADLINE, null);
    TrainingRun.Builder units = TestRuns.small("units-resumed", 16, both);
    units.getPruning().setPolicy("units");
    units.getPruning().setTargetCost(DENSITY);
    TrainingPlan run = cluster.define(scheduled(units));
    for (int a = 0; a < 2; a++) {
      cluster.startAgent(run, "agent-" + a);
    }
    cluster.await(run, "a few decisions", log -> log.hasClosed(5));
    cluster.stopPruning();
    cluster.startPruning();
    RunLog log = cluster.finish(run);
    assertThat(log.masks()).hasSize(1 + run.decisions().count());
    assertThat(log.masks().getLast().getDensity()).isLessThan(1);

    int checkpoints = log.checkpoints().size();
    cluster.stopPruning();
    cluster.startPruning();
    cluster.awaitPruningIdle();
    log.readOn();
    assertThat(log.checkpoints()).as("nothing was left to do").hasSize(checkpoints);
  }
}
