package io.coppice.data;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Diagnostic;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.data.table.schema.SchemaInference;
import io.coppice.engine.nn.Shape;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Random;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Twenty units have four windows of 64 rows each. The column x is noise between -1 and 1. */
class ShortPeaksTest {

  private static final int WINDOW = 64;
  private static final int UNIT = 4 * WINDOW;
  private static final String MACHINES = "people: none\n";
  private static final Feature.Number X = new Feature.Number("x", 0, 1, OptionalDouble.empty());

  @TempDir private Path directory;

  /** Each unit has one peak, and no two are at the same place of a window. */
  private static boolean isPeak(int row) {
    return row % UNIT == row / UNIT;
  }

  private Dataset series(String options, IntToDoubleFunction added) throws IOException {
    Random random = new Random(1);
    List<String> lines = new ArrayList<>(List.of("unit,x,alarm,label"));
    for (int row = 0; row < 20 * UNIT; row++) {
      double x = random.nextDouble(-1, 1) + added.applyAsDouble(row);
      lines.add(
          "U%d,%s,%s,%d".formatted(row / UNIT, x, isPeak(row) ? "on" : "off", row / WINDOW % 2));
    }
    Files.writeString(directory.resolve("data.yaml"), "together: unit\nwindow: 64\n" + options);
    return Datasets.open(Files.write(directory.resolve("a.csv"), lines), Split.TRAIN);
  }

  private static Dataset protect(Dataset data, Feature feature) {
    DataSpec spec = DataSpec.ofTable(Optional.of("label"), List.of("0", "1"), List.of(feature));
    return RareValueSuppression.protect(
        new Preprocessing(spec).privately(data, new Shape(spec.inputs(), 1, WINDOW)));
  }

  /** Counts the values of the first channel that are further from 0 than a limit. */
  private static long beyond(double limit, Dataset data) {
    float[] values = new float[data.sampleSize()];
    long count = 0;
    for (int i = 0; i < data.size(); i++) {
      data.copySample(i, values, 0);
      count += IntStream.range(0, WINDOW).filter(v -> Math.abs(values[v]) > limit).count();
    }
    return count;
  }

  private static List<String> warnings(Dataset data) {
    return data.notes().stream().filter(Diagnostic::isWarning).map(Diagnostic::code).toList();
  }

  @ParameterizedTest
  @CsvSource({"8, false", "-8, false", "8, true"})
  void peaksAndDipsOfMachinesSurvive(double height, boolean hasGaps) throws IOException {
    Dataset data = series(MACHINES, row -> isPeak(row) ? height : 0);
    Dataset used = protect(data, hasGaps ? X.withGaps(List.of(999.0)) : X);
    assertThat(beyond(5, used)).isEqualTo(20);
    assertThat(warnings(used)).doesNotContain("clipped-peaks");
    assertThat(data.proposal().notes()).map(Diagnostic::code).doesNotContain("clipped-peaks");
  }

  @Test
  void aShortAlarmOfMachinesSurvives() throws IOException {
    Feature alarm = new Feature.Category("alarm", List.of("on", "off"));
    assertThat(beyond(0, protect(series(MACHINES, _ -> 0), alarm))).isEqualTo(20);
    assertThat(beyond(0, protect(series("", _ -> 0), alarm))).isZero();
  }

  @ParameterizedTest
  @ValueSource(doubles = {8, -8})
  void peopleLoseThemAndAreWarned(double height) throws IOException {
    Dataset data = series("", row -> isPeak(row) ? height : 0);
    assertThat(data.proposal().notes()).map(Diagnostic::code).contains("clipped-peaks");
    Dataset used = protect(data, X);
    assertThat(beyond(1, used)).isZero();
    assertThat(used.notes().toString()).contains("may miss them: x (20 rows)");
  }

  @Test
  void noiseGetsNoWarning() throws IOException {
    Random random = new Random(2);
    assertThat(warnings(protect(series("", _ -> random.nextGaussian()), X))).isEmpty();
  }

  @Test
  void oneReadingInManyOverlappingWindowsIsStillHidden() throws IOException {
    Dataset data = series(MACHINES + "stride: 4", row -> row == 100 ? 50 : 0);
    assertThat(beyond(1, protect(data, X))).isZero();
    Dataset oneMachine = data.where(i -> data.subject(i) == data.subject(0));
    assertThat(new SchemaInference(oneMachine).missingLines()).contains("range: [-2, 2]}");
  }

  @ParameterizedTest
  @ValueSource(strings = {MACHINES, ""})
  void aRangeHoldsThePeaksOfFiveUnitsButNotThoseOfOne(String options) throws IOException {
    assertThat(new SchemaInference(series(options, row -> isPeak(row) ? 6 : 0)).missingLines())
        .contains("x: {kind: number, range: [-3, 9]}\n");
    assertThat(
            new SchemaInference(series(options, row -> row < 2 * UNIT && row % 32 == 9 ? 50 : 0))
                .missingLines())
        .contains("x: {kind: number, range: [-2, 2]}  # check: some rows are outside");
  }
}
