package io.coppice.data.statistics;

import io.coppice.data.table.ValueGroup;
import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * Counts numbers in bins that get finer from round to round. The bins follow from earlier sums by a
 * fixed rule, so nobody needs to know a range beforehand, and nobody can choose an edge.
 */
/*
 * A bin holds the float32 values that begin with the same bits. The first bins differ in sign and
 * exponent. Each later round divides its cells among the bins, by their share of the rows.
 */
final class Histogram {

  /** Length of the sum of one round. */
  static final int CELLS = 512;

  private static final int MANTISSA_BITS = 23;

  /** Smaller bins are cut only once. More digits would single out the value of one group. */
  private static final int MIN_ROWS = 20;

  /**
   * @param first bits of the value nearest to 0, unsigned
   * @param width number of float32 values, a power of 2
   */
  private record Bin(long first, long width, long rows) {

    /** The number with the fewest digits, so that codes and whole numbers come out exactly. */
    double value() {
      if ((int) first << 1 == 0) {
        return 0;
      }
      BigDecimal middle = new BigDecimal(Float.intBitsToFloat((int) (first + width / 2)));
      for (int digits = 1; ; digits++) {
        BigDecimal value = middle.round(new MathContext(digits, RoundingMode.HALF_DOWN));
        if (has(bits(value.floatValue()))) {
          return value.doubleValue();
        }
      }
    }

    boolean has(long bits) {
      return bits >= first && bits < first + width;
    }
  }

  /** Before the first round. */
  static final Histogram START = new Histogram(List.of(new Bin(0, 1L << Float.SIZE, 1)));

  private final List<Bin> bins;
  private final long rows;

  private Histogram(List<Bin> bins) {
    this.bins = bins;
    this.rows = bins.stream().mapToLong(Bin::rows).sum();
  }

  private static long bits(float value) {
    return Integer.toUnsignedLong(Float.floatToIntBits(value + 0f)); // not -0
  }

  /** Into how many cells the next round cuts a bin; 0 if it stays. */
  private int cells(Bin bin) {
    boolean isFine = bin.rows < MIN_ROWS && bin.width < 1 << MANTISSA_BITS;
    return isFine ? 0 : (int) Math.min(bin.width, Long.highestOneBit(CELLS * bin.rows / rows));
  }

  /** What an agent sends in the next round. */
  long[] count(List<ValueGroup> groups) {
    TreeMap<Long, Long> own = new TreeMap<>();
    groups.stream()
        .filter(group -> Float.isFinite(group.number()))
        .forEach(group -> own.merge(bits(group.number()), group.rows(), Long::sum));
    long[] counts = new long[CELLS];
    int next = 0;
    for (Bin bin : bins) {
      int cells = cells(bin);
      if (cells > 0) {
        for (var found : own.subMap(bin.first, bin.first + bin.width).entrySet()) {
          counts[next + (int) ((found.getKey() - bin.first) * cells / bin.width)] +=
              found.getValue();
        }
      }
      next += cells;
    }
    return counts;
  }

  /** The histogram after the first round. */
  static Histogram of(long[] total) {
    return new Histogram(
        IntStream.range(0, CELLS)
            .filter(c -> total[c] > 0 && Float.isFinite(Float.intBitsToFloat(c << MANTISSA_BITS)))
            .mapToObj(c -> new Bin((long) c << MANTISSA_BITS, 1 << MANTISSA_BITS, total[c]))
            .toList());
  }

  /** The histogram after a later round. Bins keep their rows, even if agents have come or gone. */
  Histogram refined(long[] total) {
    List<Bin> finer = new ArrayList<>();
    int next = 0;
    for (Bin bin : bins) {
      long[] counts = Arrays.copyOfRange(total, next, next + cells(bin));
      next += counts.length;
      double all = Arrays.stream(counts).asDoubleStream().sum();
      if (all == 0) {
        finer.add(bin);
        continue;
      }
      long width = bin.width / counts.length;
      long seen = 0;
      long given = 0;
      for (int c = 0; c < counts.length; c++) {
        seen += counts[c];
        long due = Math.round(seen / all * bin.rows);
        if (due > given) {
          finer.add(new Bin(bin.first + c * width, width, due - given));
        }
        given = due;
      }
    }
    return new Histogram(finer);
  }

  /** The rows of each value, ascending. */
  NavigableMap<Double, Long> values() {
    TreeMap<Double, Long> values = new TreeMap<>();
    bins.forEach(bin -> values.merge(bin.value(), bin.rows, Long::sum));
    return values;
  }
}
