package io.coppice.consent;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.Feature;
import io.coppice.learning.data.RareValueSuppression;
import io.coppice.run.settings.Consent;
import io.coppice.schemas.ContentDigest;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.IntPredicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Chooses the samples for private runs, so that no difference of sums shows a person. Any two
 * selections that were ever used are equal, or differ by at least 50 people.
 */
/*
 * Comparing with the last selection is not enough. If 49 people stay out with one who was removed,
 * they could return with a single new one. That differs from the first selection by two.
 *
 * The file has keyed hashes of a sample and its person in each line, and a bit for each selection.
 */
public final class DifferencingGuard {

  private static final int LOT = Consent.LEAST_SAMPLES;

  private final PartnerHome home;
  private final String file;

  /** People by whom two selections must differ. */
  private final int lot;

  /** The number of each sample, by hash. */
  private final Map<String, Integer> numbers = new LinkedHashMap<>();

  /** By number of the sample. */
  private final List<String> persons = new ArrayList<>();

  /** Oldest first. */
  private final List<BitSet> used = new ArrayList<>();

  /** Tell rows apart. They stay the same, otherwise a further column would make all rows new. */
  private final List<String> columns;

  /** The numbers of the data's samples, by position. */
  private final Map<Integer, Integer> present = new HashMap<>();

  /**
   * @param data as they were read
   * @throws DataFormatException if their rows cannot be compared with those that were used
   */
  public DifferencingGuard(PartnerHome home, Dataset data) {
    this(home, data, LOT, "samples.txt", () -> columns(data));
  }

  /**
   * A second history for what runs make of the data: they may leave out classes, or use other
   * columns.
   */
  public DifferencingGuard(PartnerHome home, Dataset data, DataSpec run, String prefix) {
    this(
        home,
        data,
        LOT,
        prefix + hash(columns(run)) + ".txt",
        () ->
            Stream.concat(
                    run.columns().stream().map(Feature::name),
                    run.label().filter(data.features()::contains).stream())
                .toList());
  }

  private DifferencingGuard(
      PartnerHome home, Dataset data, int lot, String file, Supplier<List<String>> firstColumns) {
    this.home = home;
    this.file = file;
    this.lot = lot;
    List<String> lines = home.lines(file);
    this.columns =
        lines.isEmpty()
            ? firstColumns.get()
            : Stream.of(lines.getFirst().split(" "))
                .skip(1)
                .map(name -> URLDecoder.decode(name, UTF_8))
                .toList();
    try {
      lines.stream().skip(1).map(line -> line.split(" ")).forEach(this::read);
      ByteBuffer secret = ByteBuffer.wrap(home.key().getPrivate().getEncoded());
      Map<Long, Integer> copies = new HashMap<>();
      for (int i = 0; i < data.size(); i++) {
        long content = data.content(i, columns);
        present.put(
            data.position(i),
            number(
                hash(secret, content, copies.merge(content, 1, Integer::sum)),
                hash(secret, data.person(i))));
      }
    } catch (DataFormatException | IndexOutOfBoundsException e) {
      throw new DataFormatException(
          e,
          "These data cannot be compared with those of earlier runs (%s); correct them,"
              + " or delete %s if at least %d people have changed.",
          e.getMessage(),
          home.file(file),
          lot);
    }
  }

  /**
   * A history for each class of images. Sums by class are exact, so they would show the only new
   * image of a class, however many the other classes have got.
   */
  public static List<DifferencingGuard> byClass(PartnerHome home, Dataset labelled) {
    return Stream.of(labelled.groupedBy(labelled::label))
        .map(labelled::subset)
        .map(
            own ->
                new DifferencingGuard(
                    home,
                    own,
                    RareValueSuppression.LEAST_PEOPLE,
                    "class-" + hash(own.className(0)) + ".txt",
                    List::of))
        .toList();
  }

  /** The samples that several histories allow. What one leaves out is a change for the others. */
  public static Dataset choose(List<DifferencingGuard> histories, Dataset wanted) {
    Dataset chosen = wanted;
    for (DifferencingGuard history : histories) {
      chosen = history.choose(chosen);
    }
    return chosen.size() == wanted.size() ? wanted : choose(histories, chosen);
  }

  /** Row numbers and the date of an export change without any news about a person. */
  private static List<String> columns(Dataset data) {
    return data.features().isEmpty() || !data.hasClasses()
        ? data.features()
        : columns(data.labelled().spec());
  }

  private static List<String> columns(DataSpec spec) {
    return Stream.concat(spec.columns().stream().map(Feature::name), spec.label().stream())
        .sorted()
        .toList();
  }

  private static String hash(Object... values) {
    return HexFormat.of().toHexDigits(ContentDigest.ofValues("Sample", values).getLong());
  }

  private void read(String[] line) {
    int sample = number(line[0], line[1]);
    for (int s = 0; s < line[2].length(); s++) {
      if (s == used.size()) {
        used.add(new BitSet());
      }
      used.get(s).set(sample, line[2].charAt(s) == '1');
    }
  }

  private int number(String sample, String person) {
    if (numbers.putIfAbsent(sample, persons.size()) == null) {
      persons.add(person);
    }
    return numbers.get(sample);
  }

  /** The samples that a run has used before, or the others. */
  public Dataset used(Dataset data, boolean before) {
    return part(data, sample -> used.stream().anyMatch(one -> one.get(sample)) == before);
  }

  /** The samples of fitted data that are in a selection. */
  public Dataset within(Dataset fitted, Dataset selection) {
    return part(fitted, numbers(selection)::get);
  }

  /** Samples that this history is not about stay. */
  private Dataset part(Dataset data, IntPredicate which) {
    return data.subset(
        IntStream.range(0, data.size())
            .filter(
                i ->
                    !present.containsKey(data.position(i))
                        || which.test(present.get(data.position(i))))
            .toArray());
  }

  private BitSet numbers(Dataset data) {
    BitSet all = new BitSet();
    IntStream.of(data.positions())
        .mapToObj(present::get)
        .filter(Objects::nonNull)
        .forEach(all::set);
    return all;
  }

  /**
   * The samples that may be used.
   *
   * @param wanted the part of the data that a run can use
   */
  public Dataset choose(Dataset wanted) {
    BitSet chosen = numbers(wanted);
    if (isAllowed(chosen)) {
      return wanted;
    }
    // New samples wait, and the same others stay out as before.
    for (BitSet earlier : used.reversed()) {
      if (earlier.stream().allMatch(chosen::get) && !differ(earlier, chosen, 3 * lot)) {
        return part(wanted, earlier::get);
      }
    }
    List<List<Integer>> people =
        new ArrayList<>(
            chosen.stream().boxed().collect(Collectors.groupingBy(persons::get)).values());
    Collections.shuffle(people, new SecureRandom());
    while (!isAllowed(chosen) && !people.isEmpty()) {
      people.removeLast().forEach(chosen::clear);
    }
    return part(wanted, chosen::get);
  }

  private boolean isAllowed(BitSet selection) {
    return used.contains(selection)
        || used.stream().allMatch(earlier -> differ(earlier, selection, lot));
  }

  private boolean differ(BitSet one, BitSet other, int people) {
    BitSet changed = (BitSet) one.clone();
    changed.xor(other);
    return changed.stream().mapToObj(persons::get).distinct().limit(people).count() == people;
  }

  /** Remembers a selection before it is used. */
  public void remember(Dataset chosen) {
    BitSet selection = numbers(chosen);
    if (!used.contains(selection)) {
      used.add(selection);
      String head =
          columns.stream()
              .map(name -> URLEncoder.encode(name, UTF_8))
              .collect(Collectors.joining(" ", "columns ", ""));
      home.write(
          file,
          "Which samples private runs have used. Without it, sums could show a new person.",
          Stream.concat(Stream.of(head), numbers.keySet().stream().map(this::line)));
    }
  }

  private String line(String hash) {
    int sample = numbers.get(hash);
    return used.stream()
        .map(one -> one.get(sample) ? "1" : "0")
        .collect(Collectors.joining("", hash + " " + persons.get(sample) + " ", ""));
  }
}
