package io.coppice.data.table;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.Diagnostic;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.data.table.prediction.RowReader;
import io.coppice.data.table.prediction.RowWindows;
import io.coppice.data.table.schema.SchemaInference;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Sensor files as loggers and historians write them. Two fans have 300 rows each. */
class FieldSeriesTest {

  private static final int ROWS = 300;

  @TempDir private Path directory;

  private String options = "label: state\ntogether: fan\npeople: none\nwindow: 8\n";

  private static String date(long millis) {
    return Instant.parse("2026-03-02T08:00:00Z").plusMillis(millis).toString();
  }

  /** A reading and a label. */
  private static String rest(int row) {
    return "," + (float) (3 + Math.sin(row)) + "," + (row / 50 % 2 == 0 ? "ok" : "worn");
  }

  /** Reads a file in which the fans take turns. */
  private Dataset read(String titles, IntFunction<String> row) throws IOException {
    return readAll(titles, i -> row.apply(i / 2));
  }

  private Dataset readAll(String titles, IntFunction<String> row) throws IOException {
    Stream<String> rows =
        IntStream.range(0, 2 * ROWS).mapToObj(i -> "F" + i % 2 + "," + row.apply(i));
    Files.write(
        directory.resolve("a.csv"),
        Stream.concat(Stream.of("fan," + titles + ",x,state"), rows).toList());
    Files.writeString(directory.resolve("data.yaml"), options);
    return Datasets.open(directory, Split.TRAIN);
  }

  private static List<String> inputs(Dataset data) {
    return data.spec().columns().stream().map(Feature::name).toList();
  }

  private static List<String> warnings(Dataset data) {
    return Stream.concat(data.notes().stream(), data.proposal().notes().stream())
        .filter(Diagnostic::isWarning)
        .map(Diagnostic::code)
        .toList();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"time", "timestamp", "Time (s)", "millis", "seconds_elapsed", "uptime_ms", "t_us"})
  void aClockOnlyOrdersTheRows(String title) throws IOException {
    Dataset data = readAll(title, i -> i % 2 * 77_777 + i / 2 * 20 + rest(i / 2));
    assertThat(inputs(data)).containsExactly("x");
    assertThat(data.spec().interval()).contains(20.0);
    assertThat(warnings(data)).isEmpty();
    assertThat(new SchemaInference(data).missingLines()).contains("{kind: date}\n");
  }

  @Test
  void aSecondClockIsNoInputEither() throws IOException {
    Dataset data = read("time,seconds_elapsed", i -> date(500L * i) + "," + i / 2.0 + rest(i));
    assertThat(inputs(data)).containsExactly("x");
    assertThat(warnings(data)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"cycle, ''", "step, ''", "time_in_cycles, ''", "time, 'keep: [time]'"})
  void countersAndKeptClocksStayInputs(String title, String option) throws IOException {
    options += option;
    Dataset data = read(title, i -> i + rest(i));
    assertThat(inputs(data)).containsExactly(title, "x");
    assertThat(warnings(data)).isEmpty();
  }

  @Test
  void durationsStayInputs() throws IOException {
    Dataset data = read("elapsed", i -> i * 37 % 101 + rest(i));
    assertThat(inputs(data)).contains("elapsed");

    RowReader reader = new RowReader(data.spec());
    RowWindows stream = new RowWindows(reader, 2);
    Map<String, Integer> first = Map.of("elapsed", 9, "x", 3);
    Map<String, Integer> shorter = Map.of("elapsed", 4, "x", 3);
    stream.add(reader.read(first), first, Optional.of(""), 0);
    assertThat(stream.add(reader.read(shorter), shorter, Optional.of(""), 1)).hasSize(2);
  }

  @Test
  void aSchemaThatMakesAClockAnInputGetsAWarning() throws IOException {
    options += "schema: {time: {kind: number, range: [0, 300]}}";
    assertThat(warnings(read("time", i -> i + rest(i)))).containsExactly("clock-as-input");
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 1_000, 1_000_000, 1_000_000_000})
  void unixTimesHaveTheIntervalOfDates(long unit) throws IOException {
    Dataset data = read("time", i -> (1_770_000_000L + 2L * i) * unit + rest(i));
    assertThat(data.spec().interval()).contains(2.0);
    assertThat(warnings(data)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"tag", "sensor_id"})
  void aLongFormatNeedsAPivot(String title) throws IOException {
    Dataset data =
        read(
            "time," + title, i -> date(i / 2 * 1000L) + (i % 2 == 0 ? ",flow" : ",heat") + rest(i));
    assertThat(warnings(data)).contains("long-format");
  }

  @Test
  void aRestartingClockIsNamed() throws IOException {
    Dataset data = read("time", i -> date(i % 150 * 1000L + i / 150 * 30) + rest(i));
    assertThat(data.notes().toString()).containsOnlyOnce("a.csv:302: The clock seems to restart");
  }

  @Test
  void lateRowsPartitionsJitterAndPausesAreFine() throws IOException {
    List<IntFunction<String>> times =
        List.of(
            i -> date(1000L * (i % 40 == 20 ? i + 1 : i % 40 == 21 ? i - 1 : i)),
            i -> date(1000L * (i % 150 * 2 + i / 150)),
            i -> date(1000L * i + i * 77 % 200),
            i -> date(1000L * i + i / 50 * 3_600_000L));
    for (IntFunction<String> time : times) {
      assertThat(warnings(read("time", i -> time.apply(i) + rest(i)))).isEmpty();
    }
  }

  @Test
  void unevenStepsAndChangingRatesGetAWarning() throws IOException {
    assertThat(warnings(read("time", i -> date(i / 2 * 1000L + i % 2 * 50) + rest(i))))
        .containsExactly("irregular-times");
    assertThat(warnings(read("time", i -> date(1000L * i + 2L * i * i) + rest(i))))
        .containsExactly("irregular-times");
  }

  @Test
  void equalRowsAreDuplicatesButACoarseClockIsNot() throws IOException {
    assertThat(warnings(read("time", i -> date(i / 2 * 1000L) + rest(i / 2))))
        .containsExactly("duplicate-rows");
    assertThat(warnings(read("time", i -> date(i / 2 * 1000L) + rest(i))))
        .containsExactly("repeated-times");
  }

  @Test
  void aColumnThatIsLoggedOnChangeGetsAWarningButALateSensorDoesNot() throws IOException {
    assertThat(warnings(read("valve", i -> (i % 10 == 0 ? i % 70 : "") + rest(i))))
        .containsExactly("mostly-empty");
    assertThat(warnings(read("valve", i -> (i > 200 ? i % 7 : "") + rest(i)))).isEmpty();
  }

  @Test
  void eventsBetweenLastRowsNeedASmallerStride() throws IOException {
    IntFunction<String> row = i -> i + "," + i % 11 + (i % 24 == 10 ? ",knock" : ",ok");
    assertThat(read("time", row).notes().toString()).contains("0 of 26 events of class knock");
    assertThatThrownBy(() -> Datasets.parts(directory, Optional.empty()))
        .hasMessageContainingAll("single class", "'stride'");
    options += "stride: 1";
    Dataset data = read("time", row);
    assertThat(warnings(data)).doesNotContain(TimeSeries.SKIPPED_EVENTS);
    assertThat(data.proposal().notes().toString()).contains("Only 26 of 586 windows");
  }

  @Test
  void recordingsWithTheClassInTheirNamesNeedAColumn() throws IOException {
    for (String name : List.of("ok_1.csv", "worn_1.csv")) {
      Files.write(
          directory.resolve(name),
          IntStream.range(-1, 50).mapToObj(i -> i < 0 ? "x,current" : i + ".5,8." + i).toList());
    }
    assertThatThrownBy(() -> Datasets.parts(directory, Optional.empty()))
        .hasMessageContaining("add it to each file")
        .hasMessageNotContaining("--label current");
  }
}
