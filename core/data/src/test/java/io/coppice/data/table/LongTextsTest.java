package io.coppice.data.table;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A pattern that backtracks would take hours on these texts, or overflow the stack. */
class LongTextsTest {

  @TempDir private Path directory;

  private Dataset read(String title, String cell) throws IOException {
    String rows = "1,a,\"" + cell + "\"\n2,b,u\n3,a,v\n4,b,w\n";
    Path file = Files.writeString(directory.resolve("a.csv"), "size,label," + title + "\n" + rows);
    return Datasets.open(file, Split.TRAIN);
  }

  @ParameterizedTest
  @CsvSource({"'icd ', 1", "'diag ', 1", "'', 'main '", "'', 'days '", "'note ', 'code '"})
  void titles(String start, String repeated) throws IOException {
    String title = start + repeated.repeat(10_000) + "x";

    Column column = TableSamples.of(read(title, "t")).orElseThrow().table().column(title);

    assertThat(column.role()).isEqualTo(ColumnRole.VALUES);
    assertThat(column.holdsCodes()).isFalse();
  }

  @Test
  void lineBreaksBecomeOneSpace() throws IOException {
    String start = "a" + " ".repeat(1_000_000) + "b";

    Dataset data = read("note", start + " \t\n \r\n c\nd");

    assertThat(TableSamples.of(data).orElseThrow().table().column("note").text(0))
        .isEqualTo(start + " c d");
  }
}
