package io.coppice.consent;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.model.Weights;
import io.coppice.common.random.SplitMix64;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.statistics.TableHistograms;
import io.coppice.data.table.schema.SchemaDifference;
import io.coppice.learning.training.ClippedGradientSum;
import io.coppice.learning.training.LocalTrainer;
import io.coppice.planner.Facts;
import io.coppice.planner.RunPlanner;
import io.coppice.run.AgentData;
import io.coppice.run.TrainingPlan;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** After consent, from the bytes of an export to a partner's answer and sums. */
class AgreedSchemaTest {

  /** Here a character is a byte. This is "männlich" in UTF-8. */
  private static final String MALE = new String("m\u00e4nnlich".getBytes(UTF_8), ISO_8859_1);

  private static final List<String> ODD =
      List.of(
          "",
          "094662",
          "1,5",
          "1.5",
          "1.850",
          "3e38",
          "-inf",
          "7 kg",
          "m\u00e4nnlich",
          "\"",
          "\"open",
          "a;b",
          "\"x\nR,1,1,f,ill\nS,2,2,f,ill\nT;1;1;f;ill\nU;2;2;f;ill\n\"",
          "a\tb|c",
          "\0",
          "\u00ff\u00fe",
          "2024-03-17",
          "Ann Lee",
          "train",
          "ill",
          "well",
          "x".repeat(300));
  private static final int CLIP = 1000;

  @TempDir private Path directory;
  private final List<String> said = new ArrayList<>();
  private Clinic clinic;
  private Path file;
  private DataSpec spec;

  /** The header and 60 people. Dose has 20 values, so that one more would tip its kind. */
  private static List<String> table(String person, String separator) {
    Stream<String> rows =
        IntStream.range(0, 60)
            .mapToObj(
                i ->
                    "P%d;%d;%d.5;%s;%s"
                        .formatted(
                            i,
                            1000 + 37 * i % 101,
                            i % 20,
                            i % 2 == 0 ? MALE : "weiblich",
                            i % 3 == 0 ? "ill" : "well"));
    return Stream.concat(Stream.of(person + ";cost;dose;sex;label"), rows)
        .map(row -> separator.equals(";") ? row.replace('.', ',') : row.replace(";", separator))
        .toList();
  }

  private LocalDataSource agree(String name, List<String> lines) throws IOException {
    clinic = new Clinic(directory, "");
    clinic.home.rememberLimit("none");
    clinic.home.rememberNoise(false);
    file = directory.resolve(name);
    LocalDataSource data = restartWith(lines);
    spec = data.newest().spec();
    clinic.home.remember(PartnerFiles.CONSENT, true);
    return data;
  }

  private LocalDataSource restartWith(List<String> lines) throws IOException {
    Files.write(file, lines, ISO_8859_1);
    return new LocalDataSource(clinic.home, file, note -> said.add(note.toString()));
  }

  private TrainingPlan run(LocalDataSource data, DataSpec wanted) {
    Facts facts = Clinic.COALITION.with(new Facts.Data(data.newest(), wanted));
    return clinic.define(
        "run", RunPlanner.plan(Clinic.given("privacy.epsilon=3"), facts).definition());
  }

  private static long[] gradients(TrainingPlan run, Dataset rows) {
    return ClippedGradientSum.of(
            new LocalTrainer(run.architecture(), run.loss(), 1),
            rows,
            Weights.full(run.layout(), run.initialParameters()),
            CLIP)
        .numbers();
  }

  /**
   * Sums over the training rows, the held-out rows, and all rows, each divided by its sensitivity.
   */
  private static List<double[]> sums(
      LocalDataSource data, TrainingPlan run, TableHistograms histograms) {
    AgentData own = data.chooser().samplesFor(run).preprocess(run);
    Dataset rows = histograms.preprocess(data.newest());
    double[] counts = new double[histograms.length()];
    for (int[] person : rows.records()) {
      long[] added = histograms.ofPerson(rows.subset(person));
      Arrays.setAll(counts, i -> counts[i] + added[i] / histograms.sensitivity());
    }
    Stream<double[]> clipped =
        Stream.of(own.train(), own.holdOut().orElseThrow())
            .map(
                part ->
                    Arrays.stream(gradients(run, part))
                        .mapToDouble(n -> (double) n / CLIP)
                        .toArray());
    return Stream.concat(clipped, Stream.of(counts)).toList();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {"patient|,|P", "patient|;|P", "patient|,|", "id|,|P"})
  @Tag("slow")
  void oneMorePersonChangesEachSumByAtMostItsSensitivity(
      String person, String separator, String named) throws IOException {
    List<String> lines =
        named == null ? withoutNames(table(person, separator)) : table(person, separator);
    LocalDataSource without = agree("a.csv", lines);
    TrainingPlan run = run(without, spec);
    List<Feature> columns = new ArrayList<>(spec.columns());
    columns.set(0, Feature.Number.ofRange("cost", 0, 2000));
    TableHistograms histograms = new TableHistograms(spec.withColumns(columns), true);
    DataSpec probe =
        spec.withColumns(List.of(columns.getFirst(), new Feature.Category("dose", List.of("1"))));
    List<double[]> before = sums(without, run, histograms);
    double largest = 0;

    for (int seed = 0; seed < 100; seed++) {
      Random random = new Random(SplitMix64.seed(seed));
      List<String> cells =
          new ArrayList<>(List.of(lines.get(1).replaceFirst("^(P0)?", "Q").split(separator)));
      random
          .ints(1 + random.nextInt(2), 1, cells.size())
          .forEach(c -> cells.set(c, ODD.get(random.nextInt(ODD.size()))));
      String row = String.join(separator, cells.subList(0, seed % 10 == 0 ? 3 : 5));
      List<String> more = new ArrayList<>(lines);
      more.addAll(
          random.nextBoolean() ? 1 : 1 + random.nextInt(60),
          Collections.nCopies(seed % 3 == 0 ? 200 : 1, row));
      restartWith(lines);
      LocalDataSource with = restartWith(more);

      assertThat(with.schema().differences(probe, false)).as(row).isEmpty();
      List<double[]> after = sums(with, run, histograms);
      for (int s = 0; s < before.size(); s++) {
        double[] one = before.get(s);
        double[] other = after.get(s);
        largest =
            Math.max(
                largest,
                IntStream.range(0, one.length)
                    .mapToDouble(i -> Math.pow(one[i] - other[i], 2))
                    .sum());
      }
      assertThat(largest).as("seed %d: %s", seed, row).isLessThan(1 + 1e-9);
    }
    assertThat(largest).isGreaterThan(0.99);
    assertThat(String.join("\n", said))
        .contains(
            "a.csv:2 has", "another encoding", "too many cells", "too few cells", "quotation mark");
  }

  @ParameterizedTest
  @ValueSource(strings = {"f", "\"two\nlines\""})
  void quotationMarksNeitherAddNorSwallowRows(String atConsent) throws IOException {
    List<String> lines = new ArrayList<>(table("patient", ","));
    lines.add("Q,1,1," + atConsent + ",ill");
    agree("a.csv", lines);
    lines.add(1, "R,1,1,\"stray,ill");
    lines.add(30, "S,1,1,\"a \"\"b\"\"\r\n\n" + "T,1,1,f,ill\n".repeat(5000) + "\",ill");

    Dataset read = restartWith(lines).newest();
    assertThat(read.records()).hasDimensions(62, 1);
    assertThat(said)
        .anyMatch(
            line -> line.contains("1 of 63 rows") && line.contains("a.csv:2 has a quotation mark"));
  }

  private static List<String> withoutNames(List<String> lines) {
    return lines.stream().map(line -> line.replaceFirst("^P\\d+", "")).toList();
  }

  @ParameterizedTest
  @CsvSource({
    "patient, 7, '', 61",
    "MRN, A7, 'ignore: [MRN]', 61",
    "cow_id, 7, '', 61",
    "patient, 7, 'schema: {patient: person}', 61",
    "patient, 7, 'schema: {patient: category}', 61",
    "patient, 7, 'keep: [patient]', 69",
    "donor, yes, '', 69",
    "ward_id, 7, '', 69",
    "doctor_id, 7, '', 69",
    "batch no, 7, '', 69",
    "discharge_type_id, 7, '', 69"
  })
  void anIdentifierThatWasEmptyAtConsentGroupsRows(
      String title, String name, String yaml, int records) throws IOException {

    List<String> lines = new ArrayList<>(withoutNames(table(title, ",")));
    agree("a.csv", lines);
    clinic.options(yaml);
    restartWith(lines);
    IntStream.range(0, 9).forEach(i -> lines.add(name + "," + i + ",1,f,ill"));
    restartWith(lines);
    assertThat(restartWith(lines).newest().records()).hasNumberOfRows(records);
  }

  @Test
  void anIdentifierThatFillsLaterSplitsNoAgreedPerson() throws IOException {
    List<String> lines = new ArrayList<>(List.of("client_id,email,x,label"));
    IntStream.range(0, 120).forEach(i -> lines.add("C%d,,%d.5,%d".formatted(i / 2, i, i % 2)));
    agree("a.csv", lines);
    lines.add("C0,ann@example.org,1.5,0");
    assertThat(restartWith(lines).newest().records()).hasNumberOfRows(60);
  }

  @Test
  void aBrokenJsonLineIsSkipped() throws IOException {
    List<String> lines =
        IntStream.range(0, 60)
            .mapToObj(i -> "{\"x\": %d.5, \"label\": %d}".formatted(i, i % 2))
            .collect(Collectors.toCollection(ArrayList::new));
    agree("a.jsonl", lines);
    lines.addAll(0, List.of("{\"x\": 1", "{\"x\": \"\u00e4\"}"));
    assertThat(restartWith(lines).newest().size()).isEqualTo(60);
    assertThat(said)
        .anyMatch(line -> line.contains("2 of 62 rows") && line.contains("a.jsonl:1 is not"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        ";|/|another header",
        ",|.|dose are no longer numbers",
        "weiblich|\u00e4|30 rows are broken",
        "patient|who|lacks patient",
        "sex|gender|no column sex"
      })
  void noRunGetsABadExportOrTheOneBefore(String good, String bad, String why) throws IOException {
    LocalDataSource data = agree("a.csv", table("patient", ";"));
    TrainingPlan run = run(data, spec);
    Files.writeString(
        file, Files.readString(file, ISO_8859_1).replace(good, bad) + "\n", ISO_8859_1);
    data.refresh();
    data.refresh();
    assertThatThrownBy(
            () -> data.chooser().schemaFor(run).orElseThrow().checkTitles(run.dataSpec()))
        .hasMessageContaining(why);
  }

  @Test
  void theOwnerCanStillCorrectAGuess() throws IOException {
    agree("a.csv", table("patient", ";"));
    clinic.options("separator: ','\ntogether: cost\nschema: {dose: category}");
    LocalDataSource data = restartWith(table("patient", ","));
    assertThat(data.newest().personColumn()).contains("cost");
    assertThat(data.schema().differences(spec, false))
        .contains(new SchemaDifference.CategoriesAsNumbers("dose"));
  }

  @Test
  void mappedNumbersAreNoBadExport() throws IOException {
    List<String> lines =
        table("patient", ";").stream()
            .map(row -> row.replace("ill", "1").replace("well", "0"))
            .toList();
    agree("a.csv", lines);
    clinic.options("classes: {0: well, 1: ill}");
    assertThat(restartWith(lines).newest().spec().classes()).containsExactly("ill", "well");
  }

  private ConsentDecision decide(LocalDataSource data, DataSpec wanted) {
    return clinic
        .consent()
        .decide(
            run(data, wanted),
            new RunFacts.Data(
                RunFacts.Start.UNCHECKED,
                Optional.of(data.schema()),
                Optional.empty(),
                Set.of(),
                false,
                0,
                LocalDate.EPOCH));
  }

  @Test
  void newColumnsAndClassesAskTheOwner() throws IOException {
    List<String> lines = table("patient", ";");
    LocalDataSource data = agree("a.csv", lines);
    assertThat(decide(data, spec)).isInstanceOf(ConsentDecision.Join.class);
    data =
        restartWith(
            lines.stream()
                .map(row -> row + (row.startsWith("P") ? ";" + row.length() % 2 : ";hiv"))
                .toList());

    assertThat(decide(data, spec)).isInstanceOf(ConsentDecision.Join.class);
    assertThat(decide(data, data.newest().spec())).isInstanceOf(ConsentDecision.Ask.class);
    assertThat(decide(data, spec.with(List.of("ill", "well", "dead"), List.of())))
        .isInstanceOf(ConsentDecision.Ask.class);
  }

  /** The table with a further column of the two classes. */
  private static List<String> adding(String title, List<String> lines) {
    return lines.stream()
        .map(row -> row + ";" + (row.startsWith("P") ? row.replaceFirst(".*;", "") : title))
        .toList();
  }

  @ParameterizedTest
  @ValueSource(strings = {"mood", "target"})
  void aNewColumnIsNoLabelWithoutAYes(String title) throws IOException {
    List<String> lines = new ArrayList<>(table("patient", ";"));
    lines.set(0, lines.getFirst().replace("label", "outcome"));
    clinic = new Clinic(directory, "");
    clinic.home.rememberLimit("none");
    clinic.home.rememberNoise(false);
    file = directory.resolve("a.csv");
    LocalDataSource data = restartWith(lines);
    clinic.home.remember(PartnerFiles.CONSENT, true);
    List<Feature> columns = List.of(Feature.Number.ofRange("cost", 0, 2000));
    List<String> classes = List.of("ill", "well");
    assertThat(decide(data, DataSpec.ofTable(Optional.of("outcome"), classes, columns)))
        .isInstanceOf(ConsentDecision.Join.class);

    DataSpec crafted = DataSpec.ofTable(Optional.of(title), classes, columns);
    assertThat(decide(restartWith(adding(title, lines)), crafted))
        .isInstanceOf(ConsentDecision.Ask.class);
    clinic.options("gaps: [999]");
    assertThat(restartWith(adding(title, lines)).schema().differences(crafted, false))
        .contains(new SchemaDifference.NewColumn(title));
    clinic.options("label: " + title);
    assertThat(decide(restartWith(adding(title, lines)), crafted))
        .isInstanceOf(ConsentDecision.Join.class);
  }

  @Test
  void anEarlierYesDoesNotCoverAColumnThatWasClosedSince() throws IOException {
    List<String> lines = table("patient", ";");
    assertThat(decide(agree("a.csv", lines), spec)).isInstanceOf(ConsentDecision.Join.class);
    clinic.options("schema: {sex: unused}");
    LocalDataSource data = restartWith(lines);
    assertThat(decide(data, spec)).isInstanceOf(ConsentDecision.Ask.class);
    assertThat(decide(data, spec)).isInstanceOf(ConsentDecision.Ask.class);
    assertThat(clinic.consent().state().preprocessing().isFirstOpen()).isFalse();

    for (int start = 0; start < 2; start++) {
      Clinic.answerPreprocessing(clinic.consent(), run(data, spec), false);
      assertThat(decide(data, spec)).isNotInstanceOf(ConsentDecision.Join.class);
      assertThat(clinic.consent().state().preprocessing().isDeclined(run(data, spec))).isTrue();
      assertThat(clinic.consent().state().preprocessing().isFirstOpen()).isFalse();
    }

    Clinic.answerPreprocessing(clinic.consent(), run(data, spec), true);
    assertThat(decide(data, spec)).isInstanceOf(ConsentDecision.Join.class);
  }

  @ParameterizedTest
  @CsvSource({
    "data.yml, 'ignore: [sex]'",
    "data.yaml, 'ignore: [Sex]'",
    "data.yaml, 'ignore: [sex'"
  })
  void refusedOptionsKeepTheEarlierDataFromRuns(String name, String text) throws IOException {
    LocalDataSource data = agree("a.csv", table("patient", ";"));
    TrainingPlan run = run(data, spec);
    Path options = Files.writeString(directory.resolve(name), text);
    assertThat(List.of(data.refresh(), data.refresh())).containsExactly(false, true);
    assertThat(said.getLast()).contains("No new run gets your data", name);
    assertThatThrownBy(() -> data.chooser().samplesFor(run)).hasMessageContaining(name);

    Files.delete(options);
    assertThat(List.of(data.refresh(), data.refresh())).containsExactly(false, true);
    assertThat(data.chooser().samplesFor(run).train().size()).isEqualTo(60);
  }

  @Test
  void anEarlierYesDoesNotCoverALabelThatWasClosedSince() throws IOException {
    List<String> lines = adding("mood", table("patient", ";"));
    LocalDataSource data = agree("a.csv", lines);
    List<Feature> columns = List.of(Feature.Number.ofRange("cost", 0, 2000));
    DataSpec other = DataSpec.ofTable(Optional.of("mood"), List.of("ill", "well"), columns);
    assertThat(decide(data, other)).isInstanceOf(ConsentDecision.Ask.class);
    Clinic.answerPreprocessing(clinic.consent(), run(data, other), true);
    assertThat(decide(data, other)).isInstanceOf(ConsentDecision.Join.class);

    clinic.options("schema: {mood: unused}");
    assertThat(decide(restartWith(lines), other)).isInstanceOf(ConsentDecision.Ask.class);
  }

  @Test
  void anExportMayDropADescribedColumnButNotRespellIt() throws IOException {
    List<String> lines = table("patient", ";");
    agree("a.csv", adding("mood", lines));
    clinic.options("schema: {mood: unused}");
    restartWith(adding("mood", lines));

    assertThatThrownBy(() -> restartWith(adding("Mood", lines)))
        .hasMessageContaining("Did you mean Mood?");
    assertThat(restartWith(lines.subList(0, 56)).newest().size()).isEqualTo(55);
    assertThat(restartWith(lines.subList(0, 51)).newest().size()).isEqualTo(50);
  }
}
