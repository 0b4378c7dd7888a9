package io.coppice.data.table;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.data.Dataset;
import io.coppice.data.partition.ValidationSplit;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class EncodingsTest {

  @TempDir private Path directory;

  private Path write(String title, String word, String encoding) throws IOException {
    String rows =
        IntStream.range(0, 800)
            .mapToObj(i -> "%s%d;%d.5;%s\n".formatted(word, i / 2, i, i % 3 == 0 ? word : "other"))
            .collect(Collectors.joining());
    return Files.writeString(
        directory.resolve("a.csv"),
        "patient;" + title + ";label\n" + rows,
        Charset.forName(encoding));
  }

  /** The detector alone misreads several of the Western tables, and gives up on others. */
  @ParameterizedTest
  @CsvSource({
    "UTF-8,        size,  plain",
    "UTF-8,        size,  a~{b",
    "UTF-8,        อายุ,  ชาย",
    "UTF-16,       größe, männlich",
    "windows-1252, Größe, Größe",
    "windows-1252, määrä, pää",
    "windows-1252, µg,    °C",
    "windows-1252, size,  a\u00a0b",
    "Shift_JIS,    重さ,  合格です",
    "GB18030,      年龄,  合格的人",
    "windows-1251, длина, годен",
    "KOI8-R,       длина, годен"
  })
  void isFoundAndStored(String encoding, String title, String word) throws IOException {
    Dataset data = Datasets.open(write(title, word, encoding), Split.TRAIN);

    assertThat(data.features()).contains(title);
    assertThat(data.className(0)).isEqualTo(word);
    assertThat(AgreedSchema.of(data, true).orElseThrow().formats().get("a.csv").encoding())
        .isEqualTo(encoding);
    assertThat(data.notes().stream().anyMatch(note -> note.code().equals("guessed-encoding")))
        .isEqualTo(!encoding.startsWith("UTF"));
  }

  @Test
  void aFileWithoutAnyProofOrGuessIsRefused() throws IOException {
    Path file = write("size", "plain", "UTF-16LE");

    assertThatThrownBy(() -> Datasets.open(file, Split.TRAIN))
        .hasMessageContaining("a.csv is not UTF-8; write its encoding in");
  }

  /** Earlier versions read this table as Windows-1252, and hashed its garbled names. */
  @ParameterizedTest
  @ValueSource(strings = {"", "decimal: \",\""})
  void anAgreedGuessKeepsPeopleAndHeldOutRows(String laterOptions) throws IOException {
    Path file = write("年龄", "合格", "GB18030");
    Path options = Files.writeString(directory.resolve("data.yaml"), "encoding: Windows-1252");
    Dataset before = Datasets.open(file, Split.TRAIN);
    Optional<AgreedSchema> agreed = AgreedSchema.of(before, true);
    ValidationSplit split = ValidationSplit.of(1, before).fittedTo(before, true);
    Files.writeString(options, laterOptions);

    Dataset after = Datasets.openAs(file, agreed);

    assertThat(people(after)).isEqualTo(people(before));
    assertThat(after.className(0)).isEqualTo(before.className(0));
    assertThat(split.heldOut(after).stream().toArray())
        .isNotEmpty()
        .isEqualTo(split.heldOut(before).stream().toArray());
    assertThat(people(Datasets.open(file, Split.TRAIN))).isNotEqualTo(people(before));
  }

  private static List<Long> people(Dataset data) {
    return IntStream.range(0, data.size()).mapToObj(data::subject).toList();
  }
}
