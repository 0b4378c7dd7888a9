package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.consent.RunConsent.Concern;
import io.coppice.run.LogData;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Architecture;
import io.coppice.schemas.Partner;
import io.coppice.testing.Definitions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Opens the files that commit 7dfe689c has written for the partner north, on made-up data. It has
 * spent epsilon 7 of 8, and requires noise. Never record these files again.
 */
class OlderDirectoryTest {

  private static final Path STORED = Path.of("src/test/resources/older-partner");
  private static final String TRAINING = "ff54185385b72468889be8edaaa43ad83c00b409";

  @TempDir private Path directory;
  private PartnerHome home;

  @BeforeEach
  void copy() throws IOException {
    home = new PartnerHome("north", directory.resolve("home"));
    try (Stream<Path> files = Files.walk(STORED)) {
      for (Path file : files.toList()) {
        Files.copy(file, home.directory().resolve(STORED.relativize(file)));
      }
    }
    home.prepare();
  }

  @Test
  void aSpentBudgetCannotBeSpentAgain() throws IOException {
    Clinic clinic = new Clinic(directory, "");
    assertThat(concerns(clinic, clinic.run("noisy", "privacy.epsilon=7")))
        .containsExactly(Concern.BUDGET);

    Files.delete(home.file(PartnerFiles.BUDGET));
    assertThat(concerns(clinic, clinic.run("unspent", "privacy.epsilon=7"))).isEmpty();
  }

  @Test
  void aRefusedRunWithoutNoiseStillNeedsAYes() throws IOException {
    Clinic clinic = new Clinic(directory, "");
    assertThat(concerns(clinic, clinic.run("plain")))
        .containsExactly(Concern.NO_NOISE, Concern.FRESH_START);
  }

  private static List<Concern> concerns(Clinic clinic, TrainingPlan run) {
    ConsentDecision decision = clinic.decide(run);
    ConsentState state = clinic.consent().state();
    List<Concern> concerns = state.runs().concerns(run, state.terms());
    assertThat(decision instanceof ConsentDecision.Join).isEqualTo(concerns.isEmpty());
    return concerns;
  }

  @Test
  void keysAndRefusedPartnersStayAndConsentsAreAskedAgain() {
    Set<Partner> all = home.sets().agreed().getFirst();
    Set<Partner> west = named(all, "west");
    Set<Partner> others = named(all, "north|east");
    new ConsentPolicy(home).remember(PartnerSets.Word.KNOWN, west); // from now on, JSON counts

    assertThat(home.isAmong(all)).isTrue();
    assertThat(home.sets().toRun(others)).contains(false);
    assertThat(home.sets().toKeepers(west)).contains(false);

    assertThat(home.hasConsented()).isFalse();
    assertThat(home.sets().toRun(all)).isEmpty();
    assertThat(home.sets().toKeepers(others)).isEmpty();
    new ConsentPolicy(home).remember(PartnerSets.Word.YES, all);
    assertThat(home.sets().isAgreed(all)).isTrue();
  }

  private static Set<Partner> named(Set<Partner> all, String names) {
    return all.stream()
        .filter(partner -> partner.getName().matches(names))
        .collect(Collectors.toSet());
  }

  @Test
  void aWithdrawnPreprocessingStaysRefusedUnderItsNewId() throws IOException {
    var stored =
        ConsentStore.preprocessing(home).entries().get(TRAINING).preprocessing().orElseThrow();
    TrainingPlan run =
        TrainingPlan.of(
            Definitions.run("again")
                .setArchitecture(
                    new Architecture("mlp", stored.input(), 2, null, null, null, false))
                .setData(LogData.write(stored.data()))
                .build(),
            0);
    assertThat(ConsentStore.preprocessing(home).isKnown(run)).as("a yes expires").isFalse();

    Path file = home.file("readings/" + TRAINING + ".json");
    Files.writeString(file, Files.readString(file).replace("\"first\"", "\"no\""));
    assertThat(ConsentStore.preprocessing(home).isDeclined(run)).isTrue();

    Clinic.answerPreprocessing(new ConsentPolicy(home), run, true);
    assertThat(ConsentStore.preprocessing(home).allows(run)).isTrue();
  }
}
