package io.coppice.page.live;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.coppice.common.model.Mask;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.privacy.RunKeys;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.RunView;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.AgentExcluded;
import io.coppice.schemas.AgentRound;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.InMemoryRegistry;
import io.coppice.schemas.KeeperAccepted;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.MaskOrigin;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import io.coppice.testing.Submissions;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.zip.GZIPOutputStream;
import org.apache.avro.specific.SpecificRecord;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class LiveRunsTest {

  private static final int AGENTS = 1_000;
  private static final int ROUNDS = 1_000;
  private static final ByteBuffer NONE = ByteBuffer.allocate(0);

  private final Partners partners = new Partners("east", "north", "west");
  private final LogSerdes serdes = new LogSerdes(new InMemoryRegistry());
  private final LiveRuns runs = new LiveRuns(new MaskStore(null));
  private RunState state;
  private RunView view;
  private MaskPublished mask;
  private long offset;

  /** Starts a run and opens its first round for so many agents. */
  private void start(TrainingPlan run, int agents) {
    state = new RunState(run);
    view = new RunView(serdes, run, null, List::of);
    runs.add(view);
    ledger(new RunAccepted(ContentDigest.of(run.definition()), Instant.EPOCH));
    for (int agent = 0; agent < agents; agent++) {
      ByteBuffer key = run.trustedKey("agent-" + agent).orElse(Definitions.anyKey());
      ledger(new AgentAccepted("agent-" + agent, key, 100, 100L, Instant.EPOCH));
    }
    for (String keeper : run.keepers()) {
      KeeperKeys keys = RunKeys.create().publish(run, keeper, partners.key(keeper).getPrivate());
      ledger(new KeeperAccepted(keeper, keys, Instant.EPOCH));
    }
    open();
  }

  private void open() {
    int version = state.run().maskVersionIn(nextRound());
    if (mask == null || mask.getVersion() != version) {
      publish(version, nextRound());
    }
    ledger(state.opening(Instant.EPOCH).orElseThrow());
  }

  private int nextRound() {
    return Math.max(0, state.round() + 1);
  }

  private void publish(int version, int effectiveRound) {
    Mask full = Mask.full(state.run().layout());
    mask =
        new MaskPublished(
            "run",
            version,
            effectiveRound,
            version == 0 ? MaskOrigin.INITIAL : MaskOrigin.RECONFIGURATION,
            LogTensors.toLog(full),
            full.activeParameters(),
            full.density(),
            null,
            List.of(),
            null,
            NONE);
    mask.setDigest(ContentDigest.of(mask));
    take(Topic.MASKS, serdes.masks, mask);
  }

  private void submit(UpdateSubmitted submission) {
    take(Topic.SUBMISSIONS, serdes.submissions, submission);
  }

  private void report(int agent) {
    submit(Submissions.of("run", state.round(), "agent-" + agent));
    take(
        Topic.METRICS,
        serdes.metrics,
        new MetricEntry("run", new AgentRound(state.round(), "agent-" + agent, 0.5, 100L, 10L)));
  }

  private static List<Contributor> contributors(Collection<String> agents) {
    return agents.stream()
        .map(id -> new Contributor(id, 100L, ByteBuffer.allocate(ContentDigest.BYTES)))
        .toList();
  }

  private void close() {
    ledger(
        state.closing(
            CloseReason.ALL_REPORTED,
            contributors(state.participants().keySet()),
            state.run().shape(state.round(), mask),
            Instant.EPOCH,
            NONE,
            NONE,
            NONE,
            0));
  }

  private void ledger(Object event) {
    LedgerEntry entry = new LedgerEntry("run", event);
    state.apply(entry);
    take(state.run().ledger(), serdes.rounds, entry);
  }

  private <T extends SpecificRecord> void take(Topic topic, RecordSerde<T> serde, T record) {
    byte[] value = serde.serialize(topic.suffix(), record);
    runs.take(List.of(new Entry(topic, 0, offset++, 0, "run", value)));
  }

  private JsonNode changes(String since) {
    return runs.changes(Set.of("run"), since);
  }

  private static TrainingPlan definition(int agents) {
    TrainingRun.Builder run = Definitions.run("run");
    run.getParticipation().setExpectedAgents(agents);
    return TrainingPlan.of(run.build(), 42);
  }

  @Test
  void sendsEachReaderOnlyNews() {
    start(definition(2), 2);
    JsonNode first = changes("");
    assertThat(first.get("whole").asBoolean()).isTrue();
    assertThat(first.at("/details/run/agents")).hasSize(2);
    assertThat(first.at("/details/run/rounds/0/fates").asText()).isEqualTo("aa");

    report(1);
    JsonNode second = changes(first.get("version").asText());
    assertThat(second.get("whole").asBoolean()).isFalse();
    assertThat(second.at("/details/run/agents")).isEmpty();
    assertThat(second.at("/details/run/ledger")).isEmpty();
    assertThat(second.at("/details/run/rounds/0/fates").asText()).isEqualTo("ar");

    assertThat(changes(second.get("version").asText()).at("/details")).isEmpty();
  }

  @Test
  void aRejectedForgeryDoesNotHideAnUpdate() {
    start(definition(3), 3);
    report(0);
    for (String agent : List.of("agent-0", "agent-1")) {
      UpdateSubmitted forged = Submissions.of("run", 0, agent);
      forged.setWeight(2);
      submit(forged);
      ledger(
          new UpdateRejected(
              0, agent, ContentDigest.of(forged), RejectReason.BAD_SIGNATURE, "forged"));
    }
    assertThat(changes("").at("/details/run/rounds/0/fates").asText()).isEqualTo("rxa");
    assertThat(changes("").at("/runs/0/open/reported").asInt()).isOne();
  }

  @Test
  void aSubmissionMayBeReadBeforeItsRound() {
    start(definition(2), 2);
    report(0);
    submit(Submissions.of("run", 1, "agent-1"));
    close();
    open();
    assertThat(changes("").at("/details/run/rounds/1/fates").asText()).isEqualTo("ar");
  }

  @Test
  void sendsEverythingToReadersOfAnotherState() {
    start(definition(2), 2);
    JsonNode all = changes(new LiveRuns(new MaskStore(null)).version());
    assertThat(all.get("whole").asBoolean()).isTrue();
    assertThat(all.at("/details/run/agents")).hasSize(2);
  }

  @Test
  void anExcludedAgentStaysInTroubleUntilItIsReadmitted() {
    start(definition(4), 4);
    ledger(new AgentExcluded(0, "agent-1", false, "swapped labels", "ann@desk", Instant.EPOCH));
    close();
    assertThat(changes("").at("/runs/0/missing/agent-1").asText())
        .isEqualTo("is excluded since round 0 by ann@desk: swapped labels");
    assertThat(changes("").at("/runs/0/excluded/0/agent").asText()).isEqualTo("agent-1");

    ledger(new AgentExcluded(0, "agent-1", true, "", "ann@desk", Instant.EPOCH));
    assertThat(changes("").at("/runs/0/missing")).isEmpty();
  }

  @Test
  void aPrivateRoundWaitsForItsKeepers() {
    TreeMap<String, ByteBuffer> keys = new TreeMap<>();
    for (int agent = 0; agent < 4; agent++) {
      keys.put("agent-" + agent, Signatures.encode(Signatures.newKeyPair().getPublic()));
    }
    start(TrainingPlan.of(partners.makePrivate(Definitions.run("run"), keys).build(), 42), 4);
    List<Contributor> three = contributors(List.of("agent-0", "agent-1", "agent-2"));
    Instant late = Instant.EPOCH.plusSeconds(3600);
    ledger(new ContributorsNamed(0, CloseReason.DEADLINE, three, late));
    submit(Submissions.of("run", 0, "north"));
    JsonNode all = changes("");
    assertThat(all.at("/runs/0/open/missing"))
        .map(JsonNode::asText)
        .containsExactly("east", "west");
    assertThat(all.at("/runs/0/open/unblinding").asBoolean()).isTrue();
    assertThat(all.at("/runs/0/open/askedAt").asLong()).isEqualTo(late.toEpochMilli());
    assertThat(all.at("/runs/0/open/outlook").asText()).contains("needs every keeper");
    assertThat(all.at("/runs/0/missing/agent-3").asText())
        .isEqualTo("has been silent since round 0");
    assertThat(all.at("/details/run/rounds/0/fates").asText()).isEqualTo("rrrs");
  }

  @Test
  @Tag("variants")
  void longRunsTakeLittleMemory() throws IOException {
    TrainingRun.Builder run = Definitions.run("run").setRounds(ROUNDS + 1);
    run.getArchitecture().setNetwork("conv2");
    run.getArchitecture().setInputShape(List.of(1, 36, 36));
    run.getParticipation().setExpectedAgents(AGENTS);
    run.getCost().setComputationSecondsPerWeight(List.of(1e-6, 1e-6, 1e-6, 1e-6));
    TrainingPlan definition = TrainingPlan.of(run.build(), 42);
    assertThat(definition.layout().size()).isGreaterThan(10_000_000);
    long empty = usedBytes();
    start(definition, AGENTS);
    for (int round = 0; round < ROUNDS; round++) {
      IntStream.range(0, AGENTS).forEach(this::report);
      close();
      open();
    }
    mask = null;
    assertThat(usedBytes() - empty).as("bytes of the state").isLessThan(10_000_000);
    assertThat(view.agents()).hasSize(AGENTS);
    assertThat(view.rounds().get(ROUNDS - 1).bytesUp()).isEqualTo(AGENTS * 100L);
    JsonNode whole = changes("");
    assertThat(compressed(whole)).as("bytes of the first message").isLessThan(200_000);

    String known = whole.get("version").asText();
    report(17);
    assertThat(compressed(changes(known))).as("bytes of a difference").isLessThan(2_500);
  }

  private static int compressed(JsonNode json) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (GZIPOutputStream gzip = new GZIPOutputStream(bytes)) {
      gzip.write(json.toString().getBytes(StandardCharsets.UTF_8));
    }
    return bytes.size();
  }

  /** The heap in use after a full garbage collection. */
  private static long usedBytes() {
    return IntStream.range(0, 4)
        .mapToLong(
            i -> {
              System.gc();
              return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
            })
        .min()
        .orElseThrow();
  }
}
