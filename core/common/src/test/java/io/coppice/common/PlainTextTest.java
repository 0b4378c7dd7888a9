package io.coppice.common;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class PlainTextTest {

  @Test
  void joinersAreSpelling() {
    String persian = "\u0645\u06cc\u200c\u0631\u0648\u062f";
    assertThat(PlainText.line(persian)).isEqualTo(persian);
  }

  @Test
  void escapesControlCharacters() {
    String text = "a\r\nb\t\u0007\u009b2J\u202e\u2028é漢😀\ud800";
    assertThat(PlainText.line(text))
        .isEqualTo("a\\u000d\\u000ab\\u0009\\u0007\\u009b2J\\u202e\\u2028é漢😀\\ud800");
    assertThat(PlainText.lines(text))
        .isEqualTo("a\\u000d\nb\t\\u0007\\u009b2J\\u202e\\u2028é漢😀\\ud800");
  }
}
