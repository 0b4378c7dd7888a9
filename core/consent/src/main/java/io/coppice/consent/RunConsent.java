package io.coppice.consent;

import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.KnownNetwork;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Digests;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A data owner's consent to individual runs. {@link Concern} lists the reasons for which the owner
 * is asked; other runs are accepted automatically. Immutable.
 *
 * <p>A run with differential privacy ("noise") can raise two separate questions: one about its
 * network or histograms, and one about exceeding the privacy budget.
 *
 * @param entries the decisions by the digest of the run's definition, oldest first. Pending
 *     questions are stored too, so that the owner can answer from another process that does not
 *     read the data
 */
public record RunConsent(Map<String, Entry> entries) {

  static final RunConsent EMPTY = new RunConsent(Map.of());

  /**
   * The key suffix for the answer about a run's network or histograms. The plain digest is then
   * left for the answer about its privacy budget.
   */
  private static final String FIRST = "-network";

  /** The key suffix for a no to a whole {@link ConsentForm}. */
  private static final String FORM = "-form";

  /** The key suffix for the note that the agent has joined a run. */
  private static final String BEGUN = "-begun";

  /** The number of runs on unchanged data within {@link #BURST_DAYS} that need no question. */
  public static final int BURST_RUNS = 2;

  public static final int BURST_DAYS = 10;

  /** Why a run needs the owner's explicit consent. */
  public enum Concern {
    /** The owner requires differential privacy, and the run has none. */
    NO_NOISE,
    /**
     * The run has settings that the first consent does not cover (see {@link Recipe}), or has
     * {@link TimingRisks}.
     */
    SETTINGS,
    /** The run starts from unverified weights, which could be crafted to expose samples. */
    WEIGHTS,
    /**
     * The run trains a new model, and is not the first to train on these data. Early rounds reveal
     * the most about them.
     */
    FRESH_START,
    /** The run retrains on nearly unchanged data, after too many recent runs. */
    BURST,

    /** The run repeats histograms of the same samples, so their noise could be averaged away. */
    RECOUNT,

    /** The run would exceed the owner's privacy budget. */
    BUDGET
  }

  enum Answer {
    OPEN,
    NO,
    YES,
    /** The run was accepted automatically, because no concern applied. */
    USUAL
  }

  enum Kind {
    STATISTICS,
    FRESH,
    CONTINUED,
    NOISY,
    /** A training that its statistics run has announced, and that is not defined yet. */
    ANNOUNCED;

    static Kind of(TrainingPlan run) {
      if (run.hasDifferentialPrivacy()) {
        return run.preparesNoiselessTraining() ? STATISTICS : NOISY;
      }
      return run.continuesFrom().isPresent() ? CONTINUED : FRESH;
    }
  }

  /**
   * A decision or pending question about one run.
   *
   * @param day the date on which the entry was made, by the local clock
   * @param preprocessing the id of the run's preprocessing, used to recognise runs of the same
   *     model
   * @param concerns all concerns found; the owner's {@link Terms} decide which of them need consent
   * @param deviations the run's settings that need consent, from {@link Recipe#deviations}
   * @param timingRisks the keys of the settings that {@link TimingRisks} reports; empty without
   *     differential privacy
   * @param neededLimit the epsilon that the owner must allow, for {@link Concern#BUDGET}
   */
  record Entry(
      Answer answer,
      String run,
      Kind kind,
      LocalDate day,
      String preprocessing,
      Set<Concern> concerns,
      Map<String, String> deviations,
      List<String> timingRisks,
      Optional<String> neededLimit) {

    Entry {
      Stream.of(answer, run, kind, day, preprocessing, concerns, deviations, timingRisks)
          .forEach(Objects::requireNonNull);
    }

    Entry with(Answer other) {
      return new Entry(
          other, run, kind, day, preprocessing, concerns, deviations, timingRisks, neededLimit);
    }

    Entry without(Concern concern) {
      Set<Concern> left = new TreeSet<>(concerns);
      left.remove(concern);
      return new Entry(
          answer, run, kind, day, preprocessing, left, deviations, timingRisks, neededLimit);
    }

    boolean isAllowed() {
      return answer == Answer.YES || answer == Answer.USUAL;
    }

    boolean counts(Concern concern, Terms terms) {
      return switch (concern) {
        case NO_NOISE -> terms.requiresNoise();
        // If the owner requires differential privacy, the budget already limits repeated
        // histograms.
        case RECOUNT -> !terms.requiresNoise();
        case WEIGHTS -> terms.weights() == Terms.Weights.VERIFIED;
        case SETTINGS, FRESH_START, BURST -> !terms.trustsRecipes();
        case BUDGET ->
            terms.limit().map(PrivacyBudget.Limit::epsilon).orElse(0.0)
                < Double.parseDouble(neededLimit.orElseThrow());
      };
    }

    List<Concern> open(Terms terms) {
      return concerns.stream().filter(concern -> counts(concern, terms)).sorted().toList();
    }
  }

  /**
   * Returns a copy in which a run without differential privacy is either accepted automatically or
   * awaits the owner's answer.
   */
  RunConsent consider(TrainingPlan run, RunFacts.Data facts, Terms terms) {
    Answer before = answer(run).orElse(Answer.OPEN);
    boolean isOutdated =
        terms.requiresNoise() && allows(run) && (before == Answer.USUAL || !isException(run));
    if (before != Answer.OPEN && !isOutdated) {
      return this;
    }
    RunConsent others = without(run);
    List<Entry> allowed =
        others.entries.values().stream()
            .filter(
                other ->
                    other.isAllowed() && other.kind != Kind.NOISY && other.kind != Kind.ANNOUNCED)
            .toList();
    Map<String, String> deviations = others.deviations(run, facts.start());
    Set<Concern> concerns = concerns(run, facts, allowed);
    if (!others.covers(run, deviations)) {
      concerns.add(Concern.SETTINGS);
    }
    // Consent to a statistics run also covers the one training run that follows it, unless the
    // owner then refused to raise the privacy budget for the statistics.
    boolean followsStatistics =
        Kind.of(run) == Kind.FRESH
            && !allowed.isEmpty()
            && allowed.getLast().kind == Kind.STATISTICS
            && allowed.getLast().answer == Answer.YES
            && entries.values().stream()
                .noneMatch(
                    entry -> entry.answer == Answer.NO && entry.run.equals(allowed.getLast().run));
    if (followsStatistics) {
      concerns.remove(Concern.FRESH_START);
      allowed.getLast().concerns.stream()
          .filter(concern -> concern != Concern.SETTINGS) // the training has its own
          .forEach(concerns::remove);
    }
    others
        .announcementOf(run)
        .filter(planned -> planned.deviations.entrySet().containsAll(deviations.entrySet()))
        .ifPresent(planned -> concerns.removeAll(planned.concerns));
    Entry entry = question(run, facts.today(), concerns, deviations, List.of(), Optional.empty());
    return others.with(
        run.digest(), entry.open(terms).isEmpty() ? entry.with(Answer.USUAL) : entry);
  }

  /**
   * Returns a copy with the owner's yes to a training that is only announced so far. It covers one
   * run with this id and these members, and with no other unusual settings.
   *
   * @param concerns those that the owner has seen
   */
  RunConsent announcing(TrainingPlan training, Set<Concern> concerns, LocalDate today) {
    return with(
        announcementKey(training),
        new Entry(
            Answer.YES,
            training.id(),
            Kind.ANNOUNCED,
            today,
            "",
            concerns,
            Recipe.deviations(training),
            List.of(),
            Optional.empty()));
  }

  /** The accepted announcement of a run; empty if another training has started since. */
  private Optional<Entry> announcementOf(TrainingPlan run) {
    String key = announcementKey(run);
    boolean isUsed =
        entries.entrySet().stream()
            .dropWhile(entry -> !entry.getKey().equals(key))
            .anyMatch(later -> later.getValue().kind == Kind.FRESH && later.getValue().isAllowed());
    return Optional.ofNullable(entries.get(key)).filter(_ -> Kind.of(run) == Kind.FRESH && !isUsed);
  }

  private static String announcementKey(TrainingPlan training) {
    List<String> members = training.members().stream().map(PartnerSets::line).sorted().toList();
    return Digests.hex(ContentDigest.ofValues("Announcement", training.id(), members));
  }

  /** A run's deviations, without those that it inherits from an allowed run without noise. */
  private Map<String, String> deviations(TrainingPlan run, RunFacts.Start start) {
    return start
        .earlier()
        .filter(earlier -> !earlier.hasDifferentialPrivacy() && allows(earlier))
        .map(earlier -> Recipe.deviations(run, earlier, entry(earlier).orElseThrow().deviations))
        .orElseGet(() -> Recipe.deviations(run));
  }

  /**
   * Whether a run's deviations need no question. A retraining may keep those to which the owner has
   * said yes, but not those that only trust in the operator has let through. A yes with noise does
   * not count without it, nor the other way round.
   */
  private boolean covers(TrainingPlan run, Map<String, String> deviations) {
    if (deviations.isEmpty()) {
      return true;
    }
    List<Entry> earlier =
        entries.values().stream()
            .filter(entry -> entry.isAllowed() && entry.kind != Kind.STATISTICS)
            .filter(entry -> (entry.kind == Kind.NOISY) == run.hasDifferentialPrivacy())
            .filter(entry -> entry.deviations.entrySet().containsAll(deviations.entrySet()))
            .toList();
    return run.continuesFrom().isPresent()
        && earlier.stream().anyMatch(entry -> entry.kind != Kind.ANNOUNCED)
        && earlier.stream()
            .anyMatch(
                entry -> entry.answer == Answer.YES && entry.concerns.contains(Concern.SETTINGS));
  }

  private static Set<Concern> concerns(TrainingPlan run, RunFacts.Data facts, List<Entry> allowed) {
    Kind kind = Kind.of(run);
    String preprocessing = PreprocessingConsent.id(run);
    Set<Concern> concerns = EnumSet.of(Concern.NO_NOISE);
    if (kind == Kind.FRESH) {
      if (!KnownNetwork.hasPublicStart(run.definition())) {
        concerns.add(Concern.WEIGHTS);
      }
      if (allowed.stream().anyMatch(earlier -> earlier.kind != Kind.STATISTICS)) {
        concerns.add(Concern.FRESH_START);
      }
    }
    List<String> series = facts.start().operatorSeries();
    if (!series.isEmpty() && allowed.stream().noneMatch(earlier -> series.contains(earlier.run))) {
      // The model descends from unverified weights, and this owner accepted none of the runs since.
      concerns.add(Concern.WEIGHTS);
    }
    long recent =
        allowed.stream()
            .filter(earlier -> earlier.preprocessing.equals(preprocessing))
            .filter(earlier -> earlier.day.isAfter(facts.today().minusDays(BURST_DAYS)))
            .count();
    if (kind == Kind.CONTINUED && !facts.hasNewPeople() && recent >= BURST_RUNS) {
      concerns.add(Concern.BURST);
    }
    return concerns;
  }

  /**
   * Notes the question about the network and settings of a run with differential privacy, or drops
   * one that no longer applies.
   *
   * @param isChecked whether a new question may be raised; an existing answer is kept either way
   */
  RunConsent considerNetwork(
      TrainingPlan run, RunFacts.Data facts, Terms terms, boolean isChecked) {
    if (firstAnswer(run).filter(entry -> entry.answer != Answer.OPEN).isPresent()) {
      return this;
    }
    RunFacts.Ancestry ancestry = facts.start().ancestry();
    List<String> settings = TimingRisks.settings(run, ancestry == RunFacts.Ancestry.AGREED);
    Set<Concern> concerns = EnumSet.noneOf(Concern.class);
    Map<String, String> deviations = Recipe.deviations(run);
    if (!settings.isEmpty() || !covers(run, deviations)) {
      concerns.add(Concern.SETTINGS);
    }
    if (ancestry == RunFacts.Ancestry.UNVERIFIED
        && run.algorithm().trainsNetwork()
        && !KnownNetwork.hasPublicStart(run.definition())) {
      concerns.add(Concern.WEIGHTS);
    }
    Entry entry = question(run, facts.today(), concerns, deviations, settings, Optional.empty());
    String key = run.digest() + FIRST;
    return isChecked && !entry.open(terms).isEmpty() ? with(key, entry) : without(key);
  }

  /**
   * Notes the question about histograms before a training without differential privacy, or drops
   * one that no longer applies.
   *
   * @param isRepeat whether an earlier run has counted the same samples outside the privacy budget
   */
  RunConsent considerHistograms(TrainingPlan run, Terms terms, boolean isRepeat, LocalDate today) {
    Set<Concern> concerns = EnumSet.noneOf(Concern.class);
    if (terms.requiresNoise() || isRepeat) {
      concerns.add(terms.requiresNoise() ? Concern.NO_NOISE : Concern.RECOUNT);
    }
    Optional<Entry> answered = firstAnswer(run).filter(entry -> entry.answer != Answer.OPEN);
    // A yes to the settings alone covers neither an exception from the noise, nor a repeat.
    boolean isOutgrown =
        !concerns.isEmpty()
            && answered
                .filter(
                    entry -> entry.isAllowed() && entry.concerns.equals(Set.of(Concern.SETTINGS)))
                .isPresent();
    if (answered.isPresent() && !isOutgrown) {
      return this;
    }
    Map<String, String> deviations = Recipe.deviations(run);
    if (!deviations.isEmpty()) {
      concerns.add(Concern.SETTINGS);
    }
    Entry entry = question(run, today, concerns, deviations, List.of(), Optional.empty());
    String key = run.digest() + FIRST;
    return entry.open(terms).isEmpty() ? without(key) : with(key, entry);
  }

  boolean awaitsFirstAnswer(TrainingPlan run, Terms terms) {
    return firstAnswer(run)
        .filter(
            entry ->
                entry.answer == Answer.NO || (!entry.isAllowed() && !entry.open(terms).isEmpty()))
        .isPresent();
  }

  /**
   * Notes that a run needs a higher limit for epsilon.
   *
   * @param limit the total epsilon that the owner would have to allow, as text
   */
  RunConsent wanting(TrainingPlan run, String limit, LocalDate today) {
    Entry entry =
        question(run, today, Set.of(Concern.BUDGET), Map.of(), List.of(), Optional.of(limit));
    return with(run.digest(), isDeclined(run) ? entry.with(Answer.NO) : entry);
  }

  private static Entry question(
      TrainingPlan run,
      LocalDate day,
      Set<Concern> concerns,
      Map<String, String> deviations,
      List<String> timingRisks,
      Optional<String> neededLimit) {
    String preprocessing = PreprocessingConsent.id(run);
    return new Entry(
        Answer.OPEN,
        run.id(),
        Kind.of(run),
        day,
        preprocessing,
        concerns,
        deviations,
        timingRisks,
        neededLimit);
  }

  /** Returns the concerns that still block a run; empty if the run is allowed or not on record. */
  public List<Concern> concerns(TrainingPlan run, Terms terms) {
    return entry(run)
        .filter(entry -> !entry.isAllowed())
        .map(entry -> entry.open(terms))
        .orElse(List.of());
  }

  /**
   * A setting that the owner's first consent does not cover.
   *
   * @param meaning what the setting is, in a few words
   * @param before the value in the run that this one follows, or else the covered values
   */
  public record Change(String key, String meaning, String before, String now) {}

  /** Returns the settings of a run that the owner's first consent does not cover. */
  List<Change> changedSettings(TrainingPlan run) {
    Map<String, String> agreed =
        entries.values().stream()
            .filter(entry -> entry.isAllowed() && covers(run, entry.deviations))
            .filter(
                entry ->
                    run.continuesFrom().filter(from -> from.getRun().equals(entry.run)).isPresent())
            .findAny()
            .map(Entry::deviations)
            .orElse(Map.of());
    List<Change> changes = new ArrayList<>();
    Recipe.deviations(run)
        .forEach(
            (key, now) ->
                changes.add(
                    new Change(
                        key,
                        Recipe.meaning(key),
                        agreed.getOrDefault(key, Recipe.usual(run, key)),
                        now)));
    return changes;
  }

  /** Returns the keys of the settings that the question about a run's network names. */
  List<String> timingRisks(TrainingPlan run) {
    return entry(run).map(Entry::timingRisks).orElse(List.of());
  }

  /** Returns the limit for epsilon that a run needs; empty unless it exceeds the budget. */
  public Optional<String> neededLimit(TrainingPlan run) {
    return entry(run).flatMap(Entry::neededLimit);
  }

  /**
   * Whether the owner has explicitly accepted this run, including its initial weights. It is always
   * false with differential privacy, where consent only permits training and does not vouch for the
   * weights.
   */
  public boolean isApproved(TrainingPlan run) {
    return !run.hasDifferentialPrivacy() && answer(run).equals(Optional.of(Answer.YES));
  }

  boolean allows(TrainingPlan run) {
    return entry(run).filter(Entry::isAllowed).isPresent();
  }

  boolean isDeclined(TrainingPlan run) {
    return answer(run).equals(Optional.of(Answer.NO));
  }

  boolean isOnRecord(TrainingPlan run) {
    return entry(run).isPresent();
  }

  /** Returns a copy with the other's current question about a run, unless this one has an entry. */
  RunConsent withQuestionOf(RunConsent other, TrainingPlan run) {
    return other
        .entry(run)
        .filter(_ -> !entries.containsKey(other.key(run)))
        .map(entry -> with(other.key(run), entry))
        .orElse(this);
  }

  boolean hasBegun(TrainingPlan run) {
    return allows(run) || entries.containsKey(run.digest() + BEGUN);
  }

  RunConsent withBeginning(TrainingPlan run, LocalDate today) {
    Entry note = question(run, today, Set.of(), Map.of(), List.of(), Optional.empty());
    return hasBegun(run) ? this : with(run.digest() + BEGUN, note);
  }

  boolean hasDeclinedForm(TrainingPlan run) {
    return entries.containsKey(run.digest() + FORM);
  }

  /** Stores a no to a run's whole form, or drops it. */
  RunConsent withForm(TrainingPlan run, boolean agrees, LocalDate today) {
    Entry no =
        question(run, today, Set.of(), Map.of(), List.of(), Optional.empty()).with(Answer.NO);
    return agrees ? without(run.digest() + FORM) : with(run.digest() + FORM, no);
  }

  /** Whether a run is allowed although the owner requires differential privacy. */
  boolean isException(TrainingPlan run) {
    return entry(run)
        .filter(entry -> entry.isAllowed() && !entry.concerns.contains(Concern.NO_NOISE))
        .isPresent();
  }

  /** Notes that the owner's coming answer to a training includes an exception from the noise. */
  RunConsent withException(TrainingPlan run) {
    return entry(run)
        .filter(entry -> entry.kind != Kind.STATISTICS) // it passes its exception on
        .map(entry -> with(key(run), entry.without(Concern.NO_NOISE)))
        .orElse(this);
  }

  /** Counts each yes to a training as an exception from the noise. */
  RunConsent withExceptions() {
    Map<String, Entry> changed = new LinkedHashMap<>(entries);
    changed.replaceAll(
        (_, entry) ->
            entry.answer == Answer.YES && entry.kind != Kind.STATISTICS
                ? entry.without(Concern.NO_NOISE)
                : entry);
    return new RunConsent(changed);
  }

  /** Makes each no to a limit for epsilon a no to its run, so that no later limit overrides it. */
  RunConsent withLastingRefusals() {
    RunConsent changed = this;
    for (var entry : entries.entrySet()) {
      Entry no = entry.getValue();
      if (no.answer == Answer.NO && no.concerns.contains(Concern.BUDGET)) {
        changed = changed.with(entry.getKey() + FORM, no.without(Concern.BUDGET));
      }
    }
    return changed;
  }

  RunConsent withAnswer(TrainingPlan run, boolean agrees) {
    return entry(run)
        .filter(entry -> !entry.isAllowed()) // another process may have approved it meanwhile
        // Consent alone does not settle a budget question; the owner must raise the limit.
        .filter(entry -> !agrees || !entry.concerns.contains(Concern.BUDGET))
        .map(entry -> with(key(run), entry.with(agrees ? Answer.YES : Answer.NO)))
        .orElse(this);
  }

  /** Drops the concern about settings that the owner was not shown, so that no yes covers them. */
  RunConsent withUnseenSettings(TrainingPlan run) {
    return entry(run)
        .filter(entry -> !entry.isAllowed())
        .map(entry -> with(key(run), entry.without(Concern.SETTINGS)))
        .orElse(this);
  }

  /** The owner's explicit answers, by the run's digest. */
  Map<String, Answer> answered() {
    return entries.entrySet().stream()
        .filter(
            entry -> entry.getValue().answer == Answer.YES || entry.getValue().answer == Answer.NO)
        .collect(Collectors.toMap(Map.Entry::getKey, entry -> entry.getValue().answer));
  }

  RunConsent without(TrainingPlan run) {
    return without(run.digest());
  }

  private RunConsent without(String key) {
    Map<String, Entry> changed = new LinkedHashMap<>(entries);
    changed.remove(key);
    return new RunConsent(changed);
  }

  private RunConsent with(String key, Entry entry) {
    Map<String, Entry> changed = new LinkedHashMap<>(without(key).entries);
    changed.put(key, entry);
    return new RunConsent(changed);
  }

  private Optional<Entry> entry(TrainingPlan run) {
    return Optional.ofNullable(entries.get(key(run)));
  }

  private Optional<Entry> firstAnswer(TrainingPlan run) {
    return Optional.ofNullable(entries.get(run.digest() + FIRST));
  }

  /** The key of a run's current question. Network or histograms come before the privacy budget. */
  private String key(TrainingPlan run) {
    return firstAnswer(run)
        .filter(entry -> !entry.isAllowed() || !entries.containsKey(run.digest()))
        .map(_ -> run.digest() + FIRST)
        .orElse(run.digest());
  }

  private Optional<Answer> answer(TrainingPlan run) {
    return entry(run).map(Entry::answer);
  }
}
