package io.coppice.consent;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The sets of samples ("cohorts") that earlier runs have used, stored as hashes. Any two must be
 * equal or differ by a minimum number of people. Otherwise subtracting two runs' results would
 * expose an individual (a differencing attack).
 */
/*
 * Comparing with the last cohort is not enough. If 49 people stay out with one who was removed,
 * they could return with a single new one. That differs from the first cohort by two.
 */
public final class CohortHistory {

  private final int least;

  /** The number of each sample, by hash. */
  private final Map<String, Integer> numbers = new LinkedHashMap<>();

  /** The hash of each sample's person, by the sample's number. */
  private final List<String> persons = new ArrayList<>();

  /** The cohorts so far, oldest first. */
  private final List<BitSet> used = new ArrayList<>();

  /**
   * @param least people by whom two cohorts must differ
   * @param lines from {@link #lines}
   * @throws IndexOutOfBoundsException if a line is damaged
   */
  public CohortHistory(int least, Stream<String> lines) {
    this.least = least;
    lines.map(line -> line.split(" ")).forEach(this::read);
  }

  /**
   * The part of the wanted samples that a run may use.
   *
   * @param random chooses who stays out; nobody else may be able to guess it
   */
  public BitSet choose(BitSet wanted, Random random) {
    BitSet chosen = (BitSet) wanted.clone();
    if (isAllowed(chosen)) {
      return chosen;
    }
    // Prefer a similar earlier cohort whose samples all still exist. New samples then wait.
    for (BitSet earlier : used.reversed()) {
      if (earlier.stream().allMatch(chosen::get) && !differ(earlier, chosen, 3 * least)) {
        return (BitSet) earlier.clone();
      }
    }
    List<List<Integer>> people =
        new ArrayList<>(
            chosen.stream().boxed().collect(Collectors.groupingBy(persons::get)).values());
    Collections.shuffle(people, random);
    while (!isAllowed(chosen) && !people.isEmpty()) {
      people.removeLast().forEach(chosen::clear);
    }
    return chosen;
  }

  /** Notes a cohort before it is used. Returns whether it is new; then store {@link #lines}. */
  public boolean add(BitSet cohort) {
    return !used.contains(cohort) && used.add((BitSet) cohort.clone());
  }

  /** The position of a cohort among the used ones. All new cohorts share the next position. */
  int numberOf(BitSet cohort) {
    return used.contains(cohort) ? used.indexOf(cohort) : used.size();
  }

  boolean isEmpty() {
    return used.isEmpty();
  }

  boolean wasUsed(int sample) {
    return used.stream().anyMatch(cohort -> cohort.get(sample));
  }

  /** For each sample: its hash, that of its person, and a bit for each cohort. */
  public Stream<String> lines() {
    return numbers.keySet().stream().map(this::line);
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

  /** The bit that stands for a sample in cohorts. Hashes contain no space. */
  public int number(String sample, String person) {
    if (numbers.putIfAbsent(sample, persons.size()) == null) {
      persons.add(person);
    }
    return numbers.get(sample);
  }

  private boolean isAllowed(BitSet cohort) {
    return used.contains(cohort)
        || used.stream().allMatch(earlier -> differ(earlier, cohort, least));
  }

  private boolean differ(BitSet one, BitSet other, int people) {
    BitSet changed = (BitSet) one.clone();
    changed.xor(other);
    return changed.stream().mapToObj(persons::get).distinct().limit(people).count() == people;
  }

  private String line(String hash) {
    int sample = numbers.get(hash);
    return used.stream()
        .map(cohort -> cohort.get(sample) ? "1" : "0")
        .collect(Collectors.joining("", hash + " " + persons.get(sample) + " ", ""));
  }
}
