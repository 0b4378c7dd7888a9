package io.coppice.testing;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ShownOutputTest {

  private final ShownOutput shown =
      new ShownOutput("a page", "sent  9.10 MB\n...\nRun digits is verified.\n").varying("digits");

  @Test
  void figuresExamplesAndOtherLinesMayDiffer() {
    shown.assertPrinted("Starting\n  sent 344 kB\nRun trial is verified.\n");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "sent 344 kB",
        "sent 344 kB\nRun trial is NOT verified.",
        "sent 344 kB each\nRun trial is verified.",
        "Run trial is verified.\nsent 344 kB"
      })
  void wordingAndOrderMayNot(String output) {
    assertThatThrownBy(() -> shown.assertPrinted(output)).hasMessageContaining("a page shows");
  }
}
