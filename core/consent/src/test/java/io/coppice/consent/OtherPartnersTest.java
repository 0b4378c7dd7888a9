package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.run.RunDefinition;
import io.coppice.run.settings.Consent;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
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
  private PartnerSets sets;
  private ConsentPolicy owner;

  @BeforeEach
  void answer(@TempDir Path directory) {
    sets = new PartnerSets(new PartnerHome("a", directory));
    sets.add(PartnerSets.YES, set("a b c d"));
    sets.add(PartnerSets.KNOWN, set("e"));
    sets.add(PartnerSets.NO, set("a b d"));
    owner = new ConsentPolicy(Consent.ANY, sets);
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

  private RunDefinition run(String names, boolean hasDifferentialPrivacy) {
    TrainingRun run =
        new Partners("a", "b", "c").makePrivate(Definitions.run("r"), new TreeMap<>()).build();
    run.getTraining().setLearningRateDecay(1);
    run.getPrivacy()
        .setPartners(set(names).stream().sorted(Comparator.comparing(Partner::getName)).toList());
    return RunDefinition.of(hasDifferentialPrivacy ? Partners.withNoise(run, 8) : run, 0);
  }

  private static String outcome(Optional<ConsentPolicy.Objection> objection) {
    return objection.map(found -> found.reason().name()).orElse("yes");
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
    assertThat(outcome(owner.toRun(null, run(names, false)))).isEqualTo(bare);
    assertThat(outcome(owner.toRun(null, run(names, true)))).isEqualTo(noisy);
  }

  private RunDefinition keptBy(String keepers, String names, int quorum, boolean hasNoise) {
    TrainingRun run = run(names, hasNoise).definition();
    run.getPrivacy().setKeepers(List.of(keepers.split(" ")));
    run.getPrivacy().setQuorum(quorum);
    return RunDefinition.of(run, 0);
  }

  @ParameterizedTest
  @CsvSource({
    "b c, a b c d, 4, yes, yes",
    "b c d, a b c d, 4, yes, yes",
    "a d, a b c d, 3, yes, yes",
    "b c, a b c d, 3, CONSENT, yes",
    "b c, a b c, 3, UNANSWERED, yes",
    "b d, a b c d, 4, UNANSWERED, UNANSWERED",
    "c d, a b c d, 4, DECLINED, DECLINED"
  })
  void ownerReliesOnlyOnAllKeepersThatItNamed(
      String keepers, String names, int quorum, String bare, String noisy)
      throws InterruptedException {
    sets.add(PartnerSets.RELY, set("b c"));
    sets.add(PartnerSets.DISTRUST, set("c d"));

    assertThat(outcome(owner.toRun(null, keptBy(keepers, names, quorum, false)))).isEqualTo(bare);
    assertThat(outcome(owner.toRun(null, keptBy(keepers, names, quorum, true)))).isEqualTo(noisy);
  }

  @Test
  void modelWithoutTheOwnKeeperNeedsTheOwnersYes() {
    sets.add(PartnerSets.YES, set("a b c d"));
    RunDefinition forged = keptBy("b c", "a b c d", 4, false);
    assertThat(sets.isOwn(forged)).isFalse();

    sets.add(PartnerSets.RELY, set("b c"));

    assertThat(sets.isOwn(forged)).isTrue();
  }

  @Test
  void relianceEndsWithAKeepersKey() throws InterruptedException {
    sets.add(PartnerSets.RELY, set("b c"));
    RunDefinition begun = keptBy("b c", "a b c d", 4, true);
    assertThat(owner.toUpdate(begun)).isEmpty();

    sets.add(PartnerSets.YES, set("a b c* d"));

    assertThat(outcome(owner.toUpdate(begun))).isEqualTo("RETIRED");
    assertThat(outcome(owner.toRun(null, keptBy("b c", "a b c* d", 4, true))))
        .isEqualTo("UNANSWERED");
  }

  private void assertRuns(String names, String expected) throws InterruptedException {
    for (boolean hasDifferentialPrivacy : List.of(false, true)) {
      assertThat(outcome(owner.toRun(null, run(names, hasDifferentialPrivacy))))
          .isEqualTo(expected);
      assertThat(outcome(owner.toSum(run(names, hasDifferentialPrivacy), set(names))))
          .isEqualTo(expected);
    }
  }

  @Test
  void replacedKeyNeverComesBackButStaysKnownForOldModels() throws InterruptedException {
    sets.add(PartnerSets.YES, set("a b c* d"));
    sets.add(PartnerSets.KNOWN, set("c"));
    sets.add(PartnerSets.YES, set("a b c d"));

    assertRuns("a b c d", "RETIRED");
    assertRuns("a b c* d", "yes");
    assertThat(set("c")).allMatch(owner::knows);
  }

  @Test
  void answersOfAnEarlierVersionShowWhoHasLeft() throws InterruptedException {
    sets.add(PartnerSets.YES, set("a b c"));
    RunDefinition run = run("a b c d", false);
    sets.noteEarlierDepartures(List.of(run));
    assertRuns("a b c d", "yes"); // with a quorum of 3, d may only have been late

    run.definition().getPrivacy().setQuorum(4);
    sets.noteEarlierDepartures(List.of(run));
    assertRuns("a b c d", "RETIRED");

    sets.add(PartnerSets.YES, set("a b c d"));
    assertRuns("a b c d", "yes");
  }

  /** The fourth is late, excluded, or has no agent in the definition. */
  @Test
  void soDoesASumWithoutOneOfThem() {
    assertThat(outcome(owner.toSum(run("a b c d", false), set("a b c")))).isEqualTo("UNANSWERED");
    assertThat(outcome(owner.toSum(run("a b c d", true), set("a b c")))).isEqualTo("yes");
  }

  @Test
  void aKeeperWithoutATerminalNeedsItsOwnersQuorum() {
    var keys =
        set("a b c d").stream().collect(Collectors.toMap(Partner::getName, Partner::getPublicKey));
    assertThat(Agreements.to(keys).toSum(set("a b c"))).contains(false);
    assertThat(Agreements.to(keys, 3).toSum(set("a b c"))).contains(true);
    assertThat(Agreements.to(keys, 3).toRun(set("a b c"))).contains(false);
  }
}
