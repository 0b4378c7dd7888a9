package io.coppice.console.common;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.api.Test;

class WarningsTest {

  @Test
  void heldWarningsComeLastAndOnce() {
    StringWriter text = new StringWriter();
    PlainWriter out = new PlainWriter(new PrintWriter(text));

    out.holdWarnings();
    out.println("Warning: One.");
    out.printf("%nWarning: %s.%n", "Two");
    out.printf("Warning: One.%n");
    out.println("The result.");
    out.printWarnings();
    out.println("Warning: Later.");

    assertThat(text.toString().lines())
        .containsExactly("The result.", "", "Warning: One.", "Warning: Two.", "Warning: Later.");
  }
}
