package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.agent.AgentKey;
import io.coppice.audit.RunVerifier;
import io.coppice.audit.Verification;
import io.coppice.audit.Violation;
import io.coppice.audit.bundle.BundleEvidence;
import io.coppice.audit.bundle.BundleWriter;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.AgentDuty;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.log.LogRecord;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Summands;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.keys.PublicKeys;
import io.coppice.testing.Definitions;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** The agents of a large open run read no lists of each other. The audit still checks the lists. */
@Tag("slow")
@ExtendWith(SharedCluster.class)
class LargeRunTest {

  private static final int ROUNDS = 4;

  private static LocalCluster cluster;

  /** A finished run that asks two of its three agents in each round. */
  private static TrainingPlan sampled;

  private static MemoryEvidence original;

  @TempDir private Path directory;

  @BeforeAll
  static void train(LocalCluster shared) throws Exception {
    cluster = shared;
    TrainingRun.Builder definition = large("large-sampled", ROUNDS, Definitions.NO_DEADLINE, 2);
    sampled = cluster.define(definition.build());
    IntStream.range(0, 3).forEach(agent -> cluster.startAgent(sampled, "agent-" + agent));
    begin(sampled, 3);
    cluster.finish(sampled);
    original = cluster.evidence(sampled);
  }

  @AfterEach
  void tidyUp() throws InterruptedException {
    cluster.tidyUp();
  }

  private static TrainingRun.Builder large(String id, int rounds, long deadline, Integer asked) {
    return TestRuns.tiny(
        id, rounds, new Participation(RunDefinition.LARGE_AGENTS, 2, deadline, asked));
  }

  private static void begin(TrainingPlan run, int agents) throws InterruptedException {
    awaitJoins(run, agents);
    cluster.kafka().command(run.id(), RunAction.RESUME, "", "");
  }

  private static void awaitJoins(TrainingPlan run, int agents) {
    cluster.await(run, "all have joined", log -> log.events(AgentAccepted.class).size() >= agents);
  }

  @Test
  void agentsFindTheirTurnsWithoutAnyName() {
    for (Topic topic : List.of(Topic.ROUNDS, Topic.AGGREGATES)) {
      assertThat(original.all(topic))
          .isNotEmpty()
          .noneMatch(record -> record.value().toString().contains("agent-"));
    }
    assertThat(original.all(Topic.SUBMISSIONS)).hasSize(2 * ROUNDS);
    assertThat(cluster.command("tail --run large-sampled --round 1").out())
        .containsPattern("RoundClosed .*contributors \\[\\{agent id agent-");
  }

  @Test
  void auditFindsAChangeInEachList() throws Exception {
    findsChange(Topic.ROSTERS, RoundClosed.class, "summary", e -> first(e).setWeight(7L));
    findsChange(
        Topic.ROSTERS, RoundOpened.class, "participants", e -> e.getParticipants().removeLast());

    LogRecord list = original.all(Topic.SUMMANDS).getFirst();
    MemoryEvidence log = original.copy();
    log.change(
        list,
        Summands.class,
        summands -> {
          Collections.reverse(summands.getContributions());
          return summands;
        });
    assertThat(violation(log)).hasMessageStartingWith(list.position());
    log.truncate(list);
    assertThat(violation(log)).hasMessageContaining("The summands of aggregates-");
  }

  private static Contributor first(RoundClosed closed) {
    return closed.getContributors().getFirst();
  }

  @Test
  void auditComparesWhatAgentsWereShownWithTheLedger() throws Exception {
    findsChange(
        Topic.ROUNDS, RoundOpened.class, "highestRank", e -> e.setHighestRank(Long.MAX_VALUE));
    findsChange(
        Topic.ROUNDS,
        RoundOpened.class,
        "participants",
        e -> e.setParticipants(List.of("agent-0")));
    findsChange(Topic.ROUNDS, RoundClosed.class, "summary", e -> e.getSummary().setUpdates(50));

    LogRecord end = entry(Topic.ROUNDS, RunFinished.class);
    MemoryEvidence hidden = original.copy();
    hidden.remove(end);
    assertThat(violation(hidden)).hasMessageContaining("Agents were not shown rosters-");
    MemoryEvidence invented = original.copy();
    invented.remove(entry(Topic.ROSTERS, RunFinished.class));
    assertThat(violation(invented)).hasMessageStartingWith(end.position());
  }

  private static LogRecord entry(Topic topic, Class<?> type) {
    return original.first(topic, LedgerEntry.class, entry -> type.isInstance(entry.getEvent()));
  }

  private <E> void findsChange(Topic topic, Class<E> type, String field, Consumer<E> change)
      throws Exception {
    LogRecord record = entry(topic, type);
    MemoryEvidence log = original.copy();
    log.change(
        record,
        LedgerEntry.class,
        entry -> {
          change.accept(type.cast(entry.getEvent()));
          return entry;
        });
    assertThat(violation(log)).hasMessageStartingWith(record.position() + ", field " + field);
  }

  /** The audit of the log and that of its bundle must agree. */
  private Violation violation(MemoryEvidence log) throws Exception {
    Violation found = log.verify().violation().orElseThrow();
    assertThat(verifyBundle(log).violation().orElseThrow()).hasMessage(found.getMessage());
    return found;
  }

  private Verification verifyBundle(MemoryEvidence log) throws Exception {
    Path bundle = Files.createTempDirectory(directory, "bundle");
    new BundleWriter(log, "a test", "0").write(sampled, bundle, _ -> {});
    try (BundleEvidence evidence = BundleEvidence.open(bundle)) {
      assertThat(evidence.checkFiles(_ -> {})).isEmpty();
      return new RunVerifier(evidence, sampled, RunVerifier.Options.all(), _ -> {}).verify();
    }
  }

  @Test
  void bundleVerifies() throws Exception {
    Verification verification = verifyBundle(original);
    assertThat(verification.violation()).isEmpty();
    assertThat(verification.finished()).isTrue();
  }

  @Test
  void toleratesJunkAfterTheEndOfEachList() throws Exception {
    MemoryEvidence log = original.copy();
    List<String> junk =
        Stream.of(Topic.ROSTERS, Topic.ROUNDS, Topic.SUMMANDS)
            .map(topic -> log.addJunk(original.all(topic).getLast()).position())
            .toList();
    Verification verification = verifyBundle(log);
    assertThat(verification.violation()).isEmpty();
    assertThat(verification.junk()).map(String::valueOf).isEqualTo(junk);

    LogRecord end = entry(Topic.ROUNDS, RunFinished.class);
    log.add(Topic.ROUNDS, end.partition(), end.key(), end.value());
    assertThat(violation(log)).hasMessageContaining("an entry that the ledger lacks");
  }

  @Test
  void namesakeDoesNotStopTheAgentAndCanFindOutWhyItIsRejected() throws Exception {
    TrainingPlan run =
        cluster.define(large("large-namesake", 1, Definitions.NO_DEADLINE, null).build());
    cluster.startAgent(run, "agent-0");
    cluster.startAgent(run, "agent-1");
    awaitJoins(run, 2);
    cluster.stopAgent("agent-1"); // keeps the round open
    int failures = cluster.failures();
    var _ = cluster.startAgent(run, "agent-0", AgentKey.inMemory(Signatures.newKeyPair()));
    cluster.await(run, "the second join is refused", log -> !log.rejects().isEmpty());
    begin(run, 2);
    cluster.await(run, "both have submitted", log -> log.submissions().size() == 2);
    cluster.startAgent(run, "agent-1");
    cluster.finish(run);

    assertThat(cluster.failures()).isEqualTo(failures);
    assertThat(cluster.command("run status large-namesake --agent agent-0").out())
        .contains(PublicKeys.fingerprint(cluster.keys("agent-0").getPublic()))
        .contains(
            "It has contributed to 1 round", "not signed with the agent's key", "id is taken");
  }

  @Test
  void lateAgentSendsAgainWhenTheRoundNeedsIt() throws Exception {
    TrainingPlan run = cluster.define(large("large-late", 1, 1_000, null).build());
    cluster.startAgent(run, "agent-0");
    try (var writer = cluster.kafka().writer("silent", run.id())) {
      cluster.join(writer, run, "silent", cluster.keys("silent"), 1, 1);
    }
    begin(run, 2);
    cluster.await(run, "the round is open", log -> log.open().isPresent());
    cluster.kafka().command(run.id(), RunAction.STOP, "", ""); // so that it asks nobody else yet
    RunLog log =
        cluster.await(run, "the run is stopped", l -> !l.events(RunStopped.class).isEmpty());
    String late =
        IntStream.range(0, 1000)
            .mapToObj(i -> "late-" + i)
            .filter(id -> isDrawn(log, id))
            .findFirst()
            .orElseThrow();

    cluster.startAgent(run, late);
    cluster.await(run, "it has sent in vain", l -> !l.events(UpdateRejected.class).isEmpty());
    cluster.kafka().command(run.id(), RunAction.RESUME, "", "");
    cluster.finish(run);

    assertThat(log.events(UpdateRejected.class).getFirst().getReason())
        .isEqualTo(RejectReason.NOT_A_PARTICIPANT);
    assertThat(log.events(RoundClosed.class).getFirst().getContributors())
        .extracting(Contributor::getAgentId)
        .containsExactly("agent-0", late);
  }

  private static boolean isDrawn(RunLog log, String agent) {
    AgentDuty duty = new AgentDuty(log.run(), agent);
    log.records(Topic.ROUNDS).forEach(at -> duty.take(LedgerEvent.of((LedgerEntry) at.value())));
    return duty.owes(0);
  }
}
