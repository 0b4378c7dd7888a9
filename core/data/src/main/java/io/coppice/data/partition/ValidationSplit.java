package io.coppice.data.partition;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.Dataset;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.table.TableSamples;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.IntToDoubleFunction;
import java.util.function.IntToLongFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The rule by which a partner sets rows of its table aside for validation. Each row gets a rank
 * from 0 to 1, and low ranks are held out. A row's rank does not depend on other rows or on the
 * training run, so held-out rows stay held out as the table grows.
 *
 * @param key the partner's secret hash key, so that nobody else knows who is held out
 * @param columns the columns that are hashed to recognise a row without an identifier
 * @param share the rank below which rows are held out; 0 until the rule is {@linkplain #fittedTo
 *     fitted}
 * @param period if present, rows are ranked by their time instead of by a hash of their person
 * @param trained hashes of people who are never held out, because runs trained on them while the
 *     table was too small to split
 */
public record ValidationSplit(
    long key, List<String> columns, double share, Optional<Period> period, Set<Long> trained) {

  /** A table with fewer people is too small for a validation set without differential privacy. */
  public static final int MIN_PEOPLE = 300;

  /** The share of a large table that is held out. */
  public static final double DEFAULT_SHARE = 0.1;

  /**
   * The fewest people to hold out. A published metric needs 50, and ten are spare because a run may
   * drop some.
   */
  private static final int MIN_HELD_OUT = 60;

  /**
   * The number of people to hold out of a larger table. It leaves enough after a request to erase
   * someone's data, which removes 50 people at once to hide who asked.
   */
  private static final int SAFE_HELD_OUT = 110;

  private static final double MAX_SHARE = 1 / 3.0;
  private static final int BLOCKS_PER_PERIOD = 500;

  /**
   * The time span that a table covered when it was first split. The last part of that span is held
   * out. Newer rows are assigned pseudo-randomly in short blocks of time, because a fixed cut-off
   * date would keep all of them from training.
   *
   * @param end the latest time, in the unit of the table's {@link Timeline}
   * @param length the duration in the same unit, above 0
   */
  public record Period(double end, double length) {}

  /**
   * The initial rule of a partner that has never split its table.
   *
   * @param table the table before preprocessing
   */
  public static ValidationSplit of(long key, Dataset table) {
    List<String> columns =
        TableSamples.of(table).map(TableSamples::featureTitles).orElse(List.of());
    return new ValidationSplit(key, columns, 0, Optional.empty(), Set.of());
  }

  /**
   * Fits the held-out share and period to a table. They are fixed once, when the table is first
   * large enough. Runs with differential privacy must not call this, because the result depends on
   * all rows.
   *
   * @param read the table before preprocessing
   * @param mayUseTime whether a table with dates holds out its latest rows
   */
  public ValidationSplit fittedTo(Dataset read, boolean mayUseTime) {
    Dataset table = read.hasClasses() ? read.labelled() : read;
    if (table.subjects() < MIN_PEOPLE) {
      Set<Long> all = new TreeSet<>(trained);
      IntStream.range(0, read.size()).mapToLong(hashes(read)).forEach(all::add);
      return new ValidationSplit(key, columns, share, period, all);
    }
    if (share > 0) {
      return this;
    }
    Optional<Period> span = mayUseTime ? periodOf(table) : Optional.empty();
    return span.map(found -> sized(table, Optional.of(found)))
        .filter(byTime -> byTime.leavesMostOfEachClass(table))
        .orElseGet(() -> sized(table, Optional.empty()));
  }

  /**
   * The rows to hold out, by {@link Dataset#position}.
   *
   * @param table the table before preprocessing
   */
  public BitSet heldOut(Dataset table) {
    if (!recognises(table)) {
      return new BitSet();
    }
    IntToLongFunction hashes = hashes(table);
    IntToDoubleFunction ranks = ranks(table, period);
    return IntStream.range(0, table.size())
        .filter(i -> ranks.applyAsDouble(i) < Math.max(share, DEFAULT_SHARE))
        .filter(i -> !trained.contains(hashes.applyAsLong(i)))
        .map(table::position)
        .collect(BitSet::new, BitSet::set, BitSet::or);
  }

  /**
   * Whether a table still has the columns by which its rows were ranked. Otherwise none is held
   * out.
   */
  public boolean recognises(Dataset table) {
    return period.isPresent()
        ? times(table).isPresent()
        : table.personColumn().isPresent() || cells(table).isPresent();
  }

  /**
   * Returns this rule with the default share. Runs with differential privacy use it, so that
   * fitting the share later does not change their training rows.
   */
  public ValidationSplit withDefaultShare() {
    return new ValidationSplit(key, columns, DEFAULT_SHARE, period, trained);
  }

  /**
   * Chooses the smallest share that holds out enough people and two classes. Classes of fewer than
   * five people do not count, because they are suppressed.
   */
  private ValidationSplit sized(Dataset table, Optional<Period> by) {
    double[] ranks = IntStream.range(0, table.size()).mapToDouble(ranks(table, by)).toArray();
    IntToLongFunction hashes = hashes(table);
    Set<Long> seen = new HashSet<>();
    List<Integer> people =
        IntStream.range(0, table.size())
            .filter(i -> seen.add(table.subject(i)))
            .filter(i -> ranks[i] < MAX_SHARE && !trained.contains(hashes.applyAsLong(i)))
            .boxed()
            .sorted(Comparator.comparingDouble(i -> ranks[i]))
            .toList();
    int wanted = seen.size() >= 6 * SAFE_HELD_OUT ? SAFE_HELD_OUT : MIN_HELD_OUT;
    int classes = Math.min(2, table.groupedBy(i -> classOf(table, i)).length);
    Map<Integer, Integer> counts = new HashMap<>();
    double enough = DEFAULT_SHARE; // also the fallback if no share holds out enough
    for (int person : people) {
      counts.merge(classOf(table, person), 1, Integer::sum);
      int[] usable =
          counts.values().stream()
              .mapToInt(count -> count)
              .filter(count -> count >= RareValueSuppression.MIN_PEOPLE)
              .toArray();
      if (usable.length >= classes && IntStream.of(usable).sum() >= wanted) {
        enough = Math.max(enough, Math.nextUp(ranks[person]));
        break;
      }
    }
    return new ValidationSplit(key, columns, enough, by, trained);
  }

  private static int classOf(Dataset table, int row) {
    return table.target().isPresent() || !table.hasClasses() ? 0 : table.label(row);
  }

  /**
   * Whether this rule holds out enough rows, but less than a third of each frequent class. A
   * chronological split fails this if the classes were recorded one after another.
   */
  private boolean leavesMostOfEachClass(Dataset table) {
    BitSet heldOut = heldOut(table);
    return heldOut.cardinality() >= MIN_HELD_OUT
        && Stream.of(table.groupedBy(i -> classOf(table, i)))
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
        .map(all -> new Period(all.getMax(), all.getMax() - all.getMin()));
  }

  /**
   * The time of each row. Empty if a column identifies people, because the split is then by person.
   */
  private static Optional<IntToDoubleFunction> times(Dataset table) {
    return table
        .grouping()
        .timeline()
        .filter(line -> line.isAbsolute() && table.personColumn().isEmpty())
        .map(line -> i -> line.times().applyAsDouble(table.position(i)));
  }

  private IntToDoubleFunction ranks(Dataset table, Optional<Period> by) {
    if (by.isEmpty()) {
      IntToLongFunction hashes = hashes(table);
      return i -> rank(hashes.applyAsLong(i));
    }
    IntToDoubleFunction times = times(table).orElseThrow();
    return i -> {
      double age = (by.get().end() - times.applyAsDouble(i)) / by.get().length();
      return age >= 0 ? age : rank(keyed((long) (age * BLOCKS_PER_PERIOD)));
    };
  }

  private static double rank(long hash) {
    return (hash >>> 11) * 0x1p-53;
  }

  /**
   * The keyed hash of each row's person. Neither a further column nor a corrected label changes it.
   */
  private IntToLongFunction hashes(Dataset table) {
    Optional<IntToLongFunction> cells = cells(table);
    return i ->
        keyed(
            table.isNamed(i) || cells.isEmpty()
                ? table.subject(i)
                : cells.get().applyAsLong(table.position(i)));
  }

  /** A hash of each row's cells in {@code columns}; empty if the table lacks one of them. */
  private Optional<IntToLongFunction> cells(Dataset table) {
    try {
      return TableSamples.of(table).map(rows -> rows.hashes(columns, false));
    } catch (DataFormatException e) {
      return Optional.empty();
    }
  }

  private long keyed(long value) {
    byte[] message = ByteBuffer.allocate(2 * Long.BYTES).putLong(key).putLong(value).array();
    try {
      return ByteBuffer.wrap(MessageDigest.getInstance("SHA-256").digest(message)).getLong();
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every Java platform has SHA-256", e);
    }
  }
}
