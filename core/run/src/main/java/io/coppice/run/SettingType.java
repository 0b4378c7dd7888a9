package io.coppice.run;

import io.coppice.schemas.TrainingRun;
import java.math.BigDecimal;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.BiPredicate;
import java.util.function.DoublePredicate;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The allowed values of a setting.
 *
 * @param words describes the allowed values, completing the sentence "it must be ..."
 * @param parser reads what a user wrote. Returns null if that is wrong, or throws an
 *     IllegalArgumentException if the message needs more than {@code words}
 * @param writer the inverse of {@code parser}
 * @param allowsNone whether the word {@code none} unsets the setting, even if it was inherited from
 *     an earlier run
 * @param file matches values that name a file; its first group is the path
 */
public record SettingType<T>(
    String words,
    Function<String, T> parser,
    Function<T, String> writer,
    Field<T> field,
    boolean allowsNone,
    Pattern file) {

  /**
   * How a definition stores a value. Most are stored as they are, but a path becomes a network, for
   * example.
   *
   * @param resolver converts the value to the field's content, and may read earlier settings. It
   *     reports errors as the parser does; an empty Optional unsets the field
   * @param allows whether a field's content is allowed
   * @param writer describes a field's content
   */
  public record Field<T>(
      BiFunction<T, TrainingRun, ?> resolver,
      Predicate<Object> allows,
      Function<Object, String> writer) {}

  private static final List<String> PREFIXES = List.of("", "k", "M", "G");
  private static final long MAX_AMOUNT = 1_000_000_000_000_000L;

  private static final Pattern NO_FILE = Pattern.compile("(?!)");

  private static final Pattern DURATION = Pattern.compile("(\\d{1,15})(ms|s|m|h|d)");
  private static final Map<String, Long> MILLIS =
      Map.of("ms", 1L, "s", 1000L, "m", 60_000L, "h", 3_600_000L, "d", 86_400_000L);

  /** The longest duration, so that adding it to a timestamp cannot overflow. */
  private static final long MAX_MILLIS = 365 * 86_400_000L;

  /** Values that a definition stores as they are. */
  @SuppressWarnings("unchecked") // the Avro schema gives the field this type
  public static <T> SettingType<T> of(
      String words, Function<String, T> parser, Predicate<T> allows, Function<T, String> writer) {
    Field<T> field =
        new Field<>(
            (value, _) -> value,
            stored -> allows.test((T) stored),
            stored -> writer.apply((T) stored));
    return new SettingType<>(
        words,
        parser.andThen(value -> value != null && allows.test(value) ? value : null),
        writer,
        field,
        false,
        NO_FILE);
  }

  /**
   * Values that a definition stores as they are. Every value that the parser returns is allowed.
   */
  public static <T> SettingType<T> of(
      String words, Function<String, T> parser, Function<T, String> writer) {
    return of(words, parser, _ -> true, writer);
  }

  public static SettingType<String> text(String words) {
    return of(words, text -> text, text -> text);
  }

  /**
   * Returns a copy whose values are converted before a definition stores them; see {@link Field}.
   */
  public SettingType<T> storedAs(
      BiFunction<T, TrainingRun, ?> resolver, Function<Object, String> description) {
    return new SettingType<>(
        words, parser, writer, new Field<>(resolver, _ -> true, description), allowsNone, file);
  }

  /**
   * Returns a copy whose values must be compatible with earlier settings. The test may throw an
   * IllegalArgumentException that says why a value is not.
   */
  public SettingType<T> suiting(BiPredicate<T, TrainingRun> test) {
    Field<T> checked =
        new Field<>(
            (value, run) -> test.test(value, run) ? field.resolver.apply(value, run) : null,
            field.allows,
            field.writer);
    return new SettingType<>(words, parser, writer, checked, allowsNone, file);
  }

  public SettingType<T> orNone() {
    return new SettingType<>(words + ", or none", parser, writer, field, true, file);
  }

  public SettingType<T> orFile(String regex) {
    return new SettingType<>(words, parser, writer, field, allowsNone, Pattern.compile(regex));
  }

  /** Resolves a file name in a value against a directory. Other values are returned unchanged. */
  public String located(String text, Path directory) {
    Matcher named = file.matcher(text);
    return named.matches()
        ? text.substring(0, named.start(1)) + directory.resolve(named.group(1))
        : text;
  }

  /** The file that a value names, if any. */
  public Optional<Path> fileIn(String text) {
    Matcher named = file.matcher(text);
    return named.matches() ? Optional.of(Path.of(named.group(1))) : Optional.empty();
  }

  public static SettingType<Integer> atLeast(int min) {
    return whole("a whole number of at least " + min, min, Integer.MAX_VALUE);
  }

  public static SettingType<Integer> whole(String words, int min, int max) {
    return of(words, Integer::valueOf, value -> value >= min && value <= max, String::valueOf);
  }

  public static SettingType<Double> number(String words, DoublePredicate range) {
    return of(
        words,
        Double::valueOf,
        value -> Double.isFinite(value) && range.test(value),
        value -> String.valueOf(value).replaceFirst("\\.0$", ""));
  }

  public static <T> SettingType<T> choice(Map<String, T> values) {
    return of(
        "one of " + String.join(", ", new TreeMap<>(values).keySet()),
        values::get,
        values::containsValue,
        value ->
            values.entrySet().stream()
                .filter(entry -> entry.getValue().equals(value))
                .map(Map.Entry::getKey)
                .findFirst()
                .orElseGet(() -> word(value)));
  }

  /** One of some enum constants. Users write {@code LAST_ROUND} as {@code last-round}. */
  @SafeVarargs
  public static <E extends Enum<E>> SettingType<E> choice(E... constants) {
    Map<String, E> values = new TreeMap<>();
    for (E constant : constants) {
      values.put(word(constant), constant);
    }
    return choice(values);
  }

  public static String word(Object constant) {
    return constant.toString().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /**
   * A positive amount with a decimal prefix, such as {@code 1.5M}.
   *
   * @param unit the required suffix, such as {@code B}, so that a bare number is not mistaken for
   *     bytes
   */
  public static SettingType<Long> amount(String words, String unit) {
    Pattern amount = Pattern.compile("(?i)(\\d{1,15}(?:\\.\\d{1,9})?) ?([kMG]?)" + unit);
    return of(
        words,
        text -> {
          Matcher form = amount.matcher(text);
          if (!form.matches()) {
            return null;
          }
          int zeros =
              3 * PREFIXES.indexOf(form.group(2).toUpperCase(Locale.ROOT).replace('K', 'k'));
          return (long) new BigDecimal(form.group(1)).movePointRight(zeros).doubleValue();
        },
        value -> value >= 1 && value <= MAX_AMOUNT,
        value -> amount(value) + unit);
  }

  static String amount(long value) {
    int prefix = Math.min((Long.toString(value).length() - 1) / 3, PREFIXES.size() - 1);
    return BigDecimal.valueOf(value, 3 * prefix).stripTrailingZeros().toPlainString()
        + PREFIXES.get(prefix);
  }

  /** A duration in milliseconds, written as {@code 60s}. */
  public static SettingType<Long> duration() {
    return of(
        "a duration such as 60s, 5m or 1h, at most 365d",
        text -> {
          Matcher form = DURATION.matcher(text);
          if (!form.matches()) {
            return null;
          }
          long number = Long.parseLong(form.group(1));
          long unit = MILLIS.get(form.group(2));
          return number > MAX_MILLIS / unit ? MAX_MILLIS + 1 : number * unit;
        },
        value -> value >= 1 && value <= MAX_MILLIS,
        value ->
            MILLIS.entrySet().stream()
                .filter(unit -> value % unit.getValue() == 0)
                .max(Map.Entry.comparingByValue())
                .map(unit -> value / unit.getValue() + unit.getKey())
                .orElseThrow());
  }
}
