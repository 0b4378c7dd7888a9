package io.coppice.data.table.checks;

import static io.coppice.common.Numbers.floats;
import static io.coppice.common.Preconditions.format;

import io.coppice.common.Figures;
import io.coppice.common.random.SplitMix64;
import io.coppice.data.Bounds;
import io.coppice.data.Moments;
import io.coppice.data.Notation;
import io.coppice.data.Notes;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.SortedValues;
import io.coppice.data.table.Column;
import io.coppice.data.table.ColumnRole;
import io.coppice.data.table.DateParts;
import io.coppice.data.table.LabelColumn;
import io.coppice.data.table.OwnedRows;
import io.coppice.data.table.Table;
import java.util.Arrays;
import java.util.BitSet;
import java.util.DoubleSummaryStatistics;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Finds outliers, and columns that mix two units of measurement. Its notes give line numbers but no
 * values, because others may read the log.
 */
public final class OutlierCheck {

  /** A second unit needs at least this many values; fewer count as outliers. */
  private static final int MIN = 5;

  /** The logarithm of the smallest factor between two units. A kilogram is 2.2 pounds. */
  private static final double JUMP = Math.log(2);

  /** A gap this wide between sorted values, as the logarithm of a factor, suggests two units. */
  private static final double WIDE = Math.log(5);

  /**
   * Two groups of values suggest two units only if they are this many standard deviations apart.
   * Real subpopulations overlap more.
   */
  private static final double APART = 4;

  private static final int MAX_LINES = 2;

  /** A larger table is searched for two units only if a sample of this size shows them. */
  private static final int SAMPLE = 50_000;

  /** A peak is this many standard deviations away from its column's mean, which noise is not. */
  private static final int PEAK = 5;

  private final Table table;
  private final Column column;
  private final Optional<Column> classes;
  private final int stride;

  /** The rows with a number other than 0. {@link #logs} has the logarithms of their magnitudes. */
  private final int[] rows;

  private final double[] logs;

  private OutlierCheck(Table table, Column column, Optional<Column> classes, int stride) {
    this.table = table;
    this.column = column;
    this.classes = classes;
    this.stride = stride;
    int[] found = new int[table.rows() / stride];
    int count = 0;
    for (int i = 0; i < found.length; i++) {
      // Sample at random offsets, because a fixed stride could miss units that alternate by row.
      found[count] = stride == 1 ? i : i * stride + Math.floorMod(SplitMix64.seed(i), stride);
      count += Math.abs(column.number(found[count])) > 0 ? 1 : 0;
    }
    this.rows = Arrays.copyOf(found, count);
    this.logs = new double[count];
    Arrays.setAll(logs, i -> Math.log(Math.abs(column.number(rows[i]))));
  }

  /** Checks all numeric columns, and adds warnings to the table's notes. */
  public static void note(Table table, LabelColumn label) {
    Optional<Column> classes =
        label.column().filter(column -> column.different() <= RareValueSuppression.MIN_COUNTED);
    Notes notes = table.notes();

    for (Column column : table.columns()) {
      if (column.role() == ColumnRole.VALUES
          && column.isNumber()
          && !DateParts.isOne(column)
          && column.different() > MIN
          && column.filled() >= RareValueSuppression.MIN_COUNTED) {
        int stride = Math.ceilDiv(table.rows(), SAMPLE);
        OutlierCheck values = new OutlierCheck(table, column, classes, stride);
        Optional<String> units = values.twoUnits();
        if (units.isPresent() && stride > 1) {
          units = new OutlierCheck(table, column, classes, 1).twoUnits();
        }
        if (units.isPresent()) {
          notes.warnItem(
              "mixed-units",
              "These columns seem to mix two units; if so, convert them: %s.",
              units.get());
        } else {
          values.noteOutliers(notes);
        }
      }
    }
  }

  /**
   * Warns if clipping each place of a window to the fifth highest and lowest person takes over a
   * third from several peaks or dips. The parameters are those of {@link OwnedRows#of}.
   */
  public static void noteCutPeaks(
      Column column, int[] starts, int length, int[] samples, long[] persons, Notes notes) {
    double[] numbers = column.numbers(OwnedRows.of(starts, length, samples, persons).rows());
    if (numbers.length == 0) {
      return;
    }
    Moments usual = Moments.of(numbers);
    double mean = usual.mean();
    double least = PEAK * usual.deviation();
    BitSet cut = new BitSet();
    for (int place : IntStream.range(0, length).toArray()) {
      Bounds kept =
          Bounds.of(i -> column.number(starts[samples[i]] + place), persons).orElse(Bounds.NONE);
      for (int sample : samples) {
        float cell = column.number(starts[sample] + place);
        double height = Math.abs(cell - mean);
        if (height > least && 3 * Math.max(cell - kept.high(), kept.low() - cell) > height) {
          cut.set(starts[sample] + place);
        }
      }
    }
    if (cut.cardinality() >= RareValueSuppression.MIN_PEOPLE) {
      notes.warnItem(
          "clipped-peaks",
          "A private run without noise cuts off short peaks and dips, so its model may miss them: %s. If the rows describe no people, add 'people: none' to data.yaml. Otherwise add a column with the rolling maximum or minimum over a window's length.",
          column.name() + " (" + Figures.count(cut.cardinality(), "row") + ")");
    }
  }

  private void noteOutliers(Notes notes) {
    Bounds common = Bounds.of(column.cells()).orElse(Bounds.NONE);
    if (common.widened().low() <= column.range().getMin()
        && column.range().getMax() <= common.widened().high()) {
      return;
    }
    Bounds usual = plausible(common);
    Set<Float> codes = column.missingValueCodes();
    int[] far =
        IntStream.range(0, table.rows())
            .filter(row -> column.number(row) < usual.low() || column.number(row) > usual.high())
            // Missing-value codes get their own warning.
            .filter(row -> !codes.contains(column.number(row)))
            .toArray();
    if (far.length > 0) {
      String where = column.name() + " (" + lines(far) + ")";
      notes.warnItem("outliers", "Check these outliers for typing errors: %s.", where);
    }
  }

  /**
   * The range outside which values are outliers. It is wider for long-tailed columns, such as
   * amounts.
   */
  private Bounds plausible(Bounds common) {
    Bounds wide = common.widened();
    double size =
        Arrays.stream(column.numbers(table.allRows()))
            .map(x -> Math.abs(Math.clamp(x, common.low(), common.high())))
            .average()
            .orElse(0);
    return size == 0
        ? wide
        : new Bounds(
            (float) Math.min(wide.low(), common.low() * Math.max(1, -common.low() / size)),
            (float) Math.max(wide.high(), common.high() * Math.max(1, common.high() / size)));
  }

  private String lines(int[] some) {
    return Arrays.stream(some)
            .limit(MAX_LINES)
            .mapToObj(table::line)
            .collect(Collectors.joining(", "))
        + (some.length <= MAX_LINES ? "" : ", ...");
  }

  private Optional<String> twoUnits() {
    return rows.length
            < Math.max(
                RareValueSuppression.MIN_COUNTED, SchemaSkew.SPARSE * column.filled() / stride)
        ? Optional.empty()
        : jump().or(this::twoRanges).map(where -> column.name() + " (" + where + ")");
  }

  /**
   * Finds a row from which the unit changes, as a least-squares change point. It must be abrupt, to
   * rule out a trend.
   */
  private Optional<String> jump() {
    int size = logs.length;
    double mean = mean(0, size);
    double sum = 0;
    double explained = 0;
    int best = 0;
    for (int i = 1; i < size; i++) {
      sum += logs[i - 1] - mean;
      double gain = sum * sum / i / (size - i);
      if (gain > explained) {
        explained = gain;
        best = i;
      }
    }
    int at = best;
    if (at < 2 * MIN || at > size - 2 * MIN) {
      return Optional.empty();
    }
    double step = mean(at, size) - mean(0, at);
    if (Math.abs(step) < JUMP) {
      return Optional.empty();
    }
    double nearby = mean(at, at + MIN) - mean(at - MIN, at);
    double spread = Math.max(deviation(0, at), deviation(at, size));
    boolean jumps =
        Math.abs(step) >= APART * spread
            && nearby / step > 0.5
            && (logs[at] - logs[at - 1]) / step > 0.25;
    return jumps && mayBeUnits(i -> i >= at)
        ? Optional.of(format("from %s on, its values are %s", table.line(rows[at]), times(step)))
        : Optional.empty();
  }

  /**
   * Finds two units in interleaved rows, as from two laboratories, by a wide gap in the sorted
   * values.
   */
  private Optional<String> twoRanges() {
    SortedValues sizes =
        SortedValues.of(floats(rows.length, i -> Math.abs(column.number(rows[i]))), Bounds.NONE);
    double[] sorted = new double[logs.length];
    Arrays.setAll(sorted, rank -> logs[sizes.index(rank)]);
    for (int at = MIN; at <= sorted.length - MIN; at++) {
      if (sorted[at] - sorted[at - 1] < WIDE) {
        continue;
      }
      double limit = sorted[at];
      boolean areFewHigh = 2 * at >= sorted.length;
      IntPredicate isOdd = i -> (logs[i] >= limit) == areFewHigh;
      if (mayBeUnits(isOdd)) {
        int[] odd = IntStream.range(0, rows.length).filter(isOdd).map(i -> rows[i]).toArray();
        double step = sorted[(at + sorted.length) / 2] - sorted[at / 2];
        return Optional.of(
            format(
                "%,d values are %s: %s", odd.length, times(areFewHigh ? step : -step), lines(odd)));
      }
    }
    return Optional.empty();
  }

  /**
   * Whether two groups of values could differ by their unit. They do not if one is a code such as
   * 999, or if they belong to different classes.
   */
  private boolean mayBeUnits(IntPredicate isOdd) {
    int[] odd = IntStream.range(0, rows.length).filter(isOdd).map(i -> rows[i]).toArray();
    int[] usual =
        IntStream.range(0, rows.length).filter(isOdd.negate()).map(i -> rows[i]).toArray();
    return Stream.of(odd, usual)
            .allMatch(
                side -> Arrays.stream(column.numbers(side)).distinct().limit(MIN).count() == MIN)
        && classes.map(label -> overlap(label, odd, usual) > 0.2).orElse(true);
  }

  /** 1 if both sides have the same shares of classes, 0 if they have no class in common. */
  private static double overlap(Column label, int[] one, int[] other) {
    return IntStream.range(0, label.dictionary().size())
        .mapToDouble(word -> Math.min(share(label, word, one), share(label, word, other)))
        .sum();
  }

  private static double share(Column label, int word, int[] rows) {
    return (double) Arrays.stream(rows).filter(row -> label.word(row) == word).count()
        / rows.length;
  }

  private double mean(int from, int to) {
    DoubleSummaryStatistics all = new DoubleSummaryStatistics();
    for (int i = from; i < to; i++) {
      all.accept(logs[i]);
    }
    return all.getAverage();
  }

  private double deviation(int from, int to) {
    double mean = mean(from, to);
    return Math.sqrt(
        Arrays.stream(logs, from, to).map(x -> (x - mean) * (x - mean)).sum() / (to - from));
  }

  private static String times(double step) {
    return format(
        "about %s times %s",
        Notation.plain(Math.exp(Math.abs(step)), 2), step > 0 ? "larger" : "smaller");
  }
}
