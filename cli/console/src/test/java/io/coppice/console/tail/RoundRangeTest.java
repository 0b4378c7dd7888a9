package io.coppice.console.tail;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.user.UserError;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class RoundRangeTest {

  @ParameterizedTest
  @CsvSource({"7, 7, 7", "10-12, 10, 12", "-1, -1, -1", "-1-3, -1, 3", "5-5, 5, 5"})
  void parsesRoundsAndRanges(String text, int first, int last) {
    assertThat(RoundRange.parse(text)).isEqualTo(new RoundRange(first, last));
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "x", "-2", "12-10", "1-", "-", "1-2-3", "1,2", "99999999999", "0--1"})
  void rejectsEverythingElse(String text) {
    assertThatThrownBy(() -> RoundRange.parse(text))
        .isInstanceOf(UserError.class)
        .hasMessage(
            "--round is %s; it must be a round from -1 (the starting model) on, or a range such as"
                + " 10-12.",
            text);
  }
}
