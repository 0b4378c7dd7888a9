package io.coppice.consent;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.Figures;
import io.coppice.common.Shell;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.protocol.relay.NoiseTerms;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Digests;
import io.coppice.schemas.KeeperKeys;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Tracks the cumulative privacy loss that differentially private runs cause for any one record in
 * the local data. It is measured as mu squared of Gaussian differential privacy, which adds up over
 * rounds. Each agent keeps this account itself, so that it need not trust the operator who starts
 * the runs. Immutable.
 */
/*
 * Each entry ("line") counts either the spent or the reserved rounds of a run.
 *
 * Keepers are the services that add the noise and unmask the sums of secure aggregation. Spent
 * rounds are counted per set of keeper keys, because an honest keeper publishes only one sum per
 * round and key. Resending an update after a restart is therefore free. Replaying a whole run uses
 * new keys, and is charged again.
 *
 * If a run tolerates absent keepers, the set can change between rounds. Each round is then sent for
 * one set only, and counted in that set's line. The most recently used set comes last.
 */
public record PrivacyBudget(Map<Key, Rounds> lines) {

  static final PrivacyBudget UNUSED = new PrivacyBudget(Map.of());

  private static final String RESERVED = "reserved";

  /** Marks a run that counts only for the people whom {@link PersonBudgets} admits. */
  private static final String PER_PERSON = "per-person";

  /**
   * The prefix that marks histograms which are not charged to the budget. It is followed by the id
   * of the set of samples (the "cohort") that they count.
   */
  private static final String FREE = "free-for-cohort-";

  /** The slack for rounding errors, so that runs which exactly use up a limit are not refused. */
  private static final double TOLERANCE = 1 + 1e-9;

  /**
   * The data owner's limit on privacy loss.
   *
   * @param epsilon the maximum total epsilon over all runs; infinite for no limit
   * @param always whether the owner requires differential privacy in every run
   */
  public record Limit(double epsilon, boolean always) {

    public static final Limit NONE = new Limit(Double.POSITIVE_INFINITY, false);

    double muSquared() {
      return isFinite() ? GaussianAccountant.muSquared(epsilon * TOLERANCE) : epsilon;
    }

    public boolean isFinite() {
      return Double.isFinite(epsilon);
    }

    /**
     * Parses a limit such as {@code 4}, {@code none} or {@code 4 always}. If the number is omitted,
     * epsilon is 8.
     *
     * @throws IllegalArgumentException for any other text
     */
    public static Limit parse(String text) {
      String number = text.replaceFirst("always\\s*$", "").strip();
      checkArgument(
          number.matches("|none|(?=.*[1-9])\\d{1,3}(\\.\\d+)?"),
          "'%s' is no limit for epsilon; write a number such as 8, or none, or '8 always'.",
          text);
      return new Limit(
          number.equals("none")
              ? Double.POSITIVE_INFINITY
              : number.isEmpty() ? NoiseTerms.DEFAULT_LIMIT : Double.parseDouble(number),
          text.contains("always"));
    }
  }

  record Key(String run, String definition, String keepers) {

    Key(TrainingPlan run, String keepers) {
      this(run.id(), run.digest(), keepers);
    }

    boolean isReserved() {
      return keepers.equals(RESERVED);
    }

    boolean isSpent() {
      return !isReserved() && !keepers.equals(PER_PERSON) && !isFree();
    }

    boolean isFree() {
      return keepers.startsWith(FREE);
    }
  }

  record Rounds(double muSquared, long count) {}

  /**
   * Reserves the budget for all rounds of a run, so that it cannot get stuck half-way.
   *
   * @param ended the ids of finished runs, whose unused reservations are released
   * @param isPerPerson whether to charge the run per person, which needs stable identifiers. It is
   *     ignored once the run has spent budget
   */
  PrivacyBudget reserve(TrainingPlan run, Set<String> ended, boolean isPerPerson) {
    Map<Key, Rounds> changed = new LinkedHashMap<>(releasing(ended::contains).lines);
    if (isPerPerson && !hasSpent(run)) {
      changed.put(new Key(run, PER_PERSON), new Rounds(0, 0));
    }
    changed.putIfAbsent(
        new Key(run, RESERVED),
        new Rounds(GaussianAccountant.muSquaredPerRound(run), run.lastRound() + 1));
    return new PrivacyBudget(changed);
  }

  /** Notes that a run may collect histograms of a set of samples without being charged. */
  PrivacyBudget reserveFree(TrainingPlan run, int cohort) {
    return withCostlessLine(new Key(run, FREE + cohort));
  }

  /**
   * Notes the keepers' keys of an uncharged run. A repetition with other keys would get fresh
   * noise, which could be averaged away.
   */
  PrivacyBudget spendFree(TrainingPlan run, Map<String, KeeperKeys> keepers) {
    return withCostlessLine(key(run, keepers));
  }

  private PrivacyBudget withCostlessLine(Key key) {
    Map<Key, Rounds> changed = new LinkedHashMap<>(lines);
    changed.putIfAbsent(key, new Rounds(0, 1));
    return new PrivacyBudget(changed);
  }

  boolean isFree(TrainingPlan run) {
    return lines.keySet().stream()
        .anyMatch(key -> key.isFree() && key.definition.equals(run.digest()));
  }

  /** The ids of the runs with uncharged histograms of this set of samples, sent or reserved. */
  List<String> freeRuns(int cohort) {
    return lines.keySet().stream()
        .filter(key -> key.keepers.equals(FREE + cohort))
        .map(Key::run)
        .toList();
  }

  /** Charges a round, and all earlier rounds of its run. */
  PrivacyBudget spend(TrainingPlan run, Map<String, KeeperKeys> keepers, int round) {
    Key own = key(run, keepers);
    double muSquared = GaussianAccountant.muSquaredPerRound(run);
    long counted = lines.containsKey(own) ? lines.get(own).count : 0;
    long before = run.mayLackKeepers() ? spentRounds(run) : counted;
    long spent = Math.max(round + 1, before);
    SequencedMap<Key, Rounds> changed = new LinkedHashMap<>(lines);
    changed.putLast(own, new Rounds(muSquared, counted + spent - before));
    changed.put(
        new Key(run, RESERVED), new Rounds(muSquared, Math.max(0, run.lastRound() + 1 - spent)));
    return new PrivacyBudget(changed);
  }

  /**
   * Whether sending this round would release it a second time. Resending the last round to the same
   * keepers, as after a restart, does not.
   */
  boolean wouldRepeat(TrainingPlan run, Map<String, KeeperKeys> keepers, int round) {
    long next = spentRounds(run);
    return round < next && (round < next - 1 || !spent(run).getLast().equals(key(run, keepers)));
  }

  private static Key key(TrainingPlan run, Map<String, KeeperKeys> keepers) {
    List<?> keys =
        run.keepers().stream()
            .map(name -> keepers.containsKey(name) ? keepers.get(name).getX25519() : null)
            .toList();
    return new Key(run, Digests.hex(ContentDigest.ofValues("Keepers", keys)));
  }

  private List<Key> spent(TrainingPlan run) {
    return spent(run.digest());
  }

  private List<Key> spent(String digest) {
    return lines.keySet().stream()
        .filter(key -> key.isSpent() && key.definition.equals(digest))
        .toList();
  }

  private long spentRounds(TrainingPlan run) {
    return spent(run).stream().mapToLong(key -> lines.get(key).count).sum();
  }

  boolean hasSpent(TrainingPlan run) {
    return !spent(run).isEmpty();
  }

  boolean isPerPerson(TrainingPlan run) {
    return lines.containsKey(new Key(run, PER_PERSON));
  }

  /** The spent and reserved privacy loss of the runs whose digests match. */
  double muSquared(Predicate<String> definitions) {
    return lines.entrySet().stream()
        .filter(line -> definitions.test(line.getKey().definition))
        .mapToDouble(line -> line.getValue().muSquared * line.getValue().count)
        .sum();
  }

  /**
   * The privacy loss that counts against every person, including new ones.
   *
   * @param isPerPerson whether people have stable identifiers, so that runs charged per person are
   *     left out
   */
  double common(boolean isPerPerson) {
    return muSquared(
        definition ->
            !isPerPerson
                || lines.keySet().stream()
                    .noneMatch(
                        key ->
                            key.definition.equals(definition) && key.keepers.equals(PER_PERSON)));
  }

  /** Whether a run's privacy cost has not grown since an earlier state. */
  boolean isWithin(PrivacyBudget before, TrainingPlan run) {
    Predicate<String> own = run.digest()::equals;
    return muSquared(own) <= before.muSquared(own) * TOLERANCE;
  }

  /** Returns this budget without the unused rounds of runs that have ended. */
  PrivacyBudget releasing(Predicate<String> hasEnded) {
    Map<Key, Rounds> changed = new LinkedHashMap<>(lines);
    changed.keySet().removeIf(key -> isUnused(key) && hasEnded.test(key.run));
    return new PrivacyBudget(changed);
  }

  Stream<String> reservedRuns() {
    return lines.keySet().stream().filter(this::isUnused).map(Key::run);
  }

  private boolean isUnused(Key key) {
    return key.isReserved() || (key.isFree() && spent(key.definition).isEmpty());
  }

  /**
   * Returns the total mu squared that the limit must allow for anyone to take part in a run. The
   * run must already be reserved.
   */
  double needed(TrainingPlan run) {
    return isPerPerson(run) ? common(true) + muSquared(run.digest()::equals) : common(false);
  }

  /**
   * Returns a message if a run would exceed the limit; empty otherwise.
   *
   * @param all the total mu squared of this run and all others
   */
  Optional<String> excess(TrainingPlan run, double all, Limit limit) {
    if (all <= limit.muSquared()) {
      return Optional.empty();
    }
    List<String> others =
        lines.keySet().stream()
            .filter(key -> lines.get(key).muSquared > 0)
            .filter(key -> key.isSpent() || !key.definition.equals(run.digest()))
            .map(Key::run)
            .distinct()
            .toList();
    String together =
        ". Together with "
            + Figures.list(others, 5)
            + " that is "
            + GaussianAccountant.epsilonText(all);
    return Optional.of(
        "Run %s needs epsilon %s%s, and you allow %s (%s)."
            .formatted(
                run.id(),
                GaussianAccountant.epsilonText(
                    GaussianAccountant.muSquared(run.definition().getPrivacy().getEpsilon())
                        + run.algorithm().muSquaredOfTraining(run)),
                others.isEmpty() ? "" : together,
                String.valueOf(limit.epsilon).replaceFirst("\\.0$", ""),
                Shell.option("--max-epsilon", "max_epsilon=")));
  }

  /**
   * Parses the lines that {@link #text} wrote.
   *
   * @throws IllegalArgumentException with the first damaged line as its message
   */
  static PrivacyBudget parse(List<String> text) {
    Map<Key, Rounds> lines = new LinkedHashMap<>();
    for (String line : text) {
      String[] words = line.split(" ");
      if (line.matches("(\\S+ ){3}\\d+(\\.\\d+)?([eE]-\\d+)? \\d{1,10}")) {
        lines.put(
            new Key(words[0], words[1], words[2]),
            new Rounds(Double.parseDouble(words[3]), Long.parseLong(words[4])));
      } else if (!line.isBlank() && !line.startsWith("#")) {
        throw new IllegalArgumentException(line);
      }
    }
    return new PrivacyBudget(lines);
  }

  String text() {
    StringBuilder text =
        new StringBuilder(
            "# Run, definition, keepers' keys, mu squared per round, rounds. Never delete a line.\n");
    lines.forEach(
        (key, rounds) ->
            text.append(
                "%s %s %s %s %s\n"
                    .formatted(
                        key.run, key.definition, key.keepers, rounds.muSquared, rounds.count)));
    return text.toString();
  }
}
