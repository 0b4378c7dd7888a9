package io.coppice.aggregator;

import static io.coppice.aggregator.AggregatorDriver.DEADLINE;
import static io.coppice.aggregator.AggregatorDriver.PARAMETERS;
import static io.coppice.aggregator.AggregatorDriver.RUN;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedKey;
import io.coppice.testing.Definitions;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Who may take part in a run, and with which key. */
class JoiningTest {

  private static final ByteBuffer NO_KEY = ByteBuffer.allocate(0);

  @RegisterExtension private final AggregatorDriver driver = new AggregatorDriver();

  // In the ledger

  @Test
  void ledgerNamesDefinitionAndAgentsBeforeTheFirstRound() {
    TrainingRun run = AggregatorDriver.run(RUN);
    driver.start(run, "c", "a", "b");
    List<Object> events = events();
    assertThat(events)
        .extracting(e -> (Object) e.getClass())
        .containsExactly(
            RunAccepted.class,
            AgentAccepted.class,
            AgentAccepted.class,
            AgentAccepted.class,
            RoundOpened.class);
    RunAccepted accepted = (RunAccepted) events.getFirst();
    assertThat(accepted.getDefinitionDigest()).isEqualTo(ContentDigest.of(run));
    assertThat(accepted.getAcceptedAt().toEpochMilli()).isEqualTo(1_000_000);
    assertThat(events.subList(1, 4))
        .extracting(e -> ((AgentAccepted) e).getAgentId())
        .containsExactly("c", "a", "b");
    AgentAccepted first = (AgentAccepted) events.get(1);
    assertThat(first.getPublicKey()).isEqualTo(key("c"));
    assertThat(first.getSampleCount()).isEqualTo(100);
    assertThat(first.getMaxWeight()).isEqualTo(50);
    assertThat(first.getAcceptedAt().toEpochMilli()).isEqualTo(1_000_000);
  }

  @Test
  void ledgerRecordsTheNewDeclarationOfARejoiningAgent() {
    driver.start(AggregatorDriver.run(RUN), "a", "b", "c");
    driver.ledger();
    AgentJoined again = driver.joined(RUN, "a");
    again.setMaxWeight(5L);
    again.setSampleCount(10);
    driver.join(again);
    assertThat(driver.events(AgentAccepted.class))
        .singleElement()
        .satisfies(
            a -> {
              assertThat(a.getAgentId()).isEqualTo("a");
              assertThat(a.getMaxWeight()).isEqualTo(5);
              assertThat(a.getSampleCount()).isEqualTo(10);
            });
    driver.submit(driver.update(RUN, "a", 0, 6, values()));
    assertThat(driver.rejections()).as("the old declaration holds until the round ends").isEmpty();
    driver.submit(driver.update(RUN, "b", 0, 6, values()));
    driver.submit(driver.update(RUN, "c", 0, 6, values()));
    driver.submit(driver.update(RUN, "a", 1, 6, values()));
    assertThat(driver.rejections()).containsExactly(RejectReason.BAD_WEIGHT);
  }

  @Test
  void ledgerDoesNotNameRefusedAgents() {
    driver.start(AggregatorDriver.run(RUN), "a");
    driver.ledger();
    AgentJoined nothing = driver.joined(RUN, "b");
    nothing.setSampleCount(0);
    driver.join(nothing);
    AgentJoined everything = driver.joined(RUN, "c");
    everything.setMaxWeight(1L << 60);
    driver.join(everything);
    assertThat(driver.ledger()).isEmpty();
    assertThat(driver.refusals()).containsExactly(RejectReason.MALFORMED, RejectReason.MALFORMED);
  }

  // Before the definition

  @Test
  void joinThatOvertakesItsDefinitionCounts() {
    driver.defineUnread(AggregatorDriver.run(RUN));
    driver.passSilently(10);
    driver.join(RUN, "b", "a");

    List<Object> events = events();
    assertThat(events.getFirst()).isInstanceOf(RunAccepted.class);
    assertThat(events.subList(1, events.size()))
        .extracting(e -> ((AgentAccepted) e).getAgentId())
        .containsExactly("b", "a");
    assertThat(driver.rejects()).isEmpty();
  }

  @Test
  void joinForARunThatDoesNotExistIsRejectedAndNotStored() {
    driver.join(RUN, "a");

    assertThat(driver.refusals()).containsExactly(RejectReason.UNKNOWN_RUN);
    assertThat(driver.state()).containsOnlyKeys("#origin", "#position");
  }

  // The first key

  @Test
  void forgedJoinDoesNotReplaceAnAgent() {
    driver.start(AggregatorDriver.run(RUN), "a", "b", "c");
    driver.ledger();
    AgentJoined forged = driver.joined(RUN, "a");
    forged.setPublicKey(key("thief"));
    forged.setMaxWeight(1L);
    driver.join(forged);
    assertThat(driver.ledger()).isEmpty();
    assertThat(driver.refusals()).containsExactly(RejectReason.UNTRUSTED_KEY);

    driver.submit(new TestUpdate(RUN, "a", driver.keys("thief"), 0, 0, 20, values(), new float[0]));
    assertThat(driver.rejections()).containsExactly(RejectReason.BAD_SIGNATURE);
    driver.submit(0, "a", "b", "c");
    assertThat(driver.events(RoundClosed.class).getFirst().getContributors())
        .extracting(Contributor::getAgentId, Contributor::getWeight)
        .as("with the weight from the agent's own declaration")
        .contains(tuple("a", 20L));
  }

  @Test
  void forgedJoinDoesNotReactivateAStraggler() {
    driver.start(AggregatorDriver.run(RUN), "a", "b", "c");
    driver.submit(0, "a", "b");
    driver.pass(DEADLINE + 1000); // c is missing
    driver.ledger();
    AgentJoined forged = driver.joined(RUN, "c");
    forged.setPublicKey(key("thief"));
    driver.join(forged);
    driver.submit(1, "a", "b");
    assertThat(driver.events(RoundOpened.class).getFirst().getParticipants())
        .containsExactly("a", "b");
    driver.join(RUN, "c");
    driver.submit(2, "a", "b");
    assertThat(driver.events(RoundClosed.class)).hasSize(1);
  }

  @Test
  void keyIsPinnedPerRun() {
    driver.start(AggregatorDriver.run(RUN), "a", "b", "c");
    driver.define(AggregatorDriver.run("run-b"));
    AgentJoined other = driver.joined("run-b", "a");
    other.setPublicKey(key("another"));
    driver.ledger();
    driver.join(other);
    assertThat(driver.events(AgentAccepted.class)).hasSize(1);
  }

  // Trusted keys

  @Test
  void onlyTrustedAgentsTakePart() {
    TrainingRun run = trusting("a", "b", "c");
    driver.start(run, "a", "b");
    AgentJoined exchanged = driver.joined(RUN, "c");
    exchanged.setPublicKey(key("thief"));
    driver.join(exchanged);
    driver.join(RUN, "d");
    assertThat(driver.refusals())
        .containsExactly(RejectReason.UNTRUSTED_KEY, RejectReason.UNTRUSTED_KEY);
    driver.join(RUN, "c");
    List<Object> events = events();
    assertThat(((RunAccepted) events.getFirst()).getDefinitionDigest())
        .as("the list is part of the definition")
        .isEqualTo(ContentDigest.of(run))
        .isNotEqualTo(ContentDigest.of(AggregatorDriver.run(RUN)));
    assertThat(((RoundOpened) events.getLast()).getParticipants()).containsExactly("a", "b", "c");
  }

  @Test
  void trustedKeysArePerRun() {
    driver.define(trusting("a", "b", "c"));
    driver.define(AggregatorDriver.run("run-b"));
    driver.join("run-b", "d");
    assertThat(driver.rejects()).isEmpty();
  }

  @Test
  void rejectsInvalidListsOfTrustedKeys() {
    List<Consumer<List<TrustedKey>>> bends =
        List.of(
            keys -> keys.removeLast(),
            List::clear,
            keys -> keys.add(keys.removeFirst()),
            keys -> keys.add(keys.getLast()),
            keys -> keys.getFirst().setAgentId("Not A Name"),
            keys -> keys.getFirst().setPublicKey(NO_KEY),
            keys -> keys.getFirst().setPublicKey(ByteBuffer.allocate(44)),
            keys -> keys.getFirst().setPublicKey(longer(keys.getFirst().getPublicKey())));
    for (Consumer<List<TrustedKey>> bend : bends) {
      TrainingRun run = trusting("a", "b", "c");
      bend.accept(run.getTrustedKeys());
      driver.define(run);
      assertThat(driver.refusals()).containsExactly(RejectReason.MALFORMED);
    }
    driver.define(trusting("a", "b", "c"));
    assertThat(driver.rejects()).isEmpty();
  }

  // Without signatures

  @Test
  void everyAgentNeedsAKeyAndMustSign() {
    driver.start(AggregatorDriver.run(RUN), "a", "b");
    driver.join(unsigned("c"));
    assertThat(driver.refusals()).containsExactly(RejectReason.UNTRUSTED_KEY);
    driver.join(driver.joined(RUN, "c"));
    driver.ledger();
    driver.submit(new TestUpdate(RUN, "a", null, 0, 0, 20, values(), new float[0]));
    assertThat(driver.rejections()).containsExactly(RejectReason.BAD_SIGNATURE);
    driver.submit(0, "a", "b", "c");
    assertThat(driver.events(RoundClosed.class).getFirst().getContributors()).hasSize(3);
  }

  @Test
  void rejectsInvalidKeysInEveryRun() {
    driver.start(AggregatorDriver.run(RUN), "a");
    for (ByteBuffer key :
        List.of(ByteBuffer.allocate(44), ByteBuffer.allocate(1), longer(key("b")))) {
      AgentJoined joined = driver.joined(RUN, "b");
      joined.setPublicKey(key);
      driver.join(joined);
      assertThat(driver.refusals()).containsExactly(RejectReason.MALFORMED);
    }
  }

  // Helpers

  private TrainingRun trusting(String... agents) {
    TrainingRun run = AggregatorDriver.run(RUN);
    run.setTrustedKeys(
        new ArrayList<>(Stream.of(agents).map(a -> Definitions.trusted(a, key(a))).toList()));
    return run;
  }

  private AgentJoined unsigned(String agent) {
    AgentJoined joined = driver.joined(RUN, agent);
    joined.setPublicKey(NO_KEY);
    return joined;
  }

  private ByteBuffer key(String agent) {
    return Signatures.encode(driver.keys(agent).getPublic());
  }

  /** Appends one byte to a key. */
  private static ByteBuffer longer(ByteBuffer key) {
    return ByteBuffer.allocate(key.remaining() + 1).put(key.duplicate()).put((byte) 7).flip();
  }

  private static float[] values() {
    return new float[PARAMETERS];
  }

  private List<Object> events() {
    return driver.ledger().stream().map(LedgerEntry::getEvent).toList();
  }
}
