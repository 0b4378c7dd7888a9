package io.coppice.data;

import static io.coppice.common.Numbers.floats;

import io.coppice.common.user.DataFormatException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The labels of a data set. Files give class names, and the run assigns the class indices, because
 * a site that lacks a class would number the others differently.
 *
 * <p>For regression, each distinct target value is stored like a class.
 *
 * @param ids each sample's index into {@code classes}; {@link #NONE} if it has no label
 * @param wanted the training target of each class: its index, {@link #NONE} if the run does not
 *     know it, or a standardised value
 * @param weights the training weight of each class
 * @param target the scaling of the regression target; empty for classification
 * @param problem the error message if the labels could not be determined; otherwise empty
 * @param withheld samples that must contribute nothing to an update
 */
@SuppressWarnings("ArrayRecordComponent") // equals and hashCode are never used
public record Labels(
    int[] ids,
    List<Name> classes,
    float[] wanted,
    float[] weights,
    Optional<Target> target,
    String problem,
    BitSet withheld) {

  /**
   * Numeric labels suggest regression if they average fewer samples than this per distinct value.
   */
  private static final int SAMPLES_OF_A_CLASS = 5;

  /** Numeric labels with up to this many distinct values may be classes. */
  private static final int MAX_FEW_CLASSES = 20;

  private static final Pattern WHOLE = Pattern.compile("-?[0-9]{1,18}");

  private static final Pattern NUMBER =
      Pattern.compile("[-+]?(\\d++\\.?\\d*|\\.\\d+)([eE][-+]?\\d{1,3})?");

  /** Marks a sample without a label, or a class that the run does not know. */
  public static final int NONE = -1;

  /**
   * A class name as it was read.
   *
   * @param place the location of its first occurrence, as a prefix for messages; may be empty
   */
  record Name(String name, String place) {}

  /** Sorts numeric names by value, followed by all other names alphabetically. */
  public static final Comparator<String> BY_NUMBER_OR_NAME =
      Comparator.comparing((String name) -> !isWhole(name))
          .thenComparing(name -> isWhole(name) ? Long.parseLong(name) : 0)
          .thenComparing(Comparator.naturalOrder());

  /**
   * Labels that are numbers from 0 to below {@code classes}.
   *
   * @param place the prefix of the error message for a label that is out of range
   */
  public static Labels numbered(String place, int[] labels, int classes) {
    for (int i = 0; i < labels.length; i++) {
      if (labels[i] < 0 || labels[i] >= classes) {
        throw new DataFormatException(
            "%slabel %d is %d, which is not in 0 to %d.", place, i, labels[i], classes - 1);
      }
    }
    return inOrder(
        labels, IntStream.range(0, classes).mapToObj(c -> new Name("" + c, "")).toList());
  }

  /** Classes that are numbered in the order of the list. */
  private static Labels inOrder(int[] ids, List<Name> classes) {
    return unweighted(ids, classes, floats(classes.size(), c -> c), Optional.empty());
  }

  private static Labels unweighted(
      int[] ids, List<Name> classes, float[] wanted, Optional<Target> target) {
    return new Labels(
        ids, classes, wanted, floats(wanted.length, _ -> 1), target, "", new BitSet());
  }

  /** Placeholder labels for data whose label column the user has yet to choose. */
  public static Labels unknown(int samples, String problem) {
    int[] none = new int[samples];
    Arrays.fill(none, NONE);
    return new Labels(
        none, List.of(), new float[0], new float[0], Optional.empty(), problem, new BitSet());
  }

  /**
   * A sample's class index, or its standardised regression target.
   *
   * @throws DataFormatException if the classes are unknown
   */
  float targetValue(int sample) {
    return isLabelled(sample) ? wanted[ids[sample]] : NONE;
  }

  /** The number of network outputs that these labels need. */
  public int outputs() {
    return target.isPresent() ? 1 : Math.max(1, classes.size());
  }

  /** A sample's class index. */
  public int number(int sample) {
    return (int) targetValue(sample);
  }

  float weight(int sample) {
    return ids[sample] == NONE ? 1 : weights[ids[sample]];
  }

  /** The name of a sample's class; empty if it has none, or the labels could not be determined. */
  public String name(int sample) {
    return ids[sample] == NONE ? "" : classes.get(ids[sample]).name();
  }

  /** Whether a sample has a class. */
  boolean isLabelled(int sample) {
    check();
    return ids[sample] != NONE;
  }

  /** Whether a sample has a class that the run knows, or a regression target. */
  boolean isKnown(int sample) {
    return isLabelled(sample) && (target.isPresent() || number(sample) != NONE);
  }

  /**
   * Returns these labels. If they could not be determined, returns labels that treat all samples as
   * unlabelled instead of throwing.
   */
  Labels orNone() {
    return problem.isEmpty() ? this : inOrder(ids, List.of());
  }

  /** Returns a copy in which these samples are excluded from updates, and so have no label. */
  Labels withholding(int[] samples) {
    int[] kept = ids.clone();
    BitSet marked = new BitSet();
    for (int sample : samples) {
      kept[sample] = NONE;
      marked.set(sample);
    }
    return new Labels(kept, classes, wanted, weights, target, problem, marked);
  }

  /** Returns a copy in which the samples that pass the test have no label. */
  Labels without(IntPredicate isMissing) {
    int[] kept =
        IntStream.range(0, ids.length).map(i -> isMissing.test(i) ? NONE : ids[i]).toArray();
    return new Labels(kept, classes, wanted, weights, target, problem, withheld);
  }

  /** The names in their usual order: numbers by value, words by alphabet. */
  public List<String> names() {
    check();
    return classes.stream().map(Name::name).sorted(BY_NUMBER_OR_NAME).toList();
  }

  /**
   * Checks that the labels could be determined.
   *
   * @throws DataFormatException if the classes are unknown
   */
  void check() {
    if (!problem.isEmpty()) {
      throw new DataFormatException(problem);
    }
  }

  private static boolean isWhole(String name) {
    return WHOLE.matcher(name).matches();
  }

  /** Numbers the classes as a run does, which may lack some of them. */
  Labels numberedAs(List<String> names) {
    check();
    Vocabulary known = new Vocabulary(names);
    float[] numbers = floats(classes.size(), c -> known.indexOf(classes.get(c).name()));
    return unweighted(ids, classes, numbers, Optional.empty());
  }

  /**
   * Returns a copy with class weights.
   *
   * @param byNumber the weight of each class of the run
   */
  Labels weighted(List<Double> byNumber) {
    float[] weighted =
        floats(wanted.length, c -> wanted[c] == NONE ? 0 : byNumber.get((int) wanted[c]));
    return new Labels(ids, classes, wanted, weighted, target, "", new BitSet());
  }

  /**
   * Returns the labels as standardised regression targets.
   *
   * @throws DataFormatException if one is not a number
   */
  public Labels scaledBy(Target scale) {
    check();
    for (Name found : classes) {
      if (!isNumber(found.name())) {
        throw new DataFormatException(
            "%sThe run predicts a number, but this label is '%s'.", found.place(), found.name());
      }
    }
    float[] scaled =
        floats(classes.size(), c -> scale.scaled(Double.parseDouble(classes.get(c).name())));
    return unweighted(ids, classes, scaled, Optional.of(scale));
  }

  /** Returns a copy whose standardised regression targets are clipped to the bounds. */
  Labels clamped(Bounds bounds) {
    float[] limited = floats(wanted.length, c -> bounds.clamp(wanted[c]));
    return new Labels(ids, classes, limited, weights, target, problem, new BitSet());
  }

  /**
   * Keeps the labels that a run can use, and leaves all other samples unlabelled. It never fails,
   * because a failure would reveal something about a label.
   */
  static Labels usableIn(DataSpec spec, int samples, IntFunction<String> names) {
    Vocabulary known = new Vocabulary(spec.classes());
    Predicate<String> isUsable = spec.target().isPresent() ? Labels::isNumber : known::contains;
    Builder labels = new Builder();
    IntStream.range(0, samples)
        .mapToObj(names)
        .map(name -> name.length() <= DataSpec.MAX_NAME_CHARS && isUsable.test(name) ? name : "")
        .forEach(name -> labels.add(name, () -> ""));
    return labels.build();
  }

  /** Whether there are so many different values that classes would make no sense. */
  public static boolean areTooMany(int different, int samples) {
    return different > MAX_FEW_CLASSES && samples < (long) SAMPLES_OF_A_CLASS * different;
  }

  /** Turns the labels into regression targets, if they are too many for classes. */
  public Labels orNumbers() {
    boolean haveFractions =
        classes.size() > MAX_FEW_CLASSES && !names().stream().allMatch(Labels::isWhole);
    if (!(haveFractions || areTooMany(classes.size(), ids.length))
        || !names().stream().allMatch(Labels::isNumber)) {
      return this;
    }
    IntStream samples = IntStream.range(0, ids.length).filter(this::isLabelled);
    return scaledBy(
        Moments.target(samples.mapToDouble(i -> Double.parseDouble(name(i))).toArray()));
  }

  /**
   * Warns if many integer labels are treated as classes. They may be a regression target, but
   * arrays have no column name that would tell.
   */
  static void noteNumbered(List<String> classes, Notes notes) {
    if (classes.size() > MAX_FEW_CLASSES && classes.stream().allMatch(Labels::isWhole)) {
      Target scale = Moments.target(classes.stream().mapToDouble(Double::parseDouble).toArray());
      notes.warn(
          "numbers-as-classes",
          "The labels are %,d different numbers, and each is treated as a class. If they are"
              + " measurements, add --set data.target.mean=%s --set data.target.deviation=%s",
          classes.size(),
          Notation.plain(scale.mean()),
          Notation.plain(scale.deviation()));
    }
  }

  /** Warns of class names such as {@code scab|rust}, which suggest multi-label data. */
  static void noteCombined(List<String> classes, Notes notes) {
    Set<String> all =
        classes.stream().map(name -> String.join(" ", parts(name))).collect(Collectors.toSet());
    for (String name : classes) {
      long known = parts(name).stream().filter(all::contains).count();
      if (known > 1 || name.contains("|")) {
        notes.warn(
            "multiple-labels",
            "The label seems to hold several classes, as in '%s'. Coppice learns one class per"
                + " sample, so each combination becomes a class. Make a label column for one of them.",
            name);
        return;
      }
    }
  }

  private static List<String> parts(String name) {
    return List.of(
        name.replaceAll("[\\[\\]'\"]", "")
            .split(name.matches("[^;,+&/]*") ? " +" : "(?:(?<! ) ++)?[;,+&/] *"));
  }

  /** Counts the given samples by class name. */
  public Map<String, Long> counts(IntStream samples) {
    long[] byId = new long[classes.size() + 1];
    samples.forEach(sample -> byId[ids[sample] - NONE]++);
    Map<String, Long> counts = new HashMap<>();
    for (int id = NONE; id < classes.size(); id++) {
      if (byId[id - NONE] > 0) {
        counts.merge(id == NONE ? "" : classes.get(id).name(), byId[id - NONE], Long::sum);
      }
    }
    return counts;
  }

  private static boolean isNumber(String name) {
    return NUMBER.matcher(name).matches() && Double.isFinite(Double.parseDouble(name));
  }

  /** Collects the labels of samples, one after the other. */
  public static final class Builder {

    private final Map<String, Integer> numbers = new HashMap<>();
    private final List<Name> classes = new ArrayList<>();
    private final IntStream.Builder ids = IntStream.builder();

    /**
     * Adds a sample.
     *
     * @param name the sample's class name; empty if it has none
     * @param place gives the sample's location, as a prefix for messages
     */
    public void add(String name, Supplier<String> place) {
      if (name.isEmpty()) {
        ids.add(NONE);
        return;
      }
      Integer known = numbers.get(name);
      if (known == null) {
        if (name.length() > DataSpec.MAX_NAME_CHARS) {
          throw new DataFormatException(
              "%sThe name of the class has %d characters; it may have at most %d.",
              place.get(), name.length(), DataSpec.MAX_NAME_CHARS);
        }
        known = classes.size();
        numbers.put(name, known);
        classes.add(new Name(name, place.get()));
      }
      ids.add(known);
    }

    public Labels build() {
      return inOrder(ids.build().toArray(), List.copyOf(classes));
    }
  }
}
