package io.coppice.planner;

import static io.coppice.protocol.privacy.GaussianAccountant.muSquared;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.Diagnostic;
import io.coppice.protocol.relay.NoiseTerms;
import io.coppice.protocol.relay.NoiseTerms.Need;
import io.coppice.protocol.relay.NoiseTerms.Remark;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.Signatures;
import java.security.KeyPair;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NoiseChoiceTest {

  private static final KeyPair KEY = Signatures.newKeyPair();

  private final Map<String, NoiseTerms> terms =
      new TreeMap<>(
          Map.of(
              "plant",
              new NoiseTerms(Need.OPTIONAL, Double.POSITIVE_INFINITY, 100, true, true, Set.of())));
  private final List<Diagnostic> notes = new ArrayList<>();
  private final Overrides draft = new Overrides();

  private void clinic(Need need, double limit, double spent, Remark... remarks) {
    terms.put(
        "clinic",
        NoiseTerms.parse(new NoiseTerms(need, limit, spent, false, true, Set.of(remarks)).text())
            .get());
  }

  private Facts facts(Integer people) {
    Facts.Members local = LocalPartners.of(3, _ -> KEY);
    return Facts.of(
            Purpose.OPERATOR,
            Optional.ofNullable(people),
            List.of("run", "start", "my file"),
            List.of("run", "start"))
        .with(new Facts.Members(local.partners(), local.agents(), List.of(), terms));
  }

  private String epsilon(Integer people) {
    Plan plan = RunPlanner.plan(draft, facts(people));
    notes.addAll(plan.diagnostics());
    return Settings.EPSILON.text(plan.definition()).orElse("no noise");
  }

  @ParameterizedTest
  @CsvSource({"8, , 3.5, 4", "8, 5000, 3.5, 4", "8, 1000, 5.2, 2", "4, , 1.8, 4", "20, , 3.5, 17"})
  void oneOwnerDecidesAndNoRunTakesTheWholeBudget(
      double limit, Integer people, String epsilon, int runs) {
    assertThat(epsilon(people)).isEqualTo("no noise");
    clinic(Need.REQUIRED, limit, 0);
    assertThat(epsilon(people)).isEqualTo(epsilon);
    assertThat(notes).singleElement().asString().contains("because clinic requires it");
    assertThat(NoiseChoice.allowance(facts(null), Double.parseDouble(epsilon)))
        .contains(runs + " runs");
  }

  @Test
  void tooFewPeopleStartNothing() {
    clinic(Need.REQUIRED, 8, 0);
    assertThatThrownBy(() -> epsilon(450))
        .hasMessageContainingAll(
            "About 450 people are too few",
            "run start 'my file' --epsilon 8",
            "run start --epsilon none");
  }

  @Test
  void aSpentBudgetStartsNothingUnlessTheOperatorInsists() {
    clinic(Need.REQUIRED, 8, 3 * muSquared(3.5));
    assertThat(epsilon(1000)).isEqualTo("3.5");
    clinic(Need.REQUIRED, 8, muSquared(8));
    assertThatThrownBy(() -> epsilon(null))
        .hasMessageContainingAll(
            "The privacy budget of clinic", "raise its limit", "--epsilon 3.5", "--epsilon none")
        .hasMessageNotContaining("remaining budget");
    TrainingPlan earlier =
        TrainingPlan.of(Plans.define(draft.with(Settings.EPSILON, 2.0), facts(null)), 0);
    assertThatThrownBy(
            () ->
                Plans.define(
                    draft, facts(null).with(Plans.after(earlier).previous().orElseThrow())))
        .hasMessageContaining("--epsilon 2");
    draft.set("privacy.epsilon=2");
    assertThat(epsilon(null)).isEqualTo("2");
    assertThat(NoiseChoice.allowance(facts(null), 2))
        .contains("exceeds the privacy budget of clinic");
  }

  @Test
  void anOpenQuestionIsNeverGuessed() {
    clinic(Need.UNANSWERED, 8, 0);
    assertThatThrownBy(() -> epsilon(null))
        .hasMessageContainingAll("The owners of clinic have not", "--noise optional");
    draft.set("privacy.epsilon=2");
    assertThat(epsilon(null)).isEqualTo("2");
    assertThat(notes).singleElement().asString().contains("The owners of clinic have not");
  }

  @Test
  void ungroupedSamplesStopANoisyRunUnlessItsOwnerIsStillToBeAsked() {
    clinic(Need.REQUIRED, 8, 0, Remark.LACKS_PEOPLE);
    assertThatThrownBy(() -> epsilon(null))
        .hasMessageContainingAll("The owners of clinic have not", "--one-per-person");

    clinic(Need.OPTIONAL, 8, 0, Remark.LACKS_PEOPLE);
    assertThat(epsilon(null)).isEqualTo("no noise");
    assertThat(notes).isEmpty();
    terms.put("ward", new NoiseTerms(Need.REQUIRED, 8, 0, false, true, Set.of()));
    assertThat(epsilon(null)).isEqualTo("3.5");
    assertThat(notes.toString()).contains("The owners of clinic have not", "--one-per-person");
  }

  @Test
  void endedTrustIsNamedWithItsOption() {
    clinic(Need.OPTIONAL, 8, 0, Remark.TRUST_ENDED, Remark.OWN_LOOP);
    assertThat(epsilon(null)).isEqualTo("no noise");
    assertThat(notes).singleElement().asString().contains("trust of clinic", "--trust-operator");
  }

  @ParameterizedTest
  @CsvSource({
    "algorithm=solve, The pretrained network needs exact sums",
    "rounds=5, Batch normalisation mixes records"
  })
  void aTrainingThatCannotHaveNoiseListsTheWaysOn(String setting, String cause) {
    clinic(Need.REQUIRED, 8, 0, Remark.LACKS_PEOPLE);
    draft.set("model.file=../learning/src/test/resources/onnx/resnet8.onnx").set(setting);
    assertThatThrownBy(() -> epsilon(null))
        .hasMessageContainingAll(
            "cannot have noise, but the owners of clinic",
            "run start --epsilon none",
            "--noise optional",
            cause);
    draft.set("training.batch=0");
    assertThatThrownBy(() -> epsilon(null)).hasMessageNotContaining("cannot have noise");
  }

  @Test
  void soDoesAnOwnLoopBesideAnOwnerWhoRequiresNoise() {
    clinic(Need.REQUIRED, 8, 0);
    terms.put("lab", new NoiseTerms(Need.OPTIONAL, 8, 0, false, true, Set.of(Remark.OWN_LOOP)));
    assertThatThrownBy(() -> epsilon(null))
        .hasMessageContainingAll("The scripts of lab must pass loss=", "--epsilon none");
  }
}
