package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Weights;
import io.coppice.protocol.Role;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * An operator looks for two sums that differ by one partner. The owner has agreed to a, b, c and d,
 * has compared the key of e, and has declined a, b and d. A star marks another key.
 */
class OtherPartnersTest {

  private final Map<String, Partner> byName = new HashMap<>();

  private PartnerHome home;
  private ConsentPolicy owner;

  @BeforeEach
  void answer(@TempDir Path directory) {
    home = new PartnerHome("a", directory);
    home.rememberLimit("8");
    owner = new ConsentPolicy(home);
    owner.remember(PartnerSets.Word.YES, set("a b c d"));
    owner.remember(PartnerSets.Word.KNOWN, set("e"));
    owner.remember(PartnerSets.Word.NO, set("a b d"));
  }

  private Set<Partner> set(String names) {
    return Stream.of(names.split(" "))
        .map(
            name ->
                byName.computeIfAbsent(
                    name,
                    _ ->
                        new Partner(
                            name.replace("*", ""),
                            Signatures.encode(Signatures.newKeyPair().getPublic()))))
        .collect(Collectors.toSet());
  }

  private TrainingPlan run(String names, boolean hasDifferentialPrivacy) {
    TrainingRun run =
        new Partners("a", "b", "c").makePrivate(Definitions.run("r"), new TreeMap<>()).build();
    run.getTraining().setLearningRateDecay(1);
    run.getPrivacy()
        .setPartners(set(names).stream().sorted(Comparator.comparing(Partner::getName)).toList());
    run.getPrivacy().setQuorum(Role.PARTNER.among(set(names)).size());
    return TrainingPlan.of(hasDifferentialPrivacy ? Partners.withNoise(run, 8) : run, 0);
  }

  private static String outcome(ConsentDecision decision) {
    return decision.objection().map(found -> found.reason().name()).orElse("yes");
  }

  @ParameterizedTest
  @CsvSource({
    "a b c d, yes, yes",
    "a b c, UNANSWERED, yes",
    "a b c d e, UNANSWERED, yes",
    "a b c e, UNANSWERED, yes",
    "a b d, DECLINED, DECLINED",
    "a b c d*, UNANSWERED, UNANSWERED",
    "a b c d invented, UNANSWERED, UNANSWERED",
    "a invented imagined, UNANSWERED, UNANSWERED"
  })
  void anotherSetNeedsAYesUnlessNoiseProtectsKnownPartners(String names, String bare, String noisy)
      throws InterruptedException {
    assertThat(outcome(owner.decideStart(null, run(names, false)))).isEqualTo(bare);
    assertThat(outcome(owner.decideStart(null, run(names, true)))).isEqualTo(noisy);
  }

  private TrainingPlan keptBy(String keepers, String names, int quorum, boolean hasNoise) {
    TrainingRun run = run(names, hasNoise).definition();
    run.getPrivacy().setKeepers(List.of(keepers.split(" ")));
    run.getPrivacy().setQuorum(quorum);
    return TrainingPlan.of(run, 0);
  }

  @ParameterizedTest
  @CsvSource({
    "b c, a b c d, 4, yes, yes",
    "b c d, a b c d, 4, yes, yes",
    "a d, a b c d, 3, UNANSWERED, yes",
    "b c, a b c d, 3, UNANSWERED, yes",
    "b c, a b c, 3, UNANSWERED, yes",
    "b d, a b c d, 4, UNANSWERED, UNANSWERED",
    "c d, a b c d, 4, DECLINED, DECLINED"
  })
  void ownerReliesOnlyOnAllKeepersThatItNamed(
      String keepers, String names, int quorum, String bare, String noisy)
      throws InterruptedException {
    owner.remember(PartnerSets.Word.RELY, set("b c"));
    owner.remember(PartnerSets.Word.DISTRUST, set("c d"));

    assertThat(outcome(owner.decideStart(null, keptBy(keepers, names, quorum, false))))
        .isEqualTo(bare);
    assertThat(outcome(owner.decideStart(null, keptBy(keepers, names, quorum, true))))
        .isEqualTo(noisy);
  }

  @Test
  void modelWithoutTheOwnKeeperNeedsTheOwnersYes() {
    owner.remember(PartnerSets.Word.YES, set("a b c d"));
    TrainingPlan forged = keptBy("b c", "a b c d", 4, false);
    assertThat(owner.hasAgreedTo(forged)).isFalse();

    owner.remember(PartnerSets.Word.RELY, set("b c"));

    assertThat(owner.hasAgreedTo(forged)).isTrue();
  }

  @Test
  void relianceEndsWithAKeepersKey() throws InterruptedException {
    owner.remember(PartnerSets.Word.RELY, set("b c"));
    TrainingPlan begun = keptBy("b c", "a b c d", 4, true);
    KeeperKeys keys = new KeeperKeys(ByteBuffer.allocate(4), null, null);
    RunFacts update = new RunFacts.Update(0, Map.of("b", keys, "c", keys));
    assertThat(outcome(owner.decide(begun, update))).isEqualTo("yes");

    owner.remember(PartnerSets.Word.YES, set("a b c* d"));

    assertThat(outcome(owner.decide(begun, update))).isEqualTo("RETIRED");
    assertThat(outcome(owner.decideStart(null, keptBy("b c", "a b c* d", 4, true))))
        .isEqualTo("UNANSWERED");
  }

  private void assertRuns(String names, String expected) throws InterruptedException {
    for (boolean hasDifferentialPrivacy : List.of(false, true)) {
      assertThat(outcome(owner.decideStart(null, run(names, hasDifferentialPrivacy))))
          .isEqualTo(expected);
      assertThat(outcome(owner.decide(run(names, hasDifferentialPrivacy), new RunFacts.Sum())))
          .isEqualTo(expected);
    }
  }

  @Test
  void replacedKeyNeverComesBackButStaysKnownForOldModels() throws InterruptedException {
    owner.remember(PartnerSets.Word.YES, set("a b c* d"));
    owner.remember(PartnerSets.Word.KNOWN, set("c"));
    owner.remember(PartnerSets.Word.YES, set("a b c d"));

    assertRuns("a b c d", "RETIRED");
    assertRuns("a b c* d", "yes");
    assertThat(set("c")).allMatch(owner::knows);
  }

  /** The outcome of each step of a run without noise, if all steps have the same. */
  private String withQuorum(int quorum, String names) {
    TrainingPlan run = keptBy("a b", names, quorum, false);
    return Stream.of(
            new RunFacts.Review(),
            RunFacts.Start.UNCHECKED,
            new RunFacts.Update(1, Map.of()),
            new RunFacts.Sum())
        .map(step -> outcome(owner.decide(run, step)))
        .distinct()
        .collect(Collectors.joining(" "));
  }

  @Test
  void aQuorumNeedsItsOwnYesForExactlyTheseMembers() {
    home.rememberTrust(true);
    owner.remember(PartnerSets.Word.YES, set("a b c d e"));
    assertThat(withQuorum(4, "a b c d e")).isEqualTo("UNANSWERED");

    answerQuorum("a b c d e", 4, true);
    assertThat(withQuorum(3, "a b c d e")).isEqualTo("UNANSWERED");
    answerQuorum("a b c d e", 3, false);
    assertThat(withQuorum(3, "a b c d e")).isEqualTo("DECLINED");
    assertThat(withQuorum(4, "a b c d e")).isEqualTo("yes");

    owner.remember(PartnerSets.Word.YES, set("a b c d f"));
    assertThat(withQuorum(4, "a b c d f")).isEqualTo("UNANSWERED");
  }

  @Test
  void theOptionAlsoCoversARunOfEarlierPartners() {
    owner.remember(PartnerSets.Word.YES, set("a b c d e"));
    owner.limitQuorum(3);
    assertThat(withQuorum(3, "a b c d")).isEqualTo("yes");
  }

  @Test
  void takingBackCoversEarlierSetsOfPartners() {
    owner.limitQuorum(3);
    owner.remember(PartnerSets.Word.YES, set("a b c d e"));
    assertThat(withQuorum(3, "a b c d")).isEqualTo("yes");

    owner.limitQuorum(4);
    assertThat(withQuorum(3, "a b c d")).isEqualTo("DECLINED");
    assertThat(withQuorum(4, "a b c d e")).isEqualTo("yes");

    owner.limitQuorum(QuorumConsent.ALL);
    assertThat(withQuorum(4, "a b c d e")).isEqualTo("DECLINED");
    assertThat(withQuorum(5, "a b c d e")).isEqualTo("yes");
  }

  @Test
  void aKeeperWithoutDataIsNeitherInventedNorPassedOffAsAPartner() throws InterruptedException {
    owner.remember(PartnerSets.Word.YES, set("a b c x-keeper"));
    byName.put("x", new Partner("x", byName.get("x-keeper").getPublicKey()));

    assertRuns("a b c x-keeper", "yes");
    for (boolean hasNoise : List.of(false, true)) {
      for (String names : List.of("a b x", "a b c x", "a b c y-keeper", "a b d x-keeper")) {
        assertThat(outcome(owner.decideStart(null, run(names, hasNoise))))
            .as(names)
            .isEqualTo("UNANSWERED");
      }
    }
  }

  @Test
  void anOwnerWhoDeclinesItsKeeperStillKeepsTheRunsThatItHasJoined() {
    home.remember(PartnerFiles.KEEPER, false);

    assertThat(outcome(owner.decide(run("a b c d", false), new RunFacts.Keep())))
        .isEqualTo("NO_KEEPER");
    assertThat(withQuorum(4, "a b c d")).isEqualTo("yes");
  }

  @Test
  void theOptionOverridesNoRefusal() {
    answerQuorum("a b c d", 3, false);
    assertThat(owner.limitQuorum(3)).isFalse();
    assertThat(withQuorum(3, "a b c d")).isEqualTo("DECLINED");
  }

  private void answerQuorum(String members, int quorum, boolean yes) {
    owner.change(state -> state.with(state.terms().quorums().with(set(members), quorum, yes)));
  }

  @Test
  void stolenKeysCannotForgeAnEarlierRun() {
    TrainingPlan earlier = keptBy("c d", "b c d", 3, false);
    TrainingPlan seeded = keptBy("a b", "a b e", 3, false);
    TrainingRun next = seeded.definition();
    next.setModel(ImportedNetwork.toLog(Weights.full(seeded.layout(), seeded.initialParameters())));
    next.getModel().setFrom(new EarlierRound("earlier", 0, ByteBuffer.allocate(32)));
    RunFacts verified =
        new RunFacts.Start(
            Optional.of(earlier), Optional.empty(), List.of(), RunFacts.Ancestry.UNVERIFIED);
    owner.remember(PartnerSets.Word.YES, set("a b e"));

    owner.remember(PartnerSets.Word.GONE, set("c"));
    assertThat(outcome(owner.decide(TrainingPlan.of(next, 0), verified))).isEqualTo("yes");
    owner.remember(PartnerSets.Word.GONE, set("d"));
    assertThat(outcome(owner.decide(TrainingPlan.of(next, 0), verified))).isEqualTo("CONSENT");
  }
}
