package io.coppice.console.common;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.api.Test;

class PlainWriterTest {

  @Test
  void progressStaysInOneLine() {
    StringWriter text = new StringWriter();
    new PlainWriter(new PrintWriter(text)).redraw("export 50 %");
    assertThat(text).hasToString("\rexport 50 %\r");
  }
}
