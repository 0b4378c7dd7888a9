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
 * Comparing only with the latest cohort is not enough. Suppose the minimum is 50. One person is
 * deleted, so 49 others are held back too. Later those 49 return with one new person. Each step
 * changes 50 people, but the first and the third cohort differ by only two.
 */
public final class CohortHistory {

  private final int least;

  /** Maps each sample's hash to its number, which is its bit index in a cohort. */
  private final Map<String, Integer> numbers = new LinkedHashMap<>();

  /** The hash of each sample's person, by the sample's number. */
  private final List<String> persons = new ArrayList<>();

  /** The cohorts so far, oldest first. */
  private final List<BitSet> used = new ArrayList<>();

  /**
   * Restores a stored history.
   *
   * @param least the minimum number of people by which two unequal cohorts must differ
   * @param lines the output of {@link #lines}; empty for a new history
   * @throws IndexOutOfBoundsException if a line is damaged
   */
  public CohortHistory(int least, Stream<String> lines) {
    this.least = least;
    lines.map(line -> line.split(" ")).forEach(this::read);
  }

  /**
   * Returns the subset of the wanted samples that a run may use.
   *
   * @param random picks the people to hold back; it must be unpredictable to an attacker
   */
  public BitSet choose(BitSet wanted, Random random) {
    BitSet chosen = (BitSet) wanted.clone();
    if (isAllowed(chosen)) {
      return chosen;
    }
    // Prefer to reuse a similar earlier cohort whose samples all still exist. New samples are then
    // held back until there are enough of them.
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

  /**
   * Records a cohort before a run uses it. Returns true if it is new, in which case the caller must
   * store {@link #lines}.
   */
  public boolean add(BitSet cohort) {
    return !used.contains(cohort) && used.add((BitSet) cohort.clone());
  }

  /** Returns a cohort's index in the history, or the next free index if it is new. */
  int numberOf(BitSet cohort) {
    return used.contains(cohort) ? used.indexOf(cohort) : used.size();
  }

  boolean isEmpty() {
    return used.isEmpty();
  }

  boolean wasUsed(int sample) {
    return used.stream().anyMatch(cohort -> cohort.get(sample));
  }

  /**
   * Serialises the history. Each line has a sample's hash, its person's hash, and a membership bit
   * per cohort.
   */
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

  /**
   * Returns a sample's bit index in cohorts, and assigns one if the sample is new. Both arguments
   * are hashes without spaces.
   */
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
