package io.coppice.data;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.format;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntPredicate;
import java.util.function.IntUnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Labelled samples of one size: images, rows of a table, or windows of a time series. Immutable. A
 * subset is a view that shares the values.
 *
 * <p>Values are in the order channel, row, column. The pixels of an image are in [0, 1], or
 * normalised by channel. A feature of a table is a channel of one value.
 *
 * <p>A data set starts with raw values and class names. {@link Preprocessing} turns them into the
 * inputs and class indices of one federated training run.
 */
public final class Dataset {

  private static final long MAX_CACHED_BYTES = 8 << 20;
  private static final long CACHE_ENTRY_BYTES = 64;

  private final Shape shape;
  private final Samples samples;
  private final Labels labels;
  private final SampleGroups people;

  /** Indices of this view's samples. Null for all samples. */
  private final int[] view;

  private final List<Diagnostic> notes;

  /** Computed lazily. A race is harmless, as both threads get the same result. */
  private volatile Proposal proposal;

  /**
   * The size of a data set's samples, and its number of classes.
   *
   * @param channels 1 for grey, 3 for red, green, blue
   * @param height the number of pixel rows; 1 for a table
   * @param width the number of pixel columns, or of time steps in a window
   * @param classes the number of classes; labels are in [0, classes)
   */
  public record Shape(int channels, int height, int width, int classes) {

    public Shape {
      List<Integer> all = List.of(channels, height, width, classes);
      checkArgument(
          Collections.min(all) >= 1, "The shape is %s; each number must be at least 1.", all);
    }

    /** The number of values in a sample. */
    public int sampleSize() {
      return channels * height * width;
    }

    /** The lengths of the axes, without those of length 1. */
    List<Integer> lengths() {
      return Stream.of(channels, height, width).filter(length -> length > 1).toList();
    }
  }

  public Dataset(Shape shape, Samples samples, Labels labels) {
    this(shape, samples, labels, SampleGroups.of(samples, labels.ids().length, shape.sampleSize()));
  }

  public Dataset(Shape shape, Samples samples, Labels labels, SampleGroups people) {
    this(shape, samples, labels, people, null, List.of());
  }

  private Dataset(
      Shape shape,
      Samples samples,
      Labels labels,
      SampleGroups people,
      int[] view,
      List<Diagnostic> notes) {
    this.people = people;
    this.shape = shape;
    this.samples = samples;
    this.labels = labels;
    this.view = view;
    this.notes = List.copyOf(notes);
  }

  /**
   * Images with one byte per value; 255 becomes 1.
   *
   * @param pixels the values of all images, each in the order channel, row, column. The array is
   *     not copied, so the caller must not use it again
   * @param labels one label per image
   * @throws IllegalArgumentException if the arrays do not match or a label is out of range
   */
  public static Dataset ofBytes(Shape shape, byte[] pixels, int[] labels) {
    long needed = (long) labels.length * shape.sampleSize();
    checkArgument(
        pixels.length == needed, "The images have %d bytes, not %d.", pixels.length, needed);
    Labels numbered = Labels.numbered("", labels.clone(), shape.classes());
    return new Dataset(shape, new Samples.OfBytes(pixels, shape.sampleSize()), numbered);
  }

  /**
   * Images with one float per value.
   *
   * @param images one array per image: channel, row, column. Not copied, so the caller must not use
   *     them again
   * @param labels one label per image
   * @throws IllegalArgumentException if the arrays do not match or a label is out of range
   */
  public static Dataset ofFloats(Shape shape, float[][] images, int[] labels) {
    boolean fit = Arrays.stream(images).allMatch(image -> image.length == shape.sampleSize());
    checkArgument(fit && images.length == labels.length, "Each label needs an image of %s.", shape);
    Labels numbered = Labels.numbered("", labels.clone(), shape.classes());
    return new Dataset(shape, new Samples.OfFloats(images.clone()), numbered);
  }

  public int size() {
    return view == null ? labels.ids().length : view.length;
  }

  /** Channels of an image: 1 for grey, 3 for red, green, blue. */
  public int channels() {
    return shape.channels();
  }

  public int height() {
    return shape.height();
  }

  public int width() {
    return shape.width();
  }

  /** The number of values in a sample: channels x height x width. */
  public int sampleSize() {
    return shape.sampleSize();
  }

  /** Number of classes; labels are in [0, classes). */
  public int classes() {
    return shape.classes();
  }

  /** Whether these are rows, windows, signals or images. Preprocessing drops column names. */
  public DataKind kind() {
    return DataKind.of(height(), width(), !features().isEmpty());
  }

  public Shape shape() {
    return shape;
  }

  /**
   * A sample's class index.
   *
   * @throws IndexOutOfBoundsException if there is no such sample
   */
  public int label(int index) {
    return (int) targetValue(index);
  }

  /**
   * A sample's training target: its class index, or for regression its standardised {@link
   * #target}.
   *
   * @throws IndexOutOfBoundsException if there is no such sample
   */
  public float targetValue(int index) {
    return labels.targetValue(position(index));
  }

  /** A sample's name in messages: the file of an image, else its position from 0. */
  public String name(int index) {
    return samples.name(position(index));
  }

  /**
   * Identifies a sample's person, for privacy rules that require a minimum number of people. That
   * is its {@link #subject}, or a hash of its values if the owner has declared that the data
   * describe no people.
   */
  public long person(int sample) {
    return people.person(position(sample));
  }

  /**
   * A hash that is equal for all samples of one person or machine. It comes from the identifier
   * column, else from the sample's content. It must never be sent, because identifiers are easy to
   * guess from it.
   */
  public long subject(int sample) {
    return people.subject(position(sample));
  }

  /** Number of different {@linkplain #person people}. */
  public int people() {
    return DenseIds.of(size(), this::person).count();
  }

  /** Number of different {@linkplain #subject subjects}. */
  public int subjects() {
    return DenseIds.of(size(), this::subject).count();
  }

  /**
   * Groups the sample indices into records, the units that differential privacy protects. Samples
   * with the same identifier form one record. Each sample without one is its own record, because
   * equal samples may come from different people.
   */
  public int[][] records() {
    return recordIds().groups();
  }

  private DenseIds recordIds() {
    DenseIds subjects = people.subjectIds();
    int[] known = new int[subjects.count()]; // each subject's record id + 1; 0 if unseen
    int[] ids = new int[size()];
    int count = 0;
    for (int i = 0; i < ids.length; i++) {
      int subject = subjects.ids()[position(i)];
      if (isNamed(i) && known[subject] == 0) {
        known[subject] = ++count;
      }
      ids[i] = isNamed(i) ? known[subject] - 1 : count++;
    }
    return new DenseIds(ids, count);
  }

  /** Whether a sample has an identifier for its {@link #subject}. */
  public boolean isNamed(int sample) {
    return people.isNamed(position(sample));
  }

  /** Which samples belong together, by {@link #position}. */
  public SampleGroups grouping() {
    return people;
  }

  /** The column that identifies people. */
  public Optional<String> personColumn() {
    return people.column();
  }

  /**
   * Sentences for the end of a message that explain how {@link #people} are counted; may be empty.
   */
  public String aboutPeople() {
    if (people.column().isEmpty() || people.describesNoPeople()) {
      return people.hasCrops() ? " All crops of one photo or track count as one." : "";
    }
    return format(
        " All samples with the same %s count as one person. If another column identifies"
            + " people, add 'together: COLUMN' to data.yaml. If the rows describe no"
            + " people, add 'people: none'.",
        people.column().get());
  }

  /** What counts as one of the {@link #records}, in a sentence. */
  public String aboutRecords() {
    int records = records().length;
    if (people.column().isEmpty() && !people.hasCrops() && records == size()) {
      return "Each sample counts as one record, so a person with several is protected less. "
          + kind().howToGroup();
    }
    return format(
        "All %s count as one record; there are %,d.",
        people.column().isEmpty() && people.hasCrops()
            ? "crops of one photo or track"
            : "samples with the same " + people.column().orElse("identifier"),
        records);
  }

  /**
   * Groups of related samples that a split must not separate, because that would leak test data.
   */
  public int[][] groups() {
    int[] groups = people.groups();
    return groupedBy(sample -> groups[position(sample)]);
  }

  /** The samples that have the same key, in the order of the data. */
  public int[][] groupedBy(IntUnaryOperator key) {
    return DenseIds.of(size(), key::applyAsInt).groups();
  }

  /** Notes for the user on how these samples are split, and on their overlap with the test data. */
  public List<Diagnostic> notesOnDividing(Dataset test) {
    return people.notes(test.people);
  }

  /** Whether a sample has a usable label: one of the run's classes, or a regression target. */
  public boolean isKnown(int index) {
    return labels.isKnown(position(index));
  }

  /** How much a sample counts in training; 1 unless the classes have weights. */
  public float weight(int index) {
    return labels.weight(position(index));
  }

  /** The regression target; empty for classification. */
  public Optional<Target> target() {
    return labels.target();
  }

  /** The name of a sample's class in the files; empty if it has none. */
  public String className(int index) {
    return labels.name(position(index));
  }

  /**
   * Rows of a table's files that were skipped, by position from 0. None for other data, and for
   * windows of several rows.
   */
  public BitSet leftOutRows() {
    return samples.leftOutRows();
  }

  /** The names of the classes that occur. */
  public Set<String> classNames() {
    return IntStream.range(0, size()).mapToObj(this::className).collect(Collectors.toSet());
  }

  /** The underlying values, indexed by {@link #position}. */
  public Samples samples() {
    return samples;
  }

  public Labels labels() {
    return labels;
  }

  /** The {@link #position} of each sample. */
  public int[] positions() {
    return view == null ? IntStream.range(0, size()).toArray() : view.clone();
  }

  /**
   * A cluster id for each sample, equal within one of the {@link #records}, whose samples are not
   * independent. With fewer than five records, as from three machines, each sample is its own
   * cluster.
   */
  public long[] clusters() {
    DenseIds records = recordIds();
    int[] first = records.firsts();
    long[] clusters = new long[size()];
    boolean areFew = records.count() < RareValueSuppression.MIN_PEOPLE;
    Arrays.setAll(clusters, i -> areFew ? i : first[records.ids()[i]]);
    return clusters;
  }

  /**
   * An id for each sample, to count the people behind a published statistic. If the data describe
   * no people, each sample has its own id.
   */
  public long[] sources() {
    return people.describesNoPeople() ? LongStream.range(0, size()).toArray() : clusters();
  }

  Dataset with(Samples values, Labels answers) {
    return with(values, channels(), answers, classes());
  }

  /** Returns a copy with other values or labels. */
  Dataset with(Samples values, int channels, Labels answers, int outputs) {
    Shape changed = new Shape(channels, height(), width(), outputs);
    return new Dataset(changed, values, answers, people, view, notes);
  }

  /** Whether the samples are images that can be converted to another size and colour mode. */
  public boolean areResizable() {
    return samples.areResizable();
  }

  /** Notes and warnings for the user about these data, such as skipped rows. */
  public List<Diagnostic> notes() {
    return notes;
  }

  /** Returns a copy with further notes. */
  public Dataset noting(List<Diagnostic> more) {
    List<Diagnostic> all = Stream.concat(notes.stream(), more.stream()).toList();
    return new Dataset(shape, samples, labels, people, view, all);
  }

  /** Returns a copy with the notes of other data instead of its own. */
  Dataset withNotesOf(Dataset other) {
    return new Dataset(shape, samples, labels, people, view, other.notes);
  }

  /** The names of the columns; empty if they have none. */
  public List<String> features() {
    return samples.features();
  }

  /**
   * Writes a sample's {@link #sampleSize} values in the order channel, row, column.
   *
   * @param target takes the values from index {@code offset} on
   * @throws IndexOutOfBoundsException if there is no such sample, or {@code target} is too short
   */
  public void copySample(int index, float[] target, int offset) {
    samples.copy(position(index), target, offset);
  }

  /**
   * Returns a copy of preprocessed data that caches the encoded rows of a small table. Use it for
   * training only, where encoding a row takes longer than a pruned network's pass over it.
   */
  public Dataset cached() {
    long bytes = size() * (CACHE_ENTRY_BYTES + (long) Float.BYTES * sampleSize());
    return samples.areImages() || bytes > MAX_CACHED_BYTES
        ? this
        : with(new Samples.Cached(samples, sampleSize(), new ConcurrentHashMap<>()), labels);
  }

  /**
   * Returns a copy of preprocessed data that calls a hook every few samples. The hook may wait or
   * throw, and so it can stop any computation on these data.
   */
  public Dataset pausing(Runnable pause) {
    return with(new Samples.Pausing(samples, pause, new AtomicInteger()), labels);
  }

  /** Returns a copy in which no model learns from a column. */
  public Dataset without(String column) {
    return samples
        .without(column)
        .map(rest -> with(rest, rest.features().size(), labels, classes()))
        .orElse(this);
  }

  /**
   * The text of a sample's cell in a column; empty for a missing value.
   *
   * @throws DataFormatException if there is no such column
   */
  public String cell(int index, String column) {
    return people.cell(position(index), column);
  }

  /**
   * A view of some samples in the given order. A sample may occur more than once.
   *
   * @throws IndexOutOfBoundsException if there is no such sample
   */
  public Dataset subset(int[] indices) {
    int[] chosen = Arrays.stream(indices).map(this::position).toArray();
    return new Dataset(shape, samples, labels, people, chosen, notes);
  }

  /** A view of the samples whose index passes a test. */
  public Dataset where(IntPredicate isKept) {
    int[] kept = IntStream.range(0, size()).filter(isKept).toArray();
    return kept.length == size() ? this : subset(kept);
  }

  /** Whether a sample must contribute nothing to an update, as when its privacy budget is spent. */
  public boolean isWithheld(int index) {
    return labels.withheld().get(position(index));
  }

  /**
   * Returns a copy of these preprocessed samples in which the chosen indexes are {@linkplain
   * #isWithheld withheld}, and lose their label.
   */
  public Dataset withholding(IntPredicate isChosen) {
    int[] positions = IntStream.range(0, size()).filter(isChosen).map(this::position).toArray();
    return new Dataset(shape, samples, labels.withholding(positions), people, view, notes);
  }

  /**
   * Returns a copy without labels.
   *
   * @param problem the error message for an attempt to use the labels
   */
  public Dataset withoutClasses(String problem) {
    return with(samples, channels(), Labels.unknown(labels.ids().length, problem), classes());
  }

  /** Whether any sample has a class. */
  public boolean hasClasses() {
    return !labels.classes().isEmpty();
  }

  /**
   * Returns a copy whose labels are regression targets.
   *
   * @throws DataFormatException if a label is not a number
   */
  public Dataset predicting(Target target) {
    return with(samples, channels(), labels.scaledBy(target), 1);
  }

  /**
   * Returns a copy with a weight for each class in training.
   *
   * @param weights the weight of each class, by class index
   */
  public Dataset weighted(List<Double> weights) {
    return new Dataset(shape, samples, labels.weighted(weights), people, view, notes);
  }

  /**
   * Adapts the samples to a network's input shape where possible: resizes images, converts their
   * colours, and transposes signals to channels first.
   */
  public Dataset shaped(io.coppice.engine.nn.Shape input, ImageFit fit) {
    if (kind().hasColumnNames() && input.height() > 1) {
      throw new DataFormatException(
          "The run takes images, and these data are a table; name the folder with the images.");
    }
    Shape wanted = new Shape(input.channels(), input.height(), input.width(), shape.classes());
    return samples
        .shaped(shape, wanted, fit)
        .map(suited -> new Dataset(wanted, suited, labels, people, view, notes))
        .orElse(this);
  }

  /**
   * The samples that have a class.
   *
   * @throws DataFormatException if the data have no labels
   */
  public Dataset labelled() {
    return where(i -> labels.isLabelled(position(i)));
  }

  /** Adds a warning that says how many samples of {@code all} were skipped, and why. */
  Dataset counting(Dataset all, String reason) {
    Diagnostic note =
        Diagnostic.warning(
            "skipped-samples",
            "Skipped %,d of %,d samples%s",
            all.size() - size(),
            all.size(),
            reason);
    return size() == all.size() ? this : noting(List.of(note));
  }

  /**
   * Returns these samples, labelled by the given column. Data without a choice of labels are
   * returned unchanged.
   */
  public Dataset labelledBy(Optional<String> label, Optional<Target> target) {
    return samples.labelledBy(label, target.isPresent()).map(this::relabelled).orElse(this);
  }

  /** Selects the same samples from {@code other}, which is the same source with another label. */
  public Dataset relabelled(Dataset other) {
    return new Dataset(other.shape, other.samples, other.labels, other.people, view, notes);
  }

  /** The settings that {@link #proposal} suggests for a run on this data. */
  public DataSpec spec() {
    return proposal().spec();
  }

  /**
   * Suggests settings for a run on this data: all classes in their usual order, and the columns of
   * a table that help to tell them apart. Measurements are scaled to mean 0 and deviation 1.
   *
   * @throws DataFormatException if the classes are unknown
   */
  public Proposal proposal() {
    if (proposal == null) {
      proposal = Proposal.of(this);
    }
    return proposal;
  }

  Set<String> rareClasses() {
    long[] sources = sources();
    return RareValueSuppression.rareClasses(this, i -> sources[i]);
  }

  /**
   * The share of each class, rounded because users copy it into files. For privacy, a class of
   * fewer than five people counts as five samples, also in the total.
   */
  public List<Double> shares(List<String> classes) {
    Map<String, Long> counts = labels.counts(IntStream.range(0, size()).map(this::position));
    counts.keySet().removeAll(rareClasses());
    List<String> names = classes.stream().map(Notation::composed).toList();
    names.forEach(name -> counts.putIfAbsent(name, (long) RareValueSuppression.MIN_PEOPLE));
    double total = counts.values().stream().mapToLong(Long::longValue).sum();
    return names.stream().map(name -> Moments.rounded(counts.get(name) / total, 3)).toList();
  }

  /**
   * A sample's index in the whole data set as it was read. Subsets and preprocessing preserve it.
   */
  public int position(int index) {
    Objects.checkIndex(index, size());
    return view == null ? index : view[index];
  }

  /**
   * A hash of a sample as it was read: of these columns of a table, else of its values and class.
   *
   * @throws DataFormatException if a column is missing
   */
  public long content(int sample, List<String> columns) {
    return samples
        .hash(position(sample), columns)
        .orElseGet(() -> people.content(position(sample)) + className(sample).hashCode());
  }

  @Override
  public String toString() {
    return String.format(
        "%d %s of %d x %d x %d%s",
        size(),
        kind().noun(),
        channels(),
        height(),
        width(),
        target().isPresent() ? "" : " in " + classes() + " classes");
  }
}
