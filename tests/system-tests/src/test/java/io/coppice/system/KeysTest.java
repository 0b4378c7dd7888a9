package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.InstanceOfAssertFactories.STRING;

import io.coppice.agent.AgentKey;
import io.coppice.agent.AgentRunner;
import io.coppice.agent.EdgeAgent;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.Participation;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.testing.Definitions;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Keys decide who takes part in a run: agents with the same id, with trusted keys, or without a
 * key.
 */
@Tag("variants")
@ExtendWith(SharedCluster.class)
class KeysTest {

  private static final Participation BOTH = new Participation(2, 2, Definitions.NO_DEADLINE, null);

  private static LocalCluster cluster;

  @BeforeAll
  static void open(LocalCluster shared) {
    cluster = shared;
  }

  @Test
  void rejectsASecondAgentWithTheSameIdAndAnotherKey() throws Exception {
    TrainingPlan run = cluster.define(TestRuns.tiny("pinned", 12, BOTH).build());
    AgentKey first = new AgentKey(cluster.keys("agent-1"), Optional.empty());
    cluster.startAgent(run, "agent-0");
    AgentRunner owner = cluster.startAgent(run, "agent-1", first);
    cluster.await(run, "a round", log -> log.hasClosed(0));

    AgentKey other = newKey();
    refuses(
        cluster.startAgent(run, "agent-1", other),
        "In run pinned, the key of agent agent-1 is %s, not %s. This agent signs with a key in memory;"
            + " use the right --key-file, or another --id.",
        first.fingerprint(),
        other.fingerprint());

    RunLog log = cluster.finish(run);
    owner.join();
    assertThat(owner.failures()).isZero();
    assertThat(log.joins()).extracting(AgentJoined::getPublicKey).doesNotContain(other.publicKey());
    assertThat(log.roundsOf("agent-1"))
        .containsExactlyElementsOf(IntStream.range(0, 12).boxed().toList());
  }

  /** Neither sees the other in the ledger before it joins. The first join decides. */
  @Test
  void onlyOneOfTwoAgentsWithTheSameIdTakesPart() throws Exception {
    TrainingPlan run =
        cluster.define(
            TestRuns.tiny("twins", 10, new Participation(1, 1, Definitions.NO_DEADLINE, null))
                .build());
    List<AgentKey> keys = List.of(newKey(), newKey());
    List<AgentRunner> twins =
        keys.stream().map(key -> cluster.startAgent(run, "twin-0", key)).toList();
    RunLog log = cluster.finish(run);
    for (AgentRunner twin : twins) {
      twin.join();
    }
    assertThat(twins).filteredOn(AgentRunner::isRefused).hasSize(1);
    AgentKey owner = keys.get(twins.get(0).isRefused() ? 1 : 0);
    assertThat(log.events(AgentAccepted.class))
        .isNotEmpty()
        .allMatch(accepted -> accepted.getPublicKey().equals(owner.publicKey()));
    assertThat(log.submissions())
        .allMatch(submission -> Signatures.isSignedBy(submission, owner.pair().getPublic()));
    assertThat(log.submissions()).extracting(UpdateSubmitted::getRound).doesNotHaveDuplicates();
  }

  @Test
  void onlyTrustedAgentsTakePart() throws Exception {
    TrainingPlan run =
        cluster.define(
            TestRuns.tiny("trusted", 4, BOTH)
                .setTrustedKeys(
                    Stream.of("agent-0", "agent-1")
                        .map(id -> Definitions.trusted(id, publicKey(id)))
                        .toList())
                .build());
    AgentKey other = newKey();
    refuses(
        cluster.startAgent(run, "agent-0", other),
        "In run trusted, the key of agent agent-0 is %s, not %s.",
        AgentKey.inMemory(cluster.keys("agent-0")).fingerprint(),
        other.fingerprint());
    refuses(cluster.startAgent(run, "agent-2", other), "Run trusted does not trust agent agent-2.");
    cluster.startAgent(run, "agent-0");
    cluster.startAgent(run, "agent-1");
    RunLog log = cluster.finish(run);
    assertThat(log.joins()).extracting(AgentJoined::getPublicKey).doesNotContain(other.publicKey());
  }

  private static void refuses(AgentRunner agent, String sentence, Object... arguments)
      throws InterruptedException {
    agent.join();
    assertThat(agent.fault()).get(STRING).startsWith(sentence.formatted(arguments));
    assertThat(agent.isRefused()).isTrue();
    assertThat(agent.phase()).isEqualTo(EdgeAgent.Phase.REFUSED);
    assertThat(agent.failures()).isZero();
  }

  private static AgentKey newKey() {
    return AgentKey.inMemory(Signatures.newKeyPair());
  }

  private static ByteBuffer publicKey(String id) {
    return Signatures.encode(cluster.keys(id).getPublic());
  }
}
