package io.coppice.data.table.checks;

import static io.coppice.common.Preconditions.format;

import io.coppice.common.Diagnostic;
import io.coppice.data.Bounds;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.MissingValues;
import io.coppice.data.Notation;
import io.coppice.data.Notes;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.Target;
import io.coppice.data.table.Column;
import io.coppice.data.table.ColumnRole;
import io.coppice.data.table.ColumnSchema;
import io.coppice.data.table.LabelColumn;
import io.coppice.data.table.Table;
import io.coppice.data.table.TableSamples;
import java.util.Arrays;
import java.util.IntSummaryStatistics;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Compares a partner's table with the columns of a run, to find different units and unknown
 * categories.
 */
public final class SchemaSkew {

  /** Another unit, or a misread decimal mark, changes numbers at least by this factor. */
  private static final double OTHER_UNIT = 9;

  /** Partners differ, but their means are rarely this many standard deviations apart. */
  private static final double FAR = 6;

  /**
   * A column is sparse if less than this share of its values is non-zero. Its scale then depends on
   * a few rows, and varies by chance.
   */
  static final double SPARSE = 0.05;

  private static final double FEW_UNKNOWN = 0.01;
  private static final double MANY_UNKNOWN = 0.05;
  private static final double MAX_TAIL_SHARE = 0.2;

  /**
   * A column gets a warning if more than this share of its values is out of range. The outer bin
   * edges ("knots") of an encoding also get this share of their span as a margin.
   */
  private static final double BEYOND = 0.1;

  /** A ratio of medians above this suggests another unit, such as pounds for kilograms. */
  private static final double OTHER_MEDIAN = 1.5;

  /** With fewer quantile knots, the middle one is a poor estimate of the median. */
  private static final int MIN_KNOTS = 5;

  private static final String UNKNOWN = "many-unknown-categories";

  private SchemaSkew() {}

  /** Whether a note repeats, without the details, what {@link #unknownWords} says. */
  public static boolean isSummary(Diagnostic note) {
    return note.code().equals(UNKNOWN);
  }

  /**
   * Warns about the categories of a table that a run does not know, most frequent first. These
   * sentences are for the owner's screen, not for a log.
   *
   * @param data the data set before preprocessing
   */
  public static List<Diagnostic> unknownWords(Dataset data, DataSpec run) {
    Notes notes = new Notes();
    Optional<Table> table = TableSamples.of(data).map(TableSamples::table);
    for (Feature feature : run.columns()) {
      Optional<Column> column =
          table
              .flatMap(rows -> rows.find(feature.name()))
              .filter(found -> found.role() == ColumnRole.VALUES);
      if (column.isPresent() && feature instanceof Feature.Category category) {
        String name = category.name();
        Predicate<String> isUnknown = category.unknownWords();
        int unknown = column.get().count(isUnknown);
        if (unknown > 0
            && (unknown < FEW_UNKNOWN * column.get().size()
                || lacksOnlyTail(category, column.get()))) {
          notes.addItem(
              "Rare categories that the run does not know are treated as 'other': %s.",
              format("%s (%,d of the rows)", name, unknown));
          continue;
        }
        List<String> words =
            column.get().counts().entrySet().stream()
                .filter(word -> word.getValue() > 0) // a schema may have emptied its cells
                .filter(word -> isUnknown.test(word.getKey()))
                .sorted(Map.Entry.<String, Integer>comparingByValue().reversed())
                .map(word -> format("%.40s (%,d)", word.getKey(), word.getValue()))
                .toList();
        if (!words.isEmpty()) {
          notes.add(
              Diagnostic.warningOrInfo(
                  unknown > MANY_UNKNOWN * column.get().size(),
                  "unknown-categories",
                  "The run does not know these categories of %s, so they are treated as 'other': %s.%s",
                  name,
                  DataSpec.listed(words),
                  MappingAdvice.forWords(table.get(), column.get(), category.values())));
        }
      }
    }
    return notes.list();
  }

  /** The columns of a run that have a unit, such as {@code weight in kg}. */
  public static List<String> units(DataSpec run) {
    Map<String, String> units = new LinkedHashMap<>();
    for (Feature feature : run.columns()) {
      units.put(feature.name(), feature instanceof Feature.Number number ? number.unit() : "");
    }
    run.target().ifPresent(target -> units.put(run.label().orElse("the label"), target.unit()));
    units.values().removeIf(String::isEmpty);
    return units.keySet().stream().map(name -> name + " in " + units.get(name)).toList();
  }

  /**
   * Compares the regression targets with their declared range. Only a schema has that range,
   * because statistics later replace it.
   *
   * @param data the data set before preprocessing
   */
  public static List<Diagnostic> ofTarget(Dataset data, DataSpec schema) {
    Notes notes = new Notes();
    Optional<Column> label =
        TableSamples.of(data).flatMap(rows -> LabelColumn.byTitle(rows.table(), schema.label()));
    if (label.isPresent()
        && schema.target().isPresent()
        && schema.columns().stream().allMatch(Feature::declared)) {
      Target target = schema.target().get();
      Feature.Number stated =
          Feature.Number.ofRange(label.get().name(), target.number(-2), target.number(2))
              .in(target.unit())
              .withGaps(MissingValues.with(schema.labelGaps()).codes());
      compareWithSchema(stated, numbers(label.get(), stated), notes);
    }
    return notes.list();
  }

  /**
   * Counts the cells whose category the run does not know, or whose number lies well outside the
   * encoding's bins.
   */
  public static long countUnknown(Column column, Feature run) {
    return switch (run) {
      case Feature.Category category -> column.count(category.unknownWords());
      case Feature.Number number ->
          number
              .ramps()
              .map(ramps -> countBeyond(ramps.knots(), numbers(column, number)))
              .orElse(0L);
    };
  }

  private static long countBeyond(List<Double> knots, float[] numbers) {
    double margin = BEYOND * (knots.getLast() - knots.getFirst());
    double low = knots.getFirst() - margin;
    double high = knots.getLast() + margin;
    long beyond = 0;
    for (float number : numbers) {
      beyond += number < low || number > high ? 1 : 0;
    }
    return beyond;
  }

  /** Returns a column's unscaled numbers, without the cells that a run reads as missing. */
  public static float[] numbers(Column column, Feature.Number run) {
    float[] cells = column.cells();
    int count = 0;
    for (float cell : cells) {
      cells[count] = cell;
      count += Float.isNaN(run.value(cell)) ? 0 : 1;
    }
    return count == cells.length ? cells : Arrays.copyOf(cells, count);
  }

  public static List<Diagnostic> of(Table table, List<Feature> columns) {
    Notes warnings = new Notes();
    for (Feature feature : columns) {
      Column column = table.corrections().undoFor(feature, table.column(feature.name()));
      if (column.role() == ColumnRole.PEOPLE) {
        warnings.warnItem(
            "identifying-columns",
            "The run learns from columns that identify people: %s.",
            column.name());
      }
      switch (feature) {
        case Feature.Number number -> {
          compare(number, numbers(column, number), warnings);
          String unit = column.declared().map(ColumnSchema::unit).orElse("");
          if (!unit.isEmpty()
              && !number.unit().isEmpty()
              && !unit.equalsIgnoreCase(number.unit())) {
            warnings.warnItem(
                "other-unit",
                "Your data.yaml states other units than the run, and nothing is converted: %s.",
                format("%s (%s here, %s in the run)", column.name(), unit, number.unit()));
          }
          if (!table.mapping().isForNewRows()
              && column.missing() > 0
              && !number.gaps().containsAll(column.missingValues().codes())) {
            warnings.warnItem(
                "unknown-gaps",
                "The run lacks your codes for missing values in %s. Outside 'coppice predict', give its model NaN instead.",
                column.name());
          }
        }
        case Feature.Category category -> compare(category, column, warnings);
      }
    }
    return warnings.list();
  }

  private static void compare(Feature.Number run, float[] numbers, Notes warnings) {
    if (numbers.length == 0) {
      warnings.warnItem(
          "empty-columns",
          "These columns have no numbers here, so the run's mean is used in every row: %s.",
          run.name());
      return;
    }
    if (!run.range().isEmpty()) {
      compareWithSchema(run, numbers, warnings);
      return;
    }
    // The run's statistics exclude outliers, too.
    Bounds kept =
        numbers.length < RareValueSuppression.MIN_COUNTED
            ? Bounds.NONE
            : Bounds.of(numbers).orElseThrow().widened();
    double sum = 0;
    double squares = 0;
    int zeros = 0;
    for (float number : numbers) {
      if (kept.contain(number)) {
        sum += number;
        squares += (double) number * number;
        zeros += number == 0 ? 1 : 0;
      }
    }
    int usual = kept.count(numbers);
    double mean = sum / usual;
    double ratio = Math.sqrt(squares / usual) / Math.hypot(run.mean(), run.deviation());
    boolean isFar = Math.abs(mean - run.mean()) > FAR * run.deviation();
    boolean isSparse = usual - zeros < SPARSE * usual;
    double factor = isSparse ? OTHER_UNIT * OTHER_UNIT : OTHER_UNIT;
    if (run.isScaled() && !run.declared() && (ratio >= factor || ratio <= 1 / factor || isFar)) {
      warnings.warnItem(
          "mean-skew",
          "These means are far from the run's, so check for another unit or decimal mark: %s.",
          format(
              "%s (%s here, %s in the run)",
              run.name(), Notation.plain(mean, 3), Notation.plain(run.mean(), 3)));
    } else {
      run.ramps().ifPresent(ramps -> compare(run.name(), ramps.knots(), numbers, warnings));
    }
  }

  /**
   * Compares a column with the schema's range and the run's median. The mean would not do: one
   * partner with another unit shifts it, so that all partners would seem wrong.
   */
  private static void compareWithSchema(Feature.Number run, float[] numbers, Notes warnings) {
    double low = run.range().getFirst();
    double high = run.range().getLast();
    String unit = run.unit().isEmpty() ? "" : " " + run.unit();
    long outside = numbers.length - new Bounds((float) low, (float) high).count(numbers);
    if (outside > BEYOND * numbers.length) {
      warnings.warnItem(
          "outside-schema-range",
          "Many of your values are outside the schema's range, so check their unit and the codes for missing values: %s.",
          format(
              "%s (%,d of %,d outside %s to %s%s)",
              run.name(),
              outside,
              numbers.length,
              Notation.plain(low),
              Notation.plain(high),
              unit));
      return;
    }
    if (!run.hasQuantiles() || numbers.length < RareValueSuppression.MIN_COUNTED) {
      return;
    }
    List<Double> knots = run.ramps().orElseThrow().knots();
    double median = knots.get(knots.size() / 2);
    float[] sorted = numbers.clone();
    Arrays.sort(sorted);
    double own = sorted[sorted.length / 2];
    int tail = sorted.length / 50;
    if (knots.size() >= MIN_KNOTS
        && (median < sorted[tail] || median > sorted[sorted.length - 1 - tail])
        && Math.min(own, median) > 0
        && Math.max(own / median, median / own) > OTHER_MEDIAN) {
      warnings.warnItem(
          "median-skew",
          "These medians are far from those of all partners, so check your unit: %s.",
          format(
              "%s (%s here, about %s%s in the run)",
              run.name(), Notation.plain(own, 3), Notation.plain(median, 2), unit));
    } else {
      compare(run.name(), knots, numbers, warnings);
    }
  }

  /**
   * Warns about values beyond the outer knots. The encoding clips them, and retraining keeps the
   * knots.
   */
  private static void compare(String name, List<Double> knots, float[] numbers, Notes warnings) {
    long beyond = countBeyond(knots, numbers);
    if (beyond > BEYOND * numbers.length) {
      warnings.warnItem(
          "out-of-range",
          "Many values are well outside the model's range, and are clipped to it: %s. Only a new"
              + " model, trained without --from, gets a new range.",
          format(
              "%s (%,d of %,d outside %s to %s)",
              name,
              beyond,
              numbers.length,
              Notation.plain(knots.getFirst()),
              Notation.plain(knots.getLast())));
    }
  }

  /**
   * Whether the run lacks only rare values of a long list, such as diagnoses. That needs no
   * mapping.
   */
  private static boolean lacksOnlyTail(Feature.Category run, Column column) {
    Predicate<String> isUnknown = run.unknownWords();
    IntSummaryStatistics rows =
        column.counts().entrySet().stream()
            .filter(word -> isUnknown.test(word.getKey()))
            .mapToInt(Map.Entry::getValue)
            .summaryStatistics();
    return run.values().size() >= ColumnRole.MANY
        && rows.getMax() < FEW_UNKNOWN * column.size()
        && rows.getSum() < MAX_TAIL_SHARE * column.size();
  }

  /**
   * Warns about many unknown categories. It does not name them, because others may read an agent's
   * log.
   */
  private static void compare(Feature.Category run, Column column, Notes warnings) {
    int unknown = column.count(run.unknownWords());
    if (unknown > MANY_UNKNOWN * column.size() && !lacksOnlyTail(run, column)) {
      warnings.warnItem(
          UNKNOWN,
          "Many values are categories that the run does not know: %s.",
          format(
              "%s (%,d of %,d; it knows %s)",
              run.name(), unknown, column.size(), DataSpec.listed(run.values())));
    }
  }
}
