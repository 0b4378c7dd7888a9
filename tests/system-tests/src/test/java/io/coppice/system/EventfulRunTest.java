package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.audit.Verification;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RejectedRecord;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateSubmitted;
import java.security.PrivateKey;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * A run in which much goes wrong. Agents die, return and join late; somebody cheats and writes in
 * others' names. The run still reaches its last round, and its log can be verified.
 */
@Tag("variants")
@ExtendWith(SharedCluster.class)
class EventfulRunTest {

  private static final int ROUNDS = 20;

  /** Joins with its own key, but submits only invalid updates. */
  private static final String CHEAT = "cheat-7";

  /** Joins and submits before it is asked, but is silent when it is. */
  private static final String HASTY = "hasty-8";

  private LocalCluster cluster;
  private TrainingPlan run;
  private TransactionalWriter writer;
  private int attempts;

  @BeforeEach
  void start(LocalCluster shared) throws Exception {
    cluster = shared;
    run =
        cluster.define(
            TestRuns.tiny("eventful", ROUNDS, new Participation(3, 2, 2000L, null)).build());
    writer = cluster.kafka().writer("misdeeds", run.id());
  }

  @AfterEach
  void stop() {
    writer.close();
  }

  @Test
  void runWithManyFaultsVerifies() throws Exception {
    for (String agent : List.of("agent-0", "agent-1", "agent-2")) {
      cluster.startAgent(run, agent);
    }
    cluster.await(
        run, "agent-2 takes part", l -> l.hasClosed(1) && !l.roundsOf("agent-2").isEmpty());
    cluster.stopAgent("agent-2");
    cluster.await(run, "a round without agent-2", EventfulRunTest::hasLeftOutAgent2);
    cluster.stopAgent("agent-1");
    RunLog log = cluster.await(run, "a round with agent-0 alone", EventfulRunTest::waitsForAQuorum);
    misbehave(log);
    int lastBefore = log.closed().getLast().getRound();
    for (String agent : List.of("agent-1", "agent-2", "agent-9")) {
      cluster.startAgent(run, agent);
    }
    cluster.finish(run);

    assertThat(log.roundsOf("agent-2"))
        .anyMatch(round -> round < lastBefore)
        .anyMatch(round -> round > lastBefore);
    assertThat(log.roundsOf("agent-9")).isNotEmpty().allMatch(round -> round > lastBefore);
    assertThat(log.roundsOf(CHEAT)).isEmpty();
    assertThat(log.roundsOf(HASTY)).isEmpty();
    assertThat(log.events(AgentAccepted.class))
        .filteredOn(accepted -> accepted.getAgentId().equals("agent-0"))
        .extracting(AgentAccepted::getPublicKey)
        .containsOnly(Signatures.encode(cluster.keys("agent-0").getPublic()));
    assertThat(cluster.evidence(run).all(Topic.REJECTS))
        .extracting(record -> ((RejectedRecord) record.value()).getReason())
        .contains(RejectReason.UNTRUSTED_KEY, RejectReason.MALFORMED);
    List<UpdateRejected> rejections = log.events(UpdateRejected.class);
    assertThat(rejections)
        .filteredOn(rejected -> rejected.getAgentId().equals(CHEAT))
        .extracting(UpdateRejected::getReason)
        .contains(RejectReason.INCOMPLETE);
    Verification verification = cluster.verify(run);
    assertThat(verification.rounds()).isEqualTo(ROUNDS);
    assertThat(verification.rejected()).isEqualTo(rejections.size());
    assertThat(verification.updates())
        .isEqualTo(log.closed().stream().mapToInt(c -> c.getContributors().size()).sum());
  }

  private static boolean hasLeftOutAgent2(RunLog log) {
    int last = log.roundsOf("agent-2").getLast();
    return log.closed().stream()
        .anyMatch(c -> c.getReason() == CloseReason.DEADLINE && c.getRound() > last);
  }

  /** One agent is no quorum, so the round stays open until others are asked. */
  private static boolean waitsForAQuorum(RunLog log) {
    return log.open()
        .filter(open -> submission(log, "agent-0", open.getRound()).isPresent())
        .filter(open -> submission(log, "agent-1", open.getRound()).isEmpty())
        .isPresent();
  }

  private static Optional<UpdateSubmitted> submission(RunLog log, String agent, int round) {
    return log.submissions().stream()
        .filter(s -> s.getAgentId().equals(agent) && s.getRound() == round)
        .findFirst();
  }

  /** Does everything that an agent must not do in one open round. Waits for each answer. */
  private void misbehave(RunLog log) throws InterruptedException {
    RoundOpened open = log.open().orElseThrow();
    int round = open.getRound();
    expect(RejectReason.NOT_A_PARTICIPANT, update(log, HASTY, round).signed(key(HASTY)));
    join(HASTY, HASTY);
    join(CHEAT, CHEAT);
    cluster.await(
        run,
        "others are asked",
        l ->
            l.open()
                .filter(o -> o.getParticipants().containsAll(List.of(CHEAT, HASTY)))
                .isPresent());

    expect(
        RejectReason.BAD_WEIGHT, update(log, CHEAT, round).weighing(1_000_000).signed(key(CHEAT)));
    expect(
        RejectReason.NON_FINITE, update(log, CHEAT, round).with(1, Float.NaN).signed(key(CHEAT)));
    expect(
        RejectReason.DIGEST_MISMATCH, update(log, CHEAT, round).signed(key(CHEAT)).with(2, 0.5f));
    expect(RejectReason.EARLY, update(log, CHEAT, round + 1).signed(key(CHEAT)));
    expect(RejectReason.LATE, update(log, CHEAT, round - 1).signed(key(CHEAT)));
    expect(RejectReason.BAD_SIGNATURE, update(log, CHEAT, round).signed(key(HASTY)));
    expect(
        RejectReason.MALFORMED,
        update(log, CHEAT, round).signed(key(CHEAT)).shardsUnder("another-run"));
    update(log, CHEAT, round)
        .signed(key(CHEAT))
        .submittedUnder(run.id() + "/" + CHEAT)
        .send(writer, cluster.serdes(), shard -> true);

    join("agent-0", CHEAT);
    UpdateSubmitted honest = submission(log, "agent-0", round).orElseThrow();
    resend(honest);
    await(RejectReason.DUPLICATE, honest);
    UpdateSubmitted forged =
        UpdateSubmitted.newBuilder(honest)
            .setSignature(Signatures.sign(honest, key(CHEAT)))
            .build();
    resend(forged);
    await(RejectReason.BAD_SIGNATURE, forged);

    // The last one remains until the round closes without it.
    update(log, CHEAT, round)
        .signed(key(CHEAT))
        .send(writer, cluster.serdes(), shard -> shard.getShard() != 1);
  }

  private PrivateKey key(String agent) {
    return cluster.keys(agent).getPrivate();
  }

  private HandmadeUpdate update(RunLog log, String agent, int round) {
    RoundOpened open = log.open().orElseThrow();
    MaskPublished mask = log.masks().get(open.getMaskVersion());
    attempts++;
    return new HandmadeUpdate(
        log, RoundOpened.newBuilder(open).setRound(round).build(), mask, agent, attempts);
  }

  private void expect(RejectReason reason, HandmadeUpdate update) throws InterruptedException {
    update.send(writer, cluster.serdes(), shard -> true);
    await(reason, update.submission());
  }

  private void await(RejectReason reason, UpdateSubmitted submission) throws InterruptedException {
    cluster.await(
        run,
        reason + " for " + submission.getAgentId(),
        log ->
            log.events(UpdateRejected.class).stream()
                .anyMatch(
                    rejected ->
                        rejected.getReason() == reason
                            && rejected
                                .getSubmissionDigest()
                                .equals(ContentDigest.of(submission))));
  }

  private void resend(UpdateSubmitted submission) {
    writer.begin();
    writer.sendByRun(Topic.SUBMISSIONS, cluster.serdes().submissions, run.id(), submission);
    writer.commit();
  }

  /** Joins under an agent's name with the key of an owner. */
  private void join(String agent, String owner) {
    cluster.join(writer, run, agent, cluster.keys(owner), 10, 10);
  }
}
