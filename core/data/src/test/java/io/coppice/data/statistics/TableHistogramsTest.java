package io.coppice.data.statistics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.Diagnostic;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Proposal;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.data.table.schema.SchemaInference;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TableHistogramsTest {

  private static final List<String> WILD = List.of("", "0", "-0.0", "1e30", "-1e30", "1e-40");

  @TempDir private Path directory;
  private boolean trainsWithNoise = true;

  private Dataset table(String name, int rows, IntFunction<String> row) throws IOException {
    Stream<String> lines = IntStream.range(0, rows).mapToObj(row);
    Path file = directory.resolve(name + ".csv");
    Files.write(file, Stream.concat(Stream.of("patient,age,dose,label"), lines).toList());
    return Datasets.open(file, Split.TRAIN);
  }

  /** The operator knows only people from 20 to 40. */
  private TableHistograms histograms(IntFunction<Object> label) throws IOException {
    Dataset own =
        table(
            "operator",
            200,
            i -> "P%d,%s,%s,%s".formatted(i, 20 + i / 10.0, i % 47 / 4.0, label.apply(i)));
    return new TableHistograms(
        SchemaInference.schemaOf(own, own.spec()).withLinearInputs(), trainsWithNoise);
  }

  private static long[] sum(TableHistograms histograms, Dataset table) {
    Dataset rows = histograms.preprocess(table);
    long[] sum = new long[histograms.length()];
    for (int[] person : rows.records()) {
      long[] own = histograms.ofPerson(rows.subset(person));
      Arrays.setAll(sum, i -> sum[i] + own[i]);
    }
    return sum;
  }

  /** Odd seeds predict a number. People have one to six rows, with wild values and labels. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5, 6})
  @Tag("slow")
  void onePersonChangesTheSumByAtMostTheSensitivity(int seed) throws IOException {
    Random random = new Random(seed);
    trainsWithNoise = seed > 3;
    IntFunction<Object> label = i -> seed % 2 == 1 ? i * 1.01 : i % 2 == 0 ? "ill" : "well";
    IntFunction<Object> cell = i -> i < WILD.size() ? WILD.get(i) : random.nextDouble(60);
    TableHistograms histograms = histograms(label);
    Dataset all =
        table(
            "agent",
            100,
            i ->
                "P%d,%s,%s,%s"
                    .formatted(
                        random.nextInt(50),
                        cell.apply(random.nextInt(30)),
                        cell.apply(random.nextInt(30)),
                        i % 9 == 0 ? cell.apply(random.nextInt(3)) : label.apply(i)));

    long[] with = sum(histograms, all);
    double longest = 0;
    for (int[] person : all.records()) {
      long[] without = sum(histograms, all.where(row -> Arrays.binarySearch(person, row) < 0));
      double squares =
          IntStream.range(0, with.length).mapToDouble(i -> Math.pow(with[i] - without[i], 2)).sum();
      longest = Math.max(longest, Math.sqrt(squares));
    }
    assertThat(longest).isEqualTo(histograms.sensitivity());
  }

  @Test
  void knotsAndSharesFollowAllPartnersDespiteTheNoise() throws IOException {
    Random random = new Random(1);
    TableHistograms histograms = histograms(i -> i % 2 == 0 ? "ill" : "well");
    Dataset all =
        table(
            "agents",
            5000,
            i ->
                "P%d,%s,%s,%s"
                    .formatted(
                        i,
                        random.nextDouble(20, 90),
                        random.nextDouble(12),
                        i % 10 == 0 ? "ill" : i % 25 == 1 ? "unheard-of" : "well"));
    double deviation = 10.0 * TableHistograms.PERSON;
    long[] total =
        Arrays.stream(sum(histograms, all))
            .map(count -> count + (long) random.nextGaussian(0, deviation))
            .toArray();

    TableHistograms.Result found = histograms.read(total, deviation, 2);
    DataSpec spec = found.proposal().spec();
    assertThat(found.people()).isCloseTo(5000, within(40L));
    assertThat(spec.shares().getFirst()).isCloseTo(0.104, within(0.01));
    assertThat(found.proposal().notes())
        .map(Diagnostic::code)
        .containsExactlyInAnyOrder("outside-schema", "unknown-classes");
    Feature.Number age = (Feature.Number) spec.columns().getFirst();
    assertThat(age.mean()).isCloseTo(55, within(3.0));
    assertThat(age.ramps().orElseThrow().knots().getLast()).isBetween(80.0, 110.0);
  }

  /** No cell of the tail has five times the noise, which a cell would need alone. */
  @Test
  void aThinTailCountsToPredictANumber() throws IOException {
    TableHistograms histograms = histograms(i -> i / 7.0);
    long[] sum =
        sum(
            histograms,
            table(
                "all",
                3000,
                i ->
                    "P%d,%s,1.5,%s"
                        .formatted(
                            i, i < 400 ? 40 + i / 5.0 : 20 + i % 200 / 10.0, i % 200 / 7.0)));

    Feature.Number age =
        (Feature.Number)
            histograms
                .read(sum, 35.0 * TableHistograms.PERSON, 1)
                .proposal()
                .spec()
                .columns()
                .getFirst();

    assertThat(age.deviation()).as("6 without the tail").isBetween(15.0, 25.0);
    assertThat(age.ramps().orElseThrow().linear()).isTrue();
  }

  @Test
  void aTrainingWithoutNoiseLearnsTheNumberOfRows() throws IOException {
    trainsWithNoise = false;
    TableHistograms histograms = histograms(i -> i % 2);
    Dataset visits =
        table("visits", 3300, i -> "P%d,%d.5,1.5,%d".formatted(i / 11, 20 + i % 19, i % 2));

    TableHistograms.Result found =
        histograms.read(sum(histograms, visits), 3.0 * TableHistograms.PERSON, 1);

    assertThat(List.of(found.people(), found.rows())).containsExactly(300L, 3300L);
  }

  /** Counting windows would let one row shift all later ones. */
  @Test
  void eachRowOfOverlappingWindowsCountsOnce() throws IOException {
    trainsWithNoise = false;
    TableHistograms histograms = histograms(i -> i % 2);
    Files.writeString(directory.resolve("data.yaml"), "window: 8\nstride: 3\nignore: [patient]");
    Dataset series =
        table("series", 201, i -> ",%d.5,%d.5,%d".formatted(20 + i % 19, i % 7, i / 20 % 2));

    assertThat(histograms.read(sum(histograms, series), 0, 0).rows()).isEqualTo(201);
  }

  @Test
  void wholeNumbersGetOneKnotEach() throws IOException {
    Dataset all = table("all", 4000, i -> "P%d,%d.5,%d,%d".formatted(i, i % 50, i % 5, i % 2));
    Feature.Number dose =
        (Feature.Number)
            ExactHistograms.of(SchemaInference.schemaOf(all, all.spec()), all).columns().getLast();
    assertThat(dose.ramps().orElseThrow().knots()).startsWith(0.0, 1.0, 2.0, 3.0, 4.0);
  }

  /** A third of the doses are 0. The others are spread too thinly to stand out from the noise. */
  @Test
  void aSmallTableIsNotScaledByItsOneFrequentValue() throws IOException {
    trainsWithNoise = false;
    TableHistograms histograms = histograms(i -> i % 2);
    Dataset all =
        table(
            "all",
            300,
            i -> "P%d,%d.5,%s,%d".formatted(i, 20 + i % 19, i < 100 ? 0 : i / 25.0, i % 2));

    Proposal found =
        histograms.read(sum(histograms, all), 12.0 * TableHistograms.PERSON, 1).proposal();

    assertThat(((Feature.Number) found.spec().columns().getLast()).mean())
        .isCloseTo(5.3, within(0.7));
  }
}
