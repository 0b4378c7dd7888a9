package io.coppice.data.statistics;

import static io.coppice.common.Preconditions.format;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Moments;
import io.coppice.data.Notes;
import io.coppice.data.PiecewiseLinearEncoding;
import io.coppice.data.Preprocessing;
import io.coppice.data.Proposal;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.Target;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.checks.SchemaSkew;
import io.coppice.engine.nn.Shape;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.SortedMap;
import java.util.function.DoubleUnaryOperator;
import java.util.stream.IntStream;

/**
 * The statistics of a table: one histogram for each numeric column, one for the label, and the
 * number of people. Their bins ("cells") depend only on the schema, so that all partners' counts
 * can be summed. The run's preprocessing is derived from that sum.
 */
public final class TableHistograms {

  /** The fixed-point weight of one person in each histogram. The person's rows share it equally. */
  public static final long PERSON = 1 << 16;

  public static final int MAX_COLUMNS = 1000;

  /**
   * The most bins in a column's encoding under differential privacy, where each input adds noise.
   */
  private static final int MAX_NOISY_RAMPS = 16;

  /** People are also counted by their number of rows: 1, 2, 4 and so on, up to 65,536. */
  private static final int SIZES = 17;

  /**
   * A class needs this many people, times {@link Result#noise}, to be learnable despite the noise.
   */
  private static final int LEARNABLE = 100;

  /** The largest ratio between class shares, which keeps class weights within a factor of ten. */
  private static final int MAX_UNEVEN = 100;

  /** A range that clips a larger share of the people is wrong. */
  private static final double MAX_OUTSIDE = 0.1;

  /** A larger share of people without a known label suggests that the schema lacks a class. */
  private static final double MAX_SKIPPED = 0.2;

  /** Replaces {@link #MAX_SKIPPED} if a listed class seems to be empty. */
  private static final double MAX_SKIPPED_BESIDE_EMPTY = 0.01;

  /** The placeholder for a missing number, because preprocessing never outputs NaN. */
  private static final float MISSING = Float.MAX_VALUE;

  /**
   * The preprocessing and the estimates that follow from the summed histograms.
   *
   * @param people the estimated number of people, at least 1
   * @param rows the estimated number of rows; equal to {@code people} if training uses differential
   *     privacy
   * @param noise the noise level: the square root of the number of keepers (the parties that each
   *     add noise to the secure sum), divided by the Gaussian privacy parameter mu of statistics
   *     and training together
   * @param contradictions why a training with these classes and ranges would waste its privacy
   *     budget
   */
  public record Result(
      Proposal proposal, long people, long rows, double noise, List<String> contradictions) {}

  /**
   * What the histograms have counted, as a plural noun. If each unit has one row, the units may be
   * machines' readings instead of people.
   */
  public String counted(long people, long rows) {
    return !trainsWithNoise && rows == people ? "rows" : "people";
  }

  private final DataSpec asked;

  /** Like {@link #asked}, but each column of numbers is one input: its unscaled value. */
  private final DataSpec raw;

  private final List<Cells> columns = new ArrayList<>();
  private final Cells target;

  /**
   * The index of the count of people in the summed vector. The columns' histograms and any {@link
   * #SIZES} precede it, and the label's histogram follows.
   */
  private final int peopleAt;

  private final boolean trainsWithNoise;

  /**
   * Lays out the histograms for a schema.
   *
   * @param asked the schema. A numeric column's range determines its cells; categories and classes
   *     are kept as listed
   * @param trainsWithNoise whether the training has differential privacy. Otherwise its steps
   *     depend on the number of rows, so those are counted, too
   */
  public TableHistograms(DataSpec asked, boolean trainsWithNoise) {
    this.asked = asked;
    this.trainsWithNoise = trainsWithNoise;
    // With differential privacy, a declared range is a deliberate limit. Any other range may just
    // be that of one site.
    boolean clips =
        trainsWithNoise
            && asked.columns().stream()
                .anyMatch(
                    column -> column instanceof Feature.Number number && !number.range().isEmpty());
    List<Feature> unscaled = new ArrayList<>();
    int input = 0;
    int first = 0;
    for (Feature column : asked.columns()) {
      if (column instanceof Feature.Number number && number.ramps().isPresent()) {
        List<Double> knots = number.ramps().get().knots();
        boolean isLimit = clips && !number.range().isEmpty();
        RangeGrid grid =
            new RangeGrid(
                knots.getFirst(), knots.getLast(), DoubleUnaryOperator.identity(), isLimit);
        columns.add(new Cells(input, first, grid));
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
    this.peopleAt = first + (trainsWithNoise ? 0 : SIZES);
    this.target =
        new Cells(0, peopleAt + 1, rangeOf(asked.target().orElse(Target.ofRange(0, 1)), clips));
  }

  /** Undoes {@link Target#ofRange}. */
  private static RangeGrid rangeOf(Target target, boolean clips) {
    return new RangeGrid(
        target.mean() - 2 * target.deviation(),
        target.mean() + 2 * target.deviation(),
        number -> (number - target.mean()) / target.deviation(),
        clips);
  }

  /** The number of values in the sum. */
  public int length() {
    return peopleAt
        + 1
        + (asked.target().isPresent() ? target.length() : asked.classes().size() + 1);
  }

  /** The largest Euclidean norm of {@link #ofPerson}. */
  public double sensitivity() {
    return PERSON * Math.sqrt(columns.size() + (trainsWithNoise ? 2 : 3));
  }

  /**
   * Prepares a table for {@link #ofPerson}. If training uses differential privacy, no cell value
   * can make this fail. Otherwise it fails, as training would, if the schema lacks a frequent
   * class.
   *
   * @throws DataFormatException as {@link Preprocessing#byRecord}, or for windows before a training
   *     with differential privacy
   */
  public Dataset preprocess(Dataset table) {
    if (trainsWithNoise && table.width() > 1) {
      throw new DataFormatException("The run counts single rows, but these samples are windows.");
    }
    Shape input = new Shape(raw.inputs(), 1, 1);
    Dataset rows = trainsWithNoise ? table : TableSamples.withoutWindows(table);
    if (!trainsWithNoise) {
      new Preprocessing(raw).privately(rows, input); // fail before wrong counts are published
    }
    return new Preprocessing(raw).byRecord(rows, input).noting(SchemaSkew.ofTarget(table, asked));
  }

  /**
   * Like {@link #preprocess}, for a run without secure aggregation, which may read any column.
   *
   * @throws DataFormatException if a column is missing
   */
  public Dataset preprocessOpenly(Dataset table) {
    return new Preprocessing(raw)
        .toPredict(TableSamples.withoutWindows(table), new Shape(raw.inputs(), 1, 1));
  }

  /** What the {@linkplain #preprocess preprocessed} rows of one person add to the sum. */
  public long[] ofPerson(Dataset rows) {
    long[] sum = ofRows(rows);
    Arrays.setAll(sum, i -> sum[i] / rows.size());
    if (!trainsWithNoise) {
      // Split the person between the two nearest powers of two, so that the mean row count is kept.
      int size = Math.min(rows.size(), (1 << (SIZES - 1)) - 1);
      int lower = Integer.highestOneBit(size);
      int cell = peopleAt - SIZES + Integer.numberOfTrailingZeros(lower);
      sum[cell + 1] = PERSON * (size - lower) / lower;
      sum[cell] = PERSON - sum[cell + 1];
    }
    return sum;
  }

  /** What preprocessed rows add to the sum if each counts as a person. */
  public long[] ofRows(Dataset rows) {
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
   * Derives the preprocessing from the summed histograms. It is deterministic, so that partners can
   * verify it.
   *
   * @param deviation the standard deviation of the noise in each value of the sum
   * @param noise the noise level, as defined for {@link Result#noise}
   */
  public Result read(long[] total, double deviation, double noise) {
    double[] signed =
        Arrays.stream(total).mapToDouble(n -> Math.clamp((double) n / PERSON, -1e9, 1e9)).toArray();
    double[] counts = Arrays.stream(signed).map(count -> Math.max(0, count)).toArray();
    double spread = deviation / PERSON;
    long people = Math.max(1, Math.round(counts[peopleAt]));
    Notes notes = new Notes();
    long rows =
        trainsWithNoise ? people : Math.round(people * rowsPerPerson(counts, spread, notes));
    int most = PiecewiseLinearEncoding.mostRamps(rows, asked.columns().size());
    if (trainsWithNoise) {
      most = Math.min(most, MAX_NOISY_RAMPS);
    }

    double many = Math.max(6 * spread, people / 20.0);
    Map<String, Double> outside = new LinkedHashMap<>();
    List<Feature> found = new ArrayList<>(asked.columns());
    for (int c = 0, next = 0; c < found.size(); c++) {
      if (found.get(c) instanceof Feature.Number number && number.ramps().isPresent()) {
        outside.put(number.name(), columns.get(next).outside(signed, spread));
        found.set(c, column(number, columns.get(next++), signed, spread, most));
      }
    }
    if (asked.target().isPresent()) {
      outside.put(asked.label().orElse("the label"), target.outside(signed, spread));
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
        "About %,.0f %s have no label, or a class that the schema lacks, so training skips them.",
        unknown,
        counted(people, rows));
    DataSpec spec = asked.withColumns(found);
    DataSpec labelled =
        asked.target().isPresent()
            ? spec.predicting(target(Moments.of(values(target, signed, spread))))
            : spec.with(asked.classes(), shares(counts, spread, LEARNABLE * noise, notes));
    return new Result(new Proposal(labelled, notes.list()), people, rows, noise, contradictions);
  }

  /**
   * Estimates the mean number of rows per person. It ignores counts that may be mere noise, because
   * a false count of a large size would dominate.
   */
  private double rowsPerPerson(double[] counts, double spread, Notes notes) {
    double people = 0;
    double rows = 0;
    for (int size = 0; size < SIZES; size++) {
      double count = counts[peopleAt - SIZES + size];
      double beside = size == 0 ? 0 : counts[peopleAt - SIZES + size - 1];
      if (count > 4.5 * spread || Math.min(count, beside) > 3 * spread) {
        people += count;
        rows += Math.scalb(count, size);
      }
    }
    notes.warnIf(
        spread > 0 && 2 * people < counts[peopleAt],
        "uncertain-rows",
        "The noise hides how many rows each person has, so the run may be planned for too few. Check its rounds and training.batch.");
    return people == 0 ? 1 : rows / people;
  }

  /**
   * Explains the problem if too many people lack a usable label. The limit is lower if a class is
   * empty, because that suggests a misspelt class.
   */
  private Optional<String> skipping(double[] counts, double spread, long people) {
    double skipped = counts[length() - 1];
    List<String> empty =
        IntStream.range(0, asked.classes().size())
            .filter(c -> counts[peopleAt + 1 + c] < 3 * spread)
            .mapToObj(asked.classes()::get)
            .toList();
    // Correct tables lack some labels, too, and missing and unlisted labels share one count.
    double ofClasses =
        empty.isEmpty() ? Math.max(MAX_SKIPPED, asked.leftOut()) : MAX_SKIPPED_BESIDE_EMPTY;
    // A regression target has no unlisted classes, but its cells may not be numeric.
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

  /**
   * Estimates a column's distribution. For a training without differential privacy, it covers about
   * 95 % of the people. Otherwise one frequent value could set the scaling, which partners would
   * refuse.
   */
  private SortedMap<Double, Long> values(Cells cells, double[] counts, double spread) {
    double filled = counts[peopleAt] - counts[cells.of(MISSING)];
    double atLeast = trainsWithNoise ? 0 : 0.95 * filled - 3 * spread;
    return cells.grid().values(cells.own(counts), spread, atLeast);
  }

  private Feature column(
      Feature.Number asked, Cells cells, double[] counts, double spread, int mostRamps) {
    SortedMap<Double, Long> values = values(cells, counts, spread);
    double missing = counts[cells.of(MISSING)];
    Moments moments = Moments.of(values);
    // Noise can hide a long tail, so the deviation gets a floor. Otherwise inputs could be huge,
    // which a training without differential privacy refuses.
    List<Double> knots = asked.ramps().orElseThrow().knots();
    double hiddenShare = trainsWithNoise ? 0 : spread / Math.max(1, counts[peopleAt]);
    double leastDeviation =
        Moments.rounded((knots.getLast() - knots.getFirst()) * Math.sqrt(hiddenShare) / 3, 2);
    return new Feature.Number(
            asked.name(),
            moments.mean(),
            Math.max(moments.deviation(), leastDeviation),
            OptionalDouble.empty(),
            PiecewiseLinearEncoding.withAtMost(
                    mostRamps, values, missing > 3 * spread ? (long) missing : 0)
                .or(asked::ramps)
                .map(ramps -> ramps.withLinear(asked.ramps().orElseThrow().linear())))
        .describedAs(asked);
  }

  private Target target(Moments scaled) {
    Target own = asked.target().orElseThrow();
    double mean = own.mean() + own.deviation() * scaled.mean();
    double deviation = own.deviation() * scaled.deviation();
    return Moments.target(new double[] {mean - deviation, mean + deviation}).in(own.unit());
  }

  /**
   * Estimates the class shares. Tiny ones are raised, because one large class weight would shrink
   * the contributions of all other classes.
   */
  private List<Double> shares(double[] counts, double spread, double learnable, Notes notes) {
    double[] ofClass = Arrays.copyOfRange(counts, peopleAt + 1, length() - 1);
    List<String> rare =
        IntStream.range(0, ofClass.length)
            .filter(c -> ofClass[c] < learnable)
            .mapToObj(asked.classes()::get)
            .toList();
    notes.warnIf(
        trainsWithNoise && !rare.isEmpty(),
        "class-below-noise",
        "Fewer than about %,.0f people have class %s, so the privacy noise may keep the model"
            + " from learning it.",
        learnable,
        DataSpec.listed(rare));
    double least =
        trainsWithNoise
            ? Math.max(learnable, Arrays.stream(ofClass).max().orElse(0) / MAX_UNEVEN)
            : Math.max(spread, RareValueSuppression.MIN_PEOPLE);
    Arrays.setAll(ofClass, c -> Math.max(ofClass[c], least));
    double all = Arrays.stream(ofClass).sum();
    return Arrays.stream(ofClass).mapToObj(count -> Moments.rounded(count / all, 3)).toList();
  }

  /**
   * One input's histogram, which starts at index {@code first} of the summed vector. An extra cell
   * counts missing values.
   */
  private record Cells(int input, int first, RangeGrid grid) {
    int length() {
      return grid.length() + 1;
    }

    int of(float value) {
      return first + (value < MISSING ? grid.cell(value) : grid.length());
    }

    double outside(double[] counts, double spread) {
      return grid.outside(own(counts), spread);
    }

    private double[] own(double[] counts) {
      return Arrays.copyOfRange(counts, first, first + grid.length());
    }
  }
}
