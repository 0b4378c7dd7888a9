package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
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
    CommandRun run = CommandRun.of("data", "check", TABLE);
    assertThat(run.exitCode()).isZero();
    assertThat(run.out())
        .startsWith(TABLE + ": 456 samples for training and 113 for tests, in 2 classes")
        .containsPattern("malignant +170 +37.3 %")
        .containsPattern("mean radius +14.118 +3.5252 +numbers")
        .endsWith("  coppice demo --data " + TABLE + System.lineSeparator());
  }

  @Test
  void drawsAnImage() {
    CommandRun run = CommandRun.of("data", "check", Repository.file("data/mnist").toString());
    assertThat(run.out()).contains("The first of the samples of 1 x 28 x 28, 0:").contains("#@@-");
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
        .contains("classes benign, malignant, shares [0.627, 0.373], columns 30 values")
        .containsPattern("rounds +30 +a small table");
  }

  @Test
  void aDefinitionHasNoNotes() throws IOException {
    Path table = write("ann-lee.csv", ",age,label\n" + "1,7,no\n3,9,yes\n".repeat(10));
    CommandRun run = CommandRun.of("data", "check", table.toString(), "--definition");
    assertThat(run.out()).startsWith("data:").doesNotContain("ann-lee");
    assertThat(run.err()).contains("Left out: a column without a name.");
  }
}
