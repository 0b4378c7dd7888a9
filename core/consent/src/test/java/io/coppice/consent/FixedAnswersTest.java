package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.model.Weights;
import io.coppice.consent.PartnerSets.Word;
import io.coppice.data.Dataset;
import io.coppice.data.table.schema.ExpectedSchema;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A list and options answer for an owner who is away. Everything else waits, or is refused. */
class FixedAnswersTest {

  private final Map<String, Partner> keys = new HashMap<>();
  private PartnerHome home;
  private ConsentPolicy owner;
  private Path file;
  private Optional<ExpectedSchema> schema = Optional.empty();

  @BeforeEach
  void joinUnattended(@TempDir Path directory) {
    home = new PartnerHome("a", directory);
    keys.put("a", home.self());
    file = directory.resolve("fleet.json");
    home.rememberPartnerList(Optional.of(file));
    home.rememberLimit("none");
    home.rememberNoise(false);
    home.remember(PartnerFiles.ANY_RECIPE, true);
    owner = new ConsentPolicy(home);
    assertThat(copy("a b c d", "b c", "")).isEmpty();
  }

  /** A star marks another key of the same member. */
  private List<Partner> members(String names) {
    return words(names).stream()
        .map(
            name ->
                keys.computeIfAbsent(
                    name,
                    _ ->
                        new Partner(
                            name.replace("*", ""),
                            Signatures.encode(Signatures.newKeyPair().getPublic()))))
        .toList();
  }

  private static List<String> words(String text) {
    return text.isEmpty() ? List.of() : List.of(text.split(" "));
  }

  /** Returns why the list answers nothing. */
  private Optional<String> copy(String members, String keepers, String former) {
    return owner.take(new PartnerList(members(members), words(keepers), members(former)));
  }

  private TrainingRun run(String members, String keepers) {
    TrainingRun run =
        new Partners("a", "b", "c").makePrivate(Definitions.run("r"), new TreeMap<>()).build();
    run.getTraining().setLearningRateDecay(1);
    run.getPrivacy().setPartners(members(members));
    run.getPrivacy().setKeepers(words(keepers));
    run.getPrivacy().setQuorum(words(members).size());
    return run;
  }

  private TrainingRun run() {
    return run("a b c d", "b c");
  }

  private TrainingRun withQuorum(TrainingRun run) {
    run.getPrivacy().setQuorum(3);
    return run;
  }

  private String outcome(TrainingRun run) {
    return outcome(
        run,
        new RunFacts.Data(
            RunFacts.Start.UNCHECKED,
            schema,
            Optional.empty(),
            Set.of(),
            false,
            0,
            LocalDate.EPOCH));
  }

  private String outcome(TrainingRun run, RunFacts step) {
    return switch (owner.decide(TrainingPlan.of(run, 0), step)) {
      case ConsentDecision.Join _ -> "joins";
      case ConsentDecision.Ask ask -> "asks " + ask.why().reason();
      case ConsentDecision.Refuse refusal ->
          refusal.why().reason() + ": " + refusal.why().sentence();
    };
  }

  @ParameterizedTest
  @CsvSource({
    "a b c d, b c, joins",
    "a b c d, a d, joins",
    "a b c d*, b c, asks UNANSWERED",
    "a b c, b c, asks UNANSWERED",
    "a b c d e, b c, asks UNANSWERED",
    "a b c d, b d, asks UNANSWERED",
    "a b c d, b c d, asks UNANSWERED"
  })
  void onlyExactlyTheListedMembersAndKeepersAreCovered(
      String members, String keepers, String expected) {
    assertThat(outcome(run(members, keepers))).isEqualTo(expected);
    assertThat(outcome(Partners.withNoise(run(members, keepers), 8))).isEqualTo(expected);
  }

  @Test
  void joinRefusesOpenRunsAndAnAgentPrivateOnes() {
    TrainingRun open = Definitions.run("r").build();
    assertThat(outcome(open)).startsWith("PRIVACY: Run r is open");
    owner = ConsentPolicy.of(Terms.OPEN);
    assertThat(outcome(open)).isEqualTo("joins");
    assertThat(outcome(run())).startsWith("PRIVACY: Run r is private").contains("coppice join");
    assertThat(outcome(Partners.withNoise(run(), 8))).startsWith("PRIVACY");
  }

  @Test
  void aNewListWithdrawsItsFormerKeysUntilTheOwnerAcceptsThem() {
    assertThat(copy("a b c", "b c", "d")).isEmpty();
    assertThat(outcome(run())).isEqualTo("asks RETIRED");
    assertThat(outcome(run("a b c", "b c"))).isEqualTo("joins");

    assertThat(copy("a b c d", "b c", "")).get().asString().contains("withdrawn keys of d");
    assertThat(outcome(run())).isEqualTo("asks RETIRED");
    owner.remember(Word.YES, Set.copyOf(members("a b c d")));
    assertThat(outcome(run())).isEqualTo("joins");
  }

  @Test
  void anEarlierListCoversOnlyTheRunsThatHaveBegun() {
    TrainingRun noisy = Partners.withNoise(run(), 8);
    TrainingRun bare = run();
    assertThat(List.of(outcome(noisy), outcome(bare))).containsOnly("joins");
    assertThat(copy("a b c d e", "b c", "")).isEmpty();
    assertThat(List.of(outcome(noisy), outcome(bare))).containsOnly("joins");
    bare.setRunId("later");
    assertThat(outcome(bare)).isEqualTo("asks UNANSWERED");

    assertThat(copy("a b c d e", "b e", "")).isEmpty();
    assertThat(outcome(run("a b c d e", "b c"))).isEqualTo("asks UNANSWERED");
    assertThat(outcome(run("a b c d e", "b e"))).isEqualTo("joins");
  }

  @Test
  void anUnchangedListDoesNotUndoALaterAnswer() {
    assertThat(copy("a b c", "b c", "d")).isEmpty();
    owner.remember(Word.YES, Set.copyOf(members("a b c d")));
    assertThat(copy("a b c", "b c", "d")).isEmpty();
    assertThat(outcome(run())).isEqualTo("joins");
  }

  @Test
  void aReplacedKeyStaysRefusedEvenIfTheDeviceNeverUsedIt() {
    assertThat(copy("a b c d e*", "b c", "e")).isEmpty();
    assertThat(copy("a b c d e", "b c", "")).isPresent();
    assertThat(outcome(run("a b c d e", "b c"))).startsWith("RETIRED");
    assertThat(outcome(run("a b c d e*", "b c"))).isEqualTo("joins");
  }

  @Test
  void aListOfAnotherCoalitionChangesNothing() {
    assertThat(copy("a* x y", "x y", "b c")).get().asString().contains("this machine's key");
    assertThat(outcome(run())).isEqualTo("joins");
    assertThat(members("x y")).noneMatch(owner::knows);
  }

  @Test
  void aListOverridesNoRefusal() {
    owner.remember(Word.NO, Set.copyOf(members("a b c d e")));
    owner.remember(Word.DISTRUST, Set.copyOf(members("b c d")));
    assertThat(copy("a b c d e", "b c", "")).isPresent();
    assertThat(copy("a b c d e x-keeper", "b c", "")).isPresent();
    assertThat(outcome(run("a b c d e", "b c"))).isEqualTo("asks DECLINED");
    assertThat(copy("a b c d", "b c d", "")).isEmpty();
    assertThat(outcome(run("a b c d", "b c d"))).isEqualTo("asks DECLINED");

    home.withdraw();
    assertThat(copy("a b c d f", "b c", "")).isEmpty();
    assertThat(outcome(run("a b c d f", "b c"))).contains("withdrawn your consent");
  }

  @Test
  void anEarlierListThatReturnsOverridesNoRefusalOfItsPartners() {
    assertThat(copy("a b c d e", "b c", "")).isEmpty();
    owner.remember(Word.PASSED_OVER, Set.copyOf(members("a b c d")));
    assertThat(copy("a b c d", "b c", "")).get().asString().contains("you have said no");
    assertThat(outcome(run())).isEqualTo("asks UNANSWERED");

    owner.remember(Word.YES, Set.copyOf(members("a b c d")));
    assertThat(copy("a b c d e", "b c", "")).isEmpty();
    assertThat(copy("a b c d", "b c", "")).isEmpty();
    assertThat(outcome(run())).isEqualTo("joins");
  }

  @Test
  void anEarlierListThatReturnsOverridesNoRefusalOfItsKeepers() {
    assertThat(copy("a b c d", "b d", "")).isEmpty();
    owner.remember(Word.PASSED_OVER, Set.copyOf(members("b c")));
    assertThat(copy("a b c d", "b c", "")).isEmpty();
    assertThat(outcome(run())).isEqualTo("asks UNANSWERED");
  }

  @Test
  void aQuorumNeedsTheOptionWhichAlsoCoversTheNextList() {
    assertThat(outcome(withQuorum(run()))).isEqualTo("asks UNANSWERED");
    assertThat(owner.limitQuorum(3)).isTrue();
    assertThat(outcome(withQuorum(run()))).isEqualTo("joins");
    assertThat(copy("a b c d e", "b c", "")).isEmpty();
    assertThat(outcome(withQuorum(run("a b c d e", "b c")))).isEqualTo("joins");

    owner.limitQuorum(QuorumConsent.ALL);
    assertThat(owner.limitQuorum(3)).isFalse();
    assertThat(outcome(withQuorum(run()))).isEqualTo("asks DECLINED");
  }

  @Test
  void aHalfCopiedFileIsNoList() throws IOException {
    PartnerList list = new PartnerList(members("a b c d"), words("b c"), members("e"));
    assertThat(PartnerList.read(file)).isEmpty();
    list.write(file);
    assertThat(PartnerList.read(file)).contains(list);
    String whole = Files.readString(file).strip();
    for (int length = 0; length < whole.length(); length++) {
      Files.writeString(file, whole.substring(0, length));
      assertThatThrownBy(() -> PartnerList.read(file)).hasMessageContaining("no complete list");
    }
  }

  @Test
  void onlyNoiseExcusesRiskySettings() {
    TrainingRun run = run();
    run.getTraining().setLearningRate(2);
    assertThat(outcome(run)).contains("100 times training.learning-rate");
    assertThat(outcome(Partners.withNoise(run, 8))).isEqualTo("joins");
  }

  @Test
  void otherSettingsThanTheDefaultsWait() {
    home.rememberTrust(false);
    TrainingRun run = run();
    run.getTraining().setBatchSize(5000);
    assertThat(outcome(run)).isEqualTo("asks UNANSWERED");
  }

  @Test
  void fewSamplesAreRefused() {
    TrainingRun run = run();
    run.getTraining().setLocalSteps(1);
    run.getTraining().setBatchSize(49);
    assertThat(outcome(run)).startsWith("CONSENT");
    assertThat(outcome(run, new RunFacts.Cohort(49))).startsWith("SAMPLES");
    assertThat(outcome(run, new RunFacts.Cohort(50))).isEqualTo("joins");
  }

  /** Crafted weights could let each neuron answer to a single sample. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void foreignWeightsWait(boolean hasNoise) {
    TrainingRun run = hasNoise ? Partners.withNoise(run(), 8) : run();
    TrainingPlan seeded = TrainingPlan.of(run, 0);
    run.setModel(ImportedNetwork.toLog(Weights.full(seeded.layout(), seeded.initialParameters())));
    assertThat(outcome(run)).isEqualTo("asks UNANSWERED");
    home.rememberTrust(true);
    assertThat(outcome(run)).isEqualTo("joins");
  }

  @Test
  void unusualPreprocessingWaits() {
    int[] labels = IntStream.range(0, 9).map(_ -> 11).toArray();
    schema =
        Optional.of(
            new ExpectedSchema(
                Dataset.ofBytes(new Dataset.Shape(1, 1, 1, 12), new byte[9], labels)));
    assertThat(outcome(run())).isEqualTo("asks UNANSWERED");
  }
}
