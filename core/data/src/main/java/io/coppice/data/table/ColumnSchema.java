package io.coppice.data.table;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.illegal;

import io.coppice.data.Feature;
import io.coppice.data.MissingValues;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * What a {@link TableSchema} states about one column.
 *
 * @param range the lowest and the highest number, in the column's unit; empty if it is unknown
 * @param values the categories; empty if they are unknown
 * @param gaps the codes that mean a missing value in this column
 * @param unit the unit of measurement; empty if it is unknown
 */
public record ColumnSchema(
    Kind kind, List<Double> range, List<String> values, List<String> gaps, String unit) {

  public enum Kind {
    NUMBER(ColumnRole.VALUES),
    CATEGORY(ColumnRole.VALUES),
    PERSON(ColumnRole.PEOPLE),
    IDENTIFIER(ColumnRole.THINGS),
    DATE(ColumnRole.DATES),
    UNUSED(ColumnRole.UNUSED);

    public final ColumnRole role;

    Kind(ColumnRole role) {
      this.role = role;
    }

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }

    static Kind named(String word) {
      return Stream.of(values())
          .filter(kind -> kind.toString().equals(word))
          .findFirst()
          .orElseThrow(() -> illegal("its kind must be one of %s.", Arrays.toString(values())));
    }
  }

  public ColumnSchema {
    checkArgument(range.isEmpty() || kind == Kind.NUMBER, "only a number has a range.");
    checkArgument(unit.isEmpty() || !range.isEmpty(), "a unit needs a range.");
    checkArgument(values.isEmpty() || kind == Kind.CATEGORY, "only a category has values.");
    checkArgument(
        range.isEmpty()
            || (range.size() == 2
                && range.getFirst() < range.getLast()
                && range.stream().allMatch(Double::isFinite)),
        "its range must be two ascending numbers, such as [0, 120].");
    // Drop missing-value codes, because owners add them to 'gaps' without removing them from
    // 'values'.
    values =
        values.stream()
            .filter(Predicate.not(MissingValues.with(gaps).except(values)::contain))
            .toList();
  }

  /** Whether it has a range or values, so that a run needs no rows to encode it. */
  public boolean isComplete() {
    return !range.isEmpty() || !values.isEmpty();
  }

  /** Clips a number to the declared range, if there is one. NaN stays NaN. */
  float clip(float number) {
    return range.isEmpty()
        ? number
        : Math.clamp(number, range.getFirst().floatValue(), range.getLast().floatValue());
  }

  /** The categories without missing-value codes, mapped to the names that all partners share. */
  public Stream<String> categories(String title, TableOptions options) {
    return values.stream()
        .filter(Predicate.not(options.missingValues(title)::contain))
        .map(options.mapping().translation(options.mapping().name(title)))
        .distinct();
  }

  /**
   * The feature for a column with a range or values, mapped to the names that all partners share.
   */
  public Feature feature(String title, TableOptions options) {
    String name = options.mapping().name(title);
    return kind == Kind.NUMBER
        ? Feature.Number.ofRange(name, range.getFirst(), range.getLast())
            .in(unit)
            .withGaps(options.missingValues(title).codes())
        : new Feature.Category(
            name, categories(title, options).toList(), options.missingValues(title).listed(), true);
  }
}
