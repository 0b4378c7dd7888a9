package io.coppice.data.statistics;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("modes")
class WordSketchTest {

  private static long[] sum(List<Map<String, Long>> agents) {
    long[] total = new long[WordSketch.LENGTH];
    agents.stream()
        .map(WordSketch::of)
        .forEach(own -> Arrays.setAll(total, i -> total[i] + own[i]));
    return total;
  }

  private static Map<String, Long> words(int from, int count) {
    return IntStream.range(from, from + count)
        .boxed()
        .collect(Collectors.toMap(i -> "w" + i, i -> 5L * i));
  }

  @Test
  void wordsOfAnyLengthAndScriptComeBack() {
    Map<String, Long> words = new HashMap<>(Map.of("Zürich 東京 🌳".repeat(12), 50_000_000L));
    IntStream.rangeClosed(0, 46).forEach(length -> words.put("x".repeat(length), 5L + length));
    assertThat(WordSketch.read(WordSketch.of(words))).isEqualTo(words);
  }

  @Test
  void theSumDoesNotTellWhoHasAWord() {
    assertThat(sum(List.of(Map.of("nurse", 30L), Map.of("clerk", 10L))))
        .isEqualTo(
            sum(List.of(Map.of("nurse", 5L, "clerk", 5L), Map.of("nurse", 25L, "clerk", 5L))));
  }

  @Test
  void tooManyWordsAreLostButNeverWrong() {
    for (int each = 10; each <= 130; each++) {
      Map<String, Long> found =
          WordSketch.read(sum(List.of(words(1, each), words(1 + each, each))));
      assertThat(words(1, 2 * each).entrySet()).containsAll(found.entrySet());
      assertThat(found.size()).isGreaterThanOrEqualTo(each <= 85 ? 2 * each : 0);
    }
    assertThat(WordSketch.read(WordSketch.of(words(1, 500)))).isEqualTo(words(371, 130));
  }
}
