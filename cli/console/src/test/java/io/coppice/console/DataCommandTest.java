package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.InstanceOfAssertFactories.STRING;

import io.coppice.testing.Repository;
import io.coppice.testing.ShownOutput;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DataCommandTest {

  private static final String TABLE = Repository.file("data/breast-cancer").toString();

  @TempDir private Path directory;

  private Path write(String name, String text) throws IOException {
    return Files.writeString(directory.resolve(name), text);
  }

  @Test
  void showsATable() {
    CommandRun run = CommandRun.of("data", "check", TABLE, "--verbose");
    assertThat(run.exitCode()).isZero();
    assertThat(run.out())
        .startsWith(TABLE + ": 456 samples for training and 113 for tests, in 2 classes")
        .containsPattern("malignant +170 +37.3 %")
        .containsPattern("mean radius +14.118 +3.5252 +numbers")
        .contains("  coppice demo --data " + TABLE + System.lineSeparator());
  }

  @Test
  void printsWhatTheGuideShows() {
    ShownOutput.in("docs/data.md", "samples for training")
        .varying("data/breast-cancer")
        .assertPrinted(CommandRun.of("data", "check", TABLE).out());
  }

  @Test
  void showsWhatAWindowIs() throws IOException {
    write("data.yaml", "together: pump\npeople: none\nwindow: 8");
    StringBuilder rows = new StringBuilder();
    for (int i = 0; i < 800; i++) {
      rows.append(
          "P%d,%d,%d.5,%d\n"
              .formatted(i / 80, 1_770_000_000_000L + 20 * i, i * 37 % 101, i / 8 % 2));
    }
    write("a.csv", "pump,time,x,label\n" + rows);
    assertThat(CommandRun.of("data", "check", directory.toString()).out())
        .contains(
            "windows    8 rows, 0.02 s apart, of one pump",
            "order      by time, which is not an input",
            "test data  all windows of 2 of the 10 values of pump")
        .doesNotContain("Warning");
  }

  @Test
  void aHundredMessyColumnsFitOneScreenAndTheWarningsComeLast() throws IOException {
    Random random = new Random(1);
    StringBuilder rows = new StringBuilder();
    for (int row = -1; row < 400; row++) {
      for (int c = 0; c < 100; c++) {
        double value = 50 + random.nextInt(500) / 10.0;
        Object cell =
            switch (c % 10) {
              case 0 -> row % 9 == 0 ? "" : value;
              case 1 -> row % 9 == 1 ? -9999 : value;
              case 2 -> row == c ? 1e7 : value;
              case 3 -> row < 200 ? value : 88 * value;
              case 4 -> "kind " + (row < 3 ? 9 : random.nextInt(3));
              case 5 -> "P" + row;
              case 6 -> 1;
              case 7 -> row % 50 == 7 ? "pending" : value;
              default -> c == 99 ? row % 2 : value;
            };
        rows.append(row < 0 ? "measurement_" + c : cell).append(',');
      }
      rows.append(row < 0 ? "label" : row % 2).append('\n');
    }
    String table = write("wide.csv", rows.toString()).toString();
    List<String> lines = CommandRun.of("data", "check", table).out().lines().toList();
    assertThat(lines.stream().mapToInt(line -> 1 + line.length() / 100).sum()).isLessThan(30);
    assertThat(lines.stream().dropWhile(line -> !line.startsWith("Warning: ")))
        .hasSize(6)
        .allMatch(line -> line.startsWith("Warning: "))
        .anyMatch(line -> line.contains("'ignore: [measurement_99]'"));
    assertThat(CommandRun.of("data", "check", table, "--verbose").out())
        .contains("measurement_98", "Missing values are replaced by the column's mean")
        .containsPattern("measurement_95 +not used");
  }

  @Test
  void oneCauseInTrainingAndTestDataGetsOneLine() throws IOException {
    write("train.csv", ",age,label\n" + "1,7,no\n3,9,yes\n".repeat(10));
    write("test.csv", ",age,label\n1,6,no\n3,8,yes\n");
    assertThat(CommandRun.of("data", "check", directory.toString()).out().lines())
        .filteredOn(line -> line.contains("without a name"))
        .singleElement(STRING)
        .contains("train.csv", "test.csv");
  }

  @Test
  void drawsAnImage() {
    CommandRun run =
        CommandRun.of("data", "check", Repository.file("data/mnist").toString(), "--verbose");
    assertThat(run.out())
        .contains("samples of 1 x 28 x 28 values", "The first sample, of class 0:")
        .contains("#@@-");
  }

  /** Whoever starts the run needs no data: one partner prints the definition. */
  @Test
  void definitionFromOnePartnerFitsTheOthers() throws IOException {
    Path one = write("one.csv", "age,mean size,label\n" + "1,7,'no'\n3,9,yes\n".repeat(10));
    CommandRun printed = CommandRun.of("data", "check", one.toString(), "--definition");
    Path file = write("run.yaml", printed.out());
    Path few = write("few.csv", "age,label\n1,no\n3,yes\n");
    assertThat(CommandRun.of("data", "check", few.toString(), "--definition").err())
        .startsWith(few + " has 2 samples; with fewer than 20, the means in a definition could");
    Path other = write("other.csv", "mean size,name,age,label\n8,ann,2,yes\n");
    CommandRun fits = CommandRun.of("data", "check", other.toString(), "--file", file.toString());
    assertThat(fits.err()).isEmpty();
    assertThat(fits.out())
        .startsWith(other + " fits " + file)
        .contains("export COPPICE_AGENT_DATA=" + other);
    Path third = write("third.csv", "mean size,age,label\n8,2,maybe\n");
    CommandRun differs =
        CommandRun.of("data", "check", third.toString(), "--file", file.toString());
    assertThat(differs.exitCode()).isEqualTo(Coppice.BAD_INPUT);
    assertThat(differs.err().strip())
        .isEqualTo(third + ":2: There is no class 'maybe' in this run; its classes are 'no', yes.");
  }

  @Test
  void definesARunFromData() {
    CommandRun run =
        CommandRun.of(
            "run", "start", "--data", TABLE, "--model", "mlp", "--no-privacy", "--dry-run");
    assertThat(run.err()).isEmpty();
    assertThat(run.out())
        .contains("network mlp")
        .contains("classes benign, malignant, shares [0.627, 0.373], 30 columns")
        .containsPattern("rounds +30 +\\(a small table");
  }

  @Test
  void aDefinitionHasNoNotes() throws IOException {
    Path table = write("ann-lee.csv", ",age,label\n" + "1,7,no\n3,9,yes\n".repeat(10));
    CommandRun run = CommandRun.of("data", "check", table.toString(), "--definition");
    assertThat(run.out()).startsWith("data:").doesNotContain("ann-lee");
    assertThat(run.err()).contains("Warning: Skipped columns without a name: 1 in " + table);
  }

  @Test
  void aSchemaIsEnoughToDefineARun() throws IOException {
    Path table = write("a.csv", "age,furnace,ward,label\n" + "1,,a,no\n3,,b,yes\n".repeat(10));
    Path schema = write("data.yaml", "ignore: [ward] # mine");

    assertThat(CommandRun.of("data", "check", table.toString(), "--write-schema").exitCode())
        .isZero();
    assertThat(schema).content().startsWith("ignore: [ward] # mine\n").containsOnlyOnce("ward");
    assertThat(
            CommandRun.of(
                    "run", "start", "--dry-run", "--no-privacy", "--schema", schema.toString())
                .out())
        .contains("The definition is valid", "classes no, yes");
  }

  @Test
  void aPartnerChecksItsTableAgainstAReceivedSchema() throws IOException {
    String schema =
        """
        label: outcome
        schema:
          weight: {kind: number, range: [0, 150], unit: kg}
          outcome: {kind: category, values: [home, transferred]}
        """;
    String rows = "weight,outcome\n" + "170,home\n120,transferred\n120,home\n".repeat(20);
    String[] check = {
      "data",
      "check",
      write("a.csv", rows).toString(),
      "--file",
      write("schema.yaml", schema).toString()
    };
    assertThat(CommandRun.of(check).out())
        .contains("weight in kg", "weight (20 of 60 outside 0 to 150 kg)");

    write("schema.yaml", schema.replace("transferred", "transfered"));
    assertThat(CommandRun.of(check).err()).contains("There is no class 'transferred'");
  }
}
