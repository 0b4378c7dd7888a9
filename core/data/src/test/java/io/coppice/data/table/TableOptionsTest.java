package io.coppice.data.table;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.Diagnostic;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What an owner writes is obeyed or refused, and never skipped. */
class TableOptionsTest {

  private static final String ROWS = "1,a,3,home\n2,b,4,transferred\n".repeat(5);

  @TempDir private Path directory;

  private Path write(String name, String text) throws IOException {
    Files.createDirectories(directory.resolve(name).getParent());
    return Files.writeString(directory.resolve(name), text);
  }

  private Dataset table(String title) throws IOException {
    return Datasets.open(write("stays.csv", "age,hiv," + title + ",label\n" + ROWS), Split.TRAIN);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "data.yml",
        "DATA.YML",
        "data.yaml.txt",
        "date.yaml",
        "data (1).yaml",
        "stays.yaml"
      })
  void aMisnamedFileIsRefused(String name) throws IOException {
    write(name, "\ufeffignore: [hiv]");
    assertThatThrownBy(() -> table("x")).hasMessageContainingAll(name, "data.yaml is read");
  }

  @ParameterizedTest
  @ValueSource(strings = {"Ignore: [hiv]", "exclude: [hiv]", "  ignore: [hiv]"})
  void aMisnamedFileIsRefusedWhateverItsKeys(String text) throws IOException {
    write("data.yml", text);
    assertThatThrownBy(() -> table("x")).hasMessageContaining("data.yaml is read");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          data      | ignore: [hiv]
          data.txt  | together: age
          data.json | {"label": "label", "ignore": ["hiv"]}
          data.toml | ignore = ["hiv"]
          """)
  void optionsInAnotherFormatAreRefused(String name, String text) throws IOException {
    write(name, text);
    assertThatThrownBy(() -> table("x")).hasMessageContainingAll(name, "data.yaml is read");
  }

  @Test
  void otherFilesMayLieBesideATable() throws IOException {
    write("data.json", "[{\"ignore\": 0, \"label\": 1}]");
    write("schema.yaml", "label: label\nignore: [hiv]\nschema: {age: number}");
    write("codecov.yml", "coverage: {}\nignore: [tests]");
    write("data.yml", "names: [cat]\nnc: 1");
    write("data.yaml.txt", "data:\n  classes: [no, yes]");
    assertThat(table("x").features()).contains("hiv");

    write("data.yaml", "ignore: [hiv]");
    write("data-old.yaml", "ignore: [age]");
    assertThat(table("x").features()).containsExactly("age", "x");
    write("data.yml", "ignore: [age]");
    assertThatThrownBy(() -> table("x")).hasMessageContaining("data.yml");
  }

  @ParameterizedTest
  @CsvSource({"data.yaml, export/stays.csv", "day=1/data.yaml, day=1/part-0.json"})
  void optionsInAnotherFolderAreRefused(String options, String table) throws IOException {
    write(options, "ignore: [hiv]");
    write(
        table, table.endsWith("csv") ? "age,hiv,x,label\n" + ROWS : "{\"hiv\": 1, \"label\": 0}\n");
    assertThatThrownBy(() -> Datasets.open(directory, Split.TRAIN))
        .hasMessageContainingAll(options, "move");
  }

  @ParameterizedTest
  @ValueSource(strings = {"NO", "on", "null", "~", "010", "1e3", "1.50", "12:30", "2026-03-01"})
  void namesAndCodesStayText(String name) throws IOException {
    write("data.yaml", "header: yes\nwindow:\nignore:\n  - " + name);
    assertThat(table(name).features()).containsExactly("age", "hiv");

    write("data.yaml", "label: %s\ntogether: %<s\nkeep:\n- %<s\ngaps:\n- %<s".formatted(name));
    TableOptions options = TableOptions.in(directory, Optional.empty());
    assertThat(options.label()).contains(name).isEqualTo(options.together());
    assertThat(options.keep()).containsExactly(name).isEqualTo(options.gaps());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
      schema: {HIV: unused}                                | Did you mean hiv?
      schema: {aids: unused}                               | 'schema' names a column aids
      schema: {Label: category}                            | Did you mean label?
      ignore: [Hiv]                                        | Did you mean hiv?
      schema: {x: {kind: category, values: [2.0, 2.00]}}   | 2.0 and 2.00 are one category
      schema: {x: {kind: category, values: [a, a]}}        | lists a twice
      """)
  void aMisspeltNameIsRefused(String yaml, String message) throws IOException {
    write("data.yaml", yaml);
    assertThatThrownBy(() -> table("x")).hasMessageContaining(message);
  }

  @Test
  void aClassThatTheSchemaLacksIsNamed() throws IOException {
    write("data.yaml", "schema: {label: {kind: category, values: [Home, transfered]}}");
    assertThat(table("x").notes())
        .filteredOn(note -> note.code().equals("unlisted-classes"))
        .flatMap(Diagnostic::items)
        .containsExactly("transferred (5 rows)");
  }

  @Test
  void innerAndUnreadableOptionsCountAsAChange() throws IOException {
    var none = OptionFiles.contents(directory);
    Path table = write("2026/stays.csv", ROWS);
    assertThat(OptionFiles.contents(directory)).isEqualTo(none);
    Path options = write("2026/data.yaml", "ignore: [HIV]");
    assertThat(OptionFiles.contents(directory)).isNotEqualTo(none);

    Files.delete(options);
    assertThat(OptionFiles.contents(table)).isEqualTo(none);
    Files.createDirectory(options); // not even root can read it
    assertThat(OptionFiles.contents(table)).isNotEqualTo(none);
  }
}
