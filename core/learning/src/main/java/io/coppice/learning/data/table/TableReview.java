package io.coppice.learning.data.table;

import static io.coppice.learning.Numbers.floats;
import static io.coppice.learning.Preconditions.format;

import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.Feature;
import io.coppice.learning.data.Labels;
import io.coppice.learning.data.Microaggregation;
import io.coppice.learning.data.Moments;
import io.coppice.learning.data.Notation;
import io.coppice.learning.data.Notes;
import io.coppice.learning.data.People;
import io.coppice.learning.data.PiecewiseLinearEncoding;
import io.coppice.learning.data.RareValueSuppression;
import io.coppice.learning.data.Vocabulary;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BinaryOperator;
import java.util.function.DoubleUnaryOperator;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Suggests what a run should do with each column of a table, and tells people what they should
 * know: what is left out, what is missing, and what looks wrong.
 */
final class TableReview {

  /** Rarer words may name a person. */
  private static final int LEAST_ROWS = RareValueSuppression.LEAST_PEOPLE;

  private static final int MOST_VALUES = 100;

  /** With more values, it is no wonder that each belongs to one class. */
  private static final int MOST_TELLING = 20;

  /** A class is rare below this part of its share among equal classes. */
  private static final double RARE = 0.2;

  private static final int MOST_NOTES = 5;

  private final TableSamples samples;
  private final Labels labels;
  private final People people;
  private final Notes notes;

  /** The samples that count for means and shares. */
  private final int[] chosen;

  /** Their rows, each once, and whom each belongs to. */
  private final int[] rows;

  private final long[] persons;

  private final List<Feature> features = new ArrayList<>();
  private final List<String> ignored = new ArrayList<>();
  private final List<String> reasons = new ArrayList<>();
  private final List<String> wild = new ArrayList<>();
  private final Notes aboutMissing = new Notes();
  private final Notes warnings = new Notes();

  TableReview(TableSamples samples, Dataset labelled, People people, Notes notes) {
    this.people = people;
    this.notes = notes;
    this.samples = samples;
    this.labels = labelled.labels();
    this.chosen = labelled.positions();
    this.rows = rows(chosen);
    long[] sources = labelled.sources();
    long[] byRow = new long[samples.table().rows()];
    for (int i = 0; i < chosen.length; i++) {
      Arrays.fill(byRow, samples.starts()[chosen[i]], samples.lastRow(chosen[i]) + 1, sources[i]);
    }
    this.persons = Arrays.stream(rows).mapToLong(row -> byRow[row]).toArray();
  }

  /** The label and the columns, still without classes. */
  DataSpec propose() {

    for (String name : samples.features()) {
      Column column = samples.table().find(name).orElseThrow();
      unusable(column).ifPresentOrElse(reason -> ignore(column, reason), () -> use(column));
    }
    if (features.isEmpty()) {
      throw new DataFormatException(
          samples.table().file() + " has no column to learn from. " + leftOut());
    }
    tell();
    if (labels.target().isEmpty()) {
      reviewClasses(labels.names());
    }
    Optional<String> label = samples.classes().column().map(Column::name);
    return DataSpec.ofColumns(label, features, ignored);
  }

  /** The rows of samples, each once. */
  private int[] rows(int[] of) {

    BitSet rows = new BitSet();
    for (int sample : of) {
      rows.set(samples.starts()[sample], samples.starts()[sample] + samples.length());
    }
    return rows.stream().toArray();
  }

  /** Why a column does not help to tell classes apart; empty if it may. */
  private Optional<String> unusable(Column column) {
    int different = column.different();
    int filled = column.filled();
    if (filled == 0
        || (different == 1 && column.missing() < LEAST_ROWS)) { // else a cross, or nothing
      return Optional.of(filled == 0 ? "empty" : "one value only");
    }
    if (column.role() != Role.VALUES) {
      boolean isUnique = column.role().isName() && different == filled && column.hasWords();
      return Optional.of(isUnique ? "differs in every row" : column.role().reason);
    }

    if (column.isNumber() && different > 1) {
      boolean varies = isTiny() || Arrays.stream(usual(column)).distinct().limit(2).count() == 2;
      return varies ? Optional.empty() : Optional.of("too few people differ from the others");
    }
    if (different > MOST_TELLING
        && column.count(word -> !Float.isNaN(Notation.COMMA.number(word))) == filled) {
      return Optional.of("texts such as " + column.dictionary().get(1) + ", not numbers");
    }
    long numbers = column.range().getCount();
    List<String> words = frequent(column);
    if (isCategory(column, words)) {
      return words.isEmpty() ? Optional.of("fewer than 5 people have each word") : Optional.empty();
    }
    return Optional.of(
        LEAST_ROWS * numbers > filled
            ? format("%,d of %,d values are no numbers", filled - numbers, filled)
            : format("%,d different words in %,d rows", different, filled));
  }

  /**
   * Tells a category from free text.
   *
   * @param frequent the words that five people have
   */
  static boolean isCategory(Column column, List<String> frequent) {
    boolean areFew =
        column.different() <= MOST_VALUES && LEAST_ROWS * column.different() <= column.filled();
    return areFew
        || (column.range().getCount() == 0
            && frequent.size() <= MOST_VALUES
            && 2 * column.count(new Vocabulary(frequent)::contains) > column.filled());
  }

  /** The words that may be in a definition, in their usual order and most frequent spelling. */
  private List<String> frequent(Column column) {
    Map<String, Integer> counts = countPeople(column);
    return counts.keySet().stream()
        .filter(word -> counts.get(word) >= LEAST_ROWS)
        .sorted()
        .collect(
            Collectors.toMap(
                Vocabulary::folded,
                word -> word,
                BinaryOperator.maxBy(Comparator.comparing(counts::get))))
        .values()
        .stream()
        .sorted(Labels.BY_NUMBER_OR_NAME)
        .toList();
  }

  /** How many people have each word of a column. If no column names people, it counts rows. */
  private Map<String, Integer> countPeople(Column column) {
    if (people.column().isEmpty() || !column.hasWords()) {
      return column.counts();
    }
    return IntStream.range(0, samples.starts().length)
        .filter(i -> column.word(samples.lastRow(i)) != Column.EMPTY)
        .mapToObj(i -> Map.entry(column.text(samples.lastRow(i)), people.person(i)))
        .distinct()
        .collect(Collectors.toMap(Map.Entry::getKey, _ -> 1, Integer::sum));
  }

  private void ignore(Column column, String reason) {
    ignored.add(column.name());
    reasons.add(column.name() + " (" + reason + ")");
  }

  private void use(Column column) {
    boolean isNumber = column.isNumber() && column.different() > 1;
    long numbers = column.range().getCount();
    List<String> words = isNumber ? List.of() : frequent(column);
    features.add(isNumber ? number(column) : new Feature.Category(column.name(), words));
    long rare =
        isNumber
            ? 0
            : column.counts().keySet().stream()
                .filter(Predicate.not(new Vocabulary(words)::contains))
                .count();
    if (rare > 0) {
      warnings.add(
          "%s: fewer than %d rows or people have %d of its words. These count as one, 'other'.",
          column.name(), LEAST_ROWS, rare);
    }
    long missing = isNumber ? column.size() - numbers : column.missing();
    if (missing > 0) {
      aboutMissing.add(
          "%s: %,d of %,d values are missing%s. %s.",
          column.name(),
          missing,
          column.size(),
          isNumber && numbers < column.filled() ? " or no numbers" : "",
          isNumber ? "They count as the mean" : "That counts as a value of its own");
    }
    for (double end : List.of(column.range().getMin(), column.range().getMax())) {
      long count = isNumber ? column.countIfFar(end) : 0;
      if (count > 0) {
        warnings.add(
            "%s: %s occurs %,d times, far from all other values. If it means 'missing', write"
                + " 'gaps: [%2$s]' in %s.",
            column.name(), Notation.plain((float) end), count, TableOptions.FILE);
      }
    }
    warnOfSurvival(column);
    boolean repeats = column.areWhole() && 2 * column.different() <= column.filled();
    if ((column.different() <= MOST_TELLING || repeats) && tellsClass(column)) {
      warnings.add(
          "%s tells the class: each of its values belongs to one class. If you learn it only"
              + " afterwards, write 'ignore: [%1$s]' in %s; if it names people, 'together: %1$s'.",
          column.name(), TableOptions.FILE);
    }
  }

  /** Time and event are two halves of one outcome, so neither is known beforehand. */
  private void warnOfSurvival(Column column) {
    Column label = samples.classes().column().orElseThrow();
    warnings.addIf(
        samples.length() == 1
            && (Role.isSurvivalTime(column, List.of(label))
                || (Role.isEvent(column) && Role.isSurvivalTime(label, List.of(column)))),
        "%s seems to be part of a survival outcome, so results may look too good. If you do not"
            + " know it when you need the prediction, write 'ignore: [%1$s]' in %s.",
        column.name(),
        TableOptions.FILE);
  }

  /** So few samples are only for a trial: their definition cannot be published. */
  private boolean isTiny() {
    return chosen.length < RareValueSuppression.LEAST_COUNTED;
  }

  private double[] usual(Column column) {
    return isTiny()
        ? column.numbers(rows)
        : Moments.withoutWild(Arrays.stream(rows).mapToDouble(column::number).toArray(), persons);
  }

  private Feature number(Column column) {
    double[] usual = usual(column);
    int far = column.numbers(rows).length - usual.length;
    if (far > 0) {
      wild.add(column.name() + " (" + far + ")");
    }
    Moments rounded = Moments.of(usual);
    return new Feature.Number(
        column.name(), rounded.mean(), rounded.deviation(), OptionalDouble.empty(), ramps(column));
  }

  /** None for windows, which would multiply the inputs. */
  private Optional<PiecewiseLinearEncoding> ramps(Column column) {
    if (isTiny() || samples.length() > 1) {
      return Optional.empty();
    }
    float[] cells = floats(rows.length, i -> column.number(rows[i]));
    DoubleUnaryOperator shared = Microaggregation.ofCells(cells, persons);
    SortedMap<Double, Long> counts = new TreeMap<>();
    Arrays.stream(usual(column))
        .map(shared)
        .filter(Double::isFinite)
        .forEach(level -> counts.merge(level, 1L, Long::sum));
    long missing =
        Arrays.stream(rows).mapToDouble(column::number).map(shared).filter(Double::isNaN).count();
    return PiecewiseLinearEncoding.of(counts, missing, samples.features().size());
  }

  private boolean tellsClass(Column column) {
    int[] classes = new int[column.dictionary().size()];
    Arrays.fill(classes, Labels.NONE);
    for (int sample : chosen) {
      int word = column.word(samples.lastRow(sample));
      int found = labels.number(sample);
      if (classes[word] != Labels.NONE && classes[word] != found) {
        return false;
      }
      classes[word] = found;
    }
    return labels.target().isEmpty()
        && chosen.length >= RareValueSuppression.LEAST_COUNTED
        && Arrays.stream(classes).filter(c -> c != Labels.NONE).distinct().count() > 1;
  }

  private void tell() {
    notes.addIf(!samples.classes().remark().isEmpty(), samples.classes().remark());
    samples.classes().noteGuess(samples.table().options(), labels, notes);
    notes.addIf(!reasons.isEmpty(), leftOut());
    int[] ids = labels.ids();
    long none = Arrays.stream(ids).filter(id -> id == Labels.NONE).count();
    notes.addIf(
        none > 0, "Left out: %,d of %,d rows, because they have no class.", none, ids.length);
    aboutMissing.list().stream().limit(MOST_NOTES).forEach(notes::add);
    int more = aboutMissing.list().size() - MOST_NOTES;
    notes.addIf(more > 0, "%d more columns have missing values.", more);
    warnings.list().forEach(notes::add);
    notes.addIf(
        !wild.isEmpty(),
        "Means and deviations leave out the far values of a few people: %s.",
        DataSpec.listed(wild));
  }

  private void reviewClasses(List<String> classes) {
    Map<String, String> seen = new HashMap<>();
    for (String name : classes) {
      String other = seen.put(name.toLowerCase(Locale.ROOT), name);
      notes.addIf(
          other != null, "The classes '%s' and '%s' differ only in capital letters.", other, name);
    }
    Map<String, Long> counts = labels.counts(Arrays.stream(chosen));
    String rarest =
        classes.stream()
            .min(Comparator.comparing(name -> counts.getOrDefault(name, 0L)))
            .orElse("");
    long count = counts.getOrDefault(rarest, 0L);
    if (count * classes.size() < RARE * chosen.length) {
      notes.add(
          "Only %,d of %,d rows %s of class %s. Accuracy says little here; look at the recall.",
          count, chosen.length, count == 1 ? "is" : "are", rarest);
    }
  }

  private String leftOut() {
    boolean isGuessed =
        ignored.stream().anyMatch(name -> samples.table().column(name).role() != Role.VALUES);
    String advice = isGuessed ? " If one is a feature, write 'keep: [COLUMN]' in data.yaml." : "";
    return "Left out: " + DataSpec.listed(reasons) + "." + advice;
  }
}
