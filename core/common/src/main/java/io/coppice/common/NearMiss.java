package io.coppice.common;

import java.util.Collection;
import java.util.Comparator;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.IntStream;

/** Finds the word that a misspelled one may mean. */
public final class NearMiss {

  private NearMiss() {}

  /** The closest known word, if few letters differ. */
  public static Optional<String> of(String word, Collection<String> words) {
    int patience = (word.length() + 2) / 3; // "dmeo" has a distance of two
    return words.stream()
        .filter(known -> distance(word, known) <= patience)
        .min(Comparator.comparingInt(known -> distance(word, known)));
  }

  /** Levenshtein distance, which ignores case, '-' and '_'. */
  private static int distance(String first, String second) {
    String a = plain(first);
    String b = plain(second);
    int[] row = IntStream.rangeClosed(0, b.length()).toArray();
    for (int i = 1; i <= a.length(); i++) {
      int diagonal = row[0];
      row[0] = i;
      for (int j = 1; j <= b.length(); j++) {
        int replaced = diagonal + (a.charAt(i - 1) == b.charAt(j - 1) ? 0 : 1);
        diagonal = row[j];
        row[j] = Math.min(replaced, 1 + Math.min(row[j], row[j - 1]));
      }
    }
    return row[b.length()];
  }

  private static String plain(String word) {
    return word.toLowerCase(Locale.ROOT).replaceAll("[-_]", "");
  }
}
