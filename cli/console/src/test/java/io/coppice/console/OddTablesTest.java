package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.experiments.federation.Federation;
import io.coppice.experiments.federation.LocalData;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.source.Datasets;
import io.coppice.learning.data.source.Split;
import io.coppice.run.LogData;
import io.coppice.run.draft.RunDraft;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateWeights;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tables with labels, sites and values that are easy to misread. All rows are made up. */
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
    CommandRun run = CommandRun.of("data", "check", directory.toString());
    assertThat(run.exitCode()).as(run.err()).isZero();
    return run.out();
  }

  private LocalData demo(String partition, RunDraft draft) {
    return new LocalData(
        new LocalData.Options(directory, 1, Optional.of(partition), Optional.empty()), draft);
  }

  private static TrainingRun define(LocalData data, RunDraft draft) {
    return Federation.withPartners(data.suit(draft), Optional.empty()).complete().build();
  }

  @ParameterizedTest
  @CsvSource({
    "target, 50, '', predict the number, predict: classes",
    "label, 1200, '', predict the number, predict: classes",
    "label, 26, '', in 26 classes, predict: number",
    "faultNumber, 21, label: faultNumber, in 21 classes, predict: number",
    "target, 50, predict: classes, in 50 classes, ''",
    "label, 10, predict: number, predict the number, ''"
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
    RunDraft draft = new RunDraft().set("data.classes=" + DataSpec.numbered(25).classes());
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
    RunDraft draft = new RunDraft().set("privacy=true");
    LocalData data = demo("by:hospital", draft);
    assertThat(data.share(define(data, draft))).hasSize(sites);
    assertThat(data.notes(define(data, draft.set("agents.expected=3"))))
        .anyMatch(note -> note.startsWith(sites + " sites share 3 agents"));
  }

  @Test
  void aTinySiteIsNamedAndCountsByItsRows() throws IOException {
    write(
        "train.csv",
        "region,x,target",
        602,
        i -> "abcd".charAt(i / 200) + "," + value() + "," + value());
    write("test.csv", "region,x,target", 50, _ -> "a," + value() + "," + value());
    RunDraft draft = new RunDraft();
    assertThat(define(demo("by:region", draft), draft).getTraining().getWeights())
        .isEqualTo(UpdateWeights.SAMPLES);
    RunDraft secure = draft.set("privacy=true");
    LocalData data = demo("by:region", secure);
    assertThatThrownBy(() -> data.share(define(data, secure)))
        .hasMessageContaining("d (2 samples)");
  }
}
