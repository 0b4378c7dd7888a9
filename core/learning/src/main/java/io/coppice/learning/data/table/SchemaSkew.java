package io.coppice.learning.data.table;

import static io.coppice.learning.Preconditions.format;

import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.Feature;
import io.coppice.learning.data.Moments;
import io.coppice.learning.data.Notation;
import io.coppice.learning.data.Notes;
import io.coppice.learning.data.RareValueSuppression;
import io.coppice.learning.data.Vocabulary;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.LongStream;

/** Compares a partner's table with the columns of a run, to find other units and other words. */
public final class SchemaSkew {

  /** Another unit, or a misread decimal mark, changes numbers at least by this factor. */
  private static final double OTHER_UNIT = 9;

  /** Partners differ, but their means are rarely this many deviations apart. */
  private static final double FAR = 6;

  private static final double MANY_UNKNOWN = 0.05;

  /** Data have left the knots if this share of them is outside by this share of the range. */
  private static final double BEYOND = 0.1;

  private SchemaSkew() {}

  /**
   * The words of a table that a run does not know, most frequent first. These sentences are for the
   * owner's screen, not for a log.
   *
   * @param data as they were read
   */
  public static List<String> unknownWords(Dataset data, DataSpec run) {
    Notes notes = new Notes();
    for (Feature feature : run.columns()) {
      Optional<Column> column =
          TableSamples.of(data)
              .flatMap(rows -> rows.table().find(feature.name()))
              .filter(own -> own.role() == Role.VALUES);
      if (column.isPresent()
          && feature instanceof Feature.Category(String name, List<String> values)) {
        Vocabulary known = new Vocabulary(values);
        List<String> words =
            column.get().counts().entrySet().stream()
                .filter(word -> !known.contains(word.getKey()))
                .sorted(Map.Entry.<String, Integer>comparingByValue().reversed())
                .map(word -> format("%.40s (%,d)", word.getKey(), word.getValue()))
                .toList();
        notes.addIf(
            !words.isEmpty(),
            "%s: these words are not in the run, and count as 'other': %s.%s",
            name,
            DataSpec.listed(words),
            MappingAdvice.forWords(
                TableSamples.of(data).orElseThrow().table(), column.get(), values));
      }
    }
    return notes.list();
  }

  static List<String> of(Table table, List<Feature> columns) {
    Notes doubts = new Notes();
    for (Feature feature : columns) {
      Column column = table.column(feature.name());
      doubts.addIf(
          column.role() == Role.PEOPLE,
          "The run learns from %s, which names people.",
          column.name());
      switch (feature) {
        case Feature.Number number -> compare(number, column.numbers(table.allRows()), doubts);
        case Feature.Category category -> compare(category, column, doubts);
      }
    }
    return doubts.list();
  }

  private static void compare(Feature.Number run, double[] numbers, Notes doubts) {
    if (numbers.length == 0) {
      doubts.add("%s has no numbers here; all of them count as the run's mean.", run.name());
      return;
    }
    // The run's figures leave out wild values, too.
    double[] usual =
        numbers.length < RareValueSuppression.LEAST_COUNTED
            ? numbers
            : Moments.withoutWild(numbers, LongStream.range(0, numbers.length).toArray());
    double mean = Arrays.stream(usual).average().orElseThrow();
    double square = Arrays.stream(usual).map(x -> x * x).average().orElseThrow();
    double ratio = Math.sqrt(square) / Math.hypot(run.mean(), run.deviation());
    boolean isFar = Math.abs(mean - run.mean()) > FAR * run.deviation();
    if (run.isScaled() && (ratio >= OTHER_UNIT || ratio <= 1 / OTHER_UNIT || isFar)) {
      doubts.add(
          "%s: the mean is %s here, and %s in the run. Is that another unit, or another decimal"
              + " mark?",
          run.name(), Notation.plain(mean, 3), Notation.plain(run.mean(), 3));
    } else {
      run.ramps().ifPresent(ramps -> compare(run.name(), ramps.knots(), numbers, doubts));
    }
  }

  /** Ramps do not extrapolate, and a series keeps its knots. */
  private static void compare(String name, List<Double> knots, double[] numbers, Notes doubts) {
    double margin = BEYOND * (knots.getLast() - knots.getFirst());
    long beyond =
        Arrays.stream(numbers)
            .filter(x -> x < knots.getFirst() - margin || x > knots.getLast() + margin)
            .count();
    doubts.addIf(
        beyond > BEYOND * numbers.length,
        "%s: %,d of %,d values are well outside the model's range, %s to %s, and count as its ends."
            + " Only a new model, without --from, gets a new range.",
        name,
        beyond,
        numbers.length,
        Notation.plain(knots.getFirst()),
        Notation.plain(knots.getLast()));
  }

  /** Others may read an agent's log, so this shows none of its words. */
  private static void compare(Feature.Category run, Column column, Notes doubts) {
    int unknown = column.count(Predicate.not(new Vocabulary(run.values())::contains));
    if (unknown > MANY_UNKNOWN * column.size()) {
      doubts.add(
          "%s: the run does not know %,d of %,d values. It knows %s.",
          run.name(), unknown, column.size(), DataSpec.listed(run.values()));
    }
  }
}
