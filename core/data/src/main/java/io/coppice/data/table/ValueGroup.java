package io.coppice.data.table;

import static io.coppice.common.Numbers.floats;

import io.coppice.common.Diagnostic;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Microaggregation;
import io.coppice.data.Notes;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.Vocabulary;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * At least five people with a similar value in one column (microaggregation). Statistics count only
 * whole groups.
 *
 * @param number the level that they share; NaN if their cells have no number
 * @param word what five of them have in their cells, "" for a missing value; empty if they differ
 * @param rows a multiple of five
 */
/*
 * Groups depend on the agent's table alone, and are the same whether a run asks for numbers or for
 * words. So no choice of bins, label or kinds gives two sums that differ by a part of a group.
 *
 * Rows are rounded as a running total. So all columns have the same total, and no difference
 * between columns is one to four.
 */
public record ValueGroup(float number, Optional<String> word, long rows) {

  private static final int MIN = RareValueSuppression.MIN_PEOPLE;

  /**
   * The groups of a table.
   *
   * @param data a table as it was read
   * @param isPrivate whether equal rows count as one person, as in private training
   * @return for each of the columns of {@code wanted}, and then for its label; no groups if there
   *     are fewer than five people, or if the column is absent or not read
   * @throws DataFormatException if the label is missing, or a column names people or is wanted
   *     twice
   */
  public static List<List<ValueGroup>> of(Dataset data, DataSpec wanted, boolean isPrivate) {

    TableSamples samples = TableSamples.of(data).orElseThrow();
    Table table = samples.table();
    Column label = samples.privateLabel(wanted, samples.firstRows(data));
    Dataset counted = isPrivate ? RareValueSuppression.withoutDominantPeople(data) : data;
    long[] sources = counted.sources();
    Map<Integer, Long> owners = new TreeMap<>();
    for (int i = 0; i < counted.size(); i++) {
      long person = isPrivate ? counted.person(i) : sources[i];
      for (int back = 0; back < samples.length(); back++) {
        owners.put(samples.lastRow(counted.position(i)) - back, person);
      }
    }
    int[] rows = owners.keySet().stream().mapToInt(row -> row).toArray();
    long[] persons = owners.values().stream().mapToLong(person -> person).toArray();
    List<List<ValueGroup>> groups = new ArrayList<>();
    for (Feature feature : wanted.columns()) {
      groups.add(
          readable(data, feature)
              .map(
                  column ->
                      withoutFreeText(
                          column,
                          of(column.readAs(feature), rows, persons),
                          listedCodes(table, column, feature)))
              .orElse(List.of()));
    }
    if (!table.options().ranges().isEmpty()) {
      groups.add(
          of(
              _ -> Float.NaN,
              i -> Optional.of(ClassColumn.name(table, label, rows[i], false)),
              persons));
    } else if (ClassColumn.byTitle(table, Optional.empty()).equals(Optional.of(label))) {
      groups.add(of(label, rows, persons));
    } else { // the operator has chosen it
      groups.add(withoutFreeText(label, of(label, rows, persons), wanted.classes()));
    }
    return groups;
  }

  /** For the owner: the rows and columns that the groups of a table leave out, in sentences. */
  public static List<Diagnostic> leftOut(Dataset data, DataSpec wanted, boolean isPrivate) {
    Notes notes = new Notes();
    if (isPrivate) {
      RareValueSuppression.withoutDominantPeople(data).notes().stream()
          .filter(note -> !data.notes().contains(note))
          .forEach(notes::add);
    }
    TableSamples samples = TableSamples.of(data).orElseThrow();
    Map<Boolean, List<String>> byPresence =
        wanted.columns().stream()
            .filter(c -> readable(data, c).isEmpty())
            .map(Feature::name)
            .collect(Collectors.partitioningBy(name -> samples.table().find(name).isPresent()));
    notes.warnIf(
        !byPresence.get(false).isEmpty(),
        "missing-columns",
        "You lack these columns, so training leaves them out for all partners: %s.%s",
        DataSpec.listed(byPresence.get(false)),
        MappingAdvice.forColumns(samples, wanted.columns()));
    List<String> unread = byPresence.get(true);
    notes.warnIf(
        !unread.isEmpty(),
        "unread-columns",
        "These columns are not used here, so the statistics count them as missing: %s. If one is"
            + " a feature, add 'keep: [COLUMN]' to %s.",
        DataSpec.listed(unread),
        TableOptions.FILE);
    return notes.list();
  }

  /** The result is public, so a column that fewer than five people fill passes for an empty one. */
  private static Optional<Column> readable(Dataset data, Feature feature) {
    TableSamples samples = TableSamples.of(data).orElseThrow();
    return samples
        .table()
        .find(feature.name())
        .filter(
            column ->
                column.hasWords()
                    ? column.role() == ColumnRole.VALUES || isNearlyEmpty(data, column)
                    : column.role() == ColumnRole.VALUES && column.isNumber());
  }

  /** The codes that a schema lists for a column which looks like numbers here. */
  private static List<String> listedCodes(Table table, Column column, Feature feature) {
    return feature instanceof Feature.Category codes
            && codes.declared()
            && column.hasManyNumbers()
            && !table.mayHavePseudonyms(column)
        ? codes.values()
        : List.of();
  }

  private static boolean isNearlyEmpty(Dataset data, Column column) {
    TableSamples samples = TableSamples.of(data).orElseThrow();
    IntPredicate hasValue = i -> column.word(samples.lastRow(data.position(i))) != Column.EMPTY;
    return RareValueSuppression.areFew(
        IntStream.range(0, data.size()).filter(hasValue), data::person);
  }

  /**
   * Words are published, so only those of a category stay.
   *
   * @param known words that are public already
   */
  private static List<ValueGroup> withoutFreeText(
      Column column, List<ValueGroup> groups, List<String> known) {
    boolean mayName = column.role() != ColumnRole.VALUES || column.hasManyNumbers();
    List<String> words =
        groups.stream().flatMap(g -> g.word.stream()).filter(word -> !word.isEmpty()).toList();
    boolean isCategory = TableReview.isCategory(column, words);
    Vocabulary listed = new Vocabulary(known);
    return groups.stream()
        .map(
            g ->
                !mayName && (isCategory || !Float.isNaN(g.number))
                    ? g
                    : new ValueGroup(
                        g.number,
                        g.word.filter(word -> word.isEmpty() || listed.contains(word)),
                        g.rows))
        .toList();
  }

  private static List<ValueGroup> of(Column column, int[] rows, long[] persons) {
    IntPredicate hasNumber = i -> Float.isFinite(column.number(rows[i]));
    int[] filled = IntStream.range(0, rows.length).filter(hasNumber).toArray();
    float[] numbers = floats(filled.length, i -> column.number(rows[filled[i]]));
    float[] levels =
        Microaggregation.published(
            numbers, Arrays.stream(filled).mapToLong(i -> persons[i]).toArray());
    return of(
        i -> hasNumber.test(i) ? levels[Arrays.binarySearch(filled, i)] : Float.NaN,
        i -> column.hasWords() ? Optional.of(column.text(rows[i])) : Optional.empty(),
        persons);
  }

  private static List<ValueGroup> of(
      IntFunction<Float> levels, IntFunction<Optional<String>> words, long[] persons) {
    Predicate<List<Integer>> areEnough =
        rows -> !RareValueSuppression.areFew(rows.stream().mapToInt(i -> i), i -> persons[i]);
    Map<Float, Map<Optional<String>, List<Integer>>> cells =
        IntStream.range(0, persons.length)
            .boxed()
            .collect(
                Collectors.groupingBy(
                    levels::apply, TreeMap::new, Collectors.groupingBy(words::apply)));
    List<ValueGroup> groups = new ArrayList<>();
    cells.forEach(
        (level, byWord) -> {
          Map<String, Integer> frequent = new TreeMap<>();
          List<Integer> others = new ArrayList<>();
          byWord.forEach(
              (word, rows) ->
                  word.filter(_ -> areEnough.test(rows))
                      .ifPresentOrElse(
                          known -> frequent.put(known, rows.size()), () -> others.addAll(rows)));
          if (areEnough.test(others)) {
            groups.add(new ValueGroup(level, Optional.empty(), others.size()));
          } else if (!level.isNaN()) {
            frequent.keySet().stream()
                .findFirst()
                .ifPresent(word -> frequent.merge(word, others.size(), Integer::sum));
          }
          frequent.forEach(
              (word, rows) -> groups.add(new ValueGroup(level, Optional.of(word), rows)));
        });
    return rounded(groups, persons.length);
  }

  /** The few rows without a group are spread over all groups. */
  private static List<ValueGroup> rounded(List<ValueGroup> groups, long all) {
    long grouped = groups.stream().mapToLong(ValueGroup::rows).sum();
    List<ValueGroup> rounded = new ArrayList<>();
    long seen = 0;
    long given = 0;
    for (ValueGroup group : groups) {
      seen += group.rows;
      long due = (seen * all / grouped + MIN / 2) / MIN * MIN;
      rounded.add(new ValueGroup(group.number, group.word, due - given));
      given = due;
    }
    return rounded;
  }
}
