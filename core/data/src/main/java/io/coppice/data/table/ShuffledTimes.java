package io.coppice.data.table;

import java.util.Comparator;
import java.util.List;

/**
 * Tells a clock whose rows are shuffled from a column of durations. Neither rises from row to row.
 * But a clock has even steps once it is sorted, or makes a measurement change smoothly.
 *
 * @param features the table's other inputs
 */
record ShuffledTimes(TimeColumn time, List<Column> features) {

  private static final int MIN_ROWS = 8;

  /** Fewer durations may have nearly even steps by chance, so their steps must be equal. */
  private static final int MANY_ROWS = 30;

  /** Neighbours in shuffled rows are less correlated than this. */
  private static final double BY_CHANCE = 0.4;

  /** It counts series instead of rows, so that one person's many rows cannot decide. */
  boolean isClockOf(List<List<Integer>> series) {
    List<List<Integer>> judged = series.stream().filter(rows -> rows.size() >= MIN_ROWS).toList();
    boolean areMany = judged.stream().mapToInt(List::size).sum() >= MANY_ROWS;
    return 2 * judged.stream().filter(rows -> isClockOf(rows, areMany)).count() > judged.size();
  }

  private boolean isClockOf(List<Integer> rows, boolean areMany) {
    List<Integer> sorted =
        rows.stream().sorted(Comparator.comparing(row -> time.times()[row])).toList();
    boolean isEven =
        !TimeSeries.repeatTimes(time, List.of(rows))
            && time.unevenShare(List.of(sorted), areMany ? TimeColumn.JITTER : 0.01)
                <= TimeSeries.MAX_UNEVEN;
    return isEven
        || (rows.size() >= MANY_ROWS
            && !isAnyCorrelated(rows, BY_CHANCE)
            && isAnyCorrelated(sorted, NamedPeople.SLOW));
  }

  private boolean isAnyCorrelated(List<Integer> order, double least) {
    int[] rows = order.stream().mapToInt(row -> row).toArray();
    return features.stream().anyMatch(c -> NamedPeople.isCorrelated(c.numbers(rows), least));
  }
}
