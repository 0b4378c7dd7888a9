package io.coppice.consent;

import io.coppice.consent.PartnerSets.Word;
import io.coppice.consent.RunConsent.Concern;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Partner;
import java.nio.file.Path;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Everything that a data owner must accept before a private run starts, so that one question can
 * cover it. A yes accepts exactly the {@link #clauses}, and a no accepts none. Immutable.
 */
/*
 * ConsentRules stops at its first objection, and looks at the data only once partners, keepers and
 * quorum are accepted. So the form looks ahead, as far as that needs no data: at the run's settings
 * and weights, and at the training that a statistics run announces. It grants nothing by itself. The
 * rules check each run against the stored answers, and ask again about whatever these do not cover.
 */
public final class ConsentForm {

  private static final List<Class<?>> GRAVEST_FIRST =
      List.of(
          Clause.Quorum.class,
          Clause.UnverifiedWeights.class,
          Clause.OtherPartners.class,
          Clause.Keepers.class,
          Clause.UnusualSettings.class,
          Clause.UnusualNetwork.class,
          Clause.Repetition.class,
          Clause.Preprocessing.class);

  /** An announcement binds neither the training's weights, nor an exception from the noise. */
  private static final Set<Concern> ANNOUNCEABLE = Set.of(Concern.SETTINGS, Concern.FRESH_START);

  /**
   * What the form needs to know besides the owner's state.
   *
   * @param announced the training that follows a statistics run, as its operator plans it
   * @param hasSpent whether the run has spent privacy budget already
   * @param directory the partner's directory
   */
  record Facts(
      RunFacts.Start start,
      Optional<TrainingPlan> announced,
      boolean hasSpent,
      Path directory,
      LocalDate today) {}

  private final TrainingPlan run;
  private final LocalDate today;
  private final RunFacts.Data withoutData;

  /** The announced training, or else the run itself. */
  private final TrainingPlan training;

  /**
   * The owner's entries about runs, with this run's question even if no agent has stored it yet.
   */
  private final RunConsent asked;

  private final List<Concern> concerns;
  private final Set<Concern> announcedConcerns = EnumSet.noneOf(Concern.class);
  private final List<Clause> clauses = new ArrayList<>();

  ConsentForm(TrainingPlan run, ConsentState state, Facts facts) {
    this.run = run;
    today = facts.today;
    withoutData =
        new RunFacts.Data(
            facts.start, Optional.empty(), Optional.empty(), Set.of(), false, 0, today);
    training = facts.announced.filter(planned -> mayFollow(planned, run)).orElse(run);
    addCoalition(state);
    boolean looksAhead = state.terms().hasData() && !state.isWithdrawn();
    boolean isHeldUp = !clauses.isEmpty() || state.runs().hasDeclinedForm(run);
    asked = looksAhead && isHeldUp ? consider(run, state, facts) : state.runs();
    concerns = asked.concerns(run, state.terms());
    concerns.forEach(concern -> add(concern, run));
    if (needsPreprocessing(state)) {
      Path file = facts.directory.resolve(PreprocessingConsent.file(run));
      clauses.add(new Clause.Preprocessing(state.preprocessing().changes(run), file));
    }
    if (looksAhead && training != run) {
      addAnnounced(state, facts);
    }
    clauses.sort(Comparator.comparing(clause -> GRAVEST_FIRST.indexOf(clause.getClass())));
  }

  private static boolean mayFollow(TrainingPlan planned, TrainingPlan statistics) {
    return statistics.preparesNoiselessTraining()
        && statistics.precedes(planned.id())
        && planned.isPrivate()
        && RunConsent.Kind.of(planned) == RunConsent.Kind.FRESH
        && planned.members().equals(statistics.members())
        && planned.dataKind() == statistics.dataKind();
  }

  private void addCoalition(ConsentState state) {
    if (ConsentRules.needsPartners(run, state)) {
      clauses.add(
          new Clause.OtherPartners(names(run.members()), state.sets().differences(run.members())));
    }
    if (ConsentRules.needsKeepers(run, state)) {
      clauses.add(new Clause.Keepers(names(PartnerSets.keepers(run))));
    }
    addQuorum(run, state);
  }

  private void addQuorum(TrainingPlan of, ConsentState state) {
    if (ConsentRules.needsQuorum(of, state)) {
      clauses.add(
          new Clause.Quorum(of.definition().getPrivacy().getQuorum(), names(of.partners())));
    }
  }

  /** Finds a run's concerns without the data. It assumes that they have no new people. */
  private RunConsent consider(TrainingPlan run, ConsentState state, Facts facts) {
    RunConsent runs = state.runs();
    Terms terms = state.terms();
    if (runs.isOnRecord(run)) {
      return runs;
    } else if (run.preparesNoiselessTraining()) {
      return runs.considerHistograms(run, terms, false, facts.today);
    } else if (run.hasDifferentialPrivacy()) {
      return runs.considerNetwork(
          run, withoutData, terms, ConsentRules.checksTiming(run, terms) && !facts.hasSpent);
    }
    return runs.consider(run, withoutData, terms);
  }

  /** A yes to histograms also covers a training without noise, and so needs a yes to its inputs. */
  private boolean needsPreprocessing(ConsentState state) {
    return run.preparesNoiselessTraining() && !concerns.isEmpty()
        ? state.preprocessing().needsYesWithoutNoise(run)
        : state.preprocessing().needsYes(run);
  }

  private void addAnnounced(ConsentState state, Facts facts) {
    addQuorum(training, state);
    announcedConcerns.addAll(consider(training, state, facts).concerns(training, state.terms()));
    announcedConcerns.retainAll(ANNOUNCEABLE);
    announcedConcerns.forEach(concern -> add(concern, training));
  }

  private void add(Concern concern, TrainingPlan of) {
    switch (concern) {
      case WEIGHTS -> clauses.add(new Clause.UnverifiedWeights());
      case SETTINGS -> {
        List<RunConsent.Change> changes = asked.changedSettings(of);
        if (!changes.isEmpty() || asked.timingRisks(of).isEmpty()) {
          clauses.add(new Clause.UnusualSettings(changes, Recipe.risks(of)));
        }
        if (!asked.timingRisks(of).isEmpty()) {
          clauses.add(new Clause.UnusualNetwork(asked.timingRisks(of)));
        }
      }
      case FRESH_START, BURST, RECOUNT -> clauses.add(new Clause.Repetition(concern));
      case NO_NOISE, BUDGET -> {} // each has a question of its own
    }
  }

  private static List<String> names(Set<Partner> partners) {
    return partners.stream().map(Partner::getName).sorted().toList();
  }

  /** What the owner must accept, the gravest first. It may be empty after an earlier no. */
  public List<Clause> clauses() {
    return List.copyOf(clauses);
  }

  /**
   * Whether the owner requires differential privacy, and must first make an exception for this run.
   * {@link #accept} stores that exception, too.
   */
  public boolean needsException() {
    return concerns.contains(Concern.NO_NOISE);
  }

  /**
   * Identifies each clause by what its answer covers. Forms of different runs share a subject if
   * one answer would settle it for both.
   */
  public List<Object> subjects() {
    return clauses.stream()
        .<Object>map(
            clause ->
                switch (clause) {
                  case Clause.Keepers _ -> List.of(clause, PartnerSets.keepers(run));
                  case Clause.Quorum _, Clause.OtherPartners _ -> List.of(clause, run.members());
                  case Clause.Preprocessing _ -> clause;
                  default -> List.of(clause, run.digest());
                })
        .toList();
  }

  /** Returns the state after the owner's yes. */
  public ConsentState accept(ConsentState before) {
    ConsentState state = before.with(before.runs().withForm(run, true, today));
    for (Clause clause : clauses) {
      state = answer(state, clause, true);
    }
    if (!concerns.isEmpty()
        && RunConsent.Kind.of(run) == RunConsent.Kind.FRESH
        && run.isPrivate()) {
      // Another run may have used up an exception, or the first start, since the form was shown.
      state = state.with(state.runs().consider(run, withoutData, state.terms()));
    }
    // Whatever has come up since then needs a new question.
    boolean isAllShown =
        concerns.containsAll(state.runs().withQuestionOf(asked, run).concerns(run, state.terms()));
    if (isAllShown && (!concerns.isEmpty() || asked.isDeclined(run))) {
      state = answerRun(state, true);
      if (run.preparesNoiselessTraining()
          && state.preprocessing().allows(run)
          && !state.preprocessing().needsYesWithoutNoise(run)) {
        // The histograms' explicit yes covers the preprocessing that follows from them.
        state = state.with(state.preprocessing().withAnswer(run, true));
      }
    }
    return announcedConcerns.isEmpty()
        ? state
        : state.with(state.runs().announcing(training, announcedConcerns, today));
  }

  /** Returns the state after the owner's no to the clauses. */
  public ConsentState decline(ConsentState before) {
    boolean isAboutRun = !concerns.isEmpty() && !concerns.contains(Concern.BUDGET);
    if (clauses.size() == 1 && !isAboutRun && announcedConcerns.isEmpty()) {
      return answer(before, clauses.getFirst(), false);
    }
    // Nobody knows which clause the owner has refused, so a run with fewer of them may ask again.
    ConsentState state = before.with(before.runs().withForm(run, false, today));
    for (Clause clause : clauses) {
      state =
          switch (clause) {
            case Clause.Keepers _ -> state.with(Word.PASSED_OVER, PartnerSets.keepers(run));
            case Clause.Quorum _, Clause.OtherPartners _ ->
                state.with(Word.PASSED_OVER, run.members());
            default -> state;
          };
    }
    return state;
  }

  /** Returns the state after the owner's no to {@linkplain #needsException the exception}. */
  public ConsentState declineException(ConsentState before) {
    ConsentState state = answerRun(before, false);
    boolean isHeldUp =
        ConsentRules.needsPartners(run, state)
            || ConsentRules.needsKeepers(run, state)
            || ConsentRules.needsQuorum(run, state);
    // Those rules come first, and would tell the operator that the owner has not answered.
    return isHeldUp ? state.with(state.runs().withForm(run, false, today)) : state;
  }

  private ConsentState answerRun(ConsentState state, boolean yes) {
    RunConsent runs = state.runs().withQuestionOf(asked, run);
    if (yes && !concerns.contains(Concern.SETTINGS)) {
      runs = runs.withUnseenSettings(run);
    }
    if (yes && needsException()) {
      runs = runs.withException(run);
    }
    return state.with(runs.withAnswer(run, yes));
  }

  /** Stores the answer to a clause that outlasts the run. */
  private ConsentState answer(ConsentState state, Clause clause, boolean yes) {
    return switch (clause) {
      case Clause.Quorum asked ->
          state.with(state.terms().quorums().with(run.members(), asked.quorum(), yes));
      case Clause.OtherPartners _ -> state.with(yes ? Word.YES : Word.NO, run.members());
      case Clause.Keepers _ ->
          state.with(yes ? Word.RELY : Word.DISTRUST, PartnerSets.keepers(run));
      case Clause.Preprocessing _ -> state.with(state.preprocessing().withAnswer(run, yes));
      default -> state;
    };
  }
}
