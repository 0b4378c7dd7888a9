package io.coppice.common;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class CsvTest {

  @Test
  void eachPlaceWhereASpreadsheetMayStartACellIsDefused() {
    assertThat(Csv.line(List.of("-1.5e3", " =a", "\t@b", "a; \"+b", "a-b😀😀")))
        .isEqualTo("-1.5e3,' =a,'\t'@b,\"a;' \"\"+b\",a-b😀😀\n");
  }

  /** A pattern that backtracks would take hours. */
  @Test
  void longCellsAreCopied() {
    for (String repeated : List.of("7", "\t")) {
      String cell = repeated.repeat(2_000_000) + "x";
      assertThat(Csv.line(List.of(cell)).length()).isEqualTo(cell.length() + 1);
    }
  }
}
