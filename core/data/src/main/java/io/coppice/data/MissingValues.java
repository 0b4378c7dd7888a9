package io.coppice.data;

import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Decides which cells of a table mean a missing value.
 *
 * @param words the text markers that the data's owner has declared, in lower case
 * @param numbers the numeric markers, such as -9999
 * @param usual default markers such as {@code n/a}, except those that are categories here
 */
public record MissingValues(Set<String> words, Set<Float> numbers, Set<String> usual) {

  /**
   * The markers that common tools write. A dash or 'none' is not among them, as it may be a class.
   */
  private static final Set<String> DEFAULT_WORDS =
      Set.of("?", "na", "n/a", "nan", "null", "#n/a", "#na", "<na>", "\\n", "#value!", "#div/0!");

  /** Words that may be classes or categories, but mean a missing value in a numeric column. */
  private static final Set<String> NO_NUMBERS =
      Set.of("-", "--", "\u2013", "\u2014", ".", "..", "*", "none", "unknown", "missing", "k.a.");

  /** By the low bits of a first character, a bit for the length of each marker that has it. */
  private static final int[] LENGTHS = new int[128];

  static {
    Stream.concat(DEFAULT_WORDS.stream(), NO_NUMBERS.stream())
        .forEach(word -> LENGTHS[word.charAt(0) % LENGTHS.length] |= 1 << word.length());
  }

  /** Whether a word means a missing value where all other cells are numbers. */
  public static boolean isNoNumber(CharSequence text) {
    return mayBeUsual(text) && NO_NUMBERS.contains(lower(text));
  }

  /** Rules out nearly all cells without making a string of them. */
  private static boolean mayBeUsual(CharSequence text) {
    int lengths = LENGTHS[Character.toLowerCase(text.charAt(0)) % LENGTHS.length];
    return text.length() < Integer.SIZE && (lengths & (1 << text.length())) != 0;
  }

  private static String lower(CharSequence text) {
    return text.toString().toLowerCase(Locale.ROOT);
  }

  /** The default markers, plus the user's own words and numbers. */
  public static MissingValues with(List<String> own) {
    Set<String> words = new HashSet<>();
    Set<Float> numbers = new HashSet<>();
    for (String text : own) {
      float number = Notation.POINT.number(text);
      if (Float.isNaN(number)) {
        words.add(text.strip().toLowerCase(Locale.ROOT));
      } else {
        numbers.add(number);
      }
    }
    return new MissingValues(Set.copyOf(words), Set.copyOf(numbers), DEFAULT_WORDS);
  }

  /** Returns a copy in which listed categories, such as NA for North America, are values. */
  public MissingValues except(List<String> categories) {
    Set<String> others = new HashSet<>(usual);
    categories.forEach(category -> others.remove(category.toLowerCase(Locale.ROOT)));
    return new MissingValues(words, numbers, Set.copyOf(others));
  }

  /** Whether the owner has stated that this word means a missing value. */
  public boolean isStated(CharSequence word) {
    return !words.isEmpty() && words.contains(lower(word));
  }

  /**
   * Whether a cell is a missing value.
   *
   * @param text the cell's trimmed text
   * @param number the cell's numeric value; NaN if the text is not a number
   */
  public boolean contain(CharSequence text, float number) {
    if (!Float.isNaN(number)) {
      return !numbers.isEmpty() && numbers.contains(number);
    }
    if (text.isEmpty()) {
      return true;
    }
    return isStated(text) || (mayBeUsual(text) && usual.contains(lower(text)));
  }

  /** Whether a cell with this text is a missing value. */
  public boolean contain(String word) {
    return contain(word, Notation.POINT.number(word));
  }

  /** The markers other than the default ones, for a run's definition. */
  public List<String> listed() {
    return Stream.concat(
            codes().stream().map(Notation::plain),
            words.stream().filter(word -> !DEFAULT_WORDS.contains(word)).sorted())
        .toList();
  }

  /** The numeric markers, sorted, for a model's metadata. */
  public List<Double> codes() {
    return numbers.stream()
        .filter(Float::isFinite)
        .sorted()
        .map(code -> Double.valueOf(code.toString()))
        .toList();
  }
}
