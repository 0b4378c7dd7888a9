package io.coppice.data;

import io.coppice.common.Diagnostic;
import io.coppice.common.random.SplitMix64;
import io.coppice.common.user.DataFormatException;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.IntToLongFunction;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * Groups the samples that a split must keep together, so that no test data leak into training. This
 * class groups duplicates, video frames and crops; subclasses also use identifier columns.
 */
public class SampleGroups {

  /** A group may hold at most a tenth of the samples, because larger ones prevent an even split. */
  protected static final int MIN_GROUPS = 10;

  /** The identifiers in a column, as a hash for each sample. */
  public record Names(String title, IntToLongFunction hashes) {}

  /**
   * A video clip may hold up to a quarter of the samples, because leaked frames do more harm than
   * an uneven split.
   */
  private static final int MIN_CLIPS = 4;

  /** Assigns equal ids to images that may be frames of one video. */
  public interface Clips {
    /** A clip id from the file's name, so it also matches across training and test data. */
    long name(int sample);

    /** Clip ids from the similarity of the pixels. */
    IntToLongFunction scenes();
  }

  private static final String TOO_LARGE = "group-too-large";

  private Optional<Clips> clips = Optional.empty();

  /** For each sample, the photo or track that it was cut from. Empty if no sample is a crop. */
  private List<OptionalLong> origins = List.of();

  private final int size;
  private final IntToLongFunction content;
  protected final Notes notes = new Notes();

  /** For each sample, the first sample of its group. Null until first needed. */
  private int[] groups;

  /** Computed lazily. */
  private volatile DenseIds subjects;

  /**
   * Creates the grouping for {@code size} samples.
   *
   * @param content a hash of each sample's values
   */
  public SampleGroups(int size, IntToLongFunction content) {
    this.size = size;
    this.content = content;
  }

  /** Groups samples that have no identifier column by a hash of their {@code size} values. */
  static SampleGroups of(Samples source, int samples, int size) {
    IntToLongFunction content = sample -> hash(source, sample, size);
    return new SampleGroups(samples, content);
  }

  private static long hash(Samples source, int sample, int size) {
    float[] values = new float[size];
    source.copy(sample, values, 0);
    long hash = 0;
    for (float value : values) {
      hash = Long.rotateLeft(hash + Float.floatToIntBits(value), 29) * 0x9E3779B97F4A7C15L + 1;
    }
    return SplitMix64.seed(hash);
  }

  protected final long content(int sample) {
    return content.applyAsLong(sample);
  }

  /** Also keeps the frames of each video clip together. Call it before any split. */
  public final void keepTogether(Clips found) {
    clips = Optional.of(found);
  }

  /**
   * Counts the crops of one photo or tracked object as one person. Call it before any split.
   *
   * @param found for each sample a hash of its origin; empty if it is not a crop
   */
  public final void countAsOne(List<OptionalLong> found) {
    origins = found.stream().anyMatch(OptionalLong::isPresent) ? found : List.of();
    subjects = null;
  }

  /** Whether some samples were cut from photos or tracks. */
  public final boolean hasCrops() {
    return !origins.isEmpty();
  }

  /** See {@link Dataset#person}. */
  public final long person(int sample) {
    return describesNoPeople() ? content(sample) : subject(sample);
  }

  /** See {@link Dataset#subject}. */
  public long subject(int sample) {
    return origin(sample);
  }

  /**
   * Numbers the people or machines from 0. A race is harmless, as both threads get the same result.
   */
  final DenseIds subjectIds() {
    if (subjects == null) {
      subjects = DenseIds.of(size, this::subject);
    }
    return subjects;
  }

  /** Whether the owner has declared that no sample is about a person. */
  public boolean describesNoPeople() {
    return false;
  }

  /** What the owner must confirm; empty unless {@link #describesNoPeople}. */
  public Optional<NoPeopleClaim> noPeopleClaim() {
    return Optional.empty();
  }

  private long origin(int sample) {
    return hasCrops() ? origins.get(sample).orElse(content(sample)) : content(sample);
  }

  protected boolean isNamed(int sample) {
    return hasCrops() && origins.get(sample).isPresent();
  }

  /** The column that identifies people. */
  public Optional<String> column() {
    return Optional.empty();
  }

  /**
   * The column that identifies people, if the owner has declared its values stable across exports.
   * A guessed column is never returned.
   */
  public Optional<String> identifier() {
    return Optional.empty();
  }

  /** The identifiers in a column, to find people who are in both training and test data. */
  protected Optional<Names> names(String title) {
    return Optional.empty();
  }

  /**
   * Checks that time-series windows suit differential privacy: one person's rows must not affect
   * the windows of others.
   */
  protected void checkWindows() {}

  /** See {@link Dataset#cell}. */
  protected String cell(int sample, String name) {
    throw new DataFormatException(
        "There is no column %s, because these data are not a table.", name);
  }

  /**
   * The samples' times, for a chronological split. Empty if there are none, or if the data can be
   * split by person or machine instead.
   */
  public Optional<Timeline> timeline() {
    return Optional.empty();
  }

  /**
   * Whether successive samples are near-duplicates that no group keeps together, so that a random
   * split would leak.
   */
  public boolean areNeighboursAlike() {
    return false;
  }

  /** Calls {@link #join} for samples that differ, but belong together. */
  protected void joinRelated() {}

  /** For each sample, the id of its group. */
  protected final synchronized int[] groups() {
    if (groups == null) {
      groups = IntStream.range(0, size).toArray();
      if (hasCrops()) {
        join("The crops of one photo or track", this::origin, 1);
      }
      joinRelated();
      clips.ifPresent(
          video -> {
            join("Frames of one clip", video::name, MIN_CLIPS);
            join("Nearly equal neighbours", video.scenes(), MIN_CLIPS);
          });
      join("Equal samples", content);
    }
    return groups;
  }

  /**
   * Joins the groups of samples with the same key, unless one becomes too large.
   *
   * @param what describes these samples in notes for the user
   */
  protected final boolean join(String what, IntToLongFunction key) {
    return join(what, key, MIN_GROUPS);
  }

  private boolean join(String what, IntToLongFunction key, int leastGroups) {
    int[] joined = groups.clone();
    DenseIds keys = DenseIds.of(size, key);
    int[] first = keys.firsts();
    for (int i = 0; i < joined.length; i++) {
      int other = root(joined, first[keys.ids()[i]]);
      int own = root(joined, i);
      joined[Math.max(own, other)] = Math.min(own, other);
    }
    Arrays.setAll(joined, i -> root(joined, i));
    if (largest(joined) > Math.max(Math.max(2, largest(groups)), size / leastGroups)) {
      notes.warn(
          TOO_LARGE,
          "%s cannot be kept together, because one group would hold over a tenth of the samples. So"
              + " scores may be too good, unless you provide separate test data.",
          what);
      return false;
    }
    boolean isNews = hasCrops() ? !Arrays.equals(groups, joined) : first.length < size;
    groups = joined;
    notes.addIf(isNews, "%s stay together, in %,d groups.", what, first.length);
    return true;
  }

  private static int largest(int[] groups) {
    int[] sizes = new int[groups.length];
    int largest = 0;
    for (int group : groups) {
      largest = Math.max(largest, ++sizes[group]);
    }
    return largest;
  }

  private static int root(int[] parents, int sample) {
    int root = sample;
    while (parents[root] != root) {
      parents[root] = parents[parents[root]];
      root = parents[root];
    }
    return root;
  }

  /** Notes for the user on how the samples are grouped, and on their overlap with the test data. */
  List<Diagnostic> notes(SampleGroups test) {
    groups();
    Notes all = new Notes();
    notes.list().stream()
        .filter(note -> test == this || !note.code().equals(TOO_LARGE))
        .forEach(all::add);
    if (test != this) {
      Optional<Names> theirs = column().flatMap(test::names);
      long[] sorted =
          LongStream.concat(
                  IntStream.range(0, size).mapToLong(content),
                  IntStream.range(0, size).mapToLong(this::subject))
              .sorted()
              .toArray();
      LongPredicate seen = hash -> Arrays.binarySearch(sorted, hash) >= 0;
      IntToLongFunction name = theirs.map(Names::hashes).orElse(test.content);
      long count =
          IntStream.range(0, test.size)
              .filter(i -> seen.test(test.content(i)) || seen.test(name.applyAsLong(i)))
              .count();
      boolean matters = 100 * count >= test.size;
      if (count > 0) {
        all.add(
            Diagnostic.warningOrInfo(
                matters,
                "test-overlap",
                "%,d of %,d test samples%s also occur in the training data%s.",
                count,
                test.size,
                theirs.map(names -> ", or their " + names.title() + ",").orElse(""),
                matters ? ", so scores may be too good" : ""));
      }
      if (clips.isPresent() && test.clips.isPresent()) {
        Set<Long> trained =
            IntStream.range(0, size).mapToObj(clips.get()::name).collect(Collectors.toSet());
        long frames =
            IntStream.range(0, test.size)
                .mapToObj(test.clips.get()::name)
                .filter(trained::contains)
                .count();
        all.warnIf(
            frames > 0,
            "test-frames-overlap",
            "%,d of %,d test images are frames of clips in the training data, so scores may be too good.",
            frames,
            test.size);
      }
    }
    return all.list();
  }
}
