package io.coppice.data.table.reading;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.Reader;
import java.io.StringReader;
import org.junit.jupiter.api.Test;

/** What is left out never hides the text after it, or that a row was too long. */
class ShorteningReaderTest {

  @Test
  void aRunOfBlanksMayBeLongerThanTheBuffer() throws IOException {
    try (Reader text = new SingleBlanks(new StringReader("a" + " \t".repeat(20) + "b"))) {
      char[] buffer = new char[4];
      assertThat(new String(buffer, 0, text.read(buffer))).isEqualTo("a ");
      assertThat(new String(buffer, 0, text.read(buffer))).isEqualTo("b");
      assertThat(text.read(buffer)).isEqualTo(-1);
    }
  }

  @Test
  void aCutLineIsStillTooLongAndTheNextIsWhole() throws IOException {
    int limit = TableLimits.MAX_ROW_CHARS;
    String lines = "x".repeat(limit) + "\r\n" + "x".repeat(limit + 100_000) + "\nend";
    try (BufferedReader text = new BufferedReader(new CutLines(new StringReader(lines)))) {
      assertThat(text.lines().map(String::length)).containsExactly(limit, limit + 1, 3);
    }
  }
}
