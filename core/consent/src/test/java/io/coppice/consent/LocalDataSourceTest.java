package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.Diagnostic;
import io.coppice.data.DataKind;
import io.coppice.data.Dataset;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.source.Datasets;
import io.coppice.planner.Facts;
import io.coppice.planner.RunPlanner;
import io.coppice.run.AgentData;
import io.coppice.run.TrainingPlan;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Exports that change under a partner, and tables without people. */
class LocalDataSourceTest {

  private static final String STAYS = "patient,age,creatinine,ward,label";

  @TempDir private Path directory;
  private final List<Diagnostic> said = new ArrayList<>();
  private final Random random = new Random(1);
  private Clinic clinic;
  private PartnerHome home;
  private Path file;

  @BeforeEach
  void openClinic() throws IOException {
    clinic = new Clinic(directory, "");
    home = new PartnerHome("partner-b", Files.createDirectories(directory.resolve("other")));
    file = directory.resolve("table.csv");
  }

  private void export(String header, int rows, IntFunction<String> row) throws IOException {
    Files.write(
        file, Stream.concat(Stream.of(header), IntStream.range(0, rows).mapToObj(row)).toList());
  }

  private static String stay(int i) {
    return "P%d,%d,%d.5,%s,%s"
        .formatted(i, 20 + i % 61, i % 37, i % 2 == 0 ? "up" : "down", i % 3 == 0 ? "ill" : "well");
  }

  private LocalDataSource start() {
    LocalDataSource data = new LocalDataSource(home, file, said::add);
    home.remember(PartnerFiles.CONSENT, true);
    return data;
  }

  private List<String> warnings() {
    return said.stream().filter(Diagnostic::isWarning).map(Diagnostic::text).toList();
  }

  private TrainingPlan run(LocalDataSource data, String... settings) {
    Facts facts = Clinic.COALITION.with(new Facts.Data(data.newest(), data.newest().spec()));
    return clinic.define("run", RunPlanner.plan(Clinic.given(settings), facts).definition());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aShrunkExportIsNamedAndUsed(boolean restarts) throws IOException {
    export(STAYS, 1500, LocalDataSourceTest::stay);
    LocalDataSource data = start();
    export(STAYS, 100, LocalDataSourceTest::stay);
    if (restarts) {
      data = start();
    } else {
      data.refresh();
      data.refresh();
    }
    assertThat(warnings()).anyMatch(line -> line.contains("from 1,500 to 100 rows"));
    assertThat(data.newest().size()).isEqualTo(100);
  }

  @ParameterizedTest
  @CsvSource({
    "'\\d+\\.5', '', creatinine",
    "'up|down', NA, ward",
    "'(creatinine|\\d+\\.5),', '', creatinine",
    "'P\\d+', '', patient"
  })
  void aLostColumnIsNamedAtOnce(String cells, String now, String title) throws IOException {
    export(STAYS, 200, LocalDataSourceTest::stay);
    LocalDataSource data = start();
    assertThat(warnings()).isEmpty();
    Files.writeString(file, Files.readString(file).replaceAll(cells, now));
    data.refresh();
    data.refresh();
    assertThat(warnings()).anyMatch(line -> line.contains("nearly empty: " + title + "."));
  }

  @Test
  void anEditOfTheOptionsMakesNoExportYounger() throws IOException {
    export(STAYS, 200, LocalDataSourceTest::stay);
    Files.setLastModifiedTime(file, FileTime.from(Instant.now().minus(Duration.ofDays(3))));
    assertThat(start().aboutAge()).isEqualTo("Your data are 3 days old.");
  }

  @Test
  void noRunGetsRowsThatAreKnownToBeErased() throws IOException {
    export(STAYS, 200, LocalDataSourceTest::stay);
    LocalDataSource data = start();
    TrainingPlan run = run(data, "privacy.epsilon=3");
    assertThat(data.discard("It holds erased rows.")).isTrue();
    assertThat(data.readNow()).isFalse();
    assertThatThrownBy(() -> data.chooser().samplesFor(run)).hasMessageContaining("erased rows");

    export("another,table", 199, i -> i + ",1");
    data.readNow();
    assertThatThrownBy(() -> data.chooser().samplesFor(run)).hasMessageContaining("does not fit");

    export(STAYS, 199, LocalDataSourceTest::stay);
    data.refresh();
    data.refresh();
    assertThat(data.chooser().samplesFor(run).train().size()).isEqualTo(199);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void anEmptiedSnapshotErasesTheEarlierRows(boolean isDeleted) throws IOException {
    file = directory.resolve("stays.jsonl");
    IntFunction<String> row = i -> "{\"age\":%d,\"label\":%d}".formatted(20 + i % 61, i % 2);
    export("", 200, row);
    LocalDataSource data = start();
    export("", 200, _ -> "   ");
    if (isDeleted) {
      Files.delete(file);
    }
    data.refresh();
    assertThat(data.refresh()).isTrue();
    assertThat(data.isErased()).isTrue();

    export("", 199, row);
    data.refresh();
    data.refresh();
    assertThat(data.isErased()).isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    "_fivetran_deleted, false, true",
    "_ab_cdc_deleted_at, '', 2026-12-01T10:00:00Z",
    "is_deleted, 0.0, 1.0",
    "deleted_at, 9999-12-31, 2026-12-01",
    "meta._deleted, NULL, Y"
  })
  void markedRowsAreErased(String title, String alive, String deleted) throws IOException {
    export(STAYS + "," + title, 600, i -> stay(i) + "," + alive);
    LocalDataSource data = start();

    export(STAYS + "," + title, 600, i -> stay(i) + "," + (i % 5 == 0 ? deleted : alive));
    data.readNow();
    assertThat(data.chooser().samplesFor(run(data, "privacy.epsilon=3")).train().size())
        .isEqualTo(480);
    assertThat(warnings()).anyMatch(line -> line.startsWith("Left out 120 rows that " + title));

    export(STAYS + "," + title, 600, i -> stay(i) + "," + deleted);
    assertThat(data.readNow()).as("runs that have begun must stop").isTrue();
    assertThat(data.isErased()).isTrue();
  }

  private void exportMachines(String title, int machines) throws IOException {
    int rows = 1920 / machines;
    export(
        title + ",x,label",
        1920,
        i ->
            "M%03d,%.3f,%s"
                .formatted(i / rows, random.nextGaussian(), i / rows % 2 == 0 ? "sound" : "worn"));
  }

  @ParameterizedTest
  @ValueSource(ints = {12, 4})
  void machinesAreNoPeopleOnceTheOwnerSaysSo(int machines) throws IOException {
    exportMachines("machine", machines);
    clinic.options("window: 8\ntogether: machine");
    assertThatThrownBy(this::start)
        .hasMessageContaining("has " + machines + " samples of different people")
        .hasMessageContaining("'people: none'")
        .hasMessageNotContaining("keep");

    clinic.options("window: 8\npeople: none" + (machines < 10 ? "\ntogether: machine" : ""));
    LocalDataSource data = start();
    TrainingPlan run = run(data);
    assertThatThrownBy(() -> data.chooser().samplesFor(run))
        .hasMessageContaining("needs your consent");
    home.confirmNoPeople(home.claim().orElseThrow(), false);
    Dataset used = data.chooser().samplesFor(run).preprocess(run).train();
    assertThat(RareValueSuppression.people(used)).isEqualTo(240);
    assertThat(RareValueSuppression.protect(used).size()).isEqualTo(240);
    // Noise still protects whole machines, because one more row shifts all later windows.
    assertThat(data.newest().records().length).isEqualTo(machines);

    home.noteTrainer(DataUse.ofTrainer(false, ""));
    assertThat(home.describesNoPeople()).isFalse();
  }

  @Test
  void aYesForMachinesDoesNotCoverTheNextExportOfPatients() throws IOException {
    exportMachines("machine", 12);
    clinic.options("people: none\ntogether: machine");
    LocalDataSource data = start();
    home.confirmNoPeople(home.claim().orElseThrow(), true);
    exportMachines("machine", 14);
    assertThat(data.readNow()).isTrue();
    assertThat(home.describesNoPeople()).as("with more rows").isTrue();

    exportMachines("patient", 12);
    clinic.options("people: none\ntogether: patient");
    assertThat(data.readNow()).isTrue();
    TrainingPlan run = run(data);
    assertThatThrownBy(() -> data.chooser().samplesFor(run))
        .hasMessageContaining("needs your consent");
  }

  @Test
  void noRunGetsATableUnderAConsentForPhotos() throws IOException {
    export(STAYS, 300, LocalDataSourceTest::stay);
    home.cover(Optional.of(DataKind.IMAGES));
    LocalDataSource data = start();
    TrainingPlan run = run(data);
    assertThatThrownBy(() -> data.chooser().samplesFor(run))
        .hasMessageContaining("another kind of data");
    home.cover(Optional.of(DataKind.TABLE));
    assertThat(data.chooser().samplesFor(run).train().size()).isEqualTo(300);
  }

  @Test
  void machinesStillSeparateTestData() throws IOException {
    exportMachines("machine", 12);
    clinic.options("window: 8\npeople: none");
    Datasets.Parts parts = Datasets.parts(file, Optional.empty());
    assertThat(parts.train().subjects() + parts.test().subjects()).isEqualTo(12);
    assertThat(parts.train().spec().ignored()).containsExactly("machine");
  }

  @Test
  void aTableWithPatientsDescribesPeople() throws IOException {
    exportMachines("patient", 12);
    clinic.options("people: none");
    assertThatThrownBy(this::start).hasMessageContaining("but patient identifies people");
  }

  @Test
  void theOwnerOfAGrowingFileIsToldToJoinWithACopy() {
    Dataset rows = clinic.data().newest();
    Supplier<AgentData> readWhileItGrows =
        () -> {
          home.write("growing.csv", String.join("\n", home.lines("growing.csv")) + "\nanother row");
          return AgentData.of(rows);
        };
    new LocalDataSource(home, home.file("growing.csv"), readWhileItGrows, said::add).readNow();

    assertThat(said).singleElement().asString().contains("still changing", "join with a copy");
  }
}
