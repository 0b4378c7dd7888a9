package io.coppice.data.table;

import static java.time.temporal.ChronoUnit.DAYS;
import static java.time.temporal.ChronoUnit.FOREVER;
import static java.time.temporal.ChronoUnit.HOURS;
import static java.time.temporal.ChronoUnit.MINUTES;
import static java.time.temporal.ChronoUnit.MONTHS;
import static java.time.temporal.ChronoUnit.SECONDS;
import static java.time.temporal.ChronoUnit.WEEKS;
import static java.time.temporal.ChronoUnit.YEARS;

import java.time.LocalDateTime;
import java.time.temporal.IsoFields;
import java.time.temporal.TemporalUnit;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Joins a date that is spread over columns such as year, month, day and hour. */
public final class DateParts {

  /**
   * A component of a date, such as the month, with its usual column names and its valid range.
   *
   * @param within the unit of the next coarser component, such as years for the month
   */
  private record Part(Pattern words, int least, int most, TemporalUnit unit, TemporalUnit within) {
    Part(String words, int least, int most, TemporalUnit unit, TemporalUnit within) {
      this(Pattern.compile("\\b(" + words + ")\\b"), least, most, unit, within);
    }

    /**
     * The title without this part's word: "arrival" for "arrival year". Empty if it lacks the word.
     */
    Optional<String> rest(Column column) {
      String title = ColumnRole.title(column.title());
      String rest = words.matcher(title).replaceFirst("").strip();
      return rest.equals(title) ? Optional.empty() : Optional.of(rest);
    }

    boolean fits(Column column) {
      return column.count(word -> number(word) >= least && number(word) <= most)
          > CellMarks.NUMBERS * column.size();
    }
  }

  private static final List<Part> PARTS =
      List.of(
          new Part("year|yr|yyyy|jahr", 1800, 2200, YEARS, FOREVER),
          new Part("month|mnth|mon?|mm|monat", 1, 12, MONTHS, YEARS),
          new Part("day ?of ?year|doy|julian day|day", 1, 366, DAYS, YEARS),
          new Part("week ?of ?year|week|kw", 1, 53, WEEKS, YEARS),
          new Part("quarter", 1, 4, IsoFields.QUARTER_YEARS, YEARS),
          new Part("day ?of ?month|day|dd|dy|tag", 1, 31, DAYS, MONTHS),
          new Part("hour ?of ?day|hour|hr|hh|stunde", 0, 24, HOURS, DAYS),
          new Part("minute|min|mm", 0, 59, MINUTES, HOURS),
          new Part("second|sec|ss", 0, 60, SECONDS, MINUTES));

  private DateParts() {}

  public static boolean isOne(Column column) {
    return PARTS.stream().anyMatch(part -> part.rest(column).isPresent() && part.fits(column));
  }

  /** Builds a date column from each year column that comes with finer parts, such as a month. */
  static Stream<Column> joined(List<Column> columns) {
    return columns.stream()
        .flatMap(year -> PARTS.getFirst().rest(year).stream())
        .distinct()
        .map(rest -> parts(rest, columns))
        .filter(parts -> parts.size() > 1)
        .map(DateParts::join);
  }

  private static SequencedMap<Column, Part> parts(String rest, List<Column> columns) {
    SequencedMap<Column, Part> found = new LinkedHashMap<>();
    for (Part part : PARTS) {
      if (part.within.equals(found.isEmpty() ? FOREVER : found.lastEntry().getValue().unit)) {
        columns.stream()
            .filter(column -> part.rest(column).equals(Optional.of(rest)))
            .filter(column -> !found.containsKey(column) && part.fits(column))
            .findFirst()
            .ifPresent(column -> found.put(column, part));
      }
    }
    return found;
  }

  private static Column join(SequencedMap<Column, Part> parts) {
    Column dates =
        new Column(
            parts.keySet().stream().map(Column::name).collect(Collectors.joining(", ")), true);
    for (int row = 0; row < parts.firstEntry().getKey().size(); row++) {
      LocalDateTime time = LocalDateTime.of(PARTS.getFirst().least, 1, 1, 0, 0);
      boolean isKnown = true;
      for (Map.Entry<Column, Part> part : parts.entrySet()) {
        int steps = number(part.getKey().text(row)) - part.getValue().least;
        time = time.plus(steps, part.getValue().unit);
        isKnown &= steps >= 0;
      }
      dates.add(isKnown ? time.toString() : "", Float.NaN);
    }
    dates.setRole(ColumnRole.DATES);
    return dates;
  }

  /** Parses a whole number or a month's name; returns -1 for any other cell. */
  private static int number(String cell) {
    return cell.matches("\\d{1,4}") ? Integer.parseInt(cell) : Dates.month(cell);
  }
}
