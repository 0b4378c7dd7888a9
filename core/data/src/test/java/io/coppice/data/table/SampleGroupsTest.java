package io.coppice.data.table;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Preprocessing;
import io.coppice.data.partition.Partitioners;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Samples that belong together stay together, and their names stay out of definitions. */
class SampleGroupsTest {

  @TempDir private Path directory;

  private Path write(String file, String header, int rows, IntFunction<String> row)
      throws IOException {
    return Files.write(
        directory.resolve(file),
        Stream.concat(Stream.of(header), IntStream.range(0, rows).mapToObj(row)).toList());
  }

  private static Dataset open(Path path) {
    return Datasets.open(path, Split.TRAIN);
  }

  @Test
  void aPersonIsTheSameInEveryFileAndForEveryRun() throws IOException {
    Dataset all =
        open(write("a.csv", "patient,x,label", 90, i -> "P" + i / 3 + "," + i + ".5," + i % 2));
    Dataset few =
        new Preprocessing(all.spec())
            .apply(open(write("b.csv", "x,label,PatientID", 4, i -> i + ".7,1,p" + (9 - i / 2))));
    assertThat(all.people()).isEqualTo(30);
    assertThat(few.people()).isEqualTo(2);
    assertThat(few.subset(new int[] {3}).person(0)).isEqualTo(all.person(24));
  }

  @ParameterizedTest
  @CsvSource({"C, 70000", "0, 11000", "400000000000, 11000"})
  @Tag("slow")
  void peopleAreRecognisedInALargeTable(String prefix, int cards) throws IOException {
    Dataset all =
        open(
            write(
                "a.csv",
                "cardholder,amount,label",
                2 * cards,
                i -> prefix + (100_000 + i / 2) + "," + i % 499 + "," + i % 2));
    assertThat(all.personColumn()).contains("cardholder");
    assertThat(all.people()).isEqualTo(cards);
  }

  @Test
  void withoutNamesAPersonIsTheContent() throws IOException {
    Dataset all = open(write("a.csv", "id,site,x,label", 90, i -> i + ",north," + i / 2 + ".5,a"));
    Dataset few = open(write("b.csv", "label,x", 2, i -> "a," + (7 - i) + ".50"));
    assertThat(all.people()).isEqualTo(45);
    assertThat(few.person(0)).isEqualTo(all.person(14));
    byte[] pixels = {1, 2, 2, 1, 1, 2};
    assertThat(Dataset.ofBytes(new Dataset.Shape(1, 1, 2, 1), pixels, new int[3]).people())
        .isEqualTo(2);
  }

  /** Forty people with six rows each, mixed. The whole part of x is the person. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          patient     | P%03d             |
          patient_id  | 10%02d            |
          Subject     | %d                |
          Subject     | 12.%02d1          |
          identifiant | 5%03d             |
          BirthDate   | 19%02d-03-17      |
          MachineNo   | %d                |
          account     | 9876543210%02d    |
          wer         | Ann L%2$c%3$c     |
          vache       | %2$c%3$cy         |
          contact     | a%d@example.org   |
          ''          | P%03d             |
          patient     | P%03d             | ignore: [patient]
          cow         | %d                | together: cow
          """)
  void rowsOfOnePersonStayTogether(String title, String name, String options) throws IOException {
    Files.writeString(directory.resolve("data.yaml"), options == null ? "" : options);
    IntFunction<String> names = p -> name.formatted(p, 'a' + p / 8, 'a' + p % 8);
    write(
        "a.csv",
        title + ",x,label",
        240,
        i -> names.apply(i % 40) + "," + (i % 40 + i / 999.0) + "," + i % 2);
    Datasets.Parts parts = Datasets.parts(directory, Optional.empty());
    assertThat(parts.train().spec().columns()).extracting(Feature::name).containsExactly("x");
    assertThat(parts.notes().toString()).contains(title + " stay together, in 40 groups.");
    assertThat(parts.test().people()).isEqualTo(8);
    assertStayTogether(parts);
  }

  /** No whole part of x is in two places. */
  private static void assertStayTogether(Datasets.Parts parts) {
    for (String how : List.of("iid", "dirichlet:1")) {
      Stream<Dataset> agents =
          Arrays.stream(Partitioners.parse(how).split(parts.train(), 3, 1))
              .map(parts.train()::subset);
      assertThat(
              Stream.concat(agents, Stream.of(parts.test())).flatMap(SampleGroupsTest::wholeParts))
          .doesNotHaveDuplicates();
    }
  }

  private static Stream<Integer> wholeParts(Dataset data) {
    float[] row = new float[data.sampleSize()];
    return IntStream.range(0, data.size())
        .mapToObj(
            i -> {
              data.copySample(i, row, 0);
              return (int) row[row.length - 1];
            })
        .distinct();
  }

  @Test
  void copiesWithNewNamesStayTogether() throws IOException {
    write("a.csv", "patient,x,label", 240, i -> "P" + i + "," + i % 60 + ".5," + i % 2);
    assertStayTogether(Datasets.parts(directory, Optional.empty()));
  }

  @Test
  void windowsOfOneMachineStayTogether() throws IOException {
    Files.writeString(directory.resolve("data.yaml"), "window: 4\nstride: 1");
    write("a.csv", "machine,x,label", 300, i -> i / 15 + "," + i / 15.0 + "," + i / 15 % 2);
    assertStayTogether(Datasets.parts(directory, Optional.empty()));
  }

  @Test
  void threeSitesAreTooFewToKeepTogether() throws IOException {
    write(
        "a.csv",
        "site,visit_id,patient,x,label",
        240,
        i -> "S%d,%d,P%d,%s,%d".formatted(i / 6 % 3, i / 2, i / 6, i / 6.0, i % 2));
    Datasets.Parts parts = Datasets.parts(directory, Optional.empty());
    assertThat(parts.notes().toString()).contains("share the places in site");
    assertThat(parts.train().spec().ignored()).containsExactly("site", "visit_id", "patient");
    assertStayTogether(parts);
  }

  @Test
  void separateTestDataMayHaveTheSamePeople() throws IOException {
    write("train.csv", "patient,x,label", 60, i -> "P" + i / 2 + "," + i + ".5," + i % 2);
    write("test.csv", "patient,x,label", 10, i -> "P" + (i + 27) + "," + i + ".7," + i % 2);
    assertThat(Datasets.parts(directory, Optional.empty()).notes().toString())
        .contains("3 of 10 test samples, or their patient, also occur in the training data");
  }

  @Test
  void wordsOfFewPeopleBecomeOther() throws IOException {
    Dataset data =
        open(
            write(
                "a.csv",
                "patient,work,label",
                240,
                i -> i / 6 + "," + (i < 24 ? "mayor" : i < 54 ? "nurse" : "clerk") + "," + i % 2));
    assertThat(data.spec().columns())
        .containsExactly(new Feature.Category("work", List.of("clerk", "nurse")));
    assertThat(data.proposal().notes().toString()).contains("'other'").doesNotContain("mayor");
  }

  @ParameterizedTest
  @CsvSource({
    "uric acid, %d,",
    "days in hospital, %d,",
    "diagnosis, J%d,",
    "gene, G%d, keep: [gene]"
  })
  void otherColumnsStayFeatures(String title, String value, String options) throws IOException {
    Files.writeString(directory.resolve("data.yaml"), options == null ? "" : options);
    write("a.csv", title + ",x,label", 200, i -> value.formatted(i % 25) + "," + i + ".5," + i % 2);
    assertThat(open(directory).spec().ignored()).isEmpty();
    assertThat(open(directory).people()).isEqualTo(200);
  }

  @Test
  void numbersThatMayNameThingsGetAWarning() throws IOException {
    write("a.csv", "cow,x,label", 240, i -> i % 40 + "," + i + ".5," + i % 2);
    assertThat(open(directory).proposal().notes().toString()).contains("'together: cow'");
  }

  @ParameterizedTest
  @CsvSource({
    "id, %d, 60, 1",
    "id, %d, 60, 3",
    "device, d%d, 12, 5",
    "caseid, 7%d3, 60, 1",
    "case no, %d, 60, 2",
    "wer, P%d, 60, 2"
  })
  @Tag("slow")
  void onePersonWithManyRowsIsOneMorePerson(String title, String name, int people, int each)
      throws IOException {
    int rows = people * each;
    for (int more : new int[] {0, 2, 1000}) {
      Dataset data =
          open(
              write(
                  "a.csv",
                  title + ",x,label",
                  rows + more,
                  i -> name.formatted(i < rows ? i * 7 % people : 99) + "," + i + ".5," + i % 2));
      assertThat(data.records().length)
          .isEqualTo(people + Integer.signum(more))
          .isEqualTo(data.people());
    }
  }

  @ParameterizedTest
  @CsvSource({"yes, no", "1, 0"})
  void oneOddCellDoesNotMakePeopleOfAFlag(String yes, String no) throws IOException {
    Dataset data =
        open(
            write(
                "a.csv",
                "patient,donor,label",
                40,
                i -> "P" + i + "," + (i == 7 ? "pending" : i < 20 ? yes : no) + "," + i % 2));
    assertThat(data.records().length).isEqualTo(40);
    assertThat(data.spec().ignored()).containsExactly("patient");
  }

  @Test
  void onePersonDoesNotShiftTheWindowsOfOthers() throws IOException {
    Files.writeString(directory.resolve("data.yaml"), "window: 4");
    List<List<Long>> windows = new ArrayList<>();
    for (int more : new int[] {0, 3}) {
      Dataset data =
          open(
              write(
                  "a.csv",
                  "patient,x,label",
                  200 + more,
                  i -> (i < more ? "Q" : "P" + (i - more) % 20) + "," + (i - more) + ".5,a"));
      assertThat(
              new Preprocessing(data.spec())
                  .byRecord(data, new io.coppice.engine.nn.Shape(1, 1, 4))
                  .records())
          .hasDimensions(20, 2);
      windows.add(
          IntStream.range(0, data.size()).mapToObj(i -> data.content(i, List.of("x"))).toList());
    }
    assertThat(windows.getLast()).isEqualTo(windows.getFirst());
  }

  @Test
  void aFileMayNameItsPerson() throws IOException {
    for (int person : IntStream.range(0, 20).toArray()) {
      write("subject" + person + ".csv", "x,label", 9, i -> person + "." + i + "," + i % 2);
    }
    assertStayTogether(Datasets.parts(directory, Optional.empty()));
  }

  @Test
  void manyRareWordsLeaveTheFrequentOnes() throws IOException {
    write("a.csv", "work,label", 300, i -> (i < 120 ? "rare" + i : "clerk") + "," + i % 2);
    assertThat(open(directory).spec().columns())
        .containsExactly(new Feature.Category("work", List.of("clerk")));
  }

  @Test
  void fewCountedCodesAreNames() throws IOException {
    write("a.csv", "anlage,x,label", 80, i -> "M0" + i / 10 + "," + i + ".5," + i % 2);
    assertThat(open(directory).spec().ignored()).containsExactly("anlage");
  }

  @ParameterizedTest
  @CsvSource({
    "y, Neighbouring windows stay together",
    "machine, Each window has rows of one machine"
  })
  void overlappingWindowsStayTogetherOrItIsSaid(String title, String told) throws IOException {
    Files.writeString(directory.resolve("data.yaml"), "window: 4\nstride: 1");
    write("a.csv", title + ",x,label", 300, i -> i % 20 + "," + i + ".5," + i % 2);
    assertThat(Datasets.parts(directory, Optional.empty()).notes().toString()).contains(told);
  }
}
