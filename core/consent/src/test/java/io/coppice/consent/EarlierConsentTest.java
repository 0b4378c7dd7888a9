package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.consent.ConsentDecision.Ask;
import io.coppice.consent.ConsentDecision.Join;
import io.coppice.consent.ConsentDecision.Subject;
import io.coppice.consent.DataAnswers.Permission;
import io.coppice.data.DataKind;
import io.coppice.protocol.relay.NoiseTerms.Need;
import io.coppice.run.TrainingPlan;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A partner upgrades from a version that asked less, and whose scripts trusted the operator. */
class EarlierConsentTest {

  private static final DataUse SCRIPT = DataUse.ofTrainer(false, "");
  private static final RunFacts UPDATE = new RunFacts.Update(1, Map.of());

  private Clinic clinic;
  private PartnerHome home;

  @BeforeEach
  void agree(@TempDir Path directory) throws IOException {
    clinic = new Clinic(directory, "");
    home = clinic.home;
    home.cover(Optional.of(DataKind.TABLE));
    home.remember(PartnerFiles.CONSENT, true);
    home.rememberNoise(false);
  }

  /** Removes the files that the earlier version lacks, and these. */
  private void upgradeWithout(String... others) throws IOException {
    for (String name :
        List.of(PartnerFiles.DATA_USE, PartnerFiles.DATA_ANSWERS, PartnerFiles.TABLE_TITLES)) {
      Files.deleteIfExists(home.file(name));
    }
    for (String name : others) {
      Files.delete(home.file(name));
    }
    new EarlierConsent(home).migrate();
  }

  /** The times count from the first consent. */
  private void trust(long seconds, long secondsOfKind) throws IOException {
    home.rememberTrust(true);
    Instant consent = Files.getLastModifiedTime(home.file(PartnerFiles.CONSENT)).toInstant();
    Files.setLastModifiedTime(
        home.file(PartnerFiles.ANY_NETWORK), FileTime.from(consent.plusSeconds(seconds)));
    Files.setLastModifiedTime(
        home.file(PartnerFiles.DATA_KIND), FileTime.from(consent.plusSeconds(secondsOfKind)));
  }

  private Optional<Subject> question(TrainingPlan run) {
    return clinic.decide(run) instanceof Ask ask ? Optional.of(ask.subject()) : Optional.empty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void anOwnerWhoNeverChoseIsAskedButFinishesItsRun(boolean hadUnusualSettings) throws IOException {
    TrainingPlan begun = clinic.run("begun", "training.batch=" + (hadUnusualSettings ? 36 : 20));
    question(begun).ifPresent(_ -> clinic.answer(begun, true));
    assertThat(clinic.decide(begun)).isInstanceOf(Join.class);
    upgradeWithout(PartnerFiles.NOISE);

    assertThat(clinic.decide(begun)).isInstanceOf(Join.class);
    assertThat(clinic.consent().decide(begun, UPDATE)).isInstanceOf(Join.class);
    assertThat(home.noise()).isEqualTo(Need.UNANSWERED);
    assertThat(question(clinic.next("next", begun))).contains(Subject.NOISE);
    assertThat(question(clinic.run("noisy", "privacy.epsilon=2"))).contains(Subject.NOISE);

    home.rememberNoise(true);
    assertThat(clinic.consent().decide(begun, UPDATE).objection()).isPresent();
    assertThat(question(begun)).contains(Subject.FORM);
    assertThat(clinic.form(begun).needsException()).isTrue();
    clinic.answer(begun, true);
    assertThat(clinic.decide(begun)).isInstanceOf(Join.class);
    assertThat(clinic.consent().decide(begun, UPDATE)).isInstanceOf(Join.class);
  }

  @Test
  void aNoisyRunThatHasBegunNeedsNoWordAboutPeople() throws IOException {
    Files.delete(home.file(PartnerFiles.SCHEMA));
    Files.write(
        clinic.table,
        Files.readAllLines(clinic.table).stream().map(row -> row.split(",", 2)[1]).toList());
    var _ = clinic.data();
    DataAnswers answers = new DataAnswers(home);
    answers.allow(Permission.ONE_PER_PERSON, answers.use().orElseThrow());
    TrainingPlan begun = clinic.run("begun", "privacy.epsilon=2", "privacy.quorum=3");
    assertThat(clinic.decide(begun)).isInstanceOf(Join.class);
    assertThat(clinic.consent().decide(begun, UPDATE)).isInstanceOf(Join.class);
    upgradeWithout();

    assertThat(clinic.decide(begun)).isInstanceOf(Join.class);
    assertThat(clinic.consent().decide(begun, new RunFacts.Review())).isInstanceOf(Join.class);
    assertThat(question(clinic.run("next", "privacy.epsilon=2"))).contains(Subject.PEOPLE);
  }

  @Test
  void aNoStaysForTheDataThatWereInUseEvenIfTheyHaveMoved() throws IOException {
    home.remember(clinic.table.resolveSibling("elsewhere.csv"));
    upgradeWithout();
    var _ = clinic.data();
    assertThat(home.noise()).isEqualTo(Need.OPTIONAL);
    home.noteTrainer(SCRIPT);
    assertThat(home.noise()).isEqualTo(Need.UNANSWERED);
  }

  @Test
  void aNoAboutATableDoesNotPassToTheScriptThatFollowedIt() throws IOException {
    upgradeWithout(PartnerFiles.DATA_KIND);
    home.noteTrainer(SCRIPT);
    assertThat(home.noise()).isEqualTo(Need.UNANSWERED);
  }

  @Test
  void norDoesItPassToAnotherTable() throws IOException {
    upgradeWithout();
    Files.writeString(
        clinic.table,
        Files.readString(clinic.table).replace("patient,lab,label", "patient,crp,class"));
    var _ = clinic.data();
    assertThat(home.noise()).isEqualTo(Need.UNANSWERED);
  }

  @Test
  void anAcceptedLoopIsNotAskedAgain() throws IOException {
    home.remember(PartnerFiles.OWN_LOOP, true);
    upgradeWithout(PartnerFiles.DATA_KIND, PartnerFiles.NOISE);
    home.noteTrainer(DataUse.ofTrainer(true, ""));
    assertThat(home.noise()).isEqualTo(Need.OPTIONAL);
  }

  @ParameterizedTest
  @CsvSource({"-2, -1", "0, 0", "60, -1", "-2, 60", "90, 60"})
  void trustFromAnOptionStays(long seconds, long secondsOfKind) throws IOException {
    trust(seconds, secondsOfKind);
    upgradeWithout();
    assertThat(home.terms(false).trustsRecipes()).isTrue();
    assertThat(home.hasLostTrust()).isFalse();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", PartnerFiles.TRAINER_SAMPLES, PartnerFiles.OWN_LOOP})
  void trustThatAScriptMayHaveSetEndsAndItsSeriesAsks(String trace) throws IOException {
    trust(trace.isEmpty() ? 2 : -2, 60);
    if (!trace.isEmpty()) {
      home.remember(trace, true);
    }
    TrainingPlan begun = clinic.run("begun", "training.batch=200");
    assertThat(clinic.decide(begun)).isInstanceOf(Join.class);
    upgradeWithout();

    assertThat(home.hasLostTrust()).isTrue();
    assertThat(home.terms(false).weights()).isEqualTo(Terms.Weights.VERIFIED);
    assertThat(clinic.decide(begun)).isInstanceOf(Join.class);
    assertThat(question(clinic.next("next", begun))).contains(Subject.FORM);
    home.noteTrainer(SCRIPT);
    assertThat(home.trustsOperatorWeights()).isTrue();

    home.rememberTrust(true);
    new EarlierConsent(home).migrate();
    assertThat(home.terms(false).trustsRecipes()).isTrue();
    assertThat(home.hasLostTrust()).isFalse();
  }

  @Test
  void theLimitThatComesWithAnAnswerOverridesNoRefusal() throws IOException {
    Files.delete(home.file(PartnerFiles.NOISE));
    TrainingPlan noisy = clinic.run("noisy", "privacy.epsilon=2");
    assertThat(question(noisy)).contains(Subject.LIMIT);
    clinic.answer(noisy, false);
    upgradeWithout();

    var _ = clinic.data();
    home.rememberNoise(true);
    assertThat(clinic.decide(noisy).objection().orElseThrow().sentence()).contains("said no");
    assertThat(question(clinic.run("other", "privacy.epsilon=2"))).isEmpty();
  }
}
