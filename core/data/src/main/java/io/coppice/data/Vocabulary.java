package io.coppice.data;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Maps category values or class names to indices. It ignores case, except between entries that
 * differ only in case.
 */
public final class Vocabulary {

  // These are hash maps, because the duration of a linear search would leak which values the data
  // contain.
  private final Map<String, Integer> exact = new LinkedHashMap<>();
  private final Map<String, Integer> folded = new HashMap<>();

  public Vocabulary(List<String> words) {
    for (int i = 0; i < words.size(); i++) {
      String word = Notation.composed(words.get(i));
      exact.putIfAbsent(word, i);
      folded.putIfAbsent(folded(word), i);
    }
    if (folded.containsKey("true") && folded.containsKey("false")) { // PostgreSQL's booleans
      folded.putIfAbsent("t", folded.get("true"));
      folded.putIfAbsent("f", folded.get("false"));
    }
  }

  /** Folds the case of a word, but keeps genotypes such as AA, Aa and aa distinct. */
  public static String folded(String word) {
    String lower = word.toLowerCase(Locale.ROOT);
    return lower.length() == 2 && lower.charAt(0) == lower.charAt(1) ? word : lower;
  }

  /** The position of a word in the list; -1 if it is unknown. */
  public int indexOf(String word) {
    return exact.getOrDefault(word, folded.getOrDefault(folded(word), -1));
  }

  public boolean contains(String word) {
    return indexOf(word) >= 0;
  }

  /** The words and their usual spellings, for runtimes that can only compare exactly. */
  public List<String> spellings() {
    return Stream.concat(exact.keySet().stream(), Stream.of("t", "f").filter(this::contains))
        .flatMap(
            word ->
                Stream.of(
                    word,
                    folded(word),
                    word.toUpperCase(Locale.ROOT),
                    capitalised(word, "^\\p{L}"),
                    capitalised(word, "(?<!\\p{L})\\p{L}")))
        .distinct()
        .filter(this::contains)
        .toList();
  }

  private static String capitalised(String word, String letters) {
    return Pattern.compile(letters)
        .matcher(folded(word))
        .replaceAll(letter -> letter.group().toUpperCase(Locale.ROOT));
  }
}
