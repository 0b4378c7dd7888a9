package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.protocol.relay.Invitation;
import io.coppice.protocol.relay.Membership;
import io.coppice.relay.Coalition;
import io.coppice.relay.RelayServer;
import io.coppice.relay.RelayServer.Endpoint;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.keys.KeyFile;
import io.coppice.testing.Definitions;
import io.coppice.testing.FreePorts;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Path;
import java.security.KeyPair;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Partners who have no way to the brokers but a relay, behind a proxy with a password. {@link
 * TwelveMonthsTest} has their mishaps.
 */
@Tag("variants")
@ExtendWith(SharedCluster.class)
class RelayedRunTest {

  private static final String PASSWORD = "clinic:secret";
  private static final String[] AGENTS = {"agent-0", "agent-1", "agent-2"};
  private static final Participation EVERYBODY =
      new Participation(3, 3, Definitions.NO_DEADLINE, null);

  private final io.coppice.testing.Partners partners =
      new io.coppice.testing.Partners("east", "north", "west");

  @TempDir private Path directory;
  private LocalCluster cluster;
  private Coalition coalition;
  private RelayServer relay;
  private TestProxy proxy;

  @BeforeEach
  void open(LocalCluster shared) throws Exception {
    cluster = shared;
    coalition = Coalition.in(directory.resolve("coalition"), "localhost:" + FreePorts.next());
    Endpoint endpoint = Endpoint.open(coalition, coalition.address().getPort());
    relay =
        new RelayServer(cluster.kafka(), coalition.partners(), endpoint, new SimpleMeterRegistry());
    proxy = new TestProxy(coalition.address().getPort(), PASSWORD);
  }

  @AfterEach
  void close() throws Exception {
    cluster.tidyUp();
    relay.close();
    proxy.close();
  }

  /** A partner's way to the log. */
  private EventLog join(String partner) throws IOException {
    Invitation invitation = coalition.invite(partner);
    Path keyFile = directory.resolve(partner + ".pem");
    KeyPair key = KeyFile.create(keyFile);
    Membership member =
        new Membership(
            invitation.address(),
            partner,
            keyFile,
            invitation.certificate(),
            Optional.of("http://" + PASSWORD + "@localhost:" + proxy.port()));
    invitation.redeem(member, Voucher.agentOf(partner, key));
    return EventLog.of(member.cluster());
  }

  /** Agents and keepers have no other way from now on. */
  private void useRelay() throws IOException {
    Map<String, EventLog> ways = new HashMap<>();
    for (int p = 0; p < AGENTS.length; p++) {
      EventLog way = join(partners.names().get(p));
      ways.put(partners.names().get(p), way);
      ways.put(AGENTS[p], way);
    }
    cluster.setWays(ways::get);
  }

  private TrainingPlan start(TrainingRun.Builder draft, Path memory) throws InterruptedException {
    draft.setTraining(Definitions.training(5, 20, 0.1, 0.99)); // as by default
    TrainingPlan run = cluster.define(cluster.makePrivate(draft, partners, AGENTS));
    cluster.startKeepers(partners, memory);
    for (String agent : AGENTS) {
      cluster.startAgent(run, agent);
    }
    return run;
  }

  @Test
  void slowAgentDropsItsLateUpdateAndIsAskedAgain() throws Exception {
    EventLog way = join("agent-1");
    cluster.setWays(name -> name.equals("agent-1") ? way : cluster.kafka());
    proxy.holdUploadsAfter(100_000);
    TrainingPlan run =
        cluster.define(
            TestRuns.small("late-upload", 3, new Participation(2, 2, 1000L, null)).build());
    cluster.startAgent(run, "agent-0");
    cluster.startAgent(run, "agent-1");
    cluster.await("the upload has begun", proxy::hasHeld);
    cluster.await(run, "one update is there", log -> log.hasSubmitted("agent-0", 0));
    cluster.stopAgent("agent-0"); // so later rounds need agent-1
    cluster.startAgent(run, "agent-2"); // completes the quorum

    cluster.await(run, "the round closes", log -> log.hasClosed(0));
    way.state(run); // the relay has seen that, too
    proxy.holdUploadsAfter(Long.MAX_VALUE);
    RunLog log = cluster.finish(run);
    assertThat(log.hasSubmitted("agent-1", 0)).isFalse();
    assertThat(log.roundsOf("agent-1")).contains(2);
  }

  /** Only a measurement. Other programs disturb it, so it proves nothing. */
  @Test
  @EnabledIfSystemProperty(
      named = "coppice.measure",
      matches = "true",
      disabledReason = "It is a measurement; run it with -Dcoppice.measure=true.")
  void howLongRoundsTake(@TempDir Path memory) throws Exception {
    double direct = secondsPerRound("direct", memory.resolve("direct"));
    cluster.stopKeepers();
    useRelay();
    double relayed = secondsPerRound("through-relay", memory.resolve("relay"));
    System.out.printf(
        "A private round: %.3f s directly, %.3f s through a relay%n", direct, relayed);
  }

  /** The median, without the first rounds. */
  private double secondsPerRound(String id, Path memory) throws Exception {
    List<RoundClosed> closed =
        cluster.finish(start(TestRuns.prunefl(id, 60, EVERYBODY), memory)).closed();
    return IntStream.range(10, closed.size())
            .mapToLong(
                r ->
                    Duration.between(closed.get(r - 1).getClosedAt(), closed.get(r).getClosedAt())
                        .toMillis())
            .sorted()
            .skip((closed.size() - 10) / 2)
            .findFirst()
            .orElseThrow()
        / 1e3;
  }
}
