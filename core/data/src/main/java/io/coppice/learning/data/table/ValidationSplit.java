package io.coppice.learning.data.table;

import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.RareValueSuppression;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.IntToDoubleFunction;
import java.util.function.IntToLongFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The rule by which a partner sets rows of its table aside for validation. Each row gets a rank
 * from 0 to 1, and low ranks are held out. Under one rule, a row's rank depends on no other row and
 * on no run.
 *
 * @param key the partner's secret, so that nobody else knows who is held out
 * @param columns titles of the columns that tell rows without a name apart
 * @param share ranks below it are held out; 0 until the rule is {@linkplain #fittedTo fitted}
 * @param period if present, rows are ranked by their time instead of by a hash of their person
 * @param trained hashes of people whom runs have trained on while the table was too small to split
 */
public record ValidationSplit(
    long key, List<String> columns, double share, Optional<Period> period, Set<Long> trained) {

  /** A table with fewer people cannot spare enough of them for a run without noise. */
  public static final int MIN_PEOPLE = 300;

  /** The share of a large table that is held out. */
  public static final double USUAL_SHARE = 0.1;

  /** Ten more than a sum needs, because a run may leave out some people. */
  private static final int MIN_HELD_OUT = 60;

  /**
   * The time that a table covered when it was first split. Its end is held out, and so is the end
   * of each later period of that length. One fixed date would keep all future rows from training.
   *
   * @param end in the unit of the table's {@link Timeline}
   * @param length in the same unit, above 0
   */
  public record Period(double end, double length) {
    double rank(double time) {
      double periods = (end - time) / length;
      return periods - Math.floor(periods);
    }
  }

  /**
   * The rule of a partner without a past.
   *
   * @param table as it was read
   */
  public static ValidationSplit of(long key, Dataset table) {
    List<String> columns = TableSamples.of(table).map(TableSamples::valueTitles).orElse(List.of());
    return new ValidationSplit(key, columns, 0, Optional.empty(), Set.of());
  }

  /**
   * The rule for a run without noise. The first table that is large enough fixes share and period.
   * It looks at all rows, so differential privacy must not use it.
   *
   * @param read the table as it was read
   */
  public ValidationSplit fittedTo(Dataset read) {
    Dataset table = read.hasClasses() ? read.labelled() : read;
    if (table.people() < MIN_PEOPLE) {
      Set<Long> all = new TreeSet<>(trained);
      IntStream.range(0, read.size()).mapToLong(hashes(read)).forEach(all::add);
      return new ValidationSplit(key, columns, share, period, all);
    }
    if (share > 0) {
      return this;
    }
    return periodOf(table)
        .map(found -> sized(table, Optional.of(found)))
        .filter(byTime -> byTime.leavesMostOfEachClass(table))
        .orElseGet(() -> sized(table, Optional.empty()));
  }

  /**
   * The rows to hold out, by {@link Dataset#position}.
   *
   * @param table as it was read
   */
  public BitSet heldOut(Dataset table) {
    IntToLongFunction hashes = hashes(table);
    IntToDoubleFunction ranks = ranks(table, period);
    return IntStream.range(0, table.size())
        .filter(i -> ranks.applyAsDouble(i) < Math.max(share, USUAL_SHARE))
        .filter(i -> !trained.contains(hashes.applyAsLong(i)))
        .map(table::position)
        .collect(BitSet::new, BitSet::set, BitSet::or);
  }

  private ValidationSplit sized(Dataset table, Optional<Period> by) {
    IntToDoubleFunction ranks = ranks(table, by);
    Set<Long> seen = new HashSet<>();
    double[] ofPeople =
        IntStream.range(0, table.size())
            .filter(i -> seen.add(table.person(i)))
            .mapToDouble(ranks)
            .sorted()
            .toArray();
    double enough = Math.nextUp(ofPeople[MIN_HELD_OUT - 1]);
    return new ValidationSplit(key, columns, Math.max(USUAL_SHARE, enough), by, trained);
  }

  /** False if rows crowd at the end of the period, or if classes came one after another. */
  private boolean leavesMostOfEachClass(Dataset table) {
    BitSet heldOut = heldOut(table);
    return Stream.of(
            table.groupedBy(
                i -> table.target().isPresent() || !table.hasClasses() ? 0 : table.label(i)))
        .filter(rows -> rows.length >= RareValueSuppression.MIN_COUNTED)
        .allMatch(
            rows ->
                3 * IntStream.of(rows).map(table::position).filter(heldOut::get).count()
                    < rows.length);
  }

  private static Optional<Period> periodOf(Dataset table) {
    return times(table)
        .map(times -> IntStream.range(0, table.size()).mapToDouble(times).summaryStatistics())
        .filter(all -> all.getMax() > all.getMin())
        // A little longer, so that the first row does not count as the end of an earlier period.
        .map(all -> new Period(all.getMax(), 1.001 * (all.getMax() - all.getMin())));
  }

  /** Empty if a column names people, because all rows of a person stay together. */
  private static Optional<IntToDoubleFunction> times(Dataset table) {
    return table
        .grouping()
        .timeline()
        .filter(line -> line.isAbsolute() && table.personColumn().isEmpty())
        .map(line -> i -> line.times().applyAsDouble(table.position(i)));
  }

  private IntToDoubleFunction ranks(Dataset table, Optional<Period> by) {
    Optional<IntToDoubleFunction> times = by.flatMap(_ -> times(table));
    if (times.isPresent()) {
      return i -> by.get().rank(times.get().applyAsDouble(i));
    }
    IntToLongFunction hashes = hashes(table);
    return i -> (hashes.applyAsLong(i) >>> 11) * 0x1p-53;
  }

  /** The keyed hash of each row's person. A further column in a later export does not change it. */
  private IntToLongFunction hashes(Dataset table) {
    Optional<IntToLongFunction> cells =
        TableSamples.of(table)
            .filter(rows -> rows.valueTitles().containsAll(columns))
            .map(rows -> rows.hashes(columns, false));
    MessageDigest sha256 = sha256();
    return i -> {
      long person =
          table.isNamed(i) || cells.isEmpty()
              ? table.person(i)
              : cells.get().applyAsLong(table.position(i));
      byte[] message = ByteBuffer.allocate(2 * Long.BYTES).putLong(key).putLong(person).array();
      return ByteBuffer.wrap(sha256.digest(message)).getLong();
    };
  }

  private static MessageDigest sha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every Java platform has SHA-256", e);
    }
  }
}
