package io.coppice.data.table;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.coppice.common.Diagnostic;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Preprocessing;
import io.coppice.data.partition.Partitioners;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests use later rows, and windows run forwards within one machine. The column x counts the steps.
 */
class TimeTest {

  @TempDir private Path directory;

  private static String time(int step, String pattern) {
    var time = LocalDateTime.of(2025, 12, 20, 0, 0).plusHours(5L * step).atZone(ZoneOffset.UTC);
    return switch (pattern) {
      case "epoch" -> String.valueOf(1_770_000_000_000L + step);
      case "serial" -> String.valueOf(46_023 + step);
      case "counter" -> String.valueOf(step / 8.0);
      case "duration" -> String.valueOf(Math.exp(step / 20.0) + step % 3);
      default -> time.format(DateTimeFormatter.ofPattern(pattern, Locale.US));
    };
  }

  private static String time(int step) {
    return time(step, "yyyy-MM-dd HH:mm");
  }

  private void write(String file, String header, int rows, IntFunction<String> row)
      throws IOException {
    Files.write(
        directory.resolve(file),
        Stream.concat(Stream.of(header), IntStream.range(0, rows).mapToObj(row)).toList());
  }

  private Datasets.Parts parts() {
    return Datasets.parts(directory, Optional.empty());
  }

  private static List<Integer> steps(Dataset data) {
    float[] values = new float[data.sampleSize()];
    List<Integer> steps = new ArrayList<>();
    for (int i = 0; i < data.size(); i++) {
      data.copySample(i, values, 0);
      IntStream.range(values.length - data.width(), values.length)
          .forEach(v -> steps.add((int) values[v]));
    }
    return steps;
  }

  private Dataset windows() throws IOException {
    Files.writeString(directory.resolve("data.yaml"), "window: 8");
    return Datasets.open(directory, Split.TRAIN);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "year,month,day,hour|yyyy,M,d,H",
        "StartHour,StartDay,StartMonth,StartYear|HH,dd,MMMM,yyyy",
        "year,day_of_year,hour|yyyy,D,H"
      })
  void aDateInSeveralColumnsCountsAsTime(String titles, String pattern) throws IOException {
    IntUnaryOperator step = row -> row * 7 % 200;
    write(
        "t.csv",
        titles + ",x,label",
        200,
        row -> time(step.applyAsInt(row), pattern) + "," + step.applyAsInt(row) + ".5," + row % 3);
    assertThat(steps(parts().test())).containsExactlyInAnyOrderElementsOf(range(160, 200));
    assertThat(parts().notes())
        .map(Diagnostic::toString)
        .noneMatch(note -> note.startsWith("Warning"));
  }

  private static List<Integer> range(int from, int to) {
    return IntStream.range(from, to).boxed().toList();
  }

  /** A stride of 199 puts the newest row on top, and 37 shuffles the rows. */
  @ParameterizedTest
  @CsvSource({
    "time, yyyy-MM-dd HH:mm, 1",
    "time, yyyy-MM-dd'T'HH:mm:ssxxx, 199",
    "when, dd.MM.yyyy HH:mm, 37",
    "when, M/d/yy h:mm a, 37",
    "when, d-MMM-yyyy HH:mm, 37",
    "day;clock, yyyyMMdd;HH:mm, 37",
    "logged, epoch, 37",
    "Time (s), counter, 199",
    "visit_date, serial, 37"
  })
  void rowsAreTestedAndCutInTheOrderOfTime(String title, String pattern, int stride)
      throws IOException {
    IntUnaryOperator step = i -> (i + 1) * stride % 200;
    write(
        "a.csv",
        title + ";x;label",
        200,
        i -> time(step.applyAsInt(i), pattern) + ";" + step.applyAsInt(i) + ".5;" + i % 2);
    assertThat(steps(parts().test())).hasSameElementsAs(range(160, 200));
    assertThat(parts().notes())
        .map(Diagnostic::toString)
        .anyMatch(note -> note.startsWith("The latest fifth is held out"));
    assertThat(steps(windows())).isEqualTo(range(0, 200));
    assertThat(windows().notes())
        .map(Diagnostic::toString)
        .anyMatch(note -> note.contains("a.csv: The rows are sorted"));
  }

  @Test
  @Tag("slow")
  void aLongLogWithSomeMissingTimesIsSortedAndNamesItsLines() throws IOException {
    write(
        "a.csv",
        "at,x,label",
        70_000,
        i -> (i == 9 ? "" : time(69_999 - i)) + "," + (69_999 - i) + ".5," + i % 2);
    Dataset data = windows();
    assertThat(steps(data)).isSorted();
    assertThat(data.notes())
        .map(Diagnostic::toString)
        .anyMatch(note -> note.startsWith("Warning: 1 of 70,000 rows have no"));
    assertThat(new Preprocessing(data.spec()).apply(data).name(0)).isEqualTo("a.csv:69994");
  }

  @ParameterizedTest
  @CsvSource({"machine, M0%d, 11", "machine, %d, 2", "site, s%d, 12", "pump, left%d, 3"})
  void machinesTakeTurns(String title, String name, int count) throws IOException {
    write(
        "a.csv",
        "time," + title + ",x,label",
        40 * count,
        i ->
            time(i / count)
                + ","
                + name.formatted(i % count)
                + ","
                + (i % count * 40 + i / count)
                + ".5,"
                + i % 7);
    assertThat(steps(windows())).isEqualTo(range(0, 40 * count));
  }

  @Test
  void recordingsWithTheSameTimesAreNotMixed() throws IOException {
    write(
        "a.csv",
        "time,x,label",
        60,
        i -> time(i % 20) + "," + (i / 20 * 16 + i % 20) + ".5," + i % 2);
    assertThat(steps(windows())).isEqualTo(range(0, 48));
  }

  @ParameterizedTest
  @CsvSource({"time, duration", "born, yyyy-MM-dd"})
  void durationsAndBirthdaysOrderNothing(String title, String pattern) throws IOException {
    write(
        "a.csv",
        title + ",x,label",
        200,
        i -> time(i * 77 % 200, pattern) + "," + i + ".5," + i % 2);
    assertThat(steps(windows())).isEqualTo(range(0, 200));
  }

  private static List<Integer> shuffled(int rows) {
    List<Integer> order = new ArrayList<>(range(0, rows));
    Collections.shuffle(order, new Random(1));
    return order;
  }

  private static List<String> inputs(Dataset data) {
    return data.spec().columns().stream().map(Feature::name).toList();
  }

  /** The machines share their times, or each has a clock of its own. */
  @ParameterizedTest
  @CsvSource({
    "time, 1, 0, 1, 0",
    "t_ms, 3, 0, 20, 0",
    "Time (s), 3, 77.7, 0.01, 0.003",
    "millis, 12, 5000, 20, 5"
  })
  void aShuffledSeriesIsSortedByAPlainNumber(
      String title, int machines, double offset, double interval, double jitter)
      throws IOException {
    List<Integer> order = shuffled(80 * machines);
    Random random = new Random(2);
    write(
        "a.csv",
        "machine," + title + ",x,label",
        order.size(),
        i -> {
          int machine = order.get(i) / 80;
          int step = order.get(i) % 80;
          double time = machine * offset + step * interval + jitter * random.nextDouble();
          return "M0%d,%s,%d.5,%d".formatted(machine, time, step, i % 2);
        });
    Dataset data = windows();
    assertThat(steps(data)).isEqualTo(range(0, order.size()).stream().map(i -> i % 80).toList());
    assertThat(inputs(data)).containsExactly("x");
    assertThat(data.spec().interval().orElseThrow()).isCloseTo(interval, withinPercentage(5));
    assertThat(data.notes()).noneMatch(Diagnostic::isWarning);
  }

  @Test
  void unevenTimesAreSortedIfThatMakesAMeasurementSmooth() throws IOException {
    List<Integer> order = shuffled(200);
    IntFunction<String> row = step -> step * step * step + "," + step + ".5," + step % 2;
    write("a.csv", "time,x,label", 200, i -> row.apply(order.get(i)));
    assertThat(steps(windows())).isEqualTo(range(0, 200));
    assertThat(inputs(windows())).containsExactly("x");
  }

  @Test
  void aShuffledCounterOrdersTheRowsAndASecondClockIsNoInput() throws IOException {
    List<Integer> order = shuffled(200);
    write(
        "a.csv",
        "machine,cycle,uptime,x,label",
        200,
        i -> "M0%d,%d,%2$d0,%2$d.5,%d".formatted(order.get(i) / 40, order.get(i) % 40, i % 2));
    assertThat(steps(windows())).isEqualTo(range(0, 200).stream().map(i -> i % 40).toList());
    assertThat(inputs(windows())).containsExactly("cycle", "x");
  }

  @Test
  void blocksOfOneRecordingAreSortedButARestartDividesIt() throws IOException {
    IntUnaryOperator step = i -> i / 20 * 3 % 10 * 20 + i % 20;
    write(
        "a.csv",
        "time,x,label",
        200,
        i -> step.applyAsInt(i) + "," + step.applyAsInt(i) + ".5," + i % 2);
    assertThat(steps(windows())).isEqualTo(range(0, 200));

    write("a.csv", "time,x,label", 160, i -> (i < 80 ? 5000 + i : i) + "," + i + ".5," + i % 2);
    assertThat(steps(windows())).isEqualTo(range(0, 160));
  }

  @Test
  void agreedDurationsNeverBecomeAClockAndAnAgreedClockStaysOne() throws IOException {
    IntFunction<String> durations = i -> time(i * 77 % 200, "duration") + "," + i + ".5," + i % 2;
    IntFunction<String> clock = i -> i * 77 % 200 + "," + i * 77 % 200 + ".5," + i % 2;
    write("a.csv", "time,x,label", 200, durations);
    assertThat(windows().notes()).map(Diagnostic::code).contains("clock-as-input");
    Optional<AgreedSchema> onDurations = AgreedSchema.of(windows(), true);
    write("a.csv", "time,x,label", 200, clock);
    Optional<AgreedSchema> onClock = AgreedSchema.of(windows(), true);
    assertThat(steps(Datasets.openAs(directory, onDurations))).startsWith(0, 77, 154);

    write("a.csv", "time,x,label", 200, durations);
    assertThat(steps(Datasets.openAs(directory, onClock)).subList(0, 3)).doesNotContain(1, 2);
  }

  @ParameterizedTest
  @CsvSource({
    "visit_date, 46023, 1, true",
    "AdmissionDate, 46023, 0.37, true",
    "Aufnahmedatum, 44000, 7, true",
    "created_at, 46023, 1, true",
    "Timestamp, 46023, 0.01, true",
    "visit_date, 100, 1, false",
    "income, 46023, 1, false",
    "income_to_date, 40000, 30, false",
    "amount_due, 46023, 1, false",
    "salary_update, 40000, 30, false",
    "cost_per_visit, 46023, 1, false",
    "start, 20000, 300, false"
  })
  void serialDatesAreNamedAndAreNoInput(String title, int first, double step, boolean areDates)
      throws IOException {
    write(
        "a.csv",
        title + ",x,label",
        200,
        i -> (first + i * 37 % 97 * step) + "," + i + ".5," + i % 2);
    Dataset data = parts().train();
    assertThat(inputs(data).contains(title)).isEqualTo(!areDates);
    assertThat(data.proposal().notes().toString().contains(title + " (holds dates"))
        .isEqualTo(areDates);
  }

  @ParameterizedTest
  @ValueSource(strings = {"keep: [visit_date]", "schema: {visit_date: number}"})
  void serialDatesStayAnInputOnRequest(String option) throws IOException {
    write("a.csv", "visit_date,x,label", 200, i -> (46_023 + i % 97) + "," + i + ".5," + i % 2);
    Files.writeString(directory.resolve("data.yaml"), option);
    assertThat(inputs(parts().train())).contains("visit_date");
  }

  @Test
  void classesAndSitesOfDifferentPeriodsAreAllTested() throws IOException {
    List<Integer> ends = Stream.concat(range(80, 100).stream(), range(180, 200).stream()).toList();
    write("a.csv", "time,x,label", 200, i -> time(i) + "," + i + ".5," + i / 100);
    assertThat(steps(parts().test())).isEqualTo(ends);
    assertThat(parts().notes())
        .map(Diagnostic::toString)
        .anyMatch(note -> note.contains("too good"));
    write(
        "a.csv", "time,area,x,label", 200, i -> time(i) + "," + i / 100 + "," + i + ".5," + i % 2);
    assertThat(
            steps(
                Datasets.parts(directory, Optional.empty(), Partitioners.parse("by:area")::sites)
                    .test()))
        .isEqualTo(ends);
  }

  @Test
  void rowsOfOneDayStayTogether() throws IOException {
    write("a.csv", "date,x,label", 210, i -> "2026-03-0" + (1 + i / 30) + "," + i + ".5," + i % 2);
    assertThat(steps(parts().test())).isEqualTo(range(150, 210));
  }

  @Test
  void aLogThatIsDividedAtRandomGetsAWarning() throws IOException {
    IntFunction<String> slow = i -> Math.sin(i / 9.0) + "," + Math.cos(i / 7.0) + "," + i / 20 % 2;
    write("train.csv", "a,b,label", 200, slow);
    assertThat(parts().notes())
        .map(Diagnostic::toString)
        .anyMatch(note -> note.startsWith("Warning: Neighbouring rows are similar"));
    write("train.csv", "time,a,b,label", 100, i -> time(2 * i) + "," + slow.apply(2 * i));
    write("test.csv", "time,a,b,label", 30, i -> time(6 * i + 1) + "," + slow.apply(6 * i + 1));
    assertThat(parts().notes())
        .map(Diagnostic::toString)
        .anyMatch(note -> note.startsWith("Warning: 30 of 30 test rows lie between"));
  }

  @Test
  void aMeasurementIsNoYearWithAMonth() throws IOException {
    write("a.csv", "rpm,x,label", 200, i -> "2388.0" + (1 + i % 9) + "," + i + ".5," + i % 2);
    assertThat(steps(windows())).isEqualTo(range(0, 200));
    assertThat(windows().notes()).isEmpty();
  }
}
