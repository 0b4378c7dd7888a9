package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.audit.records.MemoryEvidence;
import io.coppice.protocol.log.LogRecord;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AgentExcluded;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.Topic;
import io.coppice.testing.Definitions;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** A command leaves an agent out of a run, and the audit proves it. */
@Tag("variants")
@ExtendWith(SharedCluster.class)
class ExclusionTest {

  private static final int ROUNDS = 5;

  @Test
  void anExcludedAgentTakesNoFurtherPart(LocalCluster cluster) throws Exception {
    TrainingPlan run =
        cluster.define(
            TestRuns.tiny(
                    "excluding", ROUNDS, new Participation(3, 2, Definitions.NO_DEADLINE, null))
                .build());
    HandmadeAgent slow = new HandmadeAgent(cluster, run, "agent-0");
    cluster.startAgent(run, "agent-1");
    cluster.startAgent(run, "agent-2");
    slow.play(2);
    cluster
        .kafka()
        .command(
            run.id(),
            RunAction.EXCLUDE,
            StopCause.OPERATOR,
            "agent-1",
            "swapped labels",
            "ann@desk");
    RunLog log = cluster.await(run, "the exclusion", l -> !l.events(AgentExcluded.class).isEmpty());
    slow.finish();
    slow.close();
    log.readOn();
    int last = log.roundsOf("agent-1").getLast();
    assertThat(last).isEqualTo(log.events(AgentExcluded.class).getFirst().getRound());
    assertThat(last).isLessThan(ROUNDS - 1);
    assertThat(log.roundsOf("agent-2")).hasSize(ROUNDS);

    MemoryEvidence evidence = cluster.evidence(run);
    assertThat(evidence.verify().violation()).isEmpty();
    LogRecord command = evidence.all(Topic.COMMANDS).getFirst();
    MemoryEvidence without = evidence.copy();
    without.remove(command);
    assertThat(without.verify().violation().orElseThrow().getMessage())
        .contains("No command in the log asks for it.");
    MemoryEvidence asked = evidence.copy();
    asked.change(
        evidence.first(
            Topic.ROUNDS,
            LedgerEntry.class,
            e -> e.getEvent() instanceof RoundOpened o && o.getRound() == last + 1),
        LedgerEntry.class,
        e -> {
          ((RoundOpened) e.getEvent()).setParticipants(List.of("agent-0", "agent-1", "agent-2"));
          return e;
        });
    assertThat(asked.verify().violation().orElseThrow().getMessage())
        .contains("but it was the turn of [agent-0, agent-2]");
  }
}
