package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.data.table.schema.ExpectedSchema;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.time.LocalDate;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * The options of {@code coppice agent} and {@code coppice keeper} answer in their owner's place.
 */
class FixedAnswersTest {

  private final Partners partners = new Partners("east", "north", "west");
  private final TrainingRun run =
      partners.makePrivate(Definitions.run("r"), new TreeMap<>()).build();

  private Terms.Peers peers = Terms.Listed.of(partners.known(), 3, List.of());
  private boolean allowsOpenRuns;
  private Optional<String> definition = Optional.empty();

  private boolean trustsRecipes = true;
  private int samples = 50;

  private Optional<ExpectedSchema> schema = Optional.empty();

  @BeforeEach
  void keepTheRate() {
    run.getTraining().setLearningRateDecay(1);
  }

  private String refusal(TrainingRun defined) {
    return refusal(
        defined,
        new RunFacts.Data(
            RunFacts.Start.UNCHECKED,
            schema,
            Optional.empty(),
            Set.of(),
            false,
            0,
            LocalDate.EPOCH));
  }

  private String refusal(TrainingRun defined, RunFacts step) {
    Terms terms =
        new Terms(
            peers,
            allowsOpenRuns,
            Terms.Weights.VERIFIED,
            trustsRecipes,
            definition,
            samples,
            Optional.of(PrivacyBudget.Limit.NONE),
            Optional.empty());
    ConsentDecision decision =
        ConsentRules.decide(TrainingPlan.of(defined, 0), ConsentState.of(terms), step);
    assertThat(decision).isNotInstanceOf(ConsentDecision.Ask.class);
    return decision.objection().map(why -> why.reason() + ": " + why.sentence()).orElse("");
  }

  private String digest() {
    return TrainingPlan.of(run, 0).digest();
  }

  @Test
  void onlyPrivateRunsOfExactlyTheListedPartnersAreJoined() {
    assertThat(refusal(run)).isEmpty();
    assertThat(refusal(Definitions.run("r").build()))
        .startsWith("PRIVACY: Run r is open: everybody could read this agent's updates;");
    for (String other : List.of("west", "south")) { // another key; one partner has left
      Map<String, ByteBuffer> known = partners.known();
      known.put(other, Signatures.encode(Signatures.newKeyPair().getPublic()));
      peers = Terms.Listed.of(known, 3, List.of());
      assertThat(refusal(run)).startsWith("DECLINED");
    }
  }

  @Test
  void anAgentMayDemandKeepers() {
    peers = Terms.Listed.of(partners.known(), 3, List.of("north", "west"));
    assertThat(refusal(run)).isEmpty();
    run.getPrivacy().setKeepers(List.of("east", "west"));
    assertThat(refusal(run))
        .isEqualTo("PRIVACY: Run r has no keeper north, which this agent demands.");
  }

  @Test
  void onlyNoiseExcusesRiskySettings() {
    run.getTraining().setLearningRate(2);
    assertThat(refusal(run)).contains("100 times training.learning-rate");
    assertThat(refusal(Partners.withNoise(run, 8))).isEmpty();
  }

  @Test
  void otherSettingsThanTheDefaultsNeedTheDigest() {
    trustsRecipes = false;
    run.getTraining().setBatchSize(5000);
    assertThat(refusal(run))
        .contains("training.batch 5000", "--definition " + digest().substring(0, 16));
    definition = Optional.of(digest());
    assertThat(refusal(run)).isEmpty();
  }

  @Test
  void ownersMayAskForMoreSamples() {
    samples = 300;
    run.getTraining().setLocalSteps(5);
    run.getTraining().setBatchSize(50);
    assertThat(refusal(run)).contains("uses only 250 samples");
    assertThat(refusal(run, new RunFacts.Cohort(299))).startsWith("SAMPLES");
    assertThat(refusal(run, new RunFacts.Cohort(300))).isEmpty();
  }

  /** Crafted weights could let each neuron answer to a single sample. */
  @Test
  void foreignWeightsNeedTheDigest() {
    allowsOpenRuns = true;
    TrainingPlan seeded = TrainingPlan.of(run, 0);
    run.setModel(ImportedNetwork.toLog(Weights.full(seeded.layout(), seeded.initialParameters())));
    String digits = digest().substring(0, 16);
    assertThat(refusal(run)).contains("a network of its own", "--definition " + digits);

    definition = Optional.of(DefinitionOption.parse(digits.toUpperCase(Locale.ROOT)));
    assertThat(refusal(run)).isEmpty();
    definition = Optional.of("0123456789abcdef");
    assertThat(refusal(run)).contains("allows only");
    assertThat(refusal(Definitions.run("open").build())).contains("allows only");
    assertThatIllegalArgumentException().isThrownBy(() -> DefinitionOption.parse("0123"));
  }

  @Test
  void unusualPreprocessingNeedsTheDigest() {
    schema = ofClass(1);
    assertThat(refusal(run)).isEmpty();
    schema = ofClass(11);
    assertThat(refusal(run)).contains("your class 11", "--definition " + digest());
  }

  private static Optional<ExpectedSchema> ofClass(int label) {
    int[] labels = IntStream.range(0, 9).map(_ -> label).toArray();
    return Optional.of(
        new ExpectedSchema(Dataset.ofBytes(new Dataset.Shape(1, 1, 1, 12), new byte[9], labels)));
  }

  @Test
  void foreignWeightsNeedTheDigestWithNoiseToo() {
    TrainingPlan seeded = TrainingPlan.of(Partners.withNoise(run, 8), 0);
    run.setModel(ImportedNetwork.toLog(Weights.full(seeded.layout(), seeded.initialParameters())));
    assertThat(refusal(run))
        .startsWith("CONSENT")
        .contains("--definition " + digest().substring(0, 16));
    definition = Optional.of(digest());
    assertThat(refusal(run)).isEmpty();
  }
}
