package io.coppice.data.table.checks;

import static io.coppice.common.Preconditions.format;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Labels;
import io.coppice.data.Vocabulary;
import io.coppice.data.table.Column;
import io.coppice.data.table.ColumnRole;
import io.coppice.data.table.LabelColumn;
import io.coppice.data.table.Mapping;
import io.coppice.data.table.Table;
import io.coppice.data.table.TableSamples;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Suggests the {@link Mapping} line for data.yaml that makes a table's names match those of a
 * training run. Users paste these lines, so an uncertain match is shown as a placeholder in capital
 * letters.
 */
public final class MappingAdvice {

  /** More unknown categories than this suggest a different column, not different spellings. */
  private static final int MAX_WORDS = 20;

  /** Two classes are matched to a run's by frequency only if one is this many times as frequent. */
  private static final double CLEARLY_MORE = 1.5;

  private MappingAdvice() {}

  /**
   * Advice on mapping the run's columns that the table lacks, to append to a message; empty if none
   * is missing.
   */
  static String forColumns(TableSamples samples, List<Feature> wanted) {
    Table table = samples.table();
    List<Feature> lacking = wanted.stream().filter(c -> table.find(c.name()).isEmpty()).toList();
    List<Feature> sought = lacking.stream().filter(c -> !table.isHidden(c.name())).toList();
    List<Column> spare = new ArrayList<>(table.columns());
    wanted.forEach(feature -> table.find(feature.name()).ifPresent(spare::remove));
    if (!table.mapping().isForNewRows()) {
      samples.classes().column().ifPresent(spare::remove);
    }
    spare.removeIf(column -> column.role() != ColumnRole.VALUES || !table.isInFile(column));
    Map<Feature, Column> guessed = new LinkedHashMap<>();
    pair(sought, spare, (feature, column) -> hasTitle(column, feature.name()), guessed);
    pair(sought, spare, (feature, column) -> hasValues(column, feature, table), guessed);

    String missing =
        table.mapping().isForNewRows()
            ? "add an empty column"
            : lacking.stream()
                .map(feature -> quoted(feature.name()))
                .collect(Collectors.joining(", ", "write 'missing: [", "]'"));
    if (sought.isEmpty()) {
      return lacking.isEmpty()
          ? ""
          : format(" To take part and keep it hidden, %s in %s.", missing, table.mapping().file());
    }
    Function<Feature, String> own =
        feature -> guessed.containsKey(feature) ? guessed.get(feature).title() : "YOUR_TITLE";
    return format(
        " If only the name differs, write 'columns: %s' in %s. If you have no such column, %s.",
        braced(sought.stream().map(c -> Map.entry(own.apply(c), c.name())).toList()),
        table.mapping().file(),
        missing);
  }

  /**
   * Whether a title is a variant of a name, such as {@code after.age} for {@code age}, or {@code
   * Heart-Rate} for {@code heart_rate}.
   */
  private static boolean hasTitle(Column column, String name) {
    return letters(column.title().replaceFirst("^.*\\.", "")).equals(letters(name))
        || letters(column.title()).equals(letters(name));
  }

  private static String letters(String text) {
    return text.replaceAll("[^\\p{L}\\d]", "").toLowerCase(Locale.ROOT);
  }

  private static boolean hasValues(Column column, Feature feature, Table table) {
    return switch (feature) {
      case Feature.Number number -> {
        double mean = Arrays.stream(column.numbers(table.allRows())).average().orElse(0);
        yield column.isNumber()
            && (!number.isScaled() || Math.abs(mean - number.mean()) < number.deviation());
      }
      case Feature.Category(String _, List<String> values, _, _) ->
          2 * column.count(new Vocabulary(values)::contains) > column.filled();
    };
  }

  /** Adds the pairs in which each side fits only the other. */
  private static <A, B> void pair(
      List<A> left, List<B> right, BiPredicate<A, B> fits, Map<A, B> pairs) {
    List<A> open = left.stream().filter(a -> !pairs.containsKey(a)).toList();
    List<B> free = right.stream().filter(b -> !pairs.containsValue(b)).toList();
    for (A a : open) {
      List<B> found = free.stream().filter(b -> fits.test(a, b)).limit(2).toList();
      if (found.size() == 1
          && open.stream().filter(o -> fits.test(o, found.getFirst())).count() == 1) {
        pairs.put(a, found.getFirst());
      }
    }
  }

  /** Maps each value in the file to its value after the owner's mapping. */
  private static Map<String, String> translation(Column column) {
    Map<String, String> words = new TreeMap<>(Labels.BY_NUMBER_OR_NAME);
    IntStream.range(0, column.hasWords() && column.original().hasWords() ? column.size() : 0)
        .forEach(row -> words.putIfAbsent(column.original().text(row), column.text(row)));
    words.remove("");
    return words;
  }

  /** The file's frequent categories that are not in {@code listed}, even after the mapping. */
  private static List<String> unknown(Column column, List<String> listed) {
    Vocabulary known = new Vocabulary(listed);
    Map<String, String> mapped = translation(column);
    List<String> words =
        column.original().frequentWords().stream()
            .filter(w -> !known.contains(mapped.get(w)))
            .toList();
    return words.size() > MAX_WORDS ? List.of() : words;
  }

  /**
   * Matches the file's categories to unused ones of the run by abbreviation, such as {@code f} to
   * {@code female}.
   */
  private static Map<String, String> bySpelling(
      Column column, List<String> own, List<String> listed) {
    Vocabulary present = new Vocabulary(column.dictionary());
    Map<String, String> pairs = new LinkedHashMap<>();
    pair(
        own,
        listed.stream().filter(word -> !present.contains(word)).toList(),
        (a, b) -> abbreviates(a, b) || abbreviates(b, a),
        pairs);
    return pairs;
  }

  private static boolean abbreviates(String start, String word) {
    return letters(start).matches("\\p{L}.*") && letters(word).startsWith(letters(start));
  }

  private static String braced(List<String> own, Map<String, String> pairs, String placeholder) {
    return braced(own.stream().map(w -> Map.entry(w, pairs.getOrDefault(w, placeholder))).toList());
  }

  /**
   * Advice on mapping the categories that a run does not know, to append to a message; may be
   * empty.
   */
  static String forWords(Table table, Column column, List<String> listed) {
    List<String> own = unknown(column, listed);
    return own.isEmpty()
        ? ""
        : format(
            " If they mean one of %s, write 'words: {%s: %s}' in %s.",
            DataSpec.listed(listed),
            quoted(column.title()),
            braced(own, bySpelling(column, own, listed), "WORD"),
            table.mapping().file());
  }

  private static Optional<Column> label(TableSamples samples, DataSpec run) {
    if (run.target().isPresent() || !samples.table().options().ranges().isEmpty()) {
      return Optional.empty();
    }
    return LabelColumn.byTitle(samples.table(), run.label()).or(() -> samples.classes().column());
  }

  /**
   * Advice on mapping the frequent classes that a run does not know, to append to a message; may be
   * empty.
   */
  public static String forClasses(TableSamples samples, DataSpec run) {
    Optional<Column> label = label(samples, run);
    List<String> own = label.map(column -> unknown(column, run.classes())).orElse(List.of());
    if (own.isEmpty() || run.classes().isEmpty()) {
      return "";
    }
    Map<String, String> pairs = bySpelling(label.get(), own, run.classes());
    if (pairs.isEmpty()
        && own.size() == 2
        && run.classes().size() == 2
        && !run.shares().isEmpty()) {
      Map<String, Integer> counts = label.get().original().counts();
      double here = Math.log(counts.get(own.getFirst()) / (double) counts.get(own.getLast()));
      double there = Math.log(run.shares().getFirst() / run.shares().getLast());
      if (Math.min(Math.abs(here), Math.abs(there)) > Math.log(CLEARLY_MORE)) {
        List<String> common = here * there > 0 ? run.classes() : run.classes().reversed();
        pairs = Map.of(own.getFirst(), common.getFirst(), own.getLast(), common.getLast());
      }
    }
    return format(
        " If only the names differ, write %s in %s, and check which is which.",
        classesLine(samples.table(), label.get(), braced(own, pairs, "CLASS")),
        samples.table().mapping().file());
  }

  private static String classesLine(Table table, Column label, String pairs) {
    boolean isNamed = LabelColumn.byTitle(table, Optional.empty()).isPresent();
    return (isNamed ? "" : "'label: " + quoted(label.title()) + "' and ")
        + "'classes: "
        + pairs
        + "'";
  }

  /**
   * Warns an owner of its frequent classes that a run does not know. With differential privacy, the
   * agent joins the run nevertheless.
   *
   * @param data the data set before preprocessing
   */
  public static Optional<String> onUnknownClasses(Dataset data, DataSpec run) {
    return TableSamples.of(data)
        .map(samples -> forClasses(samples, run))
        .filter(advice -> !advice.isEmpty())
        .map(
            advice ->
                format(
                    "Its classes are %s, but you have others.%s",
                    DataSpec.listed(run.classes()), advice));
  }

  /**
   * Advice on how to swap two classes in an owner's data, as the end of a sentence.
   *
   * @param data the data set before preprocessing
   */
  public static String toSwap(Dataset data, DataSpec run, String one, String other) {
    Optional<TableSamples> samples = TableSamples.of(data);
    Optional<Column> label = samples.flatMap(rows -> label(rows, run));
    if (label.isEmpty()) {
      return format("exchange %s and %s in your data", one, other);
    }
    Table table = samples.get().table();
    Vocabulary two = new Vocabulary(List.of(one, other));
    Map<String, String> pairs = translation(label.get());
    pairs.replaceAll((_, now) -> two.contains(now) ? two.indexOf(now) == 0 ? other : one : now);
    pairs.entrySet().removeIf(pair -> pair.getKey().equals(pair.getValue()));
    if (pairs.isEmpty()) {
      return "remove the mapping of your classes from " + table.mapping().file();
    }
    return format(
        "write %s in %s%s",
        classesLine(table, label.get(), braced(List.copyOf(pairs.entrySet()))),
        table.mapping().file(),
        label.get().original() == label.get() ? "" : ", instead of their present mapping");
  }

  private static String braced(List<Map.Entry<String, String>> pairs) {
    return pairs.stream()
        .map(pair -> quoted(pair.getKey()) + ": " + quoted(pair.getValue()))
        .collect(Collectors.joining(", ", "{", "}"));
  }

  /** Quotes a text if YAML requires that. */
  static String quoted(String text) {
    return text.matches("[\\p{L}\\d_][\\p{L}\\d_. -]*")
        ? text
        : '"' + text.replace("\\", "\\\\").replace("\"", "\\\"") + '"';
  }

  /**
   * A column that a run needs.
   *
   * @param all the run's columns
   * @throws DataFormatException if the table lacks it; the message shows how to map it
   */
  public static Column require(TableSamples samples, Feature feature, List<Feature> all) {
    return samples
        .table()
        .find(feature.name())
        .orElseThrow(
            () ->
                new DataFormatException(
                    "%s has no column %s, which the run needs; it has %s.%s",
                    samples.table().file(),
                    feature.name(),
                    DataSpec.listed(samples.features()),
                    forColumns(samples, all)));
  }
}
