package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.Diagnostic;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Preprocessing;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.experiments.federation.LocalData;
import io.coppice.planner.Facts;
import io.coppice.planner.Overrides;
import io.coppice.planner.Purpose;
import io.coppice.planner.RunPlanner;
import io.coppice.run.LogData;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateWeights;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.function.IntToDoubleFunction;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tables with labels, sites and values that are easy to misread. All rows are made up. */
@Tag("slow")
class OddTablesTest {

  @TempDir private Path directory;
  private final Random random = new Random(1);

  private void write(String file, String header, int rows, IntFunction<String> row)
      throws IOException {
    Files.write(
        directory.resolve(file),
        Stream.concat(Stream.of(header), IntStream.range(0, rows).mapToObj(row)).toList());
  }

  private void options(String yaml) throws IOException {
    Files.writeString(directory.resolve("data.yaml"), yaml);
  }

  /** Log-normal around 1, like many laboratory values. */
  private float value() {
    return (float) Math.exp(0.2 * random.nextGaussian());
  }

  private String check() {
    CommandRun run = CommandRun.of("data", "check", directory.toString(), "--verbose");
    assertThat(run.exitCode()).as(run.err()).isZero();
    return run.out();
  }

  private LocalData demo(String partition, Overrides draft) {
    return new LocalData(
        new LocalData.Options(directory, 1, Optional.of(partition), Optional.empty()),
        draft,
        Purpose.EXPERIMENT);
  }

  private static TrainingRun define(LocalData data, Overrides draft) {
    return RunPlanner.plan(draft, data.facts()).definition();
  }

  @ParameterizedTest
  @CsvSource({
    "target, 50, '', a number with mean, predict: classes",
    "label, 1200, '', a number with mean, predict: classes",
    "label, 26, '', in 26 classes, predict: number",
    "faultNumber, 21, label: faultNumber, in 21 classes, predict: number",
    "target, 50, predict: classes, in 50 classes, ''",
    "label, 10, predict: number, a number with mean, ''"
  })
  void manyWholeNumbersAreAQuantityUnlessTheTitleOrTheOwnerSaysClasses(
      String title, int different, String yaml, String reading, String advice) throws IOException {
    options(yaml);
    write("a.csv", "x," + title, 6 * different, i -> value() + "," + i % different);
    assertThat(check()).contains(reading, advice);
  }

  @Test
  void aDefinitionWithNumberedClassesKeepsThem() throws IOException {
    write("a.csv", "x,target", 300, i -> value() + "," + i % 25);
    Overrides draft = new Overrides().set("data.classes=" + DataSpec.numbered(25).classes());
    assertThat(LogData.read(define(demo("iid", draft), draft)).classes()).hasSize(25);
  }

  @ParameterizedTest
  @CsvSource({
    "site, 12, 600",
    "ward_id, 30, 600",
    "patient, 12, 12",
    "device, 12, 12",
    "site, 60, 60"
  })
  void fewPlacesAreNoPeople(String title, int names, int people) throws IOException {
    write("a.csv", title + ",x,label", 600, i -> "w" + i % names + "," + value() + "," + i % 2);
    assertThat(Datasets.open(directory, Split.TRAIN).records().length).isEqualTo(people);
    assertThat(check().contains("same " + title + " count as one person")).isEqualTo(people < 50);
  }

  @Test
  void patientsOfWardsMayBeEqualByChance() throws IOException {
    write(
        "a.csv", "site,x,label", 600, i -> "w" + i % 12 + "," + random.nextInt(900) + "," + i % 2);
    assertThat(check()).contains("Equal samples stay together").doesNotContain("private run needs");
  }

  @ParameterizedTest
  @ValueSource(ints = {4, 10, 12})
  void eachSiteGetsAnAgentAlsoInAPrivateRun(int sites) throws IOException {
    write(
        "a.csv", "hospital,x,label", 100 * sites, i -> "h" + i / 100 + "," + value() + "," + i % 2);
    Overrides draft = new Overrides().set("privacy=true");
    LocalData data = demo("by:hospital", draft);
    assertThat(data.share(define(data, draft))).hasSize(sites);
    assertThat(data.notes(demo("by:hospital", draft.set("agents.expected=3")).plan()))
        .map(Diagnostic::toString)
        .anyMatch(note -> note.startsWith("Warning: " + sites + " sites share 3 agents"));
  }

  @Test
  void aTinySiteIsNamedAndCountsByItsRows() throws IOException {
    write(
        "train.csv",
        "region,x,target",
        602,
        i -> "abcd".charAt(i / 200) + "," + value() + "," + value());
    write("test.csv", "region,x,target", 50, _ -> "a," + value() + "," + value());
    Overrides draft = new Overrides();
    assertThat(define(demo("by:region", draft), draft).getTraining().getWeights())
        .isEqualTo(UpdateWeights.SAMPLES);
    Overrides secure = draft.set("privacy=true");
    LocalData data = demo("by:region", secure);
    assertThatThrownBy(() -> data.share(define(data, secure)))
        .hasMessageContaining("d (2 samples)");
  }

  private void patients(IntToDoubleFunction factor) throws IOException {
    write(
        "train.csv",
        "crp,creatinine,label",
        200,
        i -> value() + "," + value() * factor.applyAsDouble(i) + "," + i % 2);
  }

  @ParameterizedTest
  @ValueSource(doubles = {10, -1e4, 1e9})
  void aWildValueIsNamedAndSetsNoScale(double factor) throws IOException {
    patients(i -> i == 70 ? factor : 1);
    write(
        "test.csv",
        "crp,creatinine,label",
        50,
        i -> value() + "," + (i == 3 ? factor : value()) + "," + i % 2);
    assertThat(check())
        .contains("creatinine (train.csv:72)", "creatinine (test.csv:5)")
        .doesNotContain(" unit");
    var column = (Feature.Number) Datasets.open(directory, Split.TRAIN).spec().columns().getLast();
    assertThat(column.deviation()).isBetween(0.15, 0.25);
  }

  @Test
  void theOnlyDoseIsInNoDefinition() throws IOException {
    write("a.csv", "age,dose,label", 200, i -> value() + "," + (i == 9 ? 85 : 0) + "," + i % 2);
    assertThat(Datasets.open(directory, Split.TRAIN).spec().columns())
        .extracting(Feature::name)
        .containsExactly("age");
  }

  @ParameterizedTest
  @CsvSource({"88, 120, larger", "2.54, 60, larger", "0.001, 185, smaller"})
  void aSecondUnitIsNamedWhereItBegins(double factor, int from, String direction)
      throws IOException {
    patients(i -> i < from ? 1 : factor);
    assertThat(check())
        .contains(
            "two units; if so, convert them: creatinine (from train.csv:" + (from + 2) + " on",
            direction)
        .doesNotContain("crp (from");
  }

  @Test
  void mixedUnitsAreNamedButTrendsAndClassesAreNoUnits() throws IOException {
    patients(i -> i % 5 == 4 ? 18 : 1);
    assertThat(check())
        .contains("two units", "creatinine (40 values", ": train.csv:6, train.csv:11");
    patients(i -> Math.exp(i / 40.0));
    assertThat(check()).doesNotContain("two units");
    patients(i -> i % 2 == 0 ? 1 : 88);
    assertThat(check()).doesNotContain("two units");
  }

  @ParameterizedTest
  @CsvSource({
    "survival_days, event, event, survival_days",
    "time, DEATH_EVENT, DEATH_EVENT, time",
    "OS_MONTHS, label, label, OS_MONTHS",
    "futime, status, futime, status",
    "duration, risk, risk,",
    "futime, marital_status, futime,"
  })
  void theOtherHalfOfASurvivalOutcomeGetsAWarning(
      String time, String event, String label, String named) throws IOException {
    options("label: " + label);
    write(
        "a.csv",
        "age," + time + "," + event,
        200,
        i -> value() + "," + random.nextInt(2000) + "," + i % 2);
    assertThat(
            check()
                .lines()
                .filter(line -> line.contains("survival outcome"))
                .map(line -> line.split(" ")[1])
                .findFirst())
        .isEqualTo(Optional.ofNullable(named));
  }

  @Test
  void capitalsMakeNoDifferenceAndUnknownWordsAreShown() throws IOException {
    write(
        "a.csv",
        "smoker,gene,label",
        120,
        i ->
            List.of("never", "never", "Never", "daily").get(i % 4)
                + ","
                + List.of("AA", "Aa", "aa").get(i % 3)
                + ","
                + (i < 60 ? "no" : "yes"));
    write("b.csv", "smoker,gene,label", 40, i -> (i < 39 ? "NEVER" : "pipe") + ",Aa,Yes");
    Path first = directory.resolve("a.csv");
    Path second = directory.resolve("b.csv");
    Dataset fitted =
        new Preprocessing(Datasets.open(first, Split.TRAIN).spec())
            .apply(Datasets.open(second, Split.TRAIN));
    float[] inputs = new float[fitted.sampleSize()];
    fitted.copySample(0, inputs, 0);
    assertThat(inputs).containsExactly(0, 1, 0, 0, 1, 0, 0);
    assertThat(fitted.label(0)).isOne();
    assertThat(fitted.notes().toString()).doesNotContain("pipe");
    Path run =
        Files.writeString(
            directory.resolve("run.yaml"),
            CommandRun.of("data", "check", first.toString(), "--definition").out());
    assertThat(
            CommandRun.of("data", "check", second.toString(), "--file", run.toString(), "--verbose")
                .out())
        .contains("treated as 'other': pipe (1).");
  }

  @Test
  void aPrivateRunRefusesAnotherUnitAndNamesItsColumn() throws IOException {
    patients(_ -> 1);
    Overrides draft = new Overrides().set("privacy=true");
    TrainingPlan run = TrainingPlan.of(define(demo("iid", draft), draft), 0);
    Supplier<Optional<String>> fault =
        () ->
            DisclosureLimits.scalingFault(
                RareValueSuppression.protect(
                    run.preprocessToTrain(Datasets.open(directory, Split.TRAIN))),
                run.definition());
    patients(i -> i == 7 ? 1e6 : 1);
    assertThat(fault.get()).isEmpty();
    patients(_ -> 88);
    assertThat(fault.get().orElseThrow()).contains("train.csv: creatinine is more than 6");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "Training,Test,Test",
        "Training,PublicTest,PrivateTest",
        "train set,val set,test set"
      })
  void marksOfTrainingAndTestRowsAreNoFeature(String marks) throws IOException {
    write(
        "a.csv",
        "Usage,x,label",
        90,
        i -> marks.split(",", -1)[i % 3] + "," + value() + "," + i % 2);
    assertThat(check()).contains("Usage (marks training and test rows)");
  }

  @Test
  void emptyRowsAreCounted() throws IOException {
    write("a.csv", "x,label", 43, i -> i < 40 ? value() + "," + i % 2 : ",");
    assertThat(check()).containsPattern("Skipped empty rows: 3 from .*a.csv:42");
  }

  @ParameterizedTest
  @CsvSource({"2, ill", "1000, charges"})
  void sexIsNotTakenForTheLabel(int different, String title) throws IOException {
    write(
        "a.csv",
        "age,sex," + title,
        90,
        i -> value() + "," + "fm".charAt(i % 2) + "," + random.nextInt(different));
    assertThat(CommandRun.of("data", "check", directory.toString()).err())
        .contains("--label " + title);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          {%s,'__deleted':'false'}      | {%s,'__deleted':'true'}       | ignore: [__deleted]
          {'op':'c','after':{%s}}       | {'op':'d','before':{%s}}      | ignore: [op]
          {'type':'insert','data':{%s}} | {'type':'delete','data':{%s}} | label: data.label
          {'Op':'I',%s}                 | {'Op':'U',%s}                 | label: label
          {%s}                          | null                          | label: label
          """)
  void aLogOfChangesIsRefused(String insert, String change, String yaml) throws IOException {
    options(yaml);
    write(
        "a.jsonl",
        "",
        100,
        i ->
            (i < 95 ? insert : change)
                .replace("%s", "'x':" + value() + ",'label':" + i % 2)
                .replace('\'', '"'));
    CommandRun run = CommandRun.of("data", "check", directory.toString());
    assertThat(run.err()).contains("the table's current rows");
    assertThat(run.exitCode()).isEqualTo(Coppice.BAD_INPUT);
  }

  @Test
  void aSurgeonsTableIsNoLogOfChanges() throws IOException {
    write(
        "a.csv",
        "op,before,after,label",
        200,
        i -> "abcd".charAt(i / 50) + "," + value() + "," + value() + "," + i % 2);
    assertThat(check()).doesNotContain("Warning");
  }

  @Test
  void decimalsInBase64NameDebeziumsSetting() throws IOException {
    write(
        "a.csv",
        "crp,x,label",
        200,
        i ->
            Base64.getEncoder().encodeToString(new byte[] {1, (byte) i})
                + ","
                + value()
                + ","
                + i % 2);
    assertThat(check()).contains("decimal.handling.mode=double");
  }

  @Test
  void rowsThatMayBeErasedGetAWarning() throws IOException {
    write("a.csv", "deleted,x,label", 200, i -> (i < 9) + "," + value() + "," + i % 2);
    assertThat(check()).contains("Warning: Rows that deleted marks as deleted");
  }

  /** Babies come last, a flag has imputed values, costs have a long tail, and a class is rare. */
  @Test
  void anHonestTableGetsNoWarning() throws IOException {
    write(
        "a.csv",
        "site,age,limited,cost,label",
        3000,
        i ->
            "s%s,%s,%s,%s,%s"
                .formatted(
                    i % 5,
                    i < 2850 ? random.nextFloat(2, 64) : random.nextFloat(4),
                    i % 17 == 0 ? random.nextInt(1, 17) / 100f : random.nextInt(8) / 7,
                    i == 9 ? 900 : Math.pow(value(), 8),
                    random.nextInt(14) / 13));
    assertThat(check()).doesNotContain("Warning");
  }

  @Test
  void onlyThoseWithoutTestDataAreAskedForThem() throws IOException {
    IntFunction<String> row = i -> i % 3 + 1 + "," + value() + "," + i % 2;
    write("train.csv", "device_id,x,label", 200, row);
    assertThat(check()).contains("provide separate test data");
    write("test.csv", "device_id,x,label", 200, row);
    assertThat(check()).doesNotContain("provide separate test data");
  }

  /** Both tables have the same number of cells. Quadratic work would take 50 times as long. */
  @Test
  @Tag("variants")
  void aWideTableTakesAboutAsLongAsATallOne() throws IOException {
    long tall = cpuTime(20, 20_000);
    assertThat(cpuTime(1000, 400)).isLessThan(5 * tall);
  }

  private long cpuTime(int columns, int rows) throws IOException {
    write(
        "a.csv",
        IntStream.range(0, columns).mapToObj(c -> "gene_" + c + ",").collect(Collectors.joining())
            + "label",
        rows,
        i ->
            random.ints(columns, 0, 40).mapToObj(x -> x + ",").collect(Collectors.joining())
                + i % 2);
    long start = ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
    assertThat(check()).contains(" columns");
    return ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime() - start;
  }

  @Test
  void withNoiseNoColumnIsLostInSilence() throws IOException {
    write(
        "a.csv",
        "site,furnace,alloy,x,label",
        900,
        i ->
            (i < 500 ? "north,,brass," : "s" + i % 2 + "," + value() + ",steel,")
                + value()
                + ","
                + i % 3);
    Overrides noisy = new Overrides().set("privacy.epsilon=3.5");
    LocalData data = demo("by:site", noisy);
    assertThat(LogData.read(data.plan().statistics().orElseThrow()).columns())
        .hasSize(3)
        .contains(new Feature.Category("alloy", List.of("brass", "steel")));

    Dataset north = data.trainBySite().get("north");
    Facts operator =
        Facts.of(Purpose.OPERATOR)
            .with(data.facts().members().orElseThrow())
            .with(new Facts.Data(north, north.spec()));
    assertThat(RunPlanner.plan(noisy, operator).diagnostics())
        .anyMatch(note -> note.isWarning() && note.items().contains("furnace"));
  }
}
