package io.coppice.consent;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.run.TrainingPlan;
import io.coppice.schemas.ContentDigest;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;

/**
 * Which runs with differential privacy each person has been in, so that a {@link PrivacyBudget}
 * counts per person (individual privacy filters: Feldman and Zrnic, 2021). People are keyed hashes
 * of their identifiers, and stay listed after their rows are deleted. Not thread-safe.
 */
/*
 * Whether a person is admitted depends only on that person's earlier runs, so the selection costs
 * no extra privacy. A run that is not listed here is charged to everybody. Losing the stored list
 * therefore costs accuracy, but never privacy.
 */
final class PersonBudgets {

  private final String key;

  /** The digests of the runs that were charged per person. */
  private final List<String> runs = new ArrayList<>();

  /** For each person's hash, the indices into {@link #runs} of the runs that used the person. */
  private final Map<String, BitSet> people = new LinkedHashMap<>();

  /**
   * Restores the stored budgets.
   *
   * @param lines the lines that {@link #text} wrote; empty if nothing is stored yet
   * @throws IllegalArgumentException with the first damaged line as its message
   */
  PersonBudgets(List<String> lines) {
    String found = null;
    for (String line : lines) {
      String[] words = line.split(" ");
      if (line.matches("key \\p{XDigit}+")) {
        found = words[1];
      } else if (found != null && line.matches("run \\p{XDigit}+")) {
        runs.add(words[1]);
      } else if (found != null && line.matches("\\p{XDigit}{16} [01]{" + runs.size() + "}")) {
        BitSet own = people.computeIfAbsent(words[0], _ -> new BitSet());
        for (int run = 0; run < runs.size(); run++) {
          own.set(run, words[1].charAt(run) == '1');
        }
      } else if (!line.isBlank() && !line.startsWith("#")) {
        throw new IllegalArgumentException(line);
      }
    }
    key = found != null ? found : UUID.randomUUID().toString().replace("-", "");
  }

  /**
   * Charges a run to each person who can still afford it, and returns those people.
   *
   * @param present the ids of the people in the data, from {@code Dataset.person}
   * @param budget the overall budget, in which the run's cost is already reserved
   */
  Set<Long> admit(
      TrainingPlan run, Set<Long> present, PrivacyBudget budget, PrivacyBudget.Limit limit) {
    String digest = run.digest();
    if (!runs.contains(digest)) {
      if (budget.hasSpent(run)) {
        // Admit nobody, because the record of who was in this run's earlier rounds is lost.
        return Set.of();
      }
      runs.add(digest);
    }
    int own = runs.indexOf(digest);
    double[] costs = runs.stream().mapToDouble(key -> budget.muSquared(key::equals)).toArray();
    // A statistics run admits only people whose budget also covers the training after it.
    double wanted = costs[own] + run.algorithm().muSquaredOfTraining(run);
    double left = limit.muSquared() - budget.muSquared(key -> !runs.contains(key)) - wanted;
    Set<Long> admitted = new HashSet<>();
    for (long person : present) {
      BitSet joined = people.computeIfAbsent(hash(person), _ -> new BitSet());
      if (joined.stream().filter(i -> i != own).mapToDouble(i -> costs[i]).sum() <= left) {
        joined.set(own);
        admitted.add(person);
      }
    }
    return admitted;
  }

  /**
   * Whether people are on record, but none of those present. That suggests that the identifiers
   * have changed.
   */
  boolean areAllNew(Set<Long> present) {
    return !people.isEmpty() && present.stream().map(this::hash).noneMatch(people::containsKey);
  }

  /** Whether the overall budget has each of these runs. One that it lacks would cost nothing. */
  boolean areChargedIn(PrivacyBudget budget) {
    return budget.lines().keySet().stream()
        .map(PrivacyBudget.Key::definition)
        .collect(Collectors.toSet())
        .containsAll(runs);
  }

  private String hash(long person) {
    return HexFormat.of().toHexDigits(ContentDigest.ofValues("Person", key, person).getLong());
  }

  byte[] text() {
    StringBuilder text =
        new StringBuilder("# The runs with noise that each person was in. Never delete a line.\n");
    text.append("key ").append(key).append('\n');
    text.append(runs.stream().map(run -> "run " + run + "\n").collect(Collectors.joining()));
    people.forEach(
        (person, joined) -> {
          text.append(person).append(' ');
          for (int run = 0; run < runs.size(); run++) {
            text.append(joined.get(run) ? '1' : '0');
          }
          text.append('\n');
        });
    return text.toString().getBytes(UTF_8);
  }
}
