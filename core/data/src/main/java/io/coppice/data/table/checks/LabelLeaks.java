package io.coppice.data.table.checks;

import static io.coppice.common.Numbers.floats;
import static io.coppice.common.Preconditions.format;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.random.SplitMix64;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.Bounds;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Notes;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.SortedValues;
import io.coppice.data.table.Column;
import io.coppice.data.table.ColumnRole;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.TimeColumn;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntPredicate;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;

/**
 * Finds target leakage: columns whose values, or whose missingness, alone nearly determine the
 * label.
 */
/*
 * Samples are binned into cells by one column, and each label is predicted from the others in its
 * cell (leave-one-out). So a column of unique values predicts nothing. Classes are scored by
 * Cohen's kappa, and regression targets by the R² of their ranks, so that neither class imbalance
 * nor outliers inflate the score.
 */
public final class LabelLeaks {

  private static final int FEW_VALUES = 20;

  /**
   * The score from which a column with many values leaks. It is high, because legitimate features
   * come close: petal width classifies 19 of 20 irises.
   */
  private static final double STRICT = 0.95;

  /**
   * The same threshold for missingness and for columns with few values, which rarely score so high.
   */
  private static final double LOOSE = 0.85;

  /** About one table in this many may get a false warning by chance. */
  private static final int CHANCE = 1000;

  /** A table with more values than this (rows times columns) is subsampled. */
  private static final int MAX_CELLS = 1_000_000;

  /** The most characters for the list of columns. The advice after it names them all. */
  private static final int WIDTH = 100;

  private final Dataset data;
  private final TableSamples rows;
  private final boolean isNumber;
  private final int[] samples;

  /** Each sample's person. It is cached, because without an identifier it hashes the whole row. */
  private final long[] persons;

  /** For each sample, its class index or the rank of its regression target. */
  private final double[] labels;

  /** The log-likelihood ratio that counts as significant, corrected for the number of columns. */
  private final double enough;

  private LabelLeaks(Dataset data, TableSamples rows, int columns) {
    this.data = data;
    this.rows = rows;
    this.isNumber = data.target().isPresent();
    this.enough = Math.log((double) CHANCE * columns);
    this.labels = IntStream.range(0, data.size()).mapToDouble(data::targetValue).toArray();
    if (isNumber) {
      double[] sorted = Arrays.stream(labels).sorted().toArray();
      Arrays.setAll(labels, i -> below(sorted, labels[i]) + below(sorted, Math.nextUp(labels[i])));
    }
    // If each person always has the same label, use one row per person, because the others add no
    // evidence.
    long[] first = data.clusters();
    boolean isFixed =
        IntStream.range(0, first.length).allMatch(i -> labels[i] == labels[(int) first[i]]);
    this.samples =
        Arrays.stream(new SplitMix64(0).permutation(first.length))
            .filter(i -> !isFixed || first[i] == i)
            .limit(Math.max(2000, MAX_CELLS / columns))
            .toArray();
    if (samples.length == MAX_CELLS / columns) {
      Arrays.sort(samples); // reads memory in order
    }
    this.persons = new long[data.size()];
    Arrays.stream(samples).forEach(i -> persons[i] = data.subject(i));
  }

  /** Warnings about these columns; none unless the data are a table with a label. */
  public static List<Diagnostic> in(Dataset data, List<String> columns) {
    Optional<TableSamples> table = TableSamples.of(data);
    if (table.isEmpty() || !data.hasClasses() || columns.isEmpty()) {
      return List.of();
    }
    LabelLeaks check = new LabelLeaks(data.labelled(), table.get(), columns.size());
    Column clock = table.get().table().time().map(TimeColumn::column).orElse(null);
    Map<String, String> found = new LinkedHashMap<>();
    for (String name : columns) {
      table
          .flatMap(rows -> rows.table().find(name))
          .filter(column -> column.role() == ColumnRole.VALUES)
          .filter(column -> column != clock) // the time is known at prediction
          .ifPresent(column -> check.leak(column).ifPresent(how -> found.put(name, how)));
    }
    List<String> titles =
        table.get().titles(List.copyOf(found.keySet())).stream()
            .map(MappingAdvice::quoted)
            .toList();
    Notes notes = new Notes();
    notes.warnIf(
        !found.isEmpty(),
        "target-leakage",
        "Possible target leakage: the label can be predicted from just %s. If that is known only"
            + " after the outcome, scores are too good, so add 'ignore: [%s]' to data.yaml. If it"
            + " identifies people, add 'together: %s'.",
        Figures.brief(found.keySet().stream().map(name -> name + found.get(name)).toList(), WIDTH),
        String.join(", ", titles),
        titles.size() == 1 ? titles.getFirst() : "COLUMN");
    return notes.list();
  }

  /** Warns about columns of a run that leak its label. It never fails, whatever a row holds. */
  public static List<Diagnostic> in(Dataset data, DataSpec run) {
    try {
      return in(
          data.labelledBy(run.label(), run.target()),
          run.columns().stream().map(Feature::name).toList());
    } catch (DataFormatException _) {
      return List.of();
    }
  }

  /** How a column gives the label away, as words to append to its name. */
  private Optional<String> leak(Column column) {
    boolean hasNumbers = column.isNumber() || !column.hasWords();
    Set<Float> codes = column.missingValueCodes();
    IntToDoubleFunction value = i -> hasNumbers ? column.number(row(i)) : column.word(row(i));
    IntPredicate isFilled =
        i ->
            hasNumbers
                ? !Float.isNaN(column.number(row(i)))
                    && (codes.isEmpty() || !codes.contains(column.number(row(i))))
                : column.word(row(i)) != Column.EMPTY;
    int[] filled = Arrays.stream(samples).filter(isFilled).toArray();
    int[] gaps =
        filled.length == samples.length
            ? new int[0]
            : Arrays.stream(samples).filter(isFilled.negate()).toArray();
    if (givesAway(filled, gaps) || givesAway(gaps, filled)) {
      return Optional.of(" (by whether it is missing)");
    }
    if (10 * filled.length < samples.length) {
      return Optional.empty();
    }
    if (column.different() <= FEW_VALUES) {
      return predicts(cells(filled, value, 1), LOOSE);
    }
    // Repeated integers may be category codes. Test that with one row per person, because duplicate
    // rows would predict each other.
    boolean mayBeCodes = column.areWhole() && 2 * column.different() <= column.filled();
    Set<Long> seen = new HashSet<>();
    int[] unique = Arrays.stream(filled).filter(i -> mayBeCodes && seen.add(persons[i])).toArray();
    int bin = hasNumbers ? (int) Math.max(5, Math.cbrt(filled.length)) : 1;
    return predicts(cells(filled, value, bin), STRICT)
        .or(() -> predicts(cells(unique, value, 1), STRICT));
  }

  private int row(int sample) {
    return rows.lastRow(data.position(sample));
  }

  /**
   * Whether being in {@code side} nearly determines the label: it has most samples of one class and
   * hardly any others, or predicts the regression target's rank.
   */
  private boolean givesAway(int[] side, int[] rest) {
    if (side.length == 0 || rest.length == 0 || isNumber) {
      return side.length > 0 && rest.length > 0 && predicts(List.of(side, rest), LOOSE).isPresent();
    }
    int[] counts = counts(side);
    int top = commonest(counts);
    double elsewhere = counts(rest)[top];
    double share = (counts[top] + elsewhere) / samples.length;
    double precision = (double) counts[top] / side.length;
    return counts[top] >= elsewhere
        && (precision - share) / (1 - share) >= LOOSE
        && (share < 2.0 / 3 || predicts(List.of(side, rest), LOOSE).isPresent())
        && information(List.of(side, rest)) >= enough;
  }

  /** The samples in the order of their values, cut into cells that keep equal values together. */
  private static List<int[]> cells(int[] some, IntToDoubleFunction value, int least) {
    SortedValues sorted =
        SortedValues.of(floats(some.length, i -> value.applyAsDouble(some[i])), Bounds.NONE);
    int[] order = new int[some.length];
    Arrays.setAll(order, rank -> some[sorted.index(rank)]);
    List<int[]> cells = new ArrayList<>();
    for (int start = 0, end = least; end <= order.length; end++) {
      boolean isLast = end == order.length;
      if (isLast
          || (end - start >= least
              && end + least <= order.length
              && sorted.value(end) > sorted.value(end - 1))) {
        cells.add(Arrays.copyOfRange(order, start, end));
        start = end;
      }
    }
    return cells;
  }

  /** How many values are smaller. */
  private static int below(double[] sorted, double value) {
    int low = 0;
    for (int high = sorted.length; low < high; ) {
      int middle = (low + high) >>> 1;
      low = sorted[middle] < value ? middle + 1 : low;
      high = sorted[middle] < value ? high : middle;
    }
    return low;
  }

  private Optional<String> predicts(List<int[]> cells, double least) {
    int[] all = cells.stream().flatMapToInt(Arrays::stream).toArray();
    if (all.length < RareValueSuppression.MIN_COUNTED) {
      return Optional.empty();
    }
    return isNumber ? explains(cells, all, least) : classifies(cells, all, least);
  }

  private Optional<String> classifies(List<int[]> cells, int[] all, double least) {
    int[] totals = counts(all);
    int right = 0;
    double byChance = 0;
    for (int[] cell : cells) {
      int[] counts = counts(cell);
      for (int sample : cell) {
        counts[(int) labels[sample]]--;
        int guess = commonest(cell.length == 1 ? totals : counts);
        counts[(int) labels[sample]]++;
        right += guess == labels[sample] ? 1 : 0;
        byChance += (double) totals[guess] / all.length;
      }
    }
    boolean leaks =
        (right - byChance) / (all.length - byChance) >= least && information(cells) >= enough;
    return leaks
        ? Optional.of(format(" (in %,d of %,d rows)", right, all.length))
        : Optional.empty();
  }

  /**
   * Tests for a leak in regression. R² is compared with the most that so few cells could explain.
   */
  private Optional<String> explains(List<int[]> cells, int[] all, double least) {
    double mean = sum(all) / all.length;
    double total = 0;
    double error = 0;
    double possible = 1;
    for (int[] cell : cells) {
      double sum = sum(cell);
      for (int sample : cell) {
        double guess = cell.length == 1 ? mean : (sum - labels[sample]) / (cell.length - 1);
        error += Math.pow(labels[sample] - guess, 2);
        total += Math.pow(labels[sample] - mean, 2);
      }
      possible -= Math.pow((double) cell.length / all.length, 3);
    }
    double explained = 1 - error / total;
    boolean leaks =
        explained >= least * Math.max(0.25, possible)
            && -all.length / 2.0 * Math.log(error / total) >= enough;
    return leaks ? Optional.of("") : Optional.empty();
  }

  /**
   * The log-likelihood ratio of a class distribution per cell against one distribution for all
   * cells.
   */
  private double information(List<int[]> cells) {
    return entropy(cells.stream().flatMapToInt(Arrays::stream).toArray())
        - cells.stream().mapToDouble(this::entropy).sum();
  }

  private double entropy(int[] cell) {
    return Arrays.stream(counts(cell))
        .filter(count -> count > 0)
        .mapToDouble(count -> count * Math.log((double) cell.length / count))
        .sum();
  }

  private double sum(int[] cell) {
    return Arrays.stream(cell).mapToDouble(sample -> labels[sample]).sum();
  }

  private int[] counts(int[] cell) {
    int[] counts = new int[data.classes()];
    for (int sample : cell) {
      counts[(int) labels[sample]]++;
    }
    return counts;
  }

  private static int commonest(int[] counts) {
    int best = 0;
    for (int i = 1; i < counts.length; i++) {
      best = counts[i] > counts[best] ? i : best;
    }
    return best;
  }
}
