package io.coppice.data.table;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.random.SplitMix64;
import io.coppice.data.CellText;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class WordsTest {

  @Test
  void numbersTextsInTheOrderOfTheirFirstOccurrence() {
    SplitMix64 random = new SplitMix64(3);
    String letters = "\0\1a\177\u0080\u00e1\u4e00"; // around the limits of a packed key
    Map<String, Integer> expected = new LinkedHashMap<>();
    Words words = new Words();
    for (int i = 0; i < 50_000; i++) {
      StringBuilder text = new StringBuilder();
      int different = random.nextInt(2) == 0 ? 3 : letters.length();
      for (int length = random.nextInt(12); length > 0; length--) {
        text.append(letters.charAt(random.nextInt(different)));
      }
      CellText cell = CellText.of("<" + text + ">").subSequence(1, 1 + text.length());
      assertThat(words.find(cell)).isEqualTo(expected.getOrDefault(text.toString(), -1));
      expected.putIfAbsent(text.toString(), expected.size());
      assertThat(words.intern(cell)).isEqualTo(expected.get(text.toString()));
    }
    assertThat(List.copyOf(words)).isEqualTo(List.copyOf(expected.keySet()));
  }
}
