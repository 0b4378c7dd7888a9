package io.coppice.data.statistics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.Diagnostic;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Proposal;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.data.table.schema.ExpectedSchema;
import io.coppice.data.table.schema.SchemaDifference;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** From the agents' files to the public sums, and from those to a definition. */
@Tag("modes")
class StatisticsQueryTest {

  @TempDir private Path directory;

  private Dataset table(String head, int rows, IntFunction<String> row) throws IOException {
    Path file = Files.createTempFile(directory, "site", ".csv");
    Files.write(
        file, Stream.concat(Stream.of(head), IntStream.range(0, rows).mapToObj(row)).toList());
    return Datasets.open(file, Split.TRAIN);
  }

  private static TableStatistics statistics(Dataset... agents) {
    return StatisticsQuery.of(agents[0], agents[0].spec()).ask(List.of(agents), true);
  }

  private static DataSpec asking(Feature... columns) {
    return DataSpec.ofTable(Optional.of("label"), List.of("0", "1"), List.of(columns));
  }

  private static Feature words(String name) {
    return new Feature.Category(name, List.of("*"));
  }

  @Test
  void theFirstPartnerDoesNotDecide() throws IOException {
    String head = "patient_id,age,cholesterol,ward,zip,scale,label";
    Dataset first =
        table(
            head,
            100,
            i -> "%d,%d,0,,10115,mg,%s".formatted(i, 30 + i % 41, i < 50 ? "no" : "yes"));
    Dataset second =
        table(
            head,
            100,
            i ->
                "%d,%d,%d,%s,01067,mg,%s"
                    .formatted(
                        i,
                        30 + i % 41,
                        150 + i * 7 % 90,
                        i < 60 ? "east" : i < 80 ? "East" : "west",
                        i < 20 ? "maybe" : "NO"));
    assertThat(first.spec().columns()).extracting(Feature::name).containsExactly("age");

    Proposal proposal = statistics(first, second).proposal();
    DataSpec spec = proposal.spec();
    assertThat(spec.columns())
        .extracting(Feature::name)
        .containsExactly("age", "cholesterol", "ward", "zip");
    assertThat(((Feature.Number) spec.columns().get(1)).mean()).isBetween(94.0, 99.0);
    assertThat(spec.columns())
        .endsWith(
            new Feature.Category("ward", List.of("east", "west")),
            new Feature.Category("zip", List.of("01067", "10115")));
    assertThat(spec.classes()).containsExactly("maybe", "no", "yes");
    assertThat(spec.shares()).containsExactly(0.1, 0.65, 0.25);
    assertThat(proposal.notes()).singleElement().asString().contains("scale (no agent has five");
  }

  @ParameterizedTest
  @CsvSource({"0, 1, 1", "-120, 2, 1", "52.52, 0.01, 1", "1e6, 500, 1", "0, 1e-12, 1", "0, 1e9, 7"})
  void quantilesAreNearTheTrueOnesAtAnyScale(double centre, double spread, int power)
      throws IOException {
    Random random = new Random(1);
    double[] values =
        IntStream.range(0, 1800)
            .mapToDouble(
                i -> centre + spread * Math.pow(random.nextGaussian() + i / 900.0 - 1, power))
            .toArray();
    List<Dataset> agents = new ArrayList<>();
    for (int start : List.of(0, 600, 1200)) {
      agents.add(table("x,label", 600, i -> values[start + i] + "," + i % 2));
    }
    var found =
        (Distribution.Numbers)
            new StatisticsQuery(asking(words("x"))).ask(agents, true).columns().getFirst();
    Arrays.sort(values);
    for (int percent = 5; percent < 100; percent += 5) {
      assertThat(found.quantile(percent / 100.0))
          .isBetween(values[18 * (percent - 1)], values[18 * (percent + 1)]);
    }
  }

  @Test
  void codesAndMissingValuesAreExact() throws IOException {
    List<String> cells = List.of("-2", "-0", "0", "0.3", "7", "2019", "2020", "");
    Distribution found =
        statistics(table("patient,x,label", 400, i -> i + "," + cells.get(i % 8) + "," + i % 3))
            .columns()
            .getFirst();
    assertThat(((Distribution.Numbers) found).counts())
        .isEqualTo(Map.of(-2.0, 50L, 0.0, 100L, 0.3, 50L, 7.0, 50L, 2019.0, 50L, 2020.0, 50L));
    assertThat(found.missing()).isEqualTo(50);
  }

  /** Even if the operator could read one agent's answer, and knew everybody else. */
  @ParameterizedTest
  @CsvSource({
    "85,clerk,0",
    "-1e30,clerk,0",
    ",clerk,0",
    "n/a,clerk,0",
    "0,mayor,0",
    "0,,0",
    "0,clerk,rare",
    "0,clerk,"
  })
  void fourUnusualPeopleChangeNothingHoweverManyRowsTheyHave(String dose, String work, String label)
      throws IOException {
    String odd =
        Stream.of(dose, work, label)
            .map(cell -> cell == null ? "" : cell)
            .collect(Collectors.joining(","));
    StatisticsQuery query = new StatisticsQuery(asking(words("dose"), words("work")));
    List<long[]> answers = new ArrayList<>();
    for (int people : List.of(0, 4, 5)) {
      Dataset data =
          table(
              "patient,dose,work,label",
              600,
              i -> i / 10 + "," + (i / 10 < people ? odd : "0,clerk,0"));
      answers.add(query.answer(ValueGroup.of(data, query.spec(), true), List.of()));
    }
    assertThat(answers.get(0)).isEqualTo(answers.get(1)).isNotEqualTo(answers.get(2));
  }

  /** So no difference of cells is one to four either: between rounds, runs, kinds or columns. */
  @Test
  void everyCellIsAMultipleOfFiveWhateverTheOperatorAsksOrForges() throws IOException {
    for (int seed = 0; seed < 40; seed++) {
      Random random = new Random(seed);
      Supplier<String> cell =
          () ->
              switch (random.nextInt(30)) {
                case 0 -> "";
                case 1, 2 -> "w" + random.nextInt(3);
                case 3 -> "<2";
                default -> String.valueOf(Math.round(Math.exp(2 * random.nextGaussian())));
              };
      int rows = 50 + seed;
      Dataset data =
          table(
              "patient,a,b,c",
              rows,
              i -> i + "," + cell.get() + "," + cell.get() + "," + cell.get());
      DataSpec spec =
          DataSpec.ofTable(
              Optional.of("c"),
              List.of("0", "1"),
              List.of(words("a"), new Feature.Number("b", seed, 1e-9, OptionalDouble.of(7))));
      var groups = ValueGroup.of(data, spec, true);
      assertThat(
              ValueGroup.of(
                  data,
                  DataSpec.ofTable(
                      Optional.of("a"), List.of("1", "x"), List.of(words("c"), words("b"))),
                  true))
          .isEqualTo(groups.reversed());
      for (List<ValueGroup> column : groups) {
        assertThat(column).allMatch(group -> group.rows() >= 5);
        assertThat(column.stream().mapToLong(ValueGroup::rows).sum())
            .isEqualTo(5 * Math.round(rows / 5.0));
      }
      List<long[]> forged = new ArrayList<>();
      for (int round = 0; round < StatisticsQuery.ROUNDS; round++) {
        long[] answer = new StatisticsQuery(spec).answer(groups, forged);
        assertThat(Arrays.stream(answer).filter(count -> count % 5 != 0)).isEmpty();
        forged.add(Arrays.stream(answer).map(count -> count * random.nextLong()).toArray());
      }
    }
  }

  @Test
  void noNameBecomesAWord() throws IOException {
    Dataset data = table("patient_id,lab,label", 600, i -> i + "," + (1000 + i / 10) + "," + i % 2);
    assertThatThrownBy(() -> ValueGroup.of(data, asking(words("patient_id")), true))
        .hasMessageContaining("identifies people");
    assertThat(ValueGroup.of(data, asking(words("lab")), true).getFirst())
        .allMatch(group -> group.word().isEmpty());
  }

  @Test
  void freeTextAndNamesAreNotSentEvenAsTheLabel() throws IOException {
    Dataset data =
        table(
            "x,note,surname,scale,c",
            200,
            i ->
                "%d.5,%s,%s,mg,%d"
                    .formatted(
                        i,
                        i < 60 ? "has hiv" : i < 100 ? i + " pills" : i == 100 ? "7" : "",
                        i < 20 ? "Lee" : "",
                        i % 2));
    for (String label : List.of("c", "note", "surname")) {
      List<Feature> columns =
          Stream.of("c", "note", "surname", "scale")
              .filter(name -> !name.equals(label))
              .map(StatisticsQueryTest::words)
              .toList();
      DataSpec spec = DataSpec.ofTable(Optional.of(label), List.of("0", "1"), columns);
      assertThat(
              ValueGroup.of(data, spec, true).stream()
                  .flatMap(List::stream)
                  .flatMap(group -> group.word().stream()))
          .containsOnly("", "0", "1", "mg");
    }
  }

  @Test
  void frequentWordsSurviveTooManyLocalOnesWithTheirFullCount() throws IOException {
    Dataset[] sites = new Dataset[5];
    for (int site : List.of(0, 1, 2, 3, 4)) {
      int flu = site == 0 ? 5 : 100;
      sites[site] =
          table(
              "patient,diagnosis,label",
              510 + flu,
              i ->
                  i
                      + ","
                      + (i < 500 ? "s" + site + "c" + i / 10 : i < 510 ? "" : "flu")
                      + ","
                      + i % 2);
    }
    TableStatistics found = statistics(sites);
    var diagnosis = (Distribution.Words) found.columns().getFirst();
    assertThat(diagnosis.counts()).containsEntry("flu", 405L).hasSizeGreaterThan(140);
    assertThat(diagnosis.missing()).isEqualTo(50);
    assertThat(found.proposal().notes())
        .map(Diagnostic::toString)
        .anyMatch(note -> note.startsWith("Warning: There are too many categories in diagnosis"));
    assertThat(statistics(sites[0], sites[1]).caveats()).isEmpty();
  }

  @Test
  void unreadAndAbsentColumnsAreMissingWithoutAQuestion() throws IOException {
    Dataset first =
        table(
            "x,date_of_death,work,label",
            100,
            i -> i + ".5,," + (i < 50 ? "sea," : "home,") + i % 2);
    Dataset second =
        table("x,date_of_death,label", 100, i -> i + ".5,2020-01-1" + i % 9 + "," + i % 2);
    DataSpec asked = StatisticsQuery.of(first, first.spec()).spec();
    ExpectedSchema schema = new ExpectedSchema(second);
    schema.checkTitlesOfStatistics(asked);
    DataSpec misspelt = asking(new Feature.Number("xx", 0, 1, OptionalDouble.empty()));
    assertThatThrownBy(() -> schema.checkTitlesOfStatistics(misspelt))
        .hasMessageContaining("no column xx");
    assertThat(schema.differencesOfStatistics(asked)).isEmpty();
    assertThat(schema.differencesOfStatistics(asking(words("work"), words("date_of_death"))))
        .containsExactly(new SchemaDifference.FewColumns(0));
    assertThat(ValueGroup.leftOut(second, asked, true))
        .satisfiesExactly(
            absent -> assertThat(absent.text()).contains("You lack", "'missing: [work]'"),
            unread -> assertThat(unread.text()).contains("not used here", "date_of_death"));

    TableStatistics found = statistics(first, second);
    assertThat(found.columns()).extracting(Distribution::missing).containsExactly(0L, 200L, 100L);
    assertThat(found.unread()).containsExactly("date_of_death", "work");
    assertThat(found.proposal().spec().columns()).extracting(Feature::name).containsExactly("x");
  }

  @Test
  void fourDatesLookLikeAnEmptyColumn() throws IOException {
    String head = "x,date_of_death,label";
    Dataset none = table(head, 100, i -> i + ".5,," + i % 2);
    Dataset four = table(head, 100, i -> i + ".5," + (i < 4 ? "2020-01-11," : ",") + i % 2);
    assertThat(statistics(none, four)).isEqualTo(statistics(none, none));
  }

  @Test
  void theOwnerLearnsWhichRowsAreNotCounted() throws IOException {
    Dataset data =
        table(
            "patient,x,label", 4600, i -> (i < 4000 ? i / 1000 : i / 10) + "," + i + ".5," + i % 2);
    assertThat(statistics(data).rows()).isEqualTo(640);
    assertThat(ValueGroup.leftOut(data, data.spec(), true))
        .singleElement()
        .asString()
        .contains("3,960 of 4,600");
    assertThat(ValueGroup.leftOut(data, data.spec(), false)).isEmpty();
  }

  @Test
  void aLateAgentChangesNoCountAndGarbageIsNamed() throws IOException {
    Dataset data = table("x,label", 200, i -> i + ".5," + i % 2);
    StatisticsQuery query = StatisticsQuery.of(data, data.spec());
    List<long[]> totals = new ArrayList<>();
    for (int agents : List.of(1, 2, 3)) {
      totals.add(
          Arrays.stream(query.answer(ValueGroup.of(data, query.spec(), true), totals))
              .map(count -> agents * count)
              .toArray());
    }
    assertThat(query.read(totals)).isEqualTo(statistics(data));
    totals.getFirst()[0] = 1000;
    assertThatThrownBy(() -> query.read(totals)).hasMessageContaining("x do not add up");
  }
}
