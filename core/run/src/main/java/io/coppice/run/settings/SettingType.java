package io.coppice.run.settings;

import io.coppice.schemas.TrainingRun;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.DoublePredicate;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The allowed values of a setting.
 *
 * @param words the allowed values, as in "it must be ..."
 * @param reader reads a value from text; settings before it are in the definition already. Throws
 *     IllegalArgumentException if the message needs more than {@code words}
 * @param allows whether a value from the log is allowed
 * @param writer writes a value as text, the inverse of {@code reader}
 * @param needs the settings that {@code reader} looks up
 * @param file matches a text that names a file; its group is the path
 */
public record SettingType(
    String words,
    BiFunction<String, TrainingRun, ?> reader,
    Predicate<Object> allows,
    Function<Object, String> writer,
    Set<String> needs,
    Pattern file) {

  private static final Pattern NO_FILE = Pattern.compile("(?!)");

  private static final Pattern DURATION = Pattern.compile("(\\d{1,15})(ms|s|m|h|d)");
  private static final Map<String, Long> MILLIS =
      Map.of("ms", 1L, "s", 1000L, "m", 60_000L, "h", 3_600_000L, "d", 86_400_000L);

  /** The longest duration, so that adding it to a timestamp cannot overflow. */
  private static final long MAX_MILLIS = 365 * 86_400_000L;

  SettingType(
      String words,
      BiFunction<String, TrainingRun, ?> reader,
      Predicate<Object> allows,
      Function<Object, String> writer) {
    this(words, reader, allows, writer, Set.of(), NO_FILE);
  }

  SettingType needing(String... settings) {
    return new SettingType(words, reader, allows, writer, Set.of(settings), file);
  }

  /** The word none unsets it, even if an earlier run had it. */
  SettingType orNone() {
    return new SettingType(
        words + ", or none",
        (text, run) -> text.equals("none") ? Optional.empty() : reader.apply(text, run),
        allows,
        writer);
  }

  SettingType orFile(String regex) {
    return new SettingType(words, reader, allows, writer, needs, Pattern.compile(regex));
  }

  /** The value; if it names a file, with a path that starts in the directory. */
  public String located(String text, Path directory) {
    Matcher named = file.matcher(text);
    return named.matches()
        ? text.substring(0, named.start(1)) + directory.resolve(named.group(1))
        : text;
  }

  static SettingType atLeast(long least) {
    return whole("a whole number of at least " + least, least, Integer.MAX_VALUE);
  }

  static SettingType whole(String words, long least, long most) {
    return new SettingType(
        words,
        (text, run) -> Long.valueOf(text),
        value -> ((Number) value).longValue() >= least && ((Number) value).longValue() <= most,
        String::valueOf);
  }

  static SettingType number(String words, DoublePredicate range) {
    return new SettingType(
        words,
        (text, run) -> Double.valueOf(text),
        value -> Double.isFinite((double) value) && range.test((double) value),
        value -> String.valueOf(value).replaceFirst("\\.0$", ""));
  }

  static SettingType choice(Map<String, ?> values) {
    return new SettingType(
        "one of " + String.join(", ", new TreeMap<>(values).keySet()),
        (text, run) -> values.get(text),
        values::containsValue,
        value ->
            values.entrySet().stream()
                .filter(entry -> entry.getValue().equals(value))
                .map(Map.Entry::getKey)
                .findFirst()
                .orElseGet(() -> word(value)));
  }

  /** An enum constant, written as {@code last-value}. */
  @SafeVarargs
  static <E extends Enum<E>> SettingType choice(E... constants) {
    Map<String, E> values = new TreeMap<>();
    for (E constant : constants) {
      values.put(word(constant), constant);
    }
    return choice(values);
  }

  public static String word(Object constant) {
    return constant.toString().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /** A duration in milliseconds, written as {@code 60s}. */
  static SettingType duration() {
    return new SettingType(
        "a duration such as 60s, 5m or 1h, at most 365d",
        (text, run) -> {
          Matcher form = DURATION.matcher(text);
          if (!form.matches()) {
            return null;
          }
          long number = Long.parseLong(form.group(1));
          long unit = MILLIS.get(form.group(2));
          return number > MAX_MILLIS / unit ? MAX_MILLIS + 1 : number * unit;
        },
        value -> (long) value >= 1 && (long) value <= MAX_MILLIS,
        value ->
            MILLIS.entrySet().stream()
                .filter(unit -> (long) value % unit.getValue() == 0)
                .max(Map.Entry.comparingByValue())
                .map(unit -> (long) value / unit.getValue() + unit.getKey())
                .orElseThrow());
  }

  /** A value with its own notation. */
  static SettingType custom(
      String words, BiFunction<String, TrainingRun, ?> reader, Function<Object, String> writer) {
    return new SettingType(words, reader, value -> true, writer);
  }
}
