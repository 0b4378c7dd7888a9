package io.coppice.data.table.checks;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Diagnostic;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Columns that give the label away are named, and honest ones are not. */
class LabelLeaksTest {

  @TempDir private Path directory;
  private final Random random = new Random(1);

  private Dataset table(String header, int rows, IntFunction<String> row) throws IOException {
    Files.write(
        directory.resolve("t.csv"),
        Stream.concat(
                Stream.of("noise," + header),
                IntStream.range(0, rows).mapToObj(i -> random.nextGaussian() + "," + row.apply(i)))
            .toList());
    return Datasets.open(directory, Split.TRAIN);
  }

  private String leaks(int rows, IntFunction<String> row) throws IOException {
    return leaks(table("x,label", rows, row));
  }

  private static String leaks(Dataset data) {
    return String.join(
        "\n", LabelLeaks.in(data, data.features()).stream().map(Diagnostic::toString).toList());
  }

  @Test
  void namesAColumnThatNearlyTellsTheClassDespiteItsCodesForMissingValues() throws IOException {
    IntFunction<Integer> subtype = i -> i < 30 ? -9999 : i < 48 ? 0 : i % 2 * (1 + i % 3);
    assertThat(leaks(400, i -> subtype.apply(i) + "," + i % 2))
        .startsWith("Warning: ")
        .contains("x (in 361 of 370 rows)", "'ignore: [x]'")
        .doesNotContain("noise");
  }

  @Test
  void namesGapsAlsoIfOnlyMostOfOneClassHaveAValue() throws IOException {
    String gaps = "x (by whether it is missing)";
    assertThat(leaks(300, i -> (i % 2 == 0 ? random.nextInt(40) : "") + "," + i % 2))
        .contains(gaps);
    assertThat(leaks(300, i -> (i % 3 == 0 && i > 90 ? "seen" : "") + "," + i % 3)).contains(gaps);
    assertThat(leaks(300, i -> (i % 2 == 0 ? random.nextInt(40) : -999) + "," + i % 2))
        .contains(gaps);
    assertThat(leaks(300, i -> (i > 200 ? random.nextInt(40) : "") + "," + i * 1.5)).contains(gaps);
    assertThat(leaks(300, i -> (random.nextInt(4) > i % 2 ? 7 + i % 5 : "") + "," + i % 2))
        .isEmpty();
  }

  @Test
  void namesTheMeasurementThatARareClassWasCutFrom() throws IOException {
    assertThat(leaks(3000, i -> i * 0.37 + "," + (i > 2900))).contains("just x (in");
  }

  @Test
  void namesNoisyCopiesAndBandsOfANumber() throws IOException {
    IntFunction<Double> price = i -> Math.exp(i / 100.0);
    assertThat(leaks(500, i -> price.apply(i) * random.nextDouble(1.1, 1.3) + "," + price.apply(i)))
        .contains("just x.");
    assertThat(leaks(500, i -> "abc".charAt(i / 170) + "," + price.apply(i))).contains("just x.");
    assertThat(leaks(500, i -> i + 100 * random.nextGaussian() + "," + price.apply(i))).isEmpty();
  }

  @Test
  void isSilentAboutRareClassesCopiesAndFewPeople() throws IOException {
    assertThat(leaks(1000, i -> random.nextInt(3) + "," + (i % 100 == 0))).isEmpty();
    List<String> rows =
        IntStream.range(0, 100)
            .mapToObj(i -> random.nextInt(9000) + "," + random.nextBoolean())
            .toList();
    Files.write(
        directory.resolve("t.csv"),
        Stream.of(List.of("x,label"), rows, rows, rows).flatMap(List::stream).toList());
    assertThat(leaks(Datasets.open(directory, Split.TRAIN))).isEmpty();
    assertThat(
            leaks(table("patient,age,label", 400, i -> i % 8 + "," + (30 + i % 8) + "," + i % 2)))
        .isEmpty();
  }

  @Test
  void isSilentAboutTheClock() throws IOException {
    assertThat(leaks(table("cycle,label", 400, i -> i % 200 + "," + (210 - i % 200)))).isEmpty();
  }

  @Test
  @Tag("slow")
  void isSilentAboutChanceInSmallWideTables() throws IOException {
    String header =
        IntStream.range(0, 300).mapToObj(c -> "c" + c + ",").collect(Collectors.joining());
    for (int trial = 0; trial < 10; trial++) {
      IntFunction<String> row =
          i ->
              random
                      .ints(300, 0, 12)
                      .mapToObj(x -> x == 0 ? "1," : "0,")
                      .collect(Collectors.joining())
                  + (i < 2);
      assertThat(leaks(table(header + "label", 24, row))).isEmpty();
    }
  }

  @Test
  void oneCauseGetsOneLine() throws IOException {
    IntFunction<String> row =
        i ->
            "%s,%s,%s,%d,%d,%d"
                .formatted(
                    i % 20 == 0 ? -9999 : random.nextInt(50),
                    i % 20 == 1 ? -9999 : random.nextInt(4),
                    i % 20 == 2 ? Integer.MIN_VALUE : random.nextInt(3),
                    i % 2,
                    5 - i % 2,
                    i % 2);
    assertThat(table("score,subtype,bmi_group,a,b,label", 400, row).proposal().notes())
        .map(Diagnostic::toString)
        .filteredOn(note -> note.startsWith("Warning: "))
        .satisfiesExactlyInAnyOrder(
            note -> assertThat(note).contains("in bmi_group.", "'gaps: [-2147483648]'"),
            note -> assertThat(note).contains("in score, subtype.", "'gaps: [-9999]'"),
            note -> assertThat(note).contains("'ignore: [a, b]'"));
  }

  @Test
  void aMedicationGroupsNobody() throws IOException {
    Dataset data =
        table(
            "medication_name,label", 400, i -> (i % 4 == 0 ? "drug " + i % 120 : "") + "," + i % 3);
    assertThat(data.personColumn()).isEmpty();
    assertThat(data.groups()).hasNumberOfRows(400);
  }
}
