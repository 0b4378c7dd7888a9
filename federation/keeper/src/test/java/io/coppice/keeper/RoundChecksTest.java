package io.coppice.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Basis;
import io.coppice.schemas.Blinding;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.RecordCopies;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** What an operator may try to get a single update out of an honest keeper. */
class RoundChecksTest {

  private static final ByteBuffer START = ByteBuffer.wrap(new byte[32]);

  private int round = 4;
  private Partners partners = new Partners("east", "north", "west");

  /** The agents that the operator has shown another definition. */
  private Set<String> misled = Set.of();

  private final Map<ByteBuffer, UpdateSubmitted> submissions = new HashMap<>();
  private final List<Contributor> contributors = new ArrayList<>();

  private TrainingPlan run(String... agents) {
    TreeMap<String, ByteBuffer> keys = new TreeMap<>();
    for (String agent : agents) {
      keys.put(agent, Signatures.encode(Signatures.newKeyPair().getPublic()));
    }
    return TrainingPlan.of(partners.makePrivate(Definitions.run("run"), keys).build(), 0);
  }

  private void contributes(String agent, String runId, int round, ByteBuffer start) {
    UpdateSubmitted submission =
        UpdateSubmitted.newBuilder()
            .setRunId(runId)
            .setRound(round)
            .setAgentId(agent)
            .setMaskVersion(0)
            .setWeight(100)
            .setTrainLoss(0)
            .setTrainSeconds(0)
            .setPayloadBytes(0)
            .setShards(List.of())
            .setBlinding(new Blinding(start, List.of()))
            .setBasis(new Basis(START, START, START, START, 0, START))
            .setSignature(ByteBuffer.allocate(0))
            .build();
    ByteBuffer digest = ContentDigest.of(submission);
    submissions.put(digest, submission);
    contributors.add(new Contributor(agent, 100L, digest));
  }

  private void contribute(String... agents) {
    for (String agent : agents) {
      contributes(agent, "run", round, START);
    }
  }

  private String refusal(TrainingPlan run, Map<String, ByteBuffer> known) {
    submissions
        .values()
        .forEach(
            sent ->
                sent.getBasis()
                    .setDefinition(misled.contains(sent.getAgentId()) ? START : run.digestBytes()));
    ContributorsNamed named =
        new ContributorsNamed(round, CloseReason.ALL_REPORTED, contributors, Instant.EPOCH);
    return new RoundChecks(
            run, partner -> partner.getPublicKey().equals(known.get(partner.getName())))
        .refusal(named, submissions, run.keepers(), START)
        .orElse("");
  }

  @Test
  void updatesOfEnoughPartnersAreUnblinded() {
    contribute("a", "b", "c", "d");
    assertThat(refusal(run("a", "b", "c", "d"), partners.known())).isEmpty();
  }

  @Test
  void aPartnerIsNotLeftWithTheOperatorOnly() {
    contribute("a", "b", "d", "e"); // two of each
    assertThat(refusal(run("a", "b", "c", "d", "e"), partners.known()))
        .isEqualTo("it has updates of only 2 known partners, and needs 3");
  }

  @Test
  void aQuorumWithoutNoiseCountsOnlyAfterRoundZero() {
    partners = new Partners("east", "north", "south", "west");
    contribute("a", "b", "c");
    assertThat(refusal(run("a", "b", "c", "d"), partners.known())).isEmpty();

    round = 0;
    contributors.clear();
    contribute("a", "b", "c");
    assertThat(refusal(run("a", "b", "c", "d"), partners.known()))
        .isEqualTo("it has updates of only 3 known partners, and needs 4");
  }

  @Test
  void inventedPartnersDoNotCount() {
    contribute("a", "b", "c");
    Map<String, ByteBuffer> known = partners.known();
    known.remove("north");
    assertThat(refusal(run("a", "b", "c"), known)).contains("only 2 known partners");
    known.put("north", Signatures.encode(Signatures.newKeyPair().getPublic()));
    assertThat(refusal(run("a", "b", "c"), known)).contains("only 2 known partners");
  }

  @Test
  void anAgentWithAForgedVoucherDoesNotCount() {
    contribute("a", "b", "c");
    TrainingRun definition = RecordCopies.of(run("a", "b", "c").definition());
    definition.getTrustedKeys().get(1).setVoucher(definition.getTrustedKeys().get(0).getVoucher());
    assertThat(refusal(TrainingPlan.of(definition, 0), partners.known()))
        .contains("only 2 known partners");
  }

  @Test
  void anAgentThatIsListedTwiceWouldStandOut() {
    contribute("a", "a", "b", "c");
    assertThat(refusal(run("a", "b", "c"), partners.known())).isEqualTo("agent a is listed twice");
  }

  @Test
  void updatesOfAnotherRunOrRoundStayBlinded() {
    contribute("a", "b");
    contributes("c", "run", round - 1, START);
    assertThat(refusal(run("a", "b", "c"), partners.known()))
        .isEqualTo("the update of agent c is of another run or round");
    contributors.removeLast();
    contributes("c", "twin", round, START);
    assertThat(refusal(run("a", "b", "c"), partners.known()))
        .isEqualTo("the update of agent c is of another run or round");
  }

  @Test
  void updatesForAnotherDefinitionFillNoQuorum() {
    contribute("a", "b", "c");
    misled = Set.of("c");
    assertThat(refusal(run("a", "b", "c"), partners.known()))
        .isEqualTo("agent c has signed another definition of the run");
  }

  @Test
  void anUpdateForOtherKeepersStaysBlinded() {
    contribute("a", "b", "c");
    TrainingRun definition = run("a", "b", "c").definition();
    Partners.withNoise(definition, 8);
    definition.getPrivacy().setPatienceMillis(1L);
    definition.getPrivacy().setQuorum(2);
    submissions
        .values()
        .forEach(
            submission -> submission.getBlinding().setEncapsulations(List.of(START, START, START)));
    assertThat(refusal(TrainingPlan.of(definition, 0), partners.known())).isEmpty();
    submissions
        .get(contributors.getLast().getSubmissionDigest())
        .getBlinding()
        .setEncapsulations(List.of(START, ByteBuffer.allocate(0), START));
    assertThat(refusal(TrainingPlan.of(definition, 0), partners.known()))
        .isEqualTo("agent c has blinded its update for other keepers");
  }

  @Test
  void agentsThatWereGivenACraftedModelAreProtected() {
    contribute("a", "b");
    contributes("c", "run", round, ByteBuffer.wrap(new byte[] {1}));
    assertThat(refusal(run("a", "b", "c"), partners.known()))
        .isEqualTo("agent c started from another model than the log says");
  }
}
