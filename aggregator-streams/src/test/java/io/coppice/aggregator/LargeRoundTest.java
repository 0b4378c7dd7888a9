package io.coppice.aggregator;

import static io.coppice.aggregator.AggregatorDriver.DEADLINE;
import static io.coppice.aggregator.AggregatorDriver.RUN;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.schemas.Contributor;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import java.security.PrivateKey;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** In a large round, shard aggregators check the signatures. That must admit nothing else. */
class LargeRoundTest {

  @RegisterExtension private final AggregatorDriver driver = new AggregatorDriver();

  @BeforeEach
  void start() {
    TrainingRun run = AggregatorDriver.run(RUN);
    run.setParticipation(new Participation(50, 1, DEADLINE, null));
    driver.start(run, IntStream.range(0, 50).mapToObj(i -> "a" + i).toArray(String[]::new));
    assertThat(driver.events(RoundOpened.class)).hasSize(1);
  }

  private TestUpdate update(String agent, String signer) {
    TestUpdate update = driver.update(RUN, agent, 0, 20, AggregatorDriver.values("a"));
    PrivateKey key = driver.keys(signer).getPrivate();
    update.submission.setSignature(Signatures.sign(update.submission, key));
    update.shards.getFirst().setSigned(Signatures.copy(update.submission, key));
    return update;
  }

  private void sendSubmissionFirst(TestUpdate update) {
    driver.sendSubmission(update);
    driver.sendShards(update);
  }

  private List<String> contributors() {
    driver.pass(DEADLINE);
    return driver.events(RoundClosed.class).getFirst().getContributors().stream()
        .map(Contributor::getAgentId)
        .toList();
  }

  @Test
  void admitsUpdatesInAnyOrderWithAndWithoutACopy() {
    driver.submit(update("a1", "a1"));
    sendSubmissionFirst(update("a2", "a2"));
    sendSubmissionFirst(update("a3", "a3").changeShards(shard -> shard.setSigned(null)));

    assertThat(driver.written(Topic.CHECKS))
        .map(raw -> driver.serdes.checks.deserialize("", raw.value()).getSigned() != null)
        .containsExactly(true, true, false);
    assertThat(contributors()).containsExactly("a1", "a2", "a3");
  }

  @Test
  void rejectsAValidSignatureOfAnotherKey() {
    sendSubmissionFirst(update("a1", "a2"));
    assertThat(driver.rejections()).containsExactly(RejectReason.BAD_SIGNATURE);
  }

  @Test
  void rejectsACopyThatOnlyClaimsTheAgentsKey() {
    TestUpdate forged = update("a1", "a2");
    forged
        .shards
        .getFirst()
        .getSigned()
        .setPublicKey(Signatures.encode(driver.keys("a1").getPublic()));
    sendSubmissionFirst(forged);

    assertThat(driver.refusals()).containsExactly(RejectReason.MALFORMED);
    assertThat(driver.rejections()).containsExactly(RejectReason.BAD_SIGNATURE);
  }

  @Test
  void rejectsTheCheckedSignatureOfAnotherSubmission() {
    TestUpdate genuine = update("a1", "a1");
    TestUpdate forged = driver.update(RUN, "a1", 0, 20, AggregatorDriver.values("b"));
    forged.submission.setSignature(genuine.submission.getSignature());
    forged.shards.forEach(shard -> shard.setSigned(null));
    driver.sendShards(genuine);
    driver.submit(forged);

    assertThat(driver.rejections()).containsExactly(RejectReason.BAD_SIGNATURE);
  }

  @Test
  void rejectsAWrongSignatureAlthoughTheShardsHaveTheRightOne() {
    driver.sendShards(update("a1", "a1"));
    driver.sendSubmission(update("a1", "a2"));

    assertThat(driver.rejections()).containsExactly(RejectReason.BAD_SIGNATURE);
  }

  @Test
  void forgeriesDoNotDisplaceASubmissionThatWaits() {
    TestUpdate genuine = update("a1", "a1");
    driver.sendSubmission(update("a1", "a2"));
    driver.sendSubmission(genuine);
    driver.sendSubmission(update("a1", "a2"));
    driver.sendShards(genuine);

    assertThat(driver.rejections())
        .containsExactly(RejectReason.BAD_SIGNATURE, RejectReason.BAD_SIGNATURE);
    assertThat(contributors()).containsExactly("a1");
  }

  @Test
  void submissionsWithoutShardsGetTheirVerdictsAtTheDeadline() {
    driver.submit(update("a1", "a1"));
    driver.sendSubmission(update("a2", "a2"));
    driver.sendSubmission(update("a3", "a2"));
    driver.pass(DEADLINE);

    assertThat(driver.rejections())
        .containsExactly(RejectReason.BAD_SIGNATURE, RejectReason.INCOMPLETE);
  }
}
