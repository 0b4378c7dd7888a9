package io.coppice.partner;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.consent.DataUse;
import io.coppice.consent.LocalDataSource;
import io.coppice.consent.PartnerHome;
import io.coppice.data.DataKind;
import io.coppice.data.NoPeopleClaim;
import io.coppice.partner.AdvanceAnswers.Occasion;
import io.coppice.protocol.relay.NoiseTerms.Need;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DataQuestionsTest {

  private static final NoPeopleClaim CLAIM =
      new NoPeopleClaim(Optional.empty(), Optional.empty(), List.of("label", "x", "y"));
  private static final Question NO_PEOPLE = new Question.NoPeople(CLAIM, true);
  private static final Question NOISE = new Question.Noise(Optional.of(DataKind.TABLE));
  private static final Question PEOPLE = new Question.OnePerPerson(Optional.of(DataKind.TABLE));

  @TempDir private Path directory;
  private PartnerHome home;
  private final List<String> said = new ArrayList<>();

  @BeforeEach
  void createHome() throws IOException {
    home = new PartnerHome("plant", Files.createDirectories(directory.resolve("plant")));
  }

  private void read(String options) throws IOException {
    read(options, "x,y,label");
  }

  private void read(String options, String header) throws IOException {
    Files.writeString(directory.resolve("data.yaml"), options);
    Stream<String> rows =
        IntStream.range(0, 400).mapToObj(i -> 37 * i % 101 + ".5," + i % 17 + "," + i % 3 % 2);
    Path table =
        Files.write(directory.resolve("t.csv"), Stream.concat(Stream.of(header), rows).toList());
    var _ = new LocalDataSource(home, table, _ -> {});
    home.remember(table);
  }

  /** Returns the questions of one start. After the given answers, nobody answers. */
  private List<Question> ask(Boolean... answers) {
    List<Question> asked = new ArrayList<>();
    Approver owner =
        question -> {
          asked.add(question);
          return Stream.of(answers).skip(asked.size() - 1).findFirst();
        };
    var questions = new DataQuestions(home, owner, said::add);
    questions.ask();
    assertThat(questions.ask()).as("a question is repeated").isFalse();
    return asked;
  }

  @Test
  void confirmingMachinesSkipsNoiseOnlyWhileTheDeclarationStays() throws IOException {
    read("people: none");
    assertThat(ask(true)).containsExactly(NO_PEOPLE);
    assertThat(home.noise()).isEqualTo(Need.OPTIONAL);
    read("people: none");
    assertThat(ask()).isEmpty();

    read("");
    assertThat(home.limit().orElseThrow().always()).as("before anybody is asked").isTrue();
    assertThat(ask()).containsExactly(NOISE, PEOPLE);

    read("people: none");
    assertThat(home.noise()).isEqualTo(Need.UNANSWERED);
    assertThat(ask(true)).containsExactly(NO_PEOPLE);
  }

  private void startWithTheOption(String header) throws IOException {
    read("people: none", header);
    new DataQuestions(home, Approver.NOBODY, _ -> {}).confirmNoPeopleOnce();
  }

  @Test
  void theOptionConfirmsOnlyTheFirstColumnsAndKeepsTheNoise() throws IOException {
    startWithTheOption("x,y,label");
    assertThat(home.describesNoPeople()).isTrue();
    assertThat(ask()).containsExactly(NOISE);

    startWithTheOption("x,z,label");
    assertThat(home.describesNoPeople()).isFalse();
    read("");
    startWithTheOption("x,z,label");
    assertThat(home.describesNoPeople()).isFalse();
  }

  @Test
  void theOptionOverridesNoRefusal() throws IOException {
    read("people: none");
    assertThat(ask(false)).startsWith(NO_PEOPLE);
    startWithTheOption("x,y,label");
    assertThat(home.describesNoPeople()).isFalse();
  }

  @Test
  void onlyAYesSkipsNoise() throws IOException {
    read("people: none");
    assertThat(ask()).containsExactly(NO_PEOPLE, NOISE, PEOPLE);
    assertThat(home.noise()).isEqualTo(Need.UNANSWERED);
    assertThat(ask(false, true)).containsExactly(NO_PEOPLE, NOISE, PEOPLE);
    assertThat(home.noise()).isEqualTo(Need.REQUIRED);
  }

  @Test
  void aDemandForNoiseStays() throws IOException {
    home.rememberNoise(true);
    read("people: none");
    assertThat(ask(true)).containsExactly(new Question.NoPeople(CLAIM, false));
    assertThat(home.noise()).isEqualTo(Need.REQUIRED);
  }

  @Test
  void aYesCountsOnlyForWhatItsQuestionSaid() throws IOException {
    read("people: none");
    home.confirmNoPeople(CLAIM, false);
    assertThat(ask()).containsExactly(NOISE);

    for (String options : List.of("", "people: none\nlabel: x")) {
      read(options); // while the question is open
      home.confirmNoPeople(CLAIM, true);
      assertThat(home.noise()).isEqualTo(Need.UNANSWERED);
    }
  }

  @ParameterizedTest
  @CsvSource({"'', 'x,age,label'", "label: x, 'x,y,label'", "together: x, 'x,y,label'"})
  void otherDataNeedANewYesWhileJoinRuns(String option, String header) throws IOException {
    var questions = new DataQuestions(home, _ -> Optional.of(true), _ -> {});
    read("people: none");
    assertThat(questions.ask()).isTrue();

    read("people: none\n" + option, header);
    assertThat(home.describesNoPeople()).isFalse();
    assertThat(home.limit().orElseThrow().always()).as("noise is required").isTrue();
    assertThat(questions.ask()).isTrue();
    assertThat(home.describesNoPeople()).isTrue();
  }

  @Test
  void anOlderYesThatNamesNoDataIsAskedAgain() throws IOException {
    home.remember("no-people.json", true);
    home.remember("no-people-waiver.json", true);
    read("people: none");
    assertThat(ask()).containsExactly(NO_PEOPLE, NOISE, PEOPLE);
  }

  @Test
  void withNoiseTheOwnerSaysWhetherRowsArePeople() throws IOException {
    read("");
    assertThat(ask(true, false)).containsExactly(NOISE, PEOPLE);
    assertThat(said).singleElement().asString().contains("You stay out", "together: COLUMN");
    assertThat(ask(true)).containsExactly(PEOPLE);
    assertThat(ask()).isEmpty();
  }

  @Test
  void noFurtherQuestionComesWithoutNoiseOrWithAColumnForPeople() throws IOException {
    read("");
    assertThat(ask(false)).containsExactly(NOISE);
    home.rememberNoise(true);
    read("together: x");
    assertThat(ask()).isEmpty();
  }

  private void giveOptions(Occasion occasion) {
    AdvanceAnswers options = new AdvanceAnswers();
    options.maxEpsilon = Optional.of("none");
    options.confirmsOnePerPerson = true;
    options.rememberForData(home, new DataQuestions(home, Approver.NOBODY, said::add), occasion);
  }

  @Test
  void optionsInAServicesCommandAnswerOnlyForItsFirstData() throws IOException {
    for (int start = 0; start < 2; start++) {
      read("");
      giveOptions(Occasion.START);
      assertThat(home.noise()).isEqualTo(Need.OPTIONAL);
    }
    assertThat(said).isEmpty();

    read("", "age,crp,label");
    giveOptions(Occasion.START);
    assertThat(said).hasSize(2).allMatch(line -> line.contains("other data at this path"));
    assertThat(ask()).hasSize(2);

    giveOptions(Occasion.ANSWER);
    assertThat(ask()).isEmpty();
  }

  @Test
  void optionsOfAStartThatReadsNothingDoNotAnswerForEarlierData() throws IOException {
    read("");
    home.rememberNoise(true);
    giveOptions(Occasion.START_WITHOUT_DATA);
    assertThat(home.noise()).isEqualTo(Need.REQUIRED);
    assertThat(ask()).containsExactly(PEOPLE);
  }

  @Test
  void anOwnLoopGetsOneQuestionForEachScript() {
    List<Question> asked = new ArrayList<>();
    var questions = new DataQuestions(home, one -> Optional.of(asked.add(one)), _ -> {});
    for (String script : List.of("photos", "photos", "patients")) {
      DataUse loop = DataUse.ofTrainer(true, script);
      home.noteTrainer(loop);
      questions.askAboutOwnLoop(loop);
      questions.ask();
    }
    assertThat(asked).containsExactly(new Question.OwnLoop(), new Question.OwnLoop());
  }

  @Test
  void aConsentForPhotosOrSeriesCoversNoTable() throws IOException {
    home.cover(Optional.of(DataKind.IMAGES));
    read("window: 4");
    Question series = new Question.Columns(DataKind.WINDOWS);
    Optional<DataKind> windows = Optional.of(DataKind.WINDOWS);
    assertThat(ask(true, true, false))
        .containsExactly(new Question.Noise(windows), new Question.OnePerPerson(windows), series);
    assertThat(ask(true)).containsExactly(series);

    read("");
    assertThat(ask(true, true)).containsExactly(PEOPLE, new Question.Columns(DataKind.TABLE));
    read("window: 4");
    assertThat(ask()).isEmpty();
  }
}
