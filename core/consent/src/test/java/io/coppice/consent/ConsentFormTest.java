package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Weights;
import io.coppice.consent.PartnerSets.Word;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** One answer covers a run's start, and nothing that the owner has not been shown. */
class ConsentFormTest {

  private static final String BATCH = "training.batch=500";

  private final Partner fourth =
      new Partner("partner-d", Signatures.encode(Signatures.newKeyPair().getPublic()));
  private Clinic clinic;

  @BeforeEach
  void join(@TempDir Path directory) throws IOException {
    clinic = new Clinic(directory, "");
    clinic.home.rememberNoise(false);
    clinic.consent().remember(Word.YES, withoutOwnKeeper(clinic.run("any"), 4).members());
  }

  /** Adds a fourth partner, and leaves the keepers to the second and the third. */
  private TrainingPlan withoutOwnKeeper(TrainingPlan plan, int quorum) {
    TrainingRun run = TrainingRun.newBuilder(plan.definition()).build();
    run.getPrivacy().getPartners().add(fourth);
    run.getPrivacy().setKeepers(List.of("partner-b", "partner-c"));
    run.getPrivacy().setQuorum(quorum);
    return TrainingPlan.of(run, 0);
  }

  private static List<Class<?>> kinds(ConsentForm form) {
    return form.clauses().stream().<Class<?>>map(Object::getClass).toList();
  }

  private String outcome(TrainingPlan run) {
    return clinic.decide(run).objection().map(why -> why.reason().name()).orElse("joins");
  }

  @Test
  void oneYesCoversQuorumWeightsKeepersAndSettings() {
    TrainingPlan seeded = withoutOwnKeeper(clinic.run("field", BATCH), 3);
    TrainingRun definition = seeded.definition();
    definition.setModel(
        ImportedNetwork.toLog(Weights.full(seeded.layout(), seeded.initialParameters())));
    TrainingPlan run = TrainingPlan.of(definition, 0);
    assertThat(outcome(run)).isEqualTo("UNANSWERED");
    ConsentForm form = clinic.form(run);

    assertThat(kinds(form))
        .containsExactly(
            Clause.Quorum.class,
            Clause.UnverifiedWeights.class,
            Clause.Keepers.class,
            Clause.UnusualSettings.class);
    assertThat(clinic.consent().state().preprocessing().entries())
        .as("no rule has read the data")
        .isEmpty();
    clinic.consent().change(form::accept);
    assertThat(outcome(run)).isEqualTo("joins");
    assertThat(clinic.consent().state().runs().isApproved(run)).isTrue();
  }

  @Test
  void aNoAcceptsNoClauseAndLetsAMilderRunAsk() {
    TrainingPlan run = withoutOwnKeeper(clinic.run("field", BATCH), 3);
    clinic.answer(run, false);
    assertThat(outcome(run)).isEqualTo("DECLINED");

    TrainingPlan milder = withoutOwnKeeper(clinic.run("milder"), 4);
    assertThat(outcome(milder)).isEqualTo("UNANSWERED");
    assertThat(kinds(clinic.form(milder))).containsExactly(Clause.Keepers.class);
    clinic.answer(milder, true);
    assertThat(outcome(milder)).isEqualTo("joins");

    clinic.home.rememberTrust(true);
    assertThat(clinic.consent().limitQuorum(3)).isFalse();
    assertThat(outcome(run)).isEqualTo("DECLINED");
    assertThat(outcome(withoutOwnKeeper(clinic.run("again", BATCH), 3))).isEqualTo("UNANSWERED");
  }

  @Test
  void aDeclinedRunStaysDeclinedIfAnotherGetsTheSameClausesAccepted() {
    TrainingPlan run = withoutOwnKeeper(clinic.run("field"), 3);
    clinic.answer(run, false);
    clinic.answer(withoutOwnKeeper(clinic.run("other"), 3), true);

    assertThat(outcome(run)).isEqualTo("CONSENT");
    assertThat(clinic.consent().hasAgreedTo(run)).isFalse();
    clinic.answer(run, true);
    assertThat(outcome(run)).isEqualTo("joins");
  }

  @Test
  void knownPartnersInANewSetAreAClause() {
    TrainingRun run = withoutOwnKeeper(clinic.run("smaller"), 3).definition();
    run.getPrivacy()
        .setPartners(
            run.getPrivacy().getPartners().stream()
                .filter(partner -> !partner.getName().equals("partner-b"))
                .toList());
    run.getPrivacy().setKeepers(List.of("partner-c", "partner-d"));
    TrainingPlan smaller = TrainingPlan.of(run, 0);

    assertThat(kinds(clinic.form(smaller)))
        .containsExactly(Clause.OtherPartners.class, Clause.Keepers.class);
    clinic.answer(smaller, false);
    TrainingRun noisy = clinic.run("noisy", "privacy.epsilon=1").definition();
    noisy.getPrivacy().setPartners(run.getPrivacy().getPartners());
    noisy.getPrivacy().setKeepers(List.of("partner-a", "partner-c", "partner-d"));
    assertThat(outcome(TrainingPlan.of(noisy, 0)))
        .as("noise does not excuse a refused set")
        .isEqualTo("UNANSWERED");
    clinic.answer(smaller, true);
    assertThat(outcome(smaller)).isEqualTo("joins");
  }

  @Test
  void aRunWithoutNoiseNeedsItsOwnExceptionEvenBehindOtherClauses() {
    clinic.home.rememberNoise(true);
    TrainingPlan run = withoutOwnKeeper(clinic.run("bare"), 4);
    assertThat(clinic.form(run).needsException()).isTrue();
    clinic.answer(run, false);
    assertThat(outcome(run)).isEqualTo("DECLINED");
    assertThat(clinic.form(run).needsException()).isTrue();
  }

  @Test
  void aYesDoesNotCoverWhatCameUpAfterTheFormWasShown() {
    TrainingPlan run = withoutOwnKeeper(clinic.run("second", BATCH), 4);
    ConsentForm shown = clinic.form(run);
    clinic.home.rememberNoise(true);
    clinic.consent().change(shown::accept);
    assertThat(outcome(run)).isEqualTo("UNANSWERED");
    assertThat(clinic.form(run).needsException()).isTrue();
  }

  @Test
  void anExceptionCoversOneTrainingEvenIfAnotherIsStillBeingAsked() {
    clinic.home.rememberNoise(true);
    TrainingPlan statistics = clinic.histograms("first-statistics");
    assertThat(outcome(statistics)).isEqualTo("UNANSWERED");
    clinic.answer(statistics, true);
    TrainingPlan asked = clinic.run("second", BATCH);
    assertThat(outcome(asked)).isEqualTo("UNANSWERED");
    ConsentForm shown = clinic.form(asked);
    assertThat(shown.needsException()).isFalse();

    assertThat(outcome(clinic.run("first"))).isEqualTo("joins");
    clinic.consent().change(shown::accept);
    assertThat(outcome(asked)).isEqualTo("UNANSWERED");
    assertThat(clinic.form(asked).needsException()).isTrue();
  }

  private void acceptAnnounced(TrainingPlan training) {
    TrainingPlan statistics = withoutOwnKeeper(clinic.histograms("field-statistics"), 4);
    ConsentForm form = clinic.form(statistics, training);
    assertThat(kinds(form))
        .containsExactly(Clause.Quorum.class, Clause.Keepers.class, Clause.UnusualSettings.class);
    clinic.consent().change(form::accept);
    assertThat(outcome(statistics)).isEqualTo("joins");
  }

  @Test
  void theYesToStatisticsCoversTheAnnouncedTrainingOnce() {
    acceptAnnounced(withoutOwnKeeper(clinic.run("field", BATCH), 3));

    assertThat(outcome(withoutOwnKeeper(clinic.run("field", BATCH, "seed=1"), 3)))
        .isEqualTo("joins");
    TrainingPlan replayed = withoutOwnKeeper(clinic.run("field", BATCH, "seed=2"), 3);
    assertThat(outcome(replayed)).isEqualTo("UNANSWERED");
    assertThat(kinds(clinic.form(replayed))).contains(Clause.UnusualSettings.class);
  }

  @ParameterizedTest
  @CsvSource({"field, training.batch=501", "field, model.width=128", "other, seed=1"})
  void aTrainingThatBreaksItsAnnouncementAsksAgain(String id, String setting) {
    acceptAnnounced(withoutOwnKeeper(clinic.run("field", BATCH), 3));
    TrainingPlan run =
        setting.contains("batch") ? clinic.run(id, setting) : clinic.run(id, BATCH, setting);
    assertThat(outcome(withoutOwnKeeper(run, 3))).isEqualTo("UNANSWERED");
  }

  @Test
  void anAnnouncementForOtherMembersIsIgnored() {
    TrainingPlan statistics = withoutOwnKeeper(clinic.histograms("field-statistics"), 4);
    assertThat(kinds(clinic.form(statistics, clinic.run("field", BATCH))))
        .containsExactly(Clause.Keepers.class);
  }
}
