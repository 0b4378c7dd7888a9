package io.coppice.data.table.schema;

import static io.coppice.common.Figures.count;
import static io.coppice.common.Preconditions.format;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.WorkStep;
import io.coppice.data.Bounds;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Labels;
import io.coppice.data.Microaggregation;
import io.coppice.data.MissingValues;
import io.coppice.data.Moments;
import io.coppice.data.Notation;
import io.coppice.data.Notes;
import io.coppice.data.PeopleCounter;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.Vocabulary;
import io.coppice.data.table.Column;
import io.coppice.data.table.ColumnRole;
import io.coppice.data.table.ColumnSchema;
import io.coppice.data.table.OwnedRows;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.checks.LabelLeaks;
import io.coppice.data.table.checks.OutlierCheck;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Set;
import java.util.function.BinaryOperator;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Suggests what a run should do with each column of a table, and tells users what they should know:
 * what is left out, what is missing, and what looks wrong.
 */
public final class TableReview {

  /** Rarer categories are not listed, because they could identify a person. */
  private static final int MIN_ROWS = RareValueSuppression.MIN_PEOPLE;

  /** The most codes that are kept of one column, because each becomes an input. */
  private static final int MAX_CODES = 300;

  /**
   * A column with more distinct values than this is not categorical if they look like numbers with
   * a decimal comma.
   */
  private static final int MAX_NUMERALS = 20;

  /** A class is rare below this fraction of the share that it would have in balanced data. */
  private static final double RARE = 0.2;

  /** With at least this many rows, even a rare class can be learnt. */
  private static final int FEW_OF_CLASS = 100;

  private static final String KEEP = "If one is a feature, add 'keep: [COLUMN]' to data.yaml.";

  private final TableSamples samples;
  private final List<String> names;
  private final Dataset labelled;
  private final Labels labels;
  private final Notes notes;

  /** The samples that count for means and shares. */
  private final int[] chosen;

  /** The rows of the chosen samples, each once. */
  private final int[] rows;

  private final long[] persons;

  private final List<Feature> features = new ArrayList<>();
  private final List<String> ignored = new ArrayList<>();
  private final List<String> reasons = new ArrayList<>();
  private final Map<Column, List<String>> frequentWords = new HashMap<>();

  /** Null until a column needs it. */
  private PeopleCounter people;

  public TableReview(TableSamples samples, Dataset labelled, Notes notes) {
    this.notes = notes;
    this.samples = samples;
    this.names = samples.features();
    this.labelled = labelled;
    this.labels = labelled.labels();
    this.chosen = labelled.positions();
    OwnedRows owned = OwnedRows.of(samples.starts(), samples.length(), chosen, labelled.sources());
    this.rows = owned.rows();
    this.persons = owned.persons();
  }

  /** Proposes the label column and the features. The class names are added later. */
  public DataSpec propose() {
    samples.classes().remark().ifPresent(notes::add);
    samples.classes().noteGuess(samples.table().options(), labels, notes);

    review(
        column -> {
          Optional<ColumnSchema> schema = stated(column);
          if (schema.isPresent()
              && (!column.isNumber() || column.different() < 2 || unusable(column).isPresent())) {
            features.add(schema.get().feature(column.title(), samples.table().options()));
          } else {
            use(column);
          }
        });
    int[] ids = labels.ids();
    long none = Arrays.stream(ids).filter(id -> id == Labels.NONE).count();
    notes.warnIf(
        none > 0,
        "unlabelled-rows",
        "Skipped %,d of %,d %s, because they have no label.",
        none,
        ids.length,
        noun());
    LabelLeaks.in(labelled, features.stream().map(Feature::name).toList()).forEach(notes::add);
    if (labels.target().isEmpty()) {
      reviewClasses(labels.names());
    }
    Optional<MissingValues> gaps = samples.classes().column().map(Column::missingValues);
    return DataSpec.ofColumns(samples.label(), features, ignored)
        .withLabelGaps(gaps.map(MissingValues::listed).orElse(List.of()));
  }

  /**
   * The names of the features and the label that {@link #propose} would use, found far more
   * quickly.
   */
  public static List<String> usedColumns(TableSamples samples, Dataset labelled) {
    TableReview review = new TableReview(samples, labelled, new Notes());
    List<String> used = new ArrayList<>();
    review.review(column -> used.add(column.name()));
    return Stream.concat(used.stream(), samples.label().stream()).toList();
  }

  private void review(Consumer<Column> ifUsed) {
    try (WorkStep step = new WorkStep("checking columns", names.size())) {
      for (String name : names) {
        Column column = samples.table().find(name).orElseThrow();
        Optional<String> unusable =
            stated(column).isPresent() ? Optional.empty() : unusable(column);
        unusable.ifPresentOrElse(reason -> ignore(column, reason), () -> ifUsed.accept(column));
        step.advance();
      }
    }
    if (ignored.size() == names.size()) {
      throw new DataFormatException(
          "%s has no column to learn from: %s. %s",
          samples.table().file(), DataSpec.listed(reasons), KEEP);
    }
  }

  private static Optional<ColumnSchema> stated(Column column) {
    return column
        .declared()
        .filter(schema -> schema.isComplete() && column.role() == ColumnRole.VALUES);
  }

  /** Why a column does not help to tell classes apart; empty if it may. */
  private Optional<String> unusable(Column column) {
    int different = column.different();
    int filled = column.filled();
    if (filled == 0
        // A column with one value and enough empty cells is a checkbox, not a constant.
        || (different == 1 && column.missing() < MIN_ROWS)) {
      return Optional.of(filled == 0 ? "empty" : "constant");
    }
    if (column.role() != ColumnRole.VALUES) {
      boolean isUnique = column.role().isName() && different == filled && column.hasWords();
      return Optional.of(isUnique ? "unique in every row" : column.role().reason);
    }

    if (column.isNumber() && different > 1) {
      boolean varies =
          isTiny()
              || Bounds.of(column.cells(rows), persons)
                  .filter(common -> common.low() < common.high())
                  .isPresent();
      return varies ? Optional.empty() : Optional.of("too few people differ from the others");
    }
    if (different > MAX_NUMERALS
        && !column.holdsCodes()
        && column.count(word -> !Float.isNaN(Notation.COMMA.number(word))) == filled) {
      return Optional.of("texts such as " + column.dictionary().get(1) + ", not numbers");
    }
    long numbers = column.range().getCount();
    List<String> words = frequent(column);
    if (isCategory(column, words)) {
      return words.isEmpty() ? Optional.of("no category has five people") : Optional.empty();
    }
    return Optional.of(
        MIN_ROWS * numbers > filled
            ? format("%,d of %,d values are not numbers", filled - numbers, filled)
            : format("%,d different texts in %,d rows", different, filled));
  }

  /**
   * Tells a category from free text.
   *
   * @param frequent the values that at least five people have
   */
  static boolean isCategory(Column column, List<String> frequent) {
    boolean areFew =
        column.different() <= Column.MAX_CATEGORIES
            && MIN_ROWS * column.different() <= column.filled();
    return areFew
        || column.holdsCodes()
        || (column.range().getCount() == 0
            && frequent.size() <= Column.MAX_CATEGORIES
            && 2 * column.count(new Vocabulary(frequent)::contains) > column.filled());
  }

  /**
   * The categories that are frequent enough to publish, sorted, and in their most common spelling.
   */
  List<String> frequent(Column column) {
    return frequentWords.computeIfAbsent(column, this::findFrequent);
  }

  private List<String> findFrequent(Column column) {
    Map<String, Integer> counts = countPeople(column);
    return counts.keySet().stream()
        .filter(word -> counts.get(word) >= MIN_ROWS)
        .sorted()
        .collect(
            Collectors.toMap(
                Vocabulary::folded,
                word -> word,
                BinaryOperator.maxBy(Comparator.comparing(counts::get))))
        .values()
        .stream()
        .sorted(
            Comparator.comparing((String word) -> -counts.get(word)).thenComparing(word -> word))
        .limit(column.holdsCodes() ? MAX_CODES : Long.MAX_VALUE)
        .sorted(Labels.BY_NUMBER_OR_NAME)
        .toList();
  }

  /** How many people have each word of a column. If no column identifies people, it counts rows. */
  private Map<String, Integer> countPeople(Column column) {
    if (labelled.personColumn().isEmpty() || !column.hasWords()) {
      return column.counts();
    }
    if (people == null) {
      people = new PeopleCounter(samples.starts().length, labelled.grouping()::person);
    }
    Map<String, Integer> counts = people.count(i -> column.text(samples.lastRow(i)));
    counts.remove("");
    return counts;
  }

  private void ignore(Column column, String reason) {
    ignored.add(column.name());
    reasons.add(column.name() + " (" + reason + ")");
    if (column.different() <= 1
        || column.role() == ColumnRole.TOGETHER
        || (column.role() == ColumnRole.DATES && samples.length() > 1)
        || (column.role() == ColumnRole.PEOPLE && column.different() >= ColumnRole.MANY)
        || column
            .declared()
            .filter(schema -> schema.kind().role != ColumnRole.VALUES)
            .isPresent()) { // no warning, because no usable feature is lost
      notes.addItem("These columns have nothing to learn from: %s.", reasons.getLast());
    } else if (ColumnRole.namesSites(column)) {
      notes.addItem("These columns name sites, so they are no features: %s.", column.name());
    } else if (column.role() == ColumnRole.VALUES) {
      notes.warnItem(
          "unusable-columns", "These columns cannot be used for training: %s.", reasons.getLast());
    } else {
      notes.warnItem(
          "unused-columns",
          "These columns are not used for training: %s. " + KEEP,
          reasons.getLast());
    }
  }

  private void use(Column column) {
    boolean isNumber = column.isNumber() && column.different() > 1;
    long numbers = column.range().getCount();
    List<String> words = isNumber ? List.of() : frequent(column);
    features.add(
        isNumber
            ? number(column).withGaps(column.missingValues().codes())
            : new Feature.Category(
                column.name(), words, column.missingValues().listed(), column.holdsCodes()));
    if (column.holdsCodes() && column.declared().isEmpty()) {
      notes.addItem("These columns seem to hold codes, so they are categories: %s.", column.name());
    }
    int rare = isNumber ? 0 : column.count(Predicate.not(new Vocabulary(words)::contains));
    if (rare > 0) {
      notes.addItem(
          "Categories with fewer than five rows or people were merged into 'other': %s.",
          format("%s (%s)", column.name(), count(rare, "row")));
    }
    long missing = isNumber ? column.size() - numbers : column.missing();
    if (missing > 0) {
      notes.addItem(
          isNumber
              ? "Missing values are replaced by the column's mean: %s."
              : "Missing values are treated as the category 'other': %s.",
          format("%s (%s)", column.name(), count(missing, "row")));
    }
    if (isNumber
        && column.filled() > numbers
        && column.count(word -> !MissingValues.isNoNumber(word)) > numbers) {
      notes.warnItem(
          "non-numeric-cells",
          "Cells that are not numbers are treated as missing in these columns: %s.",
          column.name());
    }
    for (float code : isNumber ? column.missingValueCodes() : Set.<Float>of()) {
      notes.warnItem(
          "missing-value-code",
          format(
              "%s looks like a code in %%s. If it means a missing value, add 'gaps: [%1$s]' to data.yaml.",
              Notation.text(code)),
          column.name());
    }
    if (isNumber && samples.length() > 1 && !labelled.grouping().describesNoPeople()) {
      OutlierCheck.noteCutPeaks(
          column, samples.starts(), samples.length(), chosen, labelled.sources(), notes);
    }
    if (isSurvivalOutcome(column)) {
      notes.warnItem(
          "survival-leakage",
          "%s seems to be part of a survival outcome, so scores may be too good. If it is unknown"
              + " when you predict, add 'ignore: [%1$s]' to data.yaml.",
          column.name());
    }
  }

  /**
   * Whether this column and the label are the time and event of one survival outcome. The column
   * then leaks the label.
   */
  private boolean isSurvivalOutcome(Column column) {
    Column label = samples.classes().column().orElseThrow();
    return samples.length() == 1
        && (ColumnRole.isSurvivalTime(column, List.of(label))
            || (ColumnRole.isEvent(column) && ColumnRole.isSurvivalTime(label, List.of(column))));
  }

  /**
   * Whether there are so few samples that they suit only a local trial. The five-person privacy
   * rule is then not applied to numbers, so the proposal must not be published.
   */
  private boolean isTiny() {
    return chosen.length < RareValueSuppression.MIN_COUNTED;
  }

  /**
   * Tiny tables get no piecewise-linear encoding, nor do windows, which would have too many inputs.
   */
  private Feature.Number number(Column column) {
    float[] cells = column.cells(rows);
    Bounds kept = isTiny() ? Bounds.NONE : Bounds.of(cells, persons).orElseThrow().widened();
    Moments usual = Moments.of(cells, kept);
    long far = Bounds.NONE.count(cells) - usual.count();
    if (far > 0) {
      notes.addItem(
          "Means and standard deviations exclude the outliers of a few people: %s.",
          column.name() + " (" + far + ")");
    }
    return new Feature.Number(
        column.name(),
        usual.mean(),
        usual.deviation(),
        OptionalDouble.empty(),
        isTiny() || samples.length() > 1
            ? Optional.empty()
            : Microaggregation.ramps(cells, persons, names.size()));
  }

  private String noun() {
    return samples.length() > 1 ? "windows" : "rows";
  }

  private void reviewClasses(List<String> classes) {
    Map<String, String> seen = new HashMap<>();
    for (String name : classes) {
      String other = seen.put(name.toLowerCase(Locale.ROOT), name);
      notes.warnIf(
          other != null,
          "classes-differ-in-case",
          "The classes '%s' and '%s' differ only in upper and lower case.",
          other,
          name);
    }
    Map<String, Long> counts = labels.counts(Arrays.stream(chosen));
    String rarest =
        classes.stream()
            .min(Comparator.comparing(name -> counts.getOrDefault(name, 0L)))
            .orElse("");
    long count = counts.getOrDefault(rarest, 0L);
    if (count * classes.size() < RARE * chosen.length) {
      notes.add(
          Diagnostic.warningOrInfo(
              count < FEW_OF_CLASS,
              "class-imbalance",
              "Only %,d of %,d %s %s of class %s, so the model may miss it; look at its recall.",
              count,
              chosen.length,
              noun(),
              count == 1 ? "is" : "are",
              rarest));
    }
  }
}
