package io.coppice.data.statistics;

import static io.coppice.common.Numbers.floats;
import static io.coppice.common.Preconditions.format;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Moments;
import io.coppice.data.Notes;
import io.coppice.data.PiecewiseLinearEncoding;
import io.coppice.data.Proposal;
import io.coppice.data.Target;
import io.coppice.data.table.SchemaSkew;
import io.coppice.data.table.ValueGroup;
import io.coppice.engine.nn.Shape;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.DoubleUnaryOperator;
import java.util.stream.IntStream;

/**
 * The statistics of a table under differential privacy: one histogram for each column with ramps,
 * one for the label, and the number of people. Their cells follow from the operator's schema or
 * table alone.
 */
public final class NoisyHistograms {

  /** What a person adds to each histogram. Its rows share that equally. */
  public static final long PERSON = 1 << 16;

  private static final int ASKED_RAMPS = 16;
  private static final int MAX_RAMPS = 16;

  /** Each of the operator's knots counts as so many people, so that noise cannot erase them all. */
  private static final long AT_KNOT = 10;

  /** A class of fewer people, times {@link Result#noise}, drowns in the noise of training. */
  private static final int LEARNABLE = 100;

  /** The largest share over the smallest. So no class weighs ten times less than another. */
  private static final int MAX_UNEVEN = 100;

  /** A range that clips a larger share of the people is wrong. */
  private static final double MAX_OUTSIDE = 0.1;

  /** A larger share of people without a known label suggests that the schema lacks a class. */
  private static final double MAX_SKIPPED = 0.2;

  /** The same, if a class seems to be empty. */
  private static final double MAX_SKIPPED_BESIDE_EMPTY = 0.01;

  /** Marks a missing number, because inputs are never NaN. */
  private static final float MISSING = Float.MAX_VALUE;

  /** The knots for a number to predict, in the operator's deviations from the operator's mean. */
  private static final List<Double> TARGET_KNOTS =
      IntStream.rangeClosed(-4, 4).mapToObj(k -> k / 2.0).toList();

  /**
   * @param people an estimate, at least 1
   * @param noise the root of the number of keepers, divided by mu of statistics and training
   * @param contradictions why a training with these classes and ranges would waste its budget
   */
  public record Result(Proposal proposal, long people, double noise, List<String> contradictions) {}

  private final DataSpec asked;

  /** Like {@link #asked}, but each column of numbers is one input: its unscaled value. */
  private final DataSpec raw;

  private final List<Cells> columns = new ArrayList<>();
  private final Cells target;

  /** The sum has the columns, then the people, then the label. */
  private final int peopleAt;

  /**
   * Linear inputs need deviations that include the tails. Earlier questions have none, and keep
   * their results.
   */
  private final boolean keepsTails;

  /**
   * @param asked its knots give the cells, and its words and classes stay
   */
  public NoisyHistograms(DataSpec asked) {
    this.asked = asked;
    this.keepsTails =
        asked.columns().stream()
            .anyMatch(
                column ->
                    column instanceof Feature.Number number
                        && number.ramps().filter(PiecewiseLinearEncoding::linear).isPresent());
    List<Feature> unscaled = new ArrayList<>();
    int input = 0;
    int first = 0;
    for (Feature column : asked.columns()) {
      if (column instanceof Feature.Number number && number.ramps().isPresent()) {
        List<Double> knots = number.ramps().get().knots();
        columns.add(
            new Cells(
                input,
                first,
                number.declared()
                    ? new RangeGrid(
                        knots.getFirst(), knots.getLast(), DoubleUnaryOperator.identity())
                    : new KnotGrid(knots)));
        first += columns.getLast().length();
        unscaled.add(
            new Feature.Number(number.name(), 0, 1, OptionalDouble.of(MISSING))
                .describedAs(number));
      } else {
        unscaled.add(column);
      }
      input += unscaled.getLast().inputs();
    }
    this.raw = asked.withColumns(unscaled);
    this.peopleAt = first;
    this.target =
        new Cells(
            0,
            first + 1,
            asked
                .target()
                .filter(_ -> isDeclared(asked))
                .map(NoisyHistograms::rangeOf)
                .orElseGet(() -> new KnotGrid(TARGET_KNOTS)));
  }

  /** Whether a question follows from a schema alone. */
  private static boolean isDeclared(DataSpec spec) {
    return spec.columns().stream().allMatch(Feature::declared);
  }

  /** Undoes {@link Target#ofRange}. */
  private static Grid rangeOf(Target target) {
    return new RangeGrid(
        target.mean() - 2 * target.deviation(),
        target.mean() + 2 * target.deviation(),
        number -> (number - target.mean()) / target.deviation());
  }

  /**
   * What to ask: a table's own proposal, with as many knots as its rows allow. To predict a number,
   * columns also get a linear input.
   *
   * @throws DataFormatException as {@link ValueGroup#of}
   */
  public static DataSpec question(Dataset table, DataSpec proposed) {
    List<List<ValueGroup>> groups =
        table.size() == 0 ? List.of() : ValueGroup.of(table, proposed, false);
    List<Feature> finer = new ArrayList<>(proposed.columns());
    for (int c = 0; c < finer.size(); c++) {
      if (finer.get(c) instanceof Feature.Category category && table.size() > 0) {
        finer.set(
            c, new Feature.Category(category.name(), category.values(), category.gaps(), false));
      } else if (finer.get(c) instanceof Feature.Number number && !number.declared()) {
        SortedMap<Double, Long> counts = new TreeMap<>();
        groups.get(c).stream()
            .filter(group -> Float.isFinite(group.number()))
            .forEach(group -> counts.merge((double) group.number(), group.rows(), Long::sum));
        var ramps = PiecewiseLinearEncoding.withAtMost(ASKED_RAMPS, counts, 0);
        finer.set(c, number.with(ramps.or(number::ramps)));
      }
    }
    return proposed.withColumns(finer).withLinearInputs().with(proposed.classes(), List.of());
  }

  /** The number of values in the sum. */
  public int length() {
    return peopleAt
        + 1
        + (asked.target().isPresent() ? target.length() : asked.classes().size() + 1);
  }

  /** The largest Euclidean norm of {@link #ofPerson}. */
  public double sensitivity() {
    return PERSON * Math.sqrt(columns.size() + 2);
  }

  /**
   * A table as {@link #ofPerson} takes it. No value makes this fail.
   *
   * @throws DataFormatException as {@link Dataset#preprocessByRecord}, or if samples have several
   *     rows
   */
  public Dataset preprocess(Dataset table) {
    if (table.width() > 1) {
      throw new DataFormatException("The run counts single rows, but these samples are windows.");
    }
    return table
        .preprocessByRecord(raw, new Shape(raw.inputs(), 1, 1))
        .noting(SchemaSkew.ofTarget(table, asked));
  }

  /** What the {@linkplain #preprocess preprocessed} rows of one person add to the sum. */
  public long[] ofPerson(Dataset rows) {
    long[] sum = new long[length()];
    float[] inputs = new float[rows.sampleSize()];
    for (int row = 0; row < rows.size(); row++) {
      rows.copySample(row, inputs, 0);
      for (Cells cells : columns) {
        sum[cells.of(inputs[cells.input()])] += PERSON;
      }
      sum[peopleAt] += PERSON;
      sum[labelCell(rows, row)] += PERSON;
    }
    Arrays.setAll(sum, i -> sum[i] / rows.size());
    return sum;
  }

  private int labelCell(Dataset rows, int row) {
    if (!rows.isKnown(row)) {
      return length() - 1;
    }
    return asked.target().isPresent()
        ? target.of(rows.targetValue(row))
        : peopleAt + 1 + rows.label(row);
  }

  /**
   * Reads the sum of all agents. Partners repeat this, and get the same bits.
   *
   * @param deviation of the noise in each value of the sum
   * @param noise as in the result
   */
  public Result read(long[] total, double deviation, double noise) {
    double[] signed =
        Arrays.stream(total).mapToDouble(n -> Math.clamp((double) n / PERSON, -1e9, 1e9)).toArray();
    double[] counts = Arrays.stream(signed).map(count -> Math.max(0, count)).toArray();
    double spread = deviation / PERSON;
    long people = Math.max(1, Math.round(counts[peopleAt]));
    int most =
        Math.min(MAX_RAMPS, PiecewiseLinearEncoding.mostRamps(people, asked.columns().size()));
    Notes notes = new Notes();
    double many = Math.max(6 * spread, people / 20.0);
    Map<String, Double> outside = new LinkedHashMap<>();
    List<Feature> found = new ArrayList<>(asked.columns());
    for (int c = 0, next = 0; c < found.size(); c++) {
      if (found.get(c) instanceof Feature.Number number && number.ramps().isPresent()) {
        outside.put(number.name(), columns.get(next).outside(signed));
        found.set(c, column(number, columns.get(next++), signed, spread, most));
      }
    }
    if (asked.target().isPresent()) {
      outside.put(asked.label().orElse("the label"), target.outside(signed));
    }
    List<String> contradictions = new ArrayList<>();
    outside.values().removeIf(count -> count <= many);
    outside.forEach(
        (name, count) -> {
          notes.warnItem(
              "outside-schema",
              "Many values are outside the schema's range, so check it, the unit and the codes for missing values: %s.",
              name);
          if (count > MAX_OUTSIDE * people) {
            contradictions.add(
                format(
                    "About %,.0f of %,d people are outside the range of %s. Check it, and the codes for missing values. A partner with another unit is warned in its own terminal.",
                    count, people, name));
          }
        });
    skipping(counts, spread, people).ifPresent(contradictions::add);
    double unknown = counts[length() - 1];
    notes.warnIf(
        unknown > 4 * spread,
        "unknown-classes",
        "About %,.0f people have no label, or a class that %s lacks, so training skips them.",
        unknown,
        isDeclared(asked) ? "the schema" : "--data");
    DataSpec spec = asked.withColumns(found);
    DataSpec labelled =
        asked.target().isPresent()
            ? spec.predicting(target(Moments.of(target.values(signed, spread))))
            : spec.with(asked.classes(), shares(counts, LEARNABLE * noise, notes));
    return new Result(new Proposal(labelled, notes.list()), people, noise, contradictions);
  }

  /** A misspelt class shows as an empty class and as skipped people, even if they are few. */
  private Optional<String> skipping(double[] counts, double spread, long people) {
    double skipped = counts[length() - 1];
    List<String> empty =
        IntStream.range(0, asked.classes().size())
            .filter(c -> counts[peopleAt + 1 + c] < 3 * spread)
            .mapToObj(asked.classes()::get)
            .toList();
    // Honest tables lack some labels, and the sum cannot tell those from unlisted ones.
    double ofClasses =
        empty.isEmpty() ? Math.max(MAX_SKIPPED, asked.leftOut()) : MAX_SKIPPED_BESIDE_EMPTY;
    // A number to predict has no list that could lack something, but its cells may be words.
    double allowed = asked.target().isPresent() ? 0.5 : ofClasses;
    if (skipped <= Math.max(4 * spread, allowed * people)) {
      return Optional.empty();
    }
    return Optional.of(
        format(
            "About %,.0f of %,d people have no label, or one that the schema does not allow.%s If they only lack a label, nothing needs correcting.",
            skipped,
            people,
            empty.isEmpty()
                ? ""
                : " Hardly anybody has class "
                    + DataSpec.listed(empty)
                    + ", so check its spelling."));
  }

  private static Feature column(
      Feature.Number asked, Cells cells, double[] counts, double spread, int mostRamps) {
    SortedMap<Double, Long> values = cells.values(counts, spread);
    double missing = counts[cells.of(MISSING)];
    Moments moments = Moments.of(values);
    return new Feature.Number(
            asked.name(),
            moments.mean(),
            moments.deviation(),
            OptionalDouble.empty(),
            PiecewiseLinearEncoding.withAtMost(
                    mostRamps, values, missing > 3 * spread ? (long) missing : 0)
                .or(asked::ramps)
                .map(own -> own.withLinear(asked.ramps().orElseThrow().linear())))
        .describedAs(asked);
  }

  private Target target(Moments scaled) {
    Target own = asked.target().orElseThrow();
    double mean = own.mean() + own.deviation() * scaled.mean();
    double deviation = own.deviation() * scaled.deviation();
    return Moments.target(new double[] {mean - deviation, mean + deviation}).in(own.unit());
  }

  /** Raises tiny shares, because a heavy class lowers what people of all other classes add. */
  private List<Double> shares(double[] counts, double learnable, Notes notes) {
    double[] ofClass = Arrays.copyOfRange(counts, peopleAt + 1, length() - 1);
    List<String> rare =
        IntStream.range(0, ofClass.length)
            .filter(c -> ofClass[c] < learnable)
            .mapToObj(asked.classes()::get)
            .toList();
    notes.warnIf(
        !rare.isEmpty(),
        "class-below-noise",
        "Fewer than about %,.0f people have class %s, so the privacy noise may keep the model"
            + " from learning it.",
        learnable,
        DataSpec.listed(rare));
    double least = Math.max(learnable, Arrays.stream(ofClass).max().orElse(0) / MAX_UNEVEN);
    Arrays.setAll(ofClass, c -> Math.max(ofClass[c], least));
    double all = Arrays.stream(ofClass).sum();
    return Arrays.stream(ofClass).mapToObj(count -> Moments.rounded(count / all, 3)).toList();
  }

  /** The cells of one histogram, without that of missing values. */
  sealed interface Grid permits KnotGrid, RangeGrid {
    int length();

    int cell(float value);

    /** People by value, from noisy counts by cell and the deviation of their noise. */
    SortedMap<Double, Long> values(double[] counts, double spread);

    /** The people outside a declared range. */
    default double outside(double[] counts) {
      return 0;
    }
  }

  /**
   * A grid for one input, from position {@code first} of the sum on. One more cell counts missing
   * values.
   */
  private record Cells(int input, int first, Grid grid) {
    int length() {
      return grid.length() + 1;
    }

    int of(float value) {
      return first + (value < MISSING ? grid.cell(value) : grid.length());
    }

    SortedMap<Double, Long> values(double[] counts, double spread) {
      return grid.values(own(counts), spread);
    }

    double outside(double[] counts) {
      return grid.outside(own(counts));
    }

    private double[] own(double[] counts) {
      return Arrays.copyOfRange(counts, first, first + grid.length());
    }
  }

  /**
   * One cell for each edge, because codes and zeros are frequent, and one for each gap. Edges are
   * the knots, and ever wider steps outside.
   */
  private final class KnotGrid implements Grid {

    /**
     * Edges on each side, up to 64 times the knots' range. A thin tail shows only in wide cells.
     */
    private final int outer = keepsTails ? 8 : 19;

    /** The people in a gap are spread over so many values. */
    private static final int PLACES = 4;

    private final double[] edges;
    private final float[] compared;

    KnotGrid(List<Double> knots) {
      edges = new double[knots.size() + 2 * outer];
      for (int k = 0; k < knots.size(); k++) {
        edges[outer + k] = knots.get(k);
      }
      for (int k = 0; k < outer; k++) {
        double distance =
            (knots.getLast() - knots.getFirst())
                * StrictMath.pow(2, keepsTails ? k - 1 : k / 2.0 - 3);
        edges[outer - 1 - k] = knots.getFirst() - distance;
        edges[outer + knots.size() + k] = knots.getLast() + distance;
      }
      compared = floats(edges.length, e -> edges[e]);
    }

    @Override
    public int length() {
      return 2 * edges.length - 1;
    }

    @Override
    public int cell(float value) {
      int found = Arrays.binarySearch(compared, value + 0f); // not -0
      return Math.clamp(found >= 0 ? 2 * found : -2 * found - 3, 0, length() - 1);
    }

    /** People by value, without the cells that may hold nothing but noise. */
    @Override
    public SortedMap<Double, Long> values(double[] counts, double spread) {
      SortedMap<Double, Long> values = new TreeMap<>();
      int lowest = endOfTail(counts, spread, 2 * outer - 1, -2);
      int highest = endOfTail(counts, spread, length() - 2 * outer, 2);
      for (int cell = 0; cell < length(); cell++) {
        double low = edges[cell / 2];
        double high = edges[(cell + 1) / 2];
        boolean isEdge = cell % 2 == 0;
        boolean isInside = cell >= 2 * outer && cell < length() - 2 * outer;
        if (isEdge && isInside) {
          values.merge(low, AT_KNOT, Long::sum);
        }
        // Far outside, a false count would ruin the deviation.
        double least =
            spread * (isEdge ? (isInside ? 2 : 5) : cell >= lowest && cell <= highest ? 1 : 5);
        long each = Math.round(counts[cell] / PLACES);
        for (int place = 0; place < PLACES && each > 0 && counts[cell] > least; place++) {
          values.merge(low + (high - low) * (place + 0.5) / PLACES, each, Long::sum);
        }
      }
      return values;
    }

    /**
     * The last gap of a tail whose cells stand out from the noise together, even if none does alone
     * (Page's CUSUM). Without a tail, the gap before {@code from}.
     */
    private int endOfTail(double[] counts, double spread, int from, int step) {
      int end = from - step;
      double excess = 0;
      double largest = 0;
      for (int cell = from; keepsTails && cell > 0 && cell < length(); cell += step) {
        excess += Math.max(0, counts[cell]) - 1.3 * spread;
        if (excess > largest) {
          largest = excess;
          end = cell;
        }
      }
      return end;
    }
  }
}
