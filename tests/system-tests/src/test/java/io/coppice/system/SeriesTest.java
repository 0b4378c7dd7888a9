package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.audit.Lineage;
import io.coppice.audit.RunVerifier;
import io.coppice.audit.Verification;
import io.coppice.audit.VerifiedModels;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.common.model.Mask;
import io.coppice.console.CommandRun;
import io.coppice.data.source.Split;
import io.coppice.planner.Continuation;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.RecordCursor;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.view.RunView;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.Participation;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs that continue from each other, side by side. Plain 'last' needs a log of its own. */
@Tag("year")
class SeriesTest {

  private static final String[] AGENTS = {"agent-0", "agent-1", "agent-2"};

  @TempDir private Path directory;
  private LocalCluster cluster;

  /** Calls 'coppice run start' with options that blanks separate. */
  private CommandRun start(String options) {
    return cluster.command("run start " + options);
  }

  private TrainingPlan started(String options) {
    CommandRun start = start(options);
    assertThat(start.exitCode()).as(start.err()).isZero();
    return TrainingPlans.all(cluster.kafka()).getLast();
  }

  @BeforeEach
  void open() throws InterruptedException {
    cluster =
        new LocalCluster(
            SharedCluster.first(700, Split.TRAIN),
            SharedCluster.first(100, Split.TEST),
            directory.resolve("streams"));
  }

  @AfterEach
  void close() {
    cluster.close();
  }

  private RunLog train(TrainingPlan run) throws InterruptedException {
    Stream.of(AGENTS)
        .limit(run.definition().getParticipation().getExpectedAgents())
        .forEach(agent -> cluster.startAgent(run, agent));
    return cluster.finish(run);
  }

  private Set<String> needed() {
    return Continuation.needed(RunView.of(cluster.kafka(), TrainingPlans.all(cluster.kafka())));
  }

  @Test
  void twoSeriesContinueSideBySide() throws Exception {
    Partners partners = new Partners("east", "north", "west");
    TrainingRun.Builder draft =
        TestRuns.prunefl("cut-1", 8, new Participation(3, 3, Definitions.NO_DEADLINE, null))
            .setShardValues(16_000);
    draft.getPruning().setPolicy("units");
    draft.getPruning().setTargetCost(0.3);
    draft.getPruning().setDecisions(MaskPolicy.named("units").schedule(draft.build()));
    TrainingPlan first = cluster.define(cluster.makePrivate(draft, partners, AGENTS));
    cluster.startKeepers(partners, directory);
    List<MaskPublished> cut = train(first).masks();
    assertThat(cluster.verify(first).masks()).isEqualTo(cut.size() - 1).isGreaterThan(2);
    unitsOnlyGoAndEndAtTheirCost(first, cut);
    train(
        started(
            "--run few --no-privacy --model logistic --agents 1 --rounds 2 --pruning none --set data.classes=[0,1,2] --set data.left-out=0.9"));

    TrainingPlan second = started("--from last:cut-1 --pruning units");
    assertThat(second.id()).isEqualTo("cut-2");
    assertThat(second.definition().getTraining()).isEqualTo(first.definition().getTraining());
    CommandRun early = start("--from last:cut-1");
    assertThat(early.exitCode()).isOne();
    assertThat(early.err()).startsWith("Run cut-2 is not finished");
    assertThat(start("--from last --pruning units --run cut-2 --if-absent").out())
        .contains("already exists with this definition");
    otherSeriesLearnsNewClasses();
    assertThat(needed()).containsExactly("cut-1", "few-2");

    List<MaskPublished> again = train(second).masks();
    assertThat(again.getFirst().getDensity()).isStrictlyBetween(cut.getLast().getDensity(), 1.0);
    assertThat(again.getLast().getDensity()).isLessThan(again.getFirst().getDensity());
    assertThat(needed()).containsExactly("cut-2", "few-2");
    partnersRefuseWhatDoesNotFollow(second);
  }

  private static void unitsOnlyGoAndEndAtTheirCost(TrainingPlan run, List<MaskPublished> cut) {
    List<Mask> masks =
        cut.stream().map(m -> LogTensors.fromLog(run.layout(), m.getLayers())).toList();
    for (int m = 1; m < masks.size(); m++) {
      assertThat(masks.get(m).grownSince(masks.get(m - 1))).containsOnly(0);
    }
    // Whole units may overshoot, so the cost alone would hide a bound that is too high.
    assertThat(cut.getLast().getFigures())
        .filteredOn(figure -> Set.of("bound", "cost").contains(figure.getName()))
        .hasSize(2)
        .allMatch(figure -> figure.getValue() <= 0.3);
  }

  private void otherSeriesLearnsNewClasses() throws InterruptedException {
    assertThat(start("--from last --data ../../data/mnist").out())
        .contains(
            "Continues from run few,", "start without --from", "New classes: 3, 4, 5, 6, 7, 8, 9.");
    TrainingPlan wider = TrainingPlans.all(cluster.kafka()).getLast();
    assertThat(train(wider).masks().getLast().getActiveParameters()).isEqualTo(7850);
    assertThat(lineageFault(wider).orElseThrow()).contains("that run is open");
    auditSaysHowFarItChecked(wider);
  }

  private void auditSaysHowFarItChecked(TrainingPlan run) throws InterruptedException {
    assertThat(cluster.verify(run).link().orElseThrow()).endsWith(" is verified.");
    MemoryEvidence own = cluster.evidence(run);
    assertThat(own.verify().link().orElseThrow()).contains("is not checked");
    MemoryEvidence archived =
        cluster.evidence(TrainingPlans.find(cluster.kafka(), Optional.of("few")).orElseThrow());
    archived.all(Topic.UPDATES).forEach(archived::remove);
    archived.all(Topic.AGGREGATES).forEach(archived::remove);
    Verification result =
        new RunVerifier(new Both(archived, own), run, RunVerifier.Options.all(), _ -> {}).verify();
    assertThat(result.link().orElseThrow()).contains("is not fully checked");
  }

  private void partnersRefuseWhatDoesNotFollow(TrainingPlan run) throws InterruptedException {
    assertThat(lineageFault(run)).isEmpty();
    ByteBuffer other = ByteBuffer.allocate(32);
    assertRefused(run, r -> r.getModel().getTensors().getLast().setSha256(other), "weights differ");
    assertRefused(run, r -> r.getModel().setOnnx(other), "weights differ");
    assertRefused(run, r -> r.getData().setMeans(List.of(0.5)), "data.means differs");
    assertRefused(run, r -> r.getModel().getFrom().setDigest(other), "another digest");
    assertRefused(run, r -> r.getModel().getFrom().setRound(8), "round 8 is not closed");

    TrainingRun reseeded =
        TrainingRun.newBuilder(run.definition()).setRunId("forged").setSeed(99).build();
    assertThat(
            cluster
                .verify(TrainingPlan.of(reseeded, run.since()))
                .violation()
                .orElseThrow()
                .summary())
        .contains("weights differ");
  }

  private void assertRefused(TrainingPlan run, Consumer<TrainingRun> change, String why)
      throws InterruptedException {
    TrainingRun forged = TrainingRun.newBuilder(run.definition()).build();
    change.accept(forged);
    assertThat(lineageFault(TrainingPlan.of(forged, run.since())).orElseThrow()).contains(why);
  }

  /** A log of two runs. */
  private record Both(EvidenceSource older, EvidenceSource newer) implements EvidenceSource {
    @Override
    public List<RunDefinition> runs() {
      return List.of(older.runs().getFirst(), newer.runs().getFirst());
    }

    @Override
    public int partitions(Topic topic) {
      return newer.partitions(topic);
    }

    @Override
    public RecordCursor read(RunDefinition run, Topic topic, int partition) {
      return readFrom(run, topic, partition, 0);
    }

    @Override
    public RecordCursor readFrom(RunDefinition run, Topic topic, int partition, long offset) {
      return (older.runs().contains(run) ? older : newer).readFrom(run, topic, partition, offset);
    }

    @Override
    public void close() {}
  }

  private Optional<String> lineageFault(TrainingPlan run) throws InterruptedException {
    String earlier = run.definition().getModel().getFrom().getRun();
    return Lineage.fault(
        cluster.kafka(),
        run,
        TrainingPlans.find(cluster.kafka(), Optional.of(earlier)).orElseThrow(),
        VerifiedModels.NONE);
  }
}
