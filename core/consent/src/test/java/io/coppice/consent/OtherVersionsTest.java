package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.common.user.UserError;
import io.coppice.run.TrainingPlan;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A partner's files that an older or a newer version has written, or that have lost a part. */
class OtherVersionsTest {

  private Clinic clinic;
  private PartnerHome home;

  @BeforeEach
  void join(@TempDir Path directory) throws IOException {
    clinic = new Clinic(directory, "identifier: patient");
    home = clinic.home;
    home.remember(PartnerFiles.CONSENT, true);
    home.rememberNoise(false);
  }

  private record Grown(
      boolean yes,
      @JsonProperty(defaultValue = "true") boolean needsNoise,
      @JsonProperty(defaultValue = "[\"all\"]") List<String> refused,
      @JsonProperty(defaultValue = "null") Optional<String> note) {}

  @Test
  void aNewFieldHasItsDeclaredValueInAnOlderFile() {
    assertThat(home.readJson(PartnerFiles.CONSENT, Grown.class, ""))
        .contains(new Grown(true, true, List.of("all"), Optional.empty()));

    Grown stored = new Grown(true, false, List.of(), Optional.of("own"));
    home.writeJson(PartnerFiles.CONSENT, stored);
    assertThat(home.readJson(PartnerFiles.CONSENT, Grown.class, "")).contains(stored);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"", "null", "{}", "{\"answers\": null}", "{\"answers\": [{\"word\": \"NO\"}]}"})
  void missingRefusalsAreNeverNone(String text) {
    home.write(PartnerFiles.SETS, text);
    assertThatThrownBy(home::sets).hasMessageContainingAll("sets.json is damaged", "also refusals");
  }

  @ParameterizedTest
  @ValueSource(strings = {"recovered", "derivedFrom", "preprocessing"})
  void anAnswerAboutPreprocessingThatLacksAFieldIsANo(String field) throws IOException {
    TrainingPlan run = clinic.run("first");
    assertThat(clinic.decide(run)).isInstanceOf(ConsentDecision.Join.class);
    Path file = home.file(PreprocessingConsent.file(run));
    ObjectNode json = (ObjectNode) StoredJson.JSON.readTree(file.toFile());
    Files.writeString(file, json.without(field).toString());

    assertThat(clinic.consent().state().preprocessing().isDeclined(run)).isTrue();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          consent.json       | "yes"       | "until": 3, "yes"
          noise.json         | OPTIONAL    | SOMETIMES
          sets.json          | "YES"       | "PAUSED"
          recipes.json       | "day"       | "why": "", "day"
          recipes.json       | "NO_NOISE"  | "LATE"
          agreed-schema.json | "added"     | "secret": true, "added"
          held-out.json      | "share"     | "folds": 2, "share"
          samples.txt        | (?m) 1$     | ' 1 2027'
          readings           | "first"     | "once"
          readings           | "number"    | "text"
          readings           | "recovered" | "until": 3, "recovered"
          """)
  void aNewerFileIsNeitherDamagedNorRewritten(String name, String known, String newer)
      throws IOException {
    TrainingPlan first = clinic.run("first");
    assertThat(clinic.decide(first)).isInstanceOf(ConsentDecision.Join.class);
    TrainingPlan next = clinic.next("next", first);
    Path file = home.file(name.equals("readings") ? PreprocessingConsent.file(first) : name);
    String text = Files.readString(file).replaceFirst(known, newer);
    Files.writeString(file, text);

    assertThatThrownBy(() -> clinic.decide(next))
        .hasMessageContaining(file + " needs a newer Coppice")
        .message()
        .doesNotContain("damaged", "delete");
    assertThat(file).hasContent(text);
  }

  @Test
  void noAnswerOverwritesANewerFileButTheOwnerCanStillWithdraw() {
    String text = "{\"need\": \"REQUIRED\", \"delta\": 1e-9}";
    home.write(PartnerFiles.NOISE, text);
    assertThatThrownBy(() -> home.rememberNoise(false)).hasMessageContaining("'delta'");
    assertThat(home.file(PartnerFiles.NOISE)).hasContent(text);

    home.key();
    home.withdraw();
    assertThat(home.hasWithdrawn()).isTrue();
  }

  @Test
  void aNewerListAndNewerSealsAreNamed() {
    home.write("list.json", "{\"members\": [], \"keepers\": [], \"former\": [], \"until\": 3}");
    assertThatThrownBy(() -> PartnerList.read(home.file("list.json")))
        .isInstanceOf(UserError.class)
        .hasMessageContaining("needs a newer Coppice");

    home.write(PartnerFiles.SEALS, "first 00ff lost twice\n");
    assertThatThrownBy(clinic.consent()::state).hasMessageContaining("needs a newer Coppice");
  }

  @ParameterizedTest
  @ValueSource(strings = {"is missing", "is damaged", "lacks a run"})
  void aLostBudgetIsNoFreshOne(String fault) throws IOException {
    spend(clinic.run("first", "privacy.epsilon=8"));
    Path budget = home.file(PartnerFiles.BUDGET);
    switch (fault) {
      case "is missing" -> Files.delete(budget);
      case "is damaged" -> Files.writeString(budget, "");
      default -> home.write(PartnerFiles.BUDGET, "No run.", Stream.of());
    }

    assertThatThrownBy(() -> spend(clinic.run("again", "privacy.epsilon=8")))
        .hasMessageContaining("budget.txt " + fault);
  }

  private void spend(TrainingPlan run) {
    assertThat(clinic.decide(run)).isInstanceOf(ConsentDecision.Join.class);
    var _ = clinic.consent().withinBudgets(run, clinic.data().newest());
  }

  @Test
  void anEmptyLimitIsNotTheDefaultOne() {
    home.write(PartnerFiles.MAX_EPSILON, "");
    assertThatThrownBy(home::limit).hasMessageContaining("max-epsilon is empty");
  }
}
