package io.coppice.data.table.checks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.coppice.common.Diagnostic;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Preprocessing;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.data.statistics.ExactHistograms;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.prediction.NewRows;
import io.coppice.data.table.schema.SchemaFile;
import io.coppice.data.table.schema.SchemaInference;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.IntToLongFunction;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("slow")
class SamplingRateTest {

  @TempDir private Path directory;

  /** Six machines, whose rows have these milliseconds. */
  private Dataset recorded(IntToLongFunction millis) throws IOException {
    Random random = new Random(1);
    List<String> lines = new ArrayList<>(List.of("machine,time,x,label"));
    for (int i = 0; i < 600; i++) {
      Instant time = Instant.parse("2026-03-02T08:00:00Z").plusMillis(millis.applyAsLong(i % 100));
      lines.add(
          "M%03d,%s,%s,%s"
              .formatted(i / 100, time, random.nextFloat(), i < 300 ? "worn" : "sound"));
    }
    Files.writeString(directory.resolve("data.yaml"), "window: 10\n");
    return Datasets.open(Files.write(directory.resolve("a.csv"), lines), Split.TRAIN);
  }

  @Test
  void aRunRemembersTheIntervalFromRowsStatisticsAndSchema() throws IOException {
    Dataset data = recorded(row -> 10L * row + (row > 55 ? 60_000 : 0)); // with a pause
    DataSpec counted = ExactHistograms.of(SchemaInference.schemaOf(data, data.spec()), data);
    Path schema =
        Files.writeString(
            directory.resolve("schema.yaml"), new SchemaInference(data).missingLines());

    assertThat(
            List.of(
                DataSpec.read(counted.toJson()), SchemaFile.read(schema, Optional.empty()).spec()))
        .map(DataSpec::interval)
        .containsOnly(Optional.of(0.01));
  }

  /** Each recording begins within a second, and has a pause. */
  private Dataset roundedToSeconds(long millis) throws IOException {
    return recorded(row -> (300 + millis * row + (row > 55 ? 60_000 : 0)) / 1000 * 1000);
  }

  @ParameterizedTest
  @CsvSource({
    "100, 100, false",
    "400, 400, false",
    "100, 200, true",
    "200, 50, true",
    "1000, 500, true"
  })
  void timesThatAreRoundedToSecondsStillShowTheRate(long trained, long millis, boolean warns)
      throws IOException {
    DataSpec model = roundedToSeconds(trained).spec();
    assertThat(model.interval().orElseThrow()).isCloseTo(trained / 1000.0, withinPercentage(5));
    assertWarns(model, roundedToSeconds(millis), warns);
    assertWarns(recorded(row -> trained * row).spec(), roundedToSeconds(millis), warns);
  }

  @Test
  void irregularEventsHaveNoInterval() throws IOException {
    assertThat(recorded(row -> 1000L * row * row).spec().interval()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"10, false", "20, true", "8, true"})
  void anotherRateWarnsAPartnerAndMarksEachPrediction(long millis, boolean warns)
      throws IOException {
    assertWarns(recorded(row -> 10L * row).spec(), recorded(row -> millis * row), warns);
  }

  private static void assertWarns(DataSpec model, Dataset other, boolean warns) {
    NewRows rows = new NewRows(TableSamples.of(other).orElseThrow(), model);

    for (List<Diagnostic> notes :
        List.of(new Preprocessing(model).apply(other).notes(), rows.review(0).warnings())) {
      assertThat(notes.stream().anyMatch(note -> note.code().equals(SamplingRate.CODE)))
          .isEqualTo(warns);
    }
  }
}
