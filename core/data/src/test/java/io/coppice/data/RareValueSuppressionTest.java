package io.coppice.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.engine.nn.Shape;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The owner has agreed to everything, and the operator looks for a weight of patient 0. */
class RareValueSuppressionTest {

  @TempDir private Path directory;

  private Dataset table(String header, int rows, IntFunction<String> row) throws IOException {
    return Datasets.open(
        Files.write(
            directory.resolve("a.csv"),
            Stream.concat(Stream.of(header), IntStream.range(0, rows).mapToObj(row)).toList()),
        Split.TRAIN);
  }

  /** A hundred patients with six visits each. */
  private Dataset patients(IntFunction<String> cell) throws IOException {
    return table(
        "patient,x,label", 600, i -> "P" + i / 6 + "," + cell.apply(i / 6) + "," + i / 6 % 2);
  }

  private static DataSpec spec(Feature... columns) {
    return DataSpec.ofTable(Optional.of("label"), List.of("0", "1", "2"), List.of(columns));
  }

  private static Feature number(String name) {
    return new Feature.Number(name, 0, 1, OptionalDouble.empty());
  }

  private static Dataset protect(Dataset data, DataSpec spec) {
    return RareValueSuppression.protect(
        new Preprocessing(spec).privately(data, new Shape(spec.inputs(), 1, data.width())));
  }

  private static List<Float> inputs(Dataset data, int sample) {
    float[] values = new float[data.sampleSize()];
    data.copySample(sample, values, 0);
    return IntStream.range(0, values.length).mapToObj(i -> values[i]).toList();
  }

  /** How many samples have the same inputs, for each different one. */
  private static Collection<Long> alike(Dataset data) {
    return IntStream.range(0, data.size())
        .boxed()
        .collect(Collectors.groupingBy(i -> inputs(data, i), Collectors.counting()))
        .values();
  }

  @Test
  void measurementsAsWordsBecomeOther() throws IOException {
    IntFunction<String> lab = p -> p + ".25";
    Dataset data =
        protect(
            patients(lab),
            spec(new Feature.Category("x", IntStream.range(0, 100).mapToObj(lab).toList())));
    assertThat(alike(data)).containsExactly(600L);
    assertThat(data.notes().toString()).contains("most frequent one: x (600 cells)");
  }

  @ParameterizedTest
  @ValueSource(strings = {"clerk nurse mayor", "clerk nurse"})
  void neitherARareWordNorOtherBelongsToFew(String words) throws IOException {
    DataSpec spec = spec(new Feature.Category("x", List.of(words.split(" "))));
    assertThat(alike(protect(patients(p -> p < 4 ? "mayor" : p < 30 ? "nurse" : "clerk"), spec)))
        .containsExactlyInAnyOrder(6 * 26L, 6 * 74L);
    assertThat(alike(protect(patients(p -> p < 5 ? "mayor" : p < 30 ? "nurse" : "clerk"), spec)))
        .containsExactlyInAnyOrder(6 * 5L, 6 * 25L, 6 * 70L);
  }

  @Test
  void eachRowOfAWindowNeedsItsOwnFive() throws IOException {
    Files.writeString(directory.resolve("data.yaml"), "window: 6");
    Dataset data =
        table(
            "patient,x,label",
            600,
            i -> "P" + i / 6 + (i < 36 && i % 7 == 0 ? ",fell," : ",fine,") + i / 6 % 2);
    assertThat(alike(protect(data, spec(new Feature.Category("x", List.of("fell", "fine"))))))
        .containsExactly(100L);
  }

  @ParameterizedTest
  @CsvSource({"85, 0, 6, 0", "-85, 0, 6, 0", "'', 0, 1, 1e6", "85, 85, 1e-60, 0"})
  void noScalingSinglesOutAValue(String own, double mean, double deviation, double fill)
      throws IOException {
    Feature crafted = new Feature.Number("x", mean, deviation, OptionalDouble.of(fill));
    assertThat(alike(protect(patients(p -> p < 4 ? own : "0"), spec(crafted))))
        .containsExactly(600L);
    assertThat(alike(protect(patients(p -> p < 5 ? own : "0"), spec(crafted)))).hasSize(2);
  }

  @Test
  void everyNumberIsSharedByFivePeople() throws IOException {
    Dataset ages = protect(patients(p -> "" + p), spec(number("x")));
    assertThat(alike(ages)).hasSize(20).containsOnly(6 * 5L);
    assertThat(inputs(ages, 6 * 49)).containsExactly(47f);
    Feature filled = new Feature.Number("x", 0, 1, OptionalDouble.of(0.6));
    Dataset flags = protect(patients(p -> p == 0 ? "" : "" + p % 2), spec(filled));
    assertThat(IntStream.range(0, 600).mapToObj(i -> inputs(flags, i).getFirst()))
        .containsOnly(0f, 1f);
  }

  private static Feature ramps(Double... knots) {
    PiecewiseLinearEncoding ramps =
        new PiecewiseLinearEncoding(
            List.of(knots), Collections.nCopies(knots.length - 1, 0.5), 1, true);
    return new Feature.Number("x", 0, 1, OptionalDouble.empty(), Optional.of(ramps));
  }

  /** The ramp just below a value, minus the one just above it, is 1 for this value alone. */
  @ParameterizedTest
  @ValueSource(ints = {0, 4, 47, 49, 99})
  void noKnotsSingleOutAValue(int age) throws IOException {
    DataSpec narrow = spec(ramps(age - 0.2, age - 0.1, age + 0.1, age + 0.2));
    Dataset ages = patients(p -> "" + p);

    assertThat(alike(new Preprocessing(narrow).apply(ages))).as("in an open run").contains(6L);
    assertThat(alike(protect(ages, narrow))).allMatch(samples -> samples >= 6 * 5);
  }

  @ParameterizedTest
  @CsvSource({"'', 1.5", "1.5, ''", "85, 0", "-85, 0"})
  void neitherOuterRampsNorTheMissingMarkBelongToFew(String own, String others) throws IOException {
    DataSpec spec = spec(ramps(-80.0, -1.0, 1.0, 80.0));

    assertThat(alike(protect(patients(p -> p < 4 ? own : others), spec))).containsExactly(600L);
    assertThat(alike(protect(patients(p -> p < 5 ? own : others), spec))).hasSize(2);
  }

  @Test
  void proposedKnotsAreMeansOfFivePeople() throws IOException {
    // Nobody has the mean of a group: 4, 24, 44 and so on.
    Dataset data =
        patients(p -> p == 99 ? "" : "" + (p / 5 * 20 + List.of(0, 1, 2, 7, 10).get(p % 5)));
    PiecewiseLinearEncoding ramps =
        ((Feature.Number) data.spec().columns().getFirst()).ramps().orElseThrow();

    assertThat(ramps.knots()).hasSizeGreaterThan(10).allMatch(knot -> knot % 20 == 4);
    assertThat(ramps.marksMissing()).isFalse();
  }

  @Test
  void theBiasDoesNotKeepWhatOneHotColumnsLose() throws IOException {
    Dataset data =
        table(
            "a,c,b,x,label",
            100,
            i -> (i < 2 ? "0,1,0," : i < 40 ? "1,0,0," : "0,0,1,") + i + ".5," + i % 2);
    assertThat(alike(protect(data, spec(number("b"), number("a")))))
        .containsExactlyInAnyOrder(38L, 60L);
  }

  @Test
  void numbersThatMayNamePeopleAreNoWords() throws IOException {
    Dataset data = table("cow,x,label", 600, i -> i / 6 + "," + i + ".5," + i / 6 % 2);
    assertThat(alike(protect(data, spec(new Feature.Category("cow", List.of("0", "1"))))))
        .containsExactly(600L);
  }

  @Test
  void norDoesANumberToPredict() throws IOException {
    DataSpec spec =
        DataSpec.ofTable(Optional.of("x"), List.of(), List.of(number("label")))
            .predicting(new Target(0, 1, ""));
    Dataset data = protect(patients(p -> p == 0 ? "85" : "0"), spec);
    assertThat(IntStream.range(0, 600).mapToObj(data::targetValue)).containsOnly(0f);
  }

  @Test
  void namesAreNoFeatureAndStayPeopleIfTheOwnerKeepsThem() throws IOException {
    DataSpec spec = spec(new Feature.Category("patient", List.of("P0", "P1")));
    assertThatThrownBy(() -> protect(patients(p -> p + ".5"), spec))
        .hasMessageContaining("identifies people");
    Files.writeString(directory.resolve("data.yaml"), "keep: [patient]");
    Dataset kept = table("patient,x,label", 600, i -> "P" + i / 6 + "," + i + ".5," + i / 6 % 2);
    assertThat(alike(protect(kept, spec))).containsExactly(600L);
  }

  @Test
  void aColumnIsReadOnce() {
    assertThatThrownBy(() -> protect(patients(p -> p + ".5"), spec(number("x"), number("X"))))
        .hasMessageContaining("twice");
  }

  @ParameterizedTest
  @ValueSource(strings = {"2", "unlisted"})
  void aRareClassIsLeftOutWithoutARefusal(String rare) throws IOException {
    Dataset data =
        protect(table("x,label", 60, i -> i + ".5," + (i < 4 ? rare : i % 2)), spec(number("x")));
    assertThat(data.classNames()).containsOnly("0", "1");
    assertThat(data.notes().toString()).contains("Warning: Skipped 4 of 60");
  }

  @ParameterizedTest
  @CsvSource({"4, 50", "10, 50", "45, 15"})
  void onlyManyRareClassesBringASiteBelowTheMinimum(int rare, int counted) throws IOException {
    assertThat(
            RareValueSuppression.people(
                table("x,label", 50, i -> i + ".5," + (i < rare ? "rare" + i / 4 : "usual"))))
        .isEqualTo(counted);
  }

  @Test
  void onePersonDoesNotFillTheBatches() throws IOException {
    Dataset data =
        table("patient,x,label", 1000, i -> "P" + Math.min(i / 2, 60) + "," + i + ".5," + i % 2);
    assertThat(protect(data, spec(number("x"))).records()).hasDimensions(61, 2);
  }

  @Test
  void noFigureOfADefinitionRestsOnFew() throws IOException {
    List<DataSpec> specs = new ArrayList<>();
    for (int few = 1; few < 5; few++) {
      int rows = 6 * few;
      specs.add(
          table(
                  "patient,dose,seldom,wild,label",
                  600 + rows,
                  i ->
                      "P"
                          + i / 6
                          + (i < 600 ? ",0,," + i % 9 + "," + i % 2 : ",85," + i + ",10500,rare"))
              .spec());
    }
    assertThat(specs).containsOnly(specs.getFirst());
    assertThat(specs.getFirst().ignored()).contains("dose", "seldom");
    assertThat(((Feature.Number) specs.getFirst().columns().getFirst()).deviation())
        .isBetween(2.0, 3.0);
  }

  @Test
  void aWildValueSetsNoScaleAndDoesNotRuinAnOpenRun() throws IOException {
    Dataset data = table("x,label", 200, i -> i == 7 ? "1e9,1e9" : i + ".5," + i + ".5");
    assertThat(data.spec().target().orElseThrow().deviation()).isBetween(50.0, 60.0);
    Dataset fitted = new Preprocessing(data.spec().withoutRamps()).apply(data);
    Dataset used = RareValueSuppression.clipOutliers(fitted);
    assertThat(inputs(used, 7)).containsExactly(10f);
    assertThat(used.targetValue(7)).isEqualTo(10f);
    assertThat(inputs(used, 199)).isEqualTo(inputs(fitted, 199));
  }
}
