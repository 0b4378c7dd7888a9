package io.coppice.data;

import static io.coppice.common.Preconditions.format;

import io.coppice.common.Diagnostic;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.IntToLongFunction;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Changes an agent's samples so that at least five people share each input value and each label.
 * Otherwise only those few would affect some weight, and the published aggregate would reveal their
 * labels.
 */
/*
 *  These are the usual rules of statistical disclosure control: suppress rare categories, clip
 *  extreme values, and round the others. They apply to the network inputs, so that a malicious
 *  choice of scaling or imputation cannot bypass them. They never reject the data, because that
 *  would reveal that a count is below five.
 *
 *  For people, each place of a window counts separately, because a dense layer has weights for each
 *  place. That erases short peaks, so under 'people: none' a column's places count together.
 *
 *  Differential privacy must not use these rules. Adding a fifth person would change the records of
 *  four others, which breaks the sensitivity bound.
 */
public final class RareValueSuppression {

  /** The fewest people behind a published statistic, or an input value under secure aggregation. */
  public static final int MIN_PEOPLE = 5;

  /** With fewer samples, statistical checks are skipped, because any pattern may be chance. */
  public static final int MIN_COUNTED = 20;

  /** Inputs up to this size do not make training diverge. */
  private static final float MAX_SAFE_INPUT = 10;

  private RareValueSuppression() {}

  /** Whether some samples belong to fewer than five people. */
  public static boolean areFew(IntStream samples, IntToLongFunction persons) {
    return samples.mapToLong(persons).distinct().limit(MIN_PEOPLE).count() < MIN_PEOPLE;
  }

  /**
   * Applies all rules, for secure aggregation without differential privacy. The result's notes say
   * what has changed.
   *
   * @param fitted the samples, preprocessed for the run's network
   * @return the protected samples, which may be fewer, or none
   */
  public static Dataset protect(Dataset fitted) {
    Dataset data = withoutRareSamples(withoutDominantPeople(fitted));
    long[] persons = IntStream.range(0, data.size()).mapToLong(data::person).toArray();
    Notes notes = new Notes();
    Dataset merged =
        data.with(
            data.samples().withoutRareValues(data.positions(), persons, notes), data.labels());
    return clamped(
        merged.noting(notes.list()),
        persons,
        data.grouping().describesNoPeople() ? data.width() : 1,
        bounds -> bounds,
        "were clipped for privacy, because fewer than five %s have such high or low values"
            .formatted(counted(data)));
  }

  /**
   * Counts people for a run's minimum size, including up to ten whom {@link #protect} drops.
   * Otherwise a small site would refuse the run because of a rare class, and so reveal that class.
   */
  public static int people(Dataset fitted) {
    return Math.min(
        fitted.people(),
        withoutRareSamples(withoutDominantPeople(fitted)).people() + 2 * MIN_PEOPLE);
  }

  /**
   * Clips outliers for a run without secure aggregation. The run's scaling was computed without
   * them, so they could become inputs large enough to make training diverge.
   *
   * @param fitted the samples, preprocessed for the run's network
   */
  public static Dataset clipOutliers(Dataset fitted) {
    return clipOutliers(fitted, bounds -> bounds.widened().including(MAX_SAFE_INPUT));
  }

  static Dataset clipOutliers(Dataset data, UnaryOperator<Bounds> limits) {
    return data.kind() == DataKind.IMAGES || data.size() < RareValueSuppression.MIN_COUNTED
        ? data
        : clamped(
            data, data.sources(), 1, limits, "are outliers, so they are clipped for training");
  }

  /**
   * Applies {@link #protect} to the labels of validation samples, but rounds their inputs like the
   * training inputs. In a small validation set most values are rare, so suppressing them would
   * greatly overstate a model's error.
   *
   * @param training other rows of the same preprocessed data, from {@link #protect}
   */
  public static Dataset protectHeldOut(Dataset heldOut, Dataset training) {
    Dataset own = protect(heldOut);
    return own.with(training.samples(), own.labels());
  }

  /** Caps each person's number of samples at that of the person with the fifth most. */
  public static Dataset withoutDominantPeople(Dataset data) {
    if (data.grouping().describesNoPeople()) {
      return data;
    }
    int[][] people = data.records();
    int[] sizes = Arrays.stream(people).mapToInt(samples -> samples.length).sorted().toArray();
    int most = sizes.length < MIN_PEOPLE ? 0 : sizes[sizes.length - MIN_PEOPLE];
    int[] kept = Arrays.stream(people).flatMapToInt(rows -> evenly(rows, most)).sorted().toArray();
    return data.subset(kept)
        .counting(
            data,
            format(
                ", so that nobody stands out: fewer than five people have more than %,d each.",
                most));
  }

  private static IntStream evenly(int[] samples, int most) {
    int count = Math.min(most, samples.length);
    return IntStream.range(0, count).map(i -> samples[(int) ((long) i * samples.length / count)]);
  }

  /** Repeats until nothing changes, because dropping some people can make others rare. */
  private static Dataset withoutRareSamples(Dataset data) {
    Dataset fewer = withoutUnflagged(withoutRareClasses(data));
    return fewer.size() == data.size() ? data : withoutRareSamples(fewer);
  }

  /**
   * Finds columns that are already one-hot encoded, and drops the people in none of their frequent
   * categories, if they are fewer than five. Otherwise the bias gradient minus the gradients of
   * those columns would isolate them.
   */
  private static Dataset withoutUnflagged(Dataset data) {

    List<BitSet> flags =
        data.samples().flags(data.positions()).stream()
            .filter(flag -> !areFew(flag.stream(), data::person))
            .toList();
    for (int first = 0; first < flags.size(); first++) {
      BitSet covered = (BitSet) flags.get(first).clone();
      for (int f = first + 1; f < flags.size() && !covered.intersects(flags.get(f)); f++) {
        covered.or(flags.get(f));
        IntStream others = IntStream.range(0, data.size()).filter(i -> !covered.get(i));
        if (covered.cardinality() < data.size() && areFew(others, data::person)) {
          return data.where(covered::get)
              .counting(
                  data,
                  ", because one-hot columns would single out fewer than five "
                      + counted(data)
                      + ".");
        }
      }
    }
    return data;
  }

  private static Dataset withoutRareClasses(Dataset data) {
    Set<String> rare = data.target().isPresent() ? Set.of() : rareClasses(data, data::person);
    String names = DataSpec.listed(List.copyOf(rare));
    return data.where(i -> !rare.contains(data.className(i)))
        .counting(
            data,
            ", because fewer than five %s have their class: %s.".formatted(counted(data), names));
  }

  /** What the rules of privacy count in these data, as a plural noun. */
  public static String counted(Dataset data) {
    return data.grouping().describesNoPeople() ? "samples" : "people";
  }

  /** The classes that one to four people have. */
  static Set<String> rareClasses(Dataset data, IntToLongFunction persons) {
    Map<String, FewPeople> people = new HashMap<>();
    for (int i = 0; i < data.size(); i++) {
      FewPeople found = people.computeIfAbsent(data.className(i), _ -> new FewPeople());
      if (found.areFew()) {
        found.add(persons.applyAsLong(i));
      }
    }
    people.values().removeIf(found -> !found.areFew());
    return new TreeSet<>(people.keySet());
  }

  /**
   * Clips each input and the regression target. Pixels stay as they are, because they are bounded,
   * and a run's definition cannot scale single ones.
   *
   * @param persons the person id of each sample
   * @param places how many successive inputs share their bounds
   * @param limits derives the clipping range from {@link Bounds#of}
   */
  private static Dataset clamped(
      Dataset data, long[] persons, int places, UnaryOperator<Bounds> limits, String note) {
    int inputs = data.samples().areImages() ? 0 : data.sampleSize();
    float[] values = new float[inputs + 1]; // the last one is the target
    List<Bounds.Finder> finders = Stream.generate(Bounds.Finder::new).limit(values.length).toList();
    for (int i = 0; i < data.size(); i++) {
      read(data, i, values);
      for (int v = 0; v < values.length; v++) {
        finders.get(v / places).add(persons[i], values[v]);
      }
    }
    List<Bounds> bounds =
        IntStream.range(0, values.length)
            .mapToObj(v -> finders.get(v / places).find().map(limits).orElse(Bounds.NONE))
            .toList();
    long changed = 0;
    for (int i = 0; i < data.size(); i++) {
      read(data, i, values);
      for (int v = 0; v < values.length; v++) {
        changed += bounds.get(v).clamp(values[v]) == values[v] ? 0 : 1;
      }
    }
    if (changed == 0) {
      return data;
    }
    return data.with(
            new Samples.Clamped(data.samples(), bounds.subList(0, inputs)),
            data.target().isPresent() ? data.labels().clamped(bounds.getLast()) : data.labels())
        .noting(
            List.of(Diagnostic.info("%,d values in %,d samples %s.", changed, data.size(), note)));
  }

  private static void read(Dataset data, int sample, float[] values) {
    if (values.length > 1) {
      data.copySample(sample, values, 0);
    }
    values[values.length - 1] = data.target().isPresent() ? data.targetValue(sample) : 0;
  }
}
