package io.coppice.data.statistics;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.MissingValues;
import io.coppice.data.Notation;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.Target;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.ValueGroup;
import java.nio.LongBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * What federated statistics ask of every table, and how the answers become vectors that can be
 * summed. docs/statistics.md describes them.
 *
 * @param spec names the columns and the label. Numbers get a histogram. Categories and classes get
 *     their words, too; the words and the scaling in it do not matter
 */
public record StatisticsQuery(DataSpec spec) {

  public static final int ROUNDS = 3;

  /** The values of a category whose words the operator does not tell. */
  static final List<String> ANY = List.of("*");

  /** An agent sends 12 kB for a column of numbers, and 61 kB for one with words. */
  public static final int MAX_COLUMNS = 1000;

  /** Larger counts are garbage, and could overflow. */
  private static final long MAX_ROWS = 1L << 40;

  /**
   * Asks for all columns of a table that may help, also those that are empty or constant there. It
   * tells their names and the classes, but no word and no figure of a row.
   *
   * @param proposed what that table suggests by itself
   */
  public static StatisticsQuery of(Dataset table, DataSpec proposed) {
    List<String> ignored = new ArrayList<>(proposed.ignored());
    List<Feature> columns = new ArrayList<>();
    for (String name : table.features()) {
      Optional<Feature> used =
          proposed.columns().stream().filter(c -> c.name().equals(name)).findAny();
      if (used.orElse(null) instanceof Feature.Number number) {
        columns.add(new Feature.Number(name, 0, 1, OptionalDouble.empty()).describedAs(number));
      } else if (used.orElse(null) instanceof Feature.Category category) {
        columns.add(
            table.size() == 0
                ? category
                : new Feature.Category(name, ANY, category.gaps(), category.declared()));
      } else if (mayHelpElsewhere(table, name)) {
        columns.add(new Feature.Category(name, ANY, table.gaps(name), false));
        ignored.remove(name);
      }
    }
    DataSpec asked =
        DataSpec.ofColumns(proposed.label(), columns, ignored)
            .withLabelGaps(proposed.labelGaps())
            .withInterval(proposed.interval());
    return new StatisticsQuery(
        proposed.target().isPresent()
            ? asked.predicting(new Target(0, 1, proposed.target().get().unit()))
            : asked.with(proposed.classes(), List.of()));
  }

  /**
   * Whether a column that is of no use in the operator's table or schema may have values at the
   * partners.
   */
  public static boolean mayHelpElsewhere(Dataset table, String column) {
    return TableSamples.of(table).map(rows -> rows.mayHelpElsewhere(column)).orElse(true);
  }

  /** The category with a name, if it is declared as one. */
  static Optional<Feature.Category> declared(DataSpec spec, String name) {
    return spec.columns().stream()
        .filter(
            column ->
                column.name().equals(name)
                    && column instanceof Feature.Category own
                    && own.declared())
        .map(Feature.Category.class::cast)
        .findFirst();
  }

  /** Gaps turn whole groups into missing values, so they single out nobody. */
  private List<ValueGroup> withoutGaps(int column, List<ValueGroup> groups) {
    MissingValues gaps =
        MissingValues.with(
            column == spec.columns().size()
                ? spec.labelGaps()
                : switch (spec.columns().get(column)) {
                  case Feature.Number number ->
                      number.gaps().stream().map(String::valueOf).toList();
                  case Feature.Category category -> category.gaps();
                });
    return groups.stream()
        .map(
            group ->
                gaps.numbers().contains(group.number())
                        || group
                            .word()
                            .filter(word -> gaps.except(List.of(word)).contain(word))
                            .isPresent()
                    ? new ValueGroup(Float.NaN, Optional.of(""), group.rows())
                    : group)
        .toList();
  }

  /** The number of columns, including the label, which comes last. */
  private int columns() {
    return spec.columns().size() + 1;
  }

  private boolean hasWords(int column) {
    return column == spec.columns().size()
        ? spec.target().isEmpty()
        : spec.columns().get(column) instanceof Feature.Category;
  }

  /** Length of each round's sum: histograms, all rows, unread rows by column, and words. */
  public int length() {
    return sketchAt(columns());
  }

  private int rowsAt() {
    return columns() * Histogram.CELLS;
  }

  private int sketchAt(int column) {
    int before = (int) IntStream.range(0, column).filter(this::hasWords).count();
    return rowsAt() + 1 + columns() + before * WordSketch.LENGTH;
  }

  private long[] sketchIn(long[] total, int column) {
    return Arrays.copyOfRange(total, sketchAt(column), sketchAt(column + 1));
  }

  /**
   * What an agent sends.
   *
   * @param groups from {@link ValueGroup#of}
   * @param totals the sums of all earlier rounds
   */
  public long[] answer(List<List<ValueGroup>> groups, List<long[]> totals) {
    LongBuffer answer = LongBuffer.allocate(length());
    for (int c = 0; c < columns(); c++) {
      answer.put(histogram(c, totals).count(withoutGaps(c, groups.get(c))));
    }
    long rows =
        groups.stream()
            .mapToLong(column -> column.stream().mapToLong(ValueGroup::rows).sum())
            .max()
            .orElse(0);
    answer.put(rows);
    groups.forEach(column -> answer.put(column.isEmpty() ? rows : 0));
    IntStream.range(0, columns())
        .filter(this::hasWords)
        .forEach(
            c ->
                answer.put(sketch(c, ownWords(withoutGaps(c, groups.get(c)), rows), rows, totals)));
    return answer.array();
  }

  /** If round 0 overflows, agents name their most frequent words, and then all count those. */
  private long[] sketch(int column, Map<String, Long> words, long rows, List<long[]> totals) {
    if (totals.isEmpty()) {
      return WordSketch.of(words);
    }
    if (!WordSketch.overflows(sketchIn(totals.getFirst(), column))) {
      return new long[WordSketch.LENGTH];
    }
    if (totals.size() == 1) {
      double share = (double) rows / totals.getFirst()[rowsAt()];
      // With true counts, the difference to round 2 would show those of single agents.
      return WordSketch.of(
          WordSketch.candidates(words, share), _ -> RareValueSuppression.MIN_PEOPLE);
    }
    Set<String> named = new HashSet<>(WordSketch.read(sketchIn(totals.get(1), column)).keySet());
    named.add("");
    return WordSketch.of(named, word -> words.getOrDefault(word, 0L));
  }

  /** The words of a round, scaled to the rows of round 0, which may have had other agents. */
  private Map<String, Long> words(int column, long[] total, long rows) {
    double scale = (double) rows / Math.max(1, total[rowsAt()]);
    Map<String, Long> words = WordSketch.read(sketchIn(total, column));
    words.replaceAll((_, count) -> (long) (count * scale));
    words.entrySet().removeIf(word -> !isWord(word.getKey()) || word.getValue() == 0);
    return words;
  }

  private static Map<String, Long> ownWords(List<ValueGroup> groups, long rows) {
    if (groups.isEmpty()) {
      return Map.of("", rows);
    }
    Map<String, Long> words = new HashMap<>();
    for (ValueGroup group : groups) {
      group
          .word()
          .filter(StatisticsQuery::isWord)
          .ifPresent(word -> words.merge(word, group.rows(), Long::sum));
    }
    return words;
  }

  /** Longer texts, and those that would command a terminal, count as "other". */
  private static boolean isWord(String text) {
    return text.length() <= DataSpec.MAX_NAME_CHARS
        && text.equals(text.strip())
        && text.chars().noneMatch(Character::isISOControl);
  }

  private static Histogram histogram(int column, List<long[]> totals) {
    Histogram histogram = Histogram.START;
    for (int round = 0; round < totals.size(); round++) {
      long[] counts =
          Arrays.stream(totals.get(round), column * Histogram.CELLS, (column + 1) * Histogram.CELLS)
              .map(count -> Math.clamp(count, 0, MAX_ROWS))
              .toArray();
      histogram = round == 0 ? Histogram.of(counts) : histogram.refined(counts);
    }
    return histogram;
  }

  /**
   * Reads the result. Every reader gets the same bits.
   *
   * @param totals the sums of all {@link #ROUNDS}
   * @throws DataFormatException if they have no rows, or cannot be counts
   */
  public TableStatistics read(List<long[]> totals) {
    long rows = totals.getFirst()[rowsAt()];
    if (rows == 0) {
      throw new DataFormatException(
          "No rows were counted: no agent has five people, or a sum is void.");
    }
    List<Distribution> all = new ArrayList<>();
    List<String> unread = new ArrayList<>();
    List<String> overflowed = new ArrayList<>();
    for (int c = 0; c < columns(); c++) {
      boolean overflows = hasWords(c) && WordSketch.overflows(sketchIn(totals.getFirst(), c));
      Map<String, Long> words =
          hasWords(c) ? words(c, overflows ? totals.getLast() : totals.getFirst(), rows) : Map.of();
      boolean isLabel = c == spec.columns().size();
      String name = isLabel ? spec.label().orElse("label") : spec.columns().get(c).name();
      Distribution.Numbers numbers =
          new Distribution.Numbers(name, rows, histogram(c, totals).values());
      Distribution.Words texts =
          Distribution.Words.of(name, rows, words, isLabel ? spec.classes() : List.of());
      if (rows > MAX_ROWS || numbers.missing() < 0 || texts.other() < 0) {
        throw new DataFormatException(
            "The counts of %s do not add up: an agent or a keeper has sent garbage.", name);
      }
      all.add(
          !hasWords(c) || (!isLabel && declared(spec, name).isEmpty() && areNumbers(numbers, texts))
              ? numbers
              : texts);
      if (totals.getFirst()[rowsAt() + 1 + c] != 0) {
        unread.add(name);
      }
      if (overflows && all.getLast() instanceof Distribution.Words) {
        overflowed.add(name);
      }
    }
    return new TableStatistics(
        spec, all.subList(0, all.size() - 1), all.getLast(), unread, overflowed);
  }

  /** As in a single table, postal codes and limits such as {@code <50} are words. */
  private static boolean areNumbers(Distribution.Numbers numbers, Distribution.Words words) {
    long limits =
        words.counts().keySet().stream()
            .filter(Notation::isLimit)
            .mapToLong(words.counts()::get)
            .sum();
    return numbers.counts().size() > 1
        && numbers.filled() >= 0.9 * words.filled()
        && numbers.filled() > limits
        && words.counts().keySet().stream().noneMatch(word -> word.matches("0\\d+"));
  }

  /**
   * The result that a run of these agents has, computed in this process.
   *
   * @throws DataFormatException as {@link ValueGroup#of} and {@link #read}
   */
  public TableStatistics ask(List<Dataset> agents, boolean isPrivate) {
    var groups = agents.stream().map(data -> ValueGroup.of(data, spec, isPrivate)).toList();
    List<long[]> totals = new ArrayList<>();
    for (int round = 0; round < ROUNDS; round++) {
      long[] total = new long[length()];
      for (List<List<ValueGroup>> own : groups) {
        long[] answer = answer(own, totals);
        Arrays.setAll(total, i -> total[i] + answer[i]);
      }
      totals.add(total);
    }
    return read(totals);
  }
}
