package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.consent.ConsentDecision.Subject;
import io.coppice.consent.DataAnswers.Permission;
import io.coppice.data.DataKind;
import io.coppice.protocol.relay.NoiseTerms.Need;
import io.coppice.run.TrainingPlan;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An answer about noise or people holds only for the data for which it was given. */
class DataAnswersTest {

  private static final DataUse SCRIPT = DataUse.ofTrainer(false, "digits");
  private static final DataUse LOOP = DataUse.ofTrainer(true, "digits");

  @TempDir private Path directory;
  private PartnerHome home;
  private DataAnswers answers;

  @BeforeEach
  void createHome() throws IOException {
    home = new PartnerHome("a", Files.createDirectories(directory.resolve("a")));
    answers = new DataAnswers(home);
  }

  /** Each number of the first column occurs five times, and the others are measurements. */
  private void readTable(String header, String options) throws IOException {
    int columns = header.split(",").length;
    readTable(header, options, i -> 1000 + i / 5 + ("," + i * 37 % 101 + ".5").repeat(columns - 2));
  }

  private void readTable(String header, String options, IntFunction<String> cells)
      throws IOException {
    Files.writeString(directory.resolve("data.yaml"), options);
    Stream<String> rows = IntStream.range(0, 400).mapToObj(i -> cells.apply(i) + "," + i % 3 % 2);
    Path table =
        Files.write(directory.resolve("t.csv"), Stream.concat(Stream.of(header), rows).toList());
    var _ = new LocalDataSource(home, table, _ -> {});
    home.remember(table);
  }

  private void readImages(IntFunction<String> names) throws IOException {
    readImages("images", names);
  }

  private void readImages(String name, IntFunction<String> names) throws IOException {
    Path folder = directory.resolve(name);
    if (Files.exists(folder)) {
      Files.move(folder, Files.createTempDirectory(directory, "earlier").resolve(name));
    }
    for (int i = 0; i < 120; i++) {
      BufferedImage image = new BufferedImage(8, 8, BufferedImage.TYPE_INT_RGB);
      image.setRGB(i % 8, i / 8 % 8, 0x010101 * (100 + i));
      Path file = Files.createDirectories(folder.resolve(i < 60 ? "well" : "ill"));
      ImageIO.write(image, "png", file.resolve(names.apply(i) + ".png").toFile());
    }
    var _ = new LocalDataSource(home, folder, _ -> {});
    home.remember(folder);
  }

  @Test
  void aNoHoldsOnlyForItsKindOfData() throws IOException {
    readImages(i -> "image" + i);
    assertThat(home.noise()).isEqualTo(Need.UNANSWERED);
    home.rememberNoise(false);
    assertThat(home.terms(false).requiresNoise()).isFalse();

    readTable("zper,age,label", "");
    assertThat(home.noise()).isEqualTo(Need.UNANSWERED);
    assertThat(home.terms(false).requiresNoise()).isTrue();
    home.noteTrainer(SCRIPT);
    assertThat(home.noise()).isEqualTo(Need.UNANSWERED);
    readImages(i -> "other" + i);
    assertThat(home.noise()).isEqualTo(Need.OPTIONAL);
  }

  @Test
  void soDoesANoAboutAScript() {
    home.noteTrainer(SCRIPT);
    home.rememberNoise(false);
    assertThat(home.noise()).isEqualTo(Need.OPTIONAL);
    home.noteTrainer(DataUse.ofTrainer(false, "patients"));
    assertThat(home.noise()).isEqualTo(Need.UNANSWERED);
  }

  @Test
  void aYesHoldsForAllDataAndTakesBackEachNo() throws IOException {
    home.noteTrainer(SCRIPT);
    home.rememberNoise(false);
    readTable("zper,age,label", "");
    answers.allow(Permission.OWN_LOOP, LOOP);
    home.rememberNoise(true);
    home.noteTrainer(LOOP);
    assertThat(home.noise()).isEqualTo(Need.REQUIRED);

    home.rememberNoise(false);
    assertThat(answers.allows(Permission.OWN_LOOP, LOOP)).isFalse();
    home.noteTrainer(SCRIPT);
    assertThat(home.noise()).isEqualTo(Need.UNANSWERED);
  }

  @Test
  void anOwnLoopWaivesNoiseOnlyForItself() throws IOException {
    home.noteTrainer(LOOP);
    answers.allow(Permission.OWN_LOOP, LOOP);
    assertThat(home.noise()).isEqualTo(Need.OPTIONAL);
    home.noteTrainer(SCRIPT);
    assertThat(home.noise()).isEqualTo(Need.UNANSWERED);
    readImages(i -> "image" + i);
    assertThat(home.noise()).isEqualTo(Need.UNANSWERED);
  }

  @Test
  void answersFollowATableThroughItsExportsButNotToAnotherTable() throws IOException {
    readTable("zper,age,bmi,label", "");
    home.remember(PartnerFiles.CONSENT, true);
    home.rememberNoise(false);
    answers.allow(Permission.ONE_PER_PERSON, answers.use().orElseThrow());
    for (String header : new String[] {"zper,age,bmi,a,b,c,d,e,f,label", "zper,label"}) {
      readTable(header, "");
      assertThat(home.noise()).isEqualTo(Need.OPTIONAL);
      assertThat(answers.lacksPeople()).isFalse();
    }

    readTable("ward,pulse,crp,label", "");
    assertThat(home.noise()).isEqualTo(Need.UNANSWERED);
    assertThat(answers.lacksPeople()).isTrue();
  }

  @Test
  void onlyTheOwnerChangesWhetherATableNamesItsPeople() throws IOException {
    readTable("code,age,label", "", i -> "K%04d,%d.5".formatted(i, i * 37 % 101));
    assertThat(answers.lacksPeople()).isTrue();
    home.remember(PartnerFiles.CONSENT, true);

    // At a first reading, these repeats would make the column a person's.
    IntFunction<String> repeats = i -> "K%04d,%d.5".formatted(i / 4, i * 37 % 101);
    readTable("code,age,label", "", repeats);
    assertThat(answers.lacksPeople()).isTrue();
    readTable("code,age,label", "together: code", repeats);
    assertThat(answers.lacksPeople()).isFalse();
  }

  @Test
  void aCopiedDeclarationAnswersNothing() throws IOException {
    readTable("zper,age,label", "people: none");
    assertThat(answers.lacksPeople()).isTrue();
    home.confirmNoPeople(home.claim().orElseThrow(), false);
    assertThat(answers.lacksPeople()).isFalse();
  }

  @Test
  void theAdvisedNamesGroupImagesAndNoLaterExportAsksAgain() throws IOException {
    readImages(i -> "image" + i);
    assertThat(answers.lacksPeople()).isTrue();
    home.remember(PartnerFiles.CONSENT, true);

    assertThat(DataKind.IMAGES.howToGroup()).contains("P007_1.png");
    readImages(i -> "P%03d_%d".formatted(i / 2, i % 2));
    assertThat(answers.lacksPeople()).isFalse();
    readImages(i -> "P%03d_1".formatted(i));
    assertThat(answers.lacksPeople()).isFalse();

    readImages("others", i -> "image" + i);
    assertThat(answers.lacksPeople()).isTrue();
  }

  @Test
  void aColumnThatNamesFewPeopleGroupsTooLittle() throws IOException {
    readTable(
        "patient,age,label",
        "together: patient",
        i -> (i < 100 ? "P" + i / 4 : "") + "," + i * 37 % 101 + ".5");
    assertThat(answers.lacksPeople()).isTrue();
  }

  @Test
  void withoutItsAgreedSchemaATableWithManyMoreColumnsIsAnotherOne() throws IOException {
    readTable("zper,age,label", "");
    home.rememberNoise(false);
    Files.delete(home.file(PartnerFiles.SCHEMA));
    readTable("zper,age,a,b,c,d,label", "");
    assertThat(home.noise()).isEqualTo(Need.UNANSWERED);
  }

  @Test
  void rowsEnterNoNoisyRunUntilTheirOwnerHasSaidWhatAPersonIs() throws IOException {
    Clinic clinic = new Clinic(directory, "");
    TrainingPlan noisy = clinic.run("noisy", "privacy.epsilon=3");
    Files.write(
        clinic.table,
        Files.readAllLines(clinic.table).stream().map(row -> row.split(",", 2)[1]).toList());

    assertThat(clinic.decide(noisy))
        .isInstanceOfSatisfying(
            ConsentDecision.Ask.class, ask -> assertThat(ask.subject()).isEqualTo(Subject.PEOPLE));
    assertThat(clinic.consent().decide(noisy, new RunFacts.Update(0, Map.of())).objection())
        .isPresent();
    assertThat(clinic.home.file(PartnerFiles.BUDGET)).doesNotExist();

    DataAnswers own = new DataAnswers(clinic.home);
    own.allow(Permission.ONE_PER_PERSON, own.use().orElseThrow());
    assertThat(clinic.decide(noisy)).isInstanceOf(ConsentDecision.Join.class);
  }

  @Test
  void aScriptsYesToTheWeightsCoversNoSettingsAndNoFiles() throws IOException {
    home.noteTrainer(SCRIPT);
    home.remember(PartnerFiles.TRAINER_WEIGHTS, true);
    assertThat(home.terms(false).weights()).isEqualTo(Terms.Weights.ANY);
    assertThat(home.terms(false).trustsRecipes()).isFalse();

    readTable("zper,age,label", "");
    assertThat(home.terms(false).weights()).isEqualTo(Terms.Weights.VERIFIED);
  }
}
