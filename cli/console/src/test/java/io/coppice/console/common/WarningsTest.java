package io.coppice.console.common;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Diagnostic;
import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.api.Test;

class WarningsTest {

  @Test
  void heldWarningsComeLastAndOnce() {
    StringWriter text = new StringWriter();
    PlainWriter out = new PlainWriter(new PrintWriter(text));

    out.holdWarnings();
    out.println(Diagnostic.warning("one", "One."));
    out.println(Diagnostic.warning("two", "%s.", "Two"));
    out.println(Diagnostic.warning("one", "One."));
    out.println(Diagnostic.info("Warning lights: 3 rows."));
    out.printWarnings();
    out.println(Diagnostic.warning("later", "Later."));

    assertThat(text.toString().lines())
        .containsExactly(
            "Warning lights: 3 rows.", "", "Warning: One.", "Warning: Two.", "Warning: Later.");
  }
}
