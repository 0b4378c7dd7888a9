package io.coppice.consent;

import static io.coppice.consent.RunConsent.Concern.BUDGET;
import static io.coppice.consent.RunConsent.Concern.BURST;
import static io.coppice.consent.RunConsent.Concern.FRESH_START;
import static io.coppice.consent.RunConsent.Concern.NO_NOISE;
import static io.coppice.consent.RunConsent.Concern.SETTINGS;
import static io.coppice.consent.RunConsent.Concern.WEIGHTS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.model.Weights;
import io.coppice.protocol.relay.NoiseTerms;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Which runs an owner is asked about. */
class RunConsentTest {

  private static final String NOISE = "privacy.epsilon=1";

  private Clinic clinic;

  @BeforeEach
  void join(@TempDir Path directory) throws IOException {
    clinic = new Clinic(directory, "");
  }

  /** None if the agent takes part. A second terminal must find the same question. */
  private List<RunConsent.Concern> question(TrainingPlan run) {
    ConsentDecision decision = clinic.decide(run);
    ConsentState state = clinic.consent().state();
    List<RunConsent.Concern> concerns = state.runs().concerns(run, state.terms());
    assertThat(decision)
        .isInstanceOf(concerns.isEmpty() ? ConsentDecision.Join.class : ConsentDecision.Ask.class);
    assertThat(clinic.consent().decide(run, new RunFacts.Review()).objection())
        .isEqualTo(decision.objection());
    return concerns;
  }

  private void agree(TrainingPlan run) {
    clinic.answer(run, true);
    assertThat(question(run)).isEmpty();
  }

  @Test
  void aTableNeedsNoiseUntilItsOwnerSaysOtherwise() {
    TrainingPlan bare = clinic.run("bare");
    assertThat(clinic.home.noise()).isEqualTo(NoiseTerms.Need.UNANSWERED);
    assertThat(question(bare)).containsExactly(NO_NOISE);
    assertThat(clinic.consent().hasAgreedTo(bare)).isFalse();
    clinic.home.rememberNoise(false);
    assertThat(question(bare)).isEmpty();
    clinic.home.rememberNoise(true);
    assertThat(question(bare)).containsExactly(NO_NOISE);
    assertThat(question(clinic.run("noisy", "privacy.epsilon=8"))).isEmpty();
  }

  @Test
  void aQuestionNamesWhatHasChangedAndOnlyItsRisks() {
    clinic.home.rememberNoise(false);
    TrainingPlan first = clinic.run("first", "training.batch=36");
    assertThat(question(first)).containsExactly(SETTINGS);
    assertThat(clinic.consent().state().runs().changedSettings(first))
        .containsExactly(
            new RunConsent.Change("training.batch", "Samples per step", "10, 20, 50 or 100", "36"));
    assertThat(Recipe.risks(first)).isEmpty();
    agree(first);

    TrainingPlan next =
        clinic.next("next", first, "rounds=90", "training.batch=500", "training.local-steps=1");
    assertThat(clinic.consent().state().runs().changedSettings(next))
        .contains(
            new RunConsent.Change("rounds", "Number of rounds", "at most 50", "90"),
            new RunConsent.Change("training.batch", "Samples per step", "36", "500"));
    assertThat(Recipe.risks(next))
        .containsExactly(Recipe.Risk.LARGE_BATCH, Recipe.Risk.FEW_STEPS, Recipe.Risk.LONG_TRAINING);
    assertThat(Recipe.risks(clinic.run("wide", "model.width=128")))
        .containsExactly(Recipe.Risk.OTHER_NETWORK);
  }

  @Test
  void fewerRoundsNeedNoQuestion() {
    clinic.home.rememberNoise(false);
    assertThat(question(clinic.run("short", "rounds=24"))).isEmpty();
  }

  @Test
  void aDemandForNoiseSurvivesANewLimit(@TempDir Path directory) {
    PartnerHome home = new PartnerHome("a", directory);
    home.rememberLimit("8 always");
    home.rememberLimit("12");
    assertThat(home.limit()).contains(new PrivacyBudget.Limit(12, true));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "model.network=mlp",
        "training.batch=5000",
        "training.local-steps=3",
        "training.learning-rate=0.001",
        "training.learning-rate-decay=0.5",
        "training.server-learning-rate=0.001",
        "training.weight-decay=0.5",
        "privacy.range=100",
        "rounds=1000",
        "model.width=128",
        "pruning.policy=probe",
        "encoding.bits=0"
      })
  @Tag("slow")
  void onlyTheDefaultsNeedNoQuestion(String text) {
    clinic.home.rememberNoise(false);
    String[] settings = text.split(" ");
    TrainingPlan probe = clinic.run("probe", settings);
    assertThat(question(probe)).containsExactly(SETTINGS);
    assertThat(clinic.consent().state().runs().changedSettings(probe))
        .noneMatch(change -> change.before().equals(change.now()))
        .extracting(change -> change.key() + "=" + change.now())
        .contains(settings[0]);

    clinic.answer(probe, false);
    assertThat(clinic.decide(probe).objection().orElseThrow().reason())
        .isEqualTo(AbsenceReason.CONSENT);
    assertThat(clinic.consent().hasAgreedTo(probe)).isFalse();
    agree(probe);
  }

  @Test
  void aYesCoversOneFreshStartAndItsSeries() {
    clinic.home.rememberNoise(false);
    TrainingPlan first = clinic.run("first", "rounds=60");
    assertThat(question(first)).containsExactly(SETTINGS);
    agree(first);
    assertThat(question(clinic.next("second", first))).isEmpty();
    clinic.today = clinic.today.plusMonths(1);
    assertThat(question(clinic.next("longer", first, "rounds=61"))).containsExactly(SETTINGS);
    assertThat(question(clinic.run("again", "rounds=60"))).containsExactly(SETTINGS, FRESH_START);
    assertThat(question(clinic.run("usual", "seed=1"))).containsExactly(FRESH_START);
  }

  @Test
  void theOperatorsWeightsNeedAYesOrTrust() {
    clinic.home.rememberNoise(false);
    TrainingPlan seeded = clinic.run("own");
    TrainingRun crafted = TrainingRun.newBuilder(seeded.definition()).build();
    crafted.setModel(
        ImportedNetwork.toLog(Weights.full(seeded.layout(), seeded.initialParameters())));
    TrainingPlan own = TrainingPlan.of(crafted, 0);
    assertThat(question(own)).contains(WEIGHTS);
    clinic.home.rememberTrust(true);
    assertThat(question(own)).isEmpty();
    clinic.home.rememberNoise(true);
    assertThat(question(clinic.run("trusted", "rounds=9"))).containsExactly(NO_NOISE);
  }

  @Test
  void theOperatorsWeightsDoNotSlipInThroughTheRunOfOthers() {
    clinic.home.rememberNoise(false);
    TrainingPlan second = clinic.next("second", clinic.run("of-others"));
    clinic.operatorSeries = List.of("of-others");
    assertThat(question(second)).containsExactly(WEIGHTS);
    agree(second);
    clinic.operatorSeries = List.of("second", "of-others");
    assertThat(question(clinic.next("third", second))).isEmpty();
  }

  @Test
  void aWeeklySeriesNeedsNoQuestionButABurstDoes() throws IOException {
    clinic.home.rememberNoise(false);
    TrainingPlan run = clinic.run("week-0");
    for (int week = 1; week < 6; week++) {
      assertThat(question(run)).isEmpty();
      clinic.today = clinic.today.plusWeeks(1);
      run = clinic.next("week-" + week, run);
    }
    assertThat(question(run)).isEmpty();
    TrainingPlan burst = clinic.next("burst", run);
    assertThat(question(burst)).containsExactly(BURST);
    clinic.export(IntStream.range(0, 249), 0);
    assertThat(question(burst)).containsExactly(BURST);
    clinic.export(IntStream.range(0, 250), 0);
    assertThat(question(burst)).isEmpty();
    assertThat(question(clinic.next("one-more", burst))).containsExactly(BURST);
  }

  @Test
  void anExceptionForStatisticsCoversOneTrainingWithTheDefaults() {
    TrainingPlan statistics = clinic.histograms("a-statistics");
    assertThat(question(statistics)).containsExactly(NO_NOISE);
    agree(statistics);
    assertThat(question(clinic.run("probe", "training.batch=5000"))).containsExactly(SETTINGS);
    TrainingPlan first = clinic.run("a");
    assertThat(question(first)).isEmpty();
    assertThat(question(clinic.run("b"))).containsExactly(NO_NOISE, FRESH_START);
    assertThat(question(clinic.next("a-2", first))).containsExactly(NO_NOISE);
    assertThat(question(first)).as("after a restart").isEmpty();
  }

  @Test
  void aRunBeyondTheBudgetAsksForTheLimitThatItNeeds() {
    assertThat(question(clinic.run("first", "privacy.epsilon=8"))).isEmpty();
    TrainingPlan second = clinic.run("second", "privacy.epsilon=8");
    assertThat(question(second)).containsExactly(BUDGET);
    assertThat(clinic.consent().state().runs().neededLimit(second)).contains("12.3");
    clinic.answer(second, false);
    assertThat(clinic.decide(second).objection().orElseThrow().reason())
        .isEqualTo(AbsenceReason.BUDGET);
    clinic.home.rememberLimit("12.3");
    assertThat(question(second)).isEmpty();
    assertThat(clinic.home.noise()).isNotEqualTo(NoiseTerms.Need.OPTIONAL);
  }

  @Test
  void aDamagedFileAllowsNothing() {
    clinic.home.write("recipes.json", "{\"entries\": {\"probe\": \"YES\"}}");
    assertThatThrownBy(() -> clinic.decide(clinic.run("probe")))
        .hasMessageContaining("recipes.json is damaged");
  }

  private TrainingPlan noisy(String id, Consumer<TrainingRun> change) {
    TrainingRun run = TrainingRun.newBuilder(clinic.run(id, NOISE).definition()).build();
    change.accept(run);
    return TrainingPlan.of(run, 0);
  }

  /** Crafted weights can compute with subnormal floats, and so slowly, for one chosen person. */
  @Test
  void noiseDoesNotCoverTheOperatorsWeights() {
    TrainingPlan seeded = clinic.run("seeded", NOISE);
    TrainingPlan slow =
        noisy(
            "slow",
            run ->
                run.setModel(
                    ImportedNetwork.toLog(
                        Weights.full(seeded.layout(), seeded.initialParameters()))));
    assertThat(question(slow)).containsExactly(WEIGHTS);
    assertThat(clinic.home.lines(PartnerFiles.BUDGET)).as("nothing is reserved").isEmpty();
    clinic.answer(slow, false);
    assertThat(clinic.decide(slow).objection().orElseThrow().reason())
        .isEqualTo(AbsenceReason.CONSENT);
    agree(slow);
    assertThat(clinic.consent().state().runs().isApproved(slow)).as("its model").isFalse();
  }

  @Test
  void aYesToAnUnusualNetworkCoversNeitherTheBudgetNorARunWithoutNoise() {
    clinic.home.rememberLimit("0.5");
    TrainingPlan wide = clinic.run("wide", NOISE, "model.network=mlp");
    assertThat(question(wide)).containsExactly(SETTINGS);
    clinic.answer(wide, true);
    assertThat(question(wide)).containsExactly(BUDGET);
    clinic.home.rememberLimit("8");
    assertThat(question(wide)).isEmpty();
    assertThat(question(clinic.run("bare", "model.network=mlp")))
        .containsExactly(NO_NOISE, SETTINGS);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "mean: 37.5, deviation: 3e38",
        "mean: 37.5, deviation: 1e-37",
        "mean: 37.5, deviation: 1e-6",
        "mean: 1e-40",
        "fill: 1e-40",
        "fill: 1e38",
        "ramps: {knots: [37.5, 38], means: [1e-40], deviation: 1}",
        "ramps: {knots: [37.5, 1e29], means: [0], deviation: 1}"
      })
  void noiseDoesNotCoverAScalingThatUnderflowsOrOverflows(String scaling) {
    String columns = "data.columns=[{name: lab, kind: number, " + scaling + "}]";
    assertThat(question(clinic.run("slow", NOISE, columns))).containsExactly(SETTINGS);
  }

  @Test
  void noiseDoesNotCoverClassWeightsThatUnderflow() {
    assertThat(question(noisy("slow", run -> run.getData().setShares(List.of(1e-80, 1.0)))))
        .containsExactly(SETTINGS);
  }

  @Test
  void aVerifiedLinkDoesNotCoverStepsThatLetWeightsDecayToNothing() {
    TrainingPlan first = clinic.run("first", NOISE);
    String decay = "training.weight-decay=1";
    String rate = "training.server-learning-rate=";

    assertThat(question(clinic.next("fading", first, decay, rate + "1e-20")))
        .containsExactly(SETTINGS);
    assertThat(question(clinic.next("gentle", first, decay, rate + "1e-6"))).isEmpty();
  }

  @Test
  void withNoiseOnlyAVerifiedLinkToAnAgreedRunSparesTheQuestion() {
    TrainingPlan next = clinic.next("next", clinic.run("wide", NOISE, "model.network=mlp"));
    clinic.ancestry = RunFacts.Ancestry.UNVERIFIED;
    assertThat(question(next)).containsExactly(SETTINGS, WEIGHTS);
    clinic.ancestry = RunFacts.Ancestry.PUBLIC;
    assertThat(question(next)).containsExactly(SETTINGS);
    clinic.ancestry = RunFacts.Ancestry.AGREED;
    assertThat(question(next)).isEmpty();
  }

  @Test
  void aSeriesKeepsWhatItsFirstRunWasAllowed() {
    clinic.home.rememberNoise(false);
    TrainingPlan first = clinic.run("first", "training.batch=36");
    assertThat(question(first)).containsExactly(SETTINGS);
    agree(first);
    // A version with other limits has stored this entry, in which the batch is no deviation.
    clinic.home.write(
        PartnerFiles.RUNS,
        String.join("\n", clinic.home.lines(PartnerFiles.RUNS))
            .replace("\"training.batch\" : \"36\"", ""));

    TrainingPlan second = clinic.next("second", first);
    assertThat(question(second)).isEmpty();
    clinic.today = clinic.today.plusMonths(1);
    assertThat(question(clinic.next("third", second))).isEmpty();
    assertThat(question(clinic.next("other", second, "training.batch=37"))).contains(SETTINGS);
  }

  @ParameterizedTest(name = "the owner has made an exception from the noise: {0}")
  @ValueSource(booleans = {false, true})
  void settingsThatOnlyTrustHasLetThroughAreNotInherited(boolean requiresNoise) {
    clinic.home.rememberNoise(requiresNoise);
    clinic.home.rememberTrust(true);
    TrainingPlan first = clinic.run("first", "training.batch=5000");
    assertThat(question(first)).doesNotContain(SETTINGS);
    agree(first);
    TrainingPlan second = clinic.next("second", first);
    assertThat(question(second)).doesNotContain(SETTINGS);
    agree(second);

    clinic.home.rememberTrust(false);
    assertThat(question(clinic.next("third", second))).contains(SETTINGS);
  }

  @Test
  void neitherAreThoseOfARunThatTheOwnerHasNotAllowed() {
    clinic.home.rememberNoise(false);
    TrainingPlan unseen = clinic.run("unseen", "training.batch=5000");
    assertThat(question(clinic.next("second", unseen))).containsExactly(SETTINGS);
    assertThat(question(unseen)).containsExactly(SETTINGS);
    clinic.answer(unseen, false);
    assertThat(question(clinic.next("third", unseen))).containsExactly(SETTINGS);
  }

  private TrainingPlan withNewPolicy(TrainingPlan run) {
    TrainingRun changed = TrainingRun.newBuilder(run.definition()).build();
    changed.getPruning().setPolicy("lottery");
    return clinic.define(run.id(), changed);
  }

  @Test
  void aNewPolicyNeedsAYesEvenWithNoiseWhichCoversItsSeriesOnlyWithNoise() {
    clinic.home.rememberNoise(false);
    TrainingPlan planned = clinic.run("first", NOISE);
    TrainingPlan first = withNewPolicy(planned);
    assertThat(question(first)).containsExactly(SETTINGS);
    assertThat(clinic.form(first).clauses())
        .singleElement()
        .isInstanceOfSatisfying(
            Clause.UnusualSettings.class,
            clause -> {
              assertThat(clause.changes())
                  .extracting(RunConsent.Change::now)
                  .containsExactly("lottery");
              assertThat(clause.risks()).containsExactly(Recipe.Risk.UNASSESSED);
            });
    agree(first);
    assertThat(question(withNewPolicy(clinic.next("second", planned, NOISE)))).isEmpty();

    TrainingPlan plain = clinic.run("plain");
    assertThat(question(plain)).isEmpty();
    assertThat(question(withNewPolicy(clinic.next("after", plain)))).containsExactly(SETTINGS);
  }

  @Test
  void aYesToSomethingNewInHistogramsCoversNeitherTheTrainingNorAnException() {
    clinic.home.rememberNoise(false);
    TrainingPlan counts = withNewPolicy(clinic.histograms("counts"));
    assertThat(question(counts)).containsExactly(SETTINGS);
    agree(counts);
    assertThat(question(clinic.run("first", "training.batch=5000"))).containsExactly(SETTINGS);

    clinic.home.rememberNoise(true);
    assertThat(question(counts)).contains(NO_NOISE);
  }
}
