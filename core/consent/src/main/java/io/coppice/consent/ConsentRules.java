package io.coppice.consent;

import io.coppice.common.Shell;
import io.coppice.common.user.DataFormatException;
import io.coppice.consent.ConsentDecision.Ask;
import io.coppice.consent.ConsentDecision.Join;
import io.coppice.consent.ConsentDecision.Objection;
import io.coppice.consent.ConsentDecision.Refuse;
import io.coppice.consent.ConsentDecision.Subject;
import io.coppice.consent.PartnerSets.Word;
import io.coppice.data.table.schema.ExpectedSchema;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.protocol.relay.NoiseTerms;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.DefinitionValidator;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.Partner;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Decides whether an organisation ("partner") takes part in a run. It does no I/O; {@link
 * ConsentPolicy} gathers the facts, and stores the result.
 *
 * <p>The <em>owner</em> consents for the partner. The <em>operator</em> defines runs, and is not
 * trusted. A <em>keeper</em> is a partner's service that helps to unmask the sums of secure
 * aggregation.
 */
/*
 * Each rule returns empty if it has no objection. The operator learns the reason for the first
 * objection, so rules that look at the data come after those on partners and settings. Privacy
 * budget is reserved last, so that a run that waits for consent holds none.
 */
public final class ConsentRules {

  private final TrainingPlan run;
  private final Terms terms;
  private final PartnerSets sets;
  private ConsentState state;

  private ConsentRules(TrainingPlan run, ConsentState state) {
    this.run = run;
    this.state = state;
    this.terms = state.terms();
    this.sets = state.sets();
  }

  /**
   * Decides whether the partner takes a step of a run. The decision depends only on the arguments.
   */
  public static ConsentDecision decide(TrainingPlan run, ConsentState state, RunFacts facts) {
    ConsentRules rules = new ConsentRules(run, state);
    return (rules.terms.owner().isPresent() ? rules.check(facts) : rules.checkWithoutOwner(facts))
        .orElseGet(() -> new Join(rules.state));
  }

  private Optional<ConsentDecision> check(RunFacts facts) {
    return switch (facts) {
      case RunFacts.Review _ ->
          coalition()
              .or(this::withdrawal)
              .or(this::gaps)
              .or(this::answeredRun)
              .or(this::answeredPreprocessing);
      case RunFacts.Start start -> coalition().or(() -> recipe(start));
      case RunFacts.Data data ->
          check(data.start())
              .or(this::withdrawal)
              .or(this::gaps)
              .or(() -> use(data))
              .or(
                  () ->
                      run.preparesNoiselessTraining()
                          ? histograms(data)
                          : timing(data).or(() -> reserve(data)))
              .or(() -> noteBeginning(data));
      case RunFacts.Cohort(int people) -> cohort(people);
      case RunFacts.Update(int round, var keepers) ->
          withdrawal()
              .or(this::gaps)
              .or(this::newDemandForNoise)
              .or(this::unkept)
              .or(this::quorum)
              .or(() -> roundKeepers(round, keepers))
              .or(() -> spend(round, keepers));
      case RunFacts.Resume(boolean hasSeenEnd) -> memory().or(() -> rollback(hasSeenEnd));
      case RunFacts.Keep _ -> ownKeeper();
      case RunFacts.Sum _ -> memory().or(this::sum);
    };
  }

  /**
   * The rules for an agent in open runs, and for trials. A trial refuses what every owner would, so
   * that it shows what works in a real coalition.
   */
  private Optional<ConsentDecision> checkWithoutOwner(RunFacts facts) {
    return switch (facts) {
      case RunFacts.Start _, RunFacts.Data _ ->
          kindOfRun().or(this::withdrawal).or(this::disclosureLimits);
      case RunFacts.Cohort(int people) -> cohort(people);
      case RunFacts.Update _ -> withdrawal();
      case RunFacts.Resume(boolean hasSeenEnd) -> rollback(hasSeenEnd);
      case RunFacts.Review _, RunFacts.Keep _, RunFacts.Sum _ -> Optional.empty();
    };
  }

  /** Whether the owner has yet to accept a private run's set of partners. */
  static boolean needsPartners(TrainingPlan run, ConsentState state) {
    return new ConsentRules(run, state).partners().isPresent();
  }

  static boolean needsKeepers(TrainingPlan run, ConsentState state) {
    return new ConsentRules(run, state).keepers().isPresent();
  }

  static boolean needsQuorum(TrainingPlan run, ConsentState state) {
    return new ConsentRules(run, state).quorum().isPresent();
  }

  /**
   * Whether the owner had consented to a run, even if one of its partners has left since.
   *
   * @param runsPreprocess false if the owner's own code turns its data into inputs
   */
  static boolean wasAgreed(TrainingPlan run, ConsentState state, boolean runsPreprocess) {
    ConsentRules rules = new ConsentRules(run, state);
    if (!run.isPrivate()) {
      return state.terms().runs().include(run);
    }
    return rules
            .partners()
            .or(rules::keepers)
            .or(rules::declinedForm)
            .or(rules::answeredRun)
            .or(rules::answeredPreprocessing)
            .isEmpty()
        && (state.runs().allows(run) || rules.requiredNoise().isEmpty())
        && (!runsPreprocess || state.preprocessing().allows(run))
        && (!run.hasDifferentialPrivacy()
            || state.budget().hasSpent(run)
            || rules.isAffordable(state.budget().reserve(run, Set.of(), false).needed(run)));
  }

  // Partners

  private Optional<ConsentDecision> coalition() {
    return run.isPrivate()
        ? memory().or(this::partners).or(this::keepers).or(this::quorum).or(this::declinedForm)
        : kindOfRun();
  }

  private Optional<ConsentDecision> kindOfRun() {
    return refuseIf(
        !terms.runs().include(run),
        AbsenceReason.PRIVACY,
        run.isPrivate()
            ? "Run %s is private, and 'coppice agent' takes part only in open runs: use 'coppice join'."
            : "Run %s is open, so everybody could read your updates. You take part only in private runs"
                + Shell.option(".", " (open_runs=False)."),
        run.id());
  }

  /** A no to several clauses at once binds this run, even if other runs get a yes to each. */
  private Optional<ConsentDecision> declinedForm() {
    return state.runs().hasDeclinedForm(run)
        ? ask(declined(AbsenceReason.CONSENT), Subject.FORM)
        : Optional.empty();
  }

  /**
   * Objects to revoked keys and rolled-back runs. The partner's own records overrule the log here,
   * even for runs that have begun.
   */
  private Optional<ConsentDecision> memory() {
    boolean isLost = state.lostRuns().contains(run.id());
    Set<Partner> retired = sets.retired(run.members());
    if (retired.isEmpty()) {
      return rollback(isLost);
    }
    Objection why =
        new Objection(
            AbsenceReason.RETIRED,
            "You stay out of run %s: it has replaced or withdrawn keys of %s."
                .formatted(run.id(), PartnerSets.names(retired)));
    return isLost || sets.hasReplaced(retired)
        ? Optional.of(new Refuse(state, why))
        : ask(why, Subject.PARTNERS);
  }

  private Optional<ConsentDecision> rollback(boolean isFound) {
    return refuseIf(
        isFound,
        AbsenceReason.RESTORED,
        "You stay out of run %s: the log was rolled back, and you remember another run with this name.",
        run.id());
  }

  /**
   * Checks that the owner has accepted exactly this set of partners, because subtracting sums with
   * and without a partner would expose its update. With differential privacy, it is enough that the
   * owner has verified every partner's key itself.
   */
  private Optional<ConsentDecision> partners() {
    Set<Partner> all = run.members();
    boolean isCovered =
        run.hasDifferentialPrivacy()
            && !owner().hasList()
            && all.stream().allMatch(state::knows)
            && !sets.hasDeclined(run.partners())
            && !sets.wasPassedOver(all);
    return agreement(
        Subject.PARTNERS,
        sets.toRun(all)
            .filter(yes -> !yes || holds(Word.YES, all))
            .or(() -> isCovered ? Optional.of(true) : Optional.empty()),
        "exactly these partners and their keys: " + PartnerSets.names(all));
  }

  /** Whether a yes still covers this run, although a newer list may name another set. */
  private boolean holds(Word yes, Set<Partner> set) {
    // A keeper without data does not note which runs have begun. It has no update to lose.
    return !terms.hasData() || !sets.isSuperseded(yes, set) || state.runs().hasBegun(run);
  }

  private Optional<ConsentDecision> noteBeginning(RunFacts.Data data) {
    if (owner().hasList() && run.isPrivate()) {
      state = state.with(state.runs().withBeginning(run, data.today()));
    }
    return Optional.empty();
  }

  private Optional<ConsentDecision> sum() {
    return run.hasDifferentialPrivacy() ? Optional.empty() : partners().or(this::quorum);
  }

  /**
   * Checks that the owner accepts sums without noise that lack partners. Trust in the operator does
   * not cover that, because every reader of the log can compare them.
   */
  private Optional<ConsentDecision> quorum() {
    // A keeper without data has no update to lose. It waits for all partners in round 0.
    if (!run.hasNoiselessQuorum() || !terms.hasData()) {
      return Optional.empty();
    }
    int quorum = run.definition().getPrivacy().getQuorum();
    return agreement(
        Subject.FORM,
        terms.quorums().to(run.members(), quorum),
        "a quorum of %d of its %d partners, with which others may learn your update"
            .formatted(quorum, run.partners().size()));
  }

  private Optional<ConsentDecision> ownKeeper() {
    return refuseIf(
        !owner().runsKeeper(),
        AbsenceReason.NO_KEEPER,
        "Run %s waits for your keeper, but you run none. Ask the operator for a new run, or pass %s.",
        run.id(),
        Shell.option("--keeper", "keeper=True"));
  }

  private Optional<ConsentDecision> keepers() {
    if (!terms.reliesOnOthers(run)) {
      return Optional.empty();
    }
    Set<Partner> keepers = PartnerSets.keepers(run);
    return agreement(
        Subject.FORM,
        sets.toKeepers(keepers, owner().hasList()).filter(yes -> !yes || holds(Word.RELY, keepers)),
        "rely on these keepers and their keys: " + PartnerSets.names(keepers));
  }

  /**
   * Repeats the checks of keys, rollbacks and keepers before each update, if this partner has no
   * keeper that could halt the run.
   */
  private Optional<ConsentDecision> unkept() {
    return terms.reliesOnOthers(run) ? memory().or(this::keepers) : Optional.empty();
  }

  /**
   * Checks the keepers of a round, because the operator could fake their outages. The keeper that
   * the owner trusts must be present, and no round gets updates for two sets of keepers.
   */
  private Optional<ConsentDecision> roundKeepers(int round, Map<String, KeeperKeys> keepers) {
    if (!run.mayLackKeepers()) {
      return Optional.empty();
    }
    boolean isKept = keepers.size() >= run.leastKeepers() && keepers.containsKey(owner().partner());
    return refuseIf(
        !isKept || state.budget().wouldRepeat(run, keepers, round),
        AbsenceReason.KEYS,
        "You skip round %d of run %s, because %s.",
        round,
        run.id(),
        isKept ? "you have sent it for other keepers before" : "it lacks a keeper that you need");
  }

  private Optional<ConsentDecision> agreement(
      Subject subject, Optional<Boolean> answer, String what) {
    if (answer.orElse(false)) {
      return Optional.empty();
    }
    boolean isDeclined = answer.isPresent() || state.runs().hasDeclinedForm(run);
    Objection open = unanswered("agreed to " + what);
    return ask(isDeclined ? new Objection(AbsenceReason.DECLINED, open.sentence()) : open, subject);
  }

  // The definition

  private Optional<ConsentDecision> recipe(RunFacts.Start start) {
    if (!run.isPrivate() || run.hasDifferentialPrivacy()) {
      return Optional.empty(); // with differential privacy, timing() checks the run instead
    }
    return (checksLink() ? link(start) : Optional.<ConsentDecision>empty())
        .or(this::disclosureLimits);
  }

  /** Refuses settings with which sums without noise would show single samples. */
  private Optional<ConsentDecision> disclosureLimits() {
    return !run.isPrivate() || run.hasDifferentialPrivacy()
        ? Optional.empty()
        : DefinitionValidator.refusal(run.definition())
            .flatMap(this::decline)
            .or(this::samplesPerRound);
  }

  /**
   * Whether the caller must verify that the initial weights come from an earlier run. That takes a
   * full audit of that run, so it is skipped if the decision does not depend on it.
   */
  static boolean needsLink(TrainingPlan run, ConsentState state) {
    ConsentRules rules = new ConsentRules(run, state);
    return run.isPrivate()
        && !run.hasDifferentialPrivacy()
        && rules.checksLink()
        && rules.coalition().isEmpty();
  }

  private boolean checksLink() {
    if (run.continuesFrom().isEmpty() || terms.owner().isEmpty()) {
      return false;
    }
    // This owner may trust the operator's weights, but those who rely on its keeper may not.
    boolean checksForOthers = !run.allPartnersKeep() && !terms.reliesOnOthers(run);
    return terms.weights() == Terms.Weights.VERIFIED || checksForOthers;
  }

  /**
   * Checks that a run starts from the model of an earlier run with known partners. Unknown ones
   * could be the operator's fakes, and could have trained any weights.
   */
  private Optional<ConsentDecision> link(RunFacts.Start start) {
    String subject =
        "Run %s continues run %s".formatted(run.id(), run.continuesFrom().orElseThrow().getRun());
    if (start.earlier().isEmpty()) {
      return decline(subject + ", which the log lacks.");
    }
    if (sets.hasOnlyRetiredKeepers(start.earlier().get())) {
      return decline(subject + ", whose keepers all have replaced or withdrawn keys.");
    }
    List<Partner> strangers =
        start.earlier().get().members().stream().filter(partner -> !state.knows(partner)).toList();
    return strangers.isEmpty()
        ? start.linkFault().flatMap(this::decline)
        : decline(
            subject
                + ", which had partners that you do not know: "
                + PartnerSets.names(strangers)
                + ".");
  }

  private Optional<ConsentDecision> samplesPerRound() {
    var training = run.definition().getTraining();
    long used = (long) training.getLocalSteps() * training.getBatchSize();
    return run.hasExactSums() // such runs use all samples in each round
        ? Optional.empty()
        : enough(
            AbsenceReason.CONSENT, "Run " + run.id() + " uses only %d samples of an agent", used);
  }

  private Optional<ConsentDecision> cohort(int people) {
    return enough(
        AbsenceReason.SAMPLES, "The run can use only %d samples of different people", people);
  }

  private Optional<ConsentDecision> enough(AbsenceReason reason, String what, long found) {
    return refuseIf(
        found < DisclosureLimits.MIN_SAMPLES,
        reason,
        what + "; in a private run there must be at least %d, or the sum could show them.",
        found,
        DisclosureLimits.MIN_SAMPLES);
  }

  // The use of the data

  /**
   * Stops the agent after consent is withdrawn. The keeper continues, because it reads no data, and
   * the other partners may need it.
   */
  private Optional<ConsentDecision> withdrawal() {
    return refuseIf(
        state.isWithdrawn(),
        AbsenceReason.CONSENT,
        "You stay out of run %s: you have withdrawn your consent.",
        run.id());
  }

  /** Waits for the owner's answers about its data. Open runs need an explicit option anyway. */
  private Optional<ConsentDecision> gaps() {
    boolean isNew =
        run.hasDifferentialPrivacy() ? !state.budget().hasSpent(run) : !state.runs().allows(run);
    if (terms.has(Terms.Gap.NOISE_SINCE_UPGRADE) && run.isPrivate() && isNew) {
      return ask(unanswered("said whether runs need differential privacy"), Subject.NOISE);
    }
    boolean lacksPeople =
        terms.has(Terms.Gap.PEOPLE) || (terms.has(Terms.Gap.PEOPLE_SINCE_UPGRADE) && isNew);
    // Histograms before a training without noise promise nothing that the training would keep.
    return lacksPeople && run.hasDifferentialPrivacy() && !run.preparesNoiselessTraining()
        ? ask(unanswered("said that each sample is from a different person"), Subject.PEOPLE)
        : Optional.empty();
  }

  /** Stops a run without noise that has begun, unless the owner has made an exception for it. */
  private Optional<ConsentDecision> newDemandForNoise() {
    return run.hasDifferentialPrivacy() || state.runs().isException(run)
        ? Optional.empty()
        : requiredNoise();
  }

  /**
   * Checks a run's settings and preprocessing. Open questions about both are recorded together, so
   * that one prompt can cover them.
   */
  private Optional<ConsentDecision> use(RunFacts.Data data) {
    RunConsent before = state.runs();
    if (run.isPrivate() && !run.hasDifferentialPrivacy()) {
      state = state.with(before.consider(run, data, terms));
    }
    boolean isWaiting = !run.hasDifferentialPrivacy() && answeredRun().isPresent();
    RunConsent after = state.runs();
    // Do not record the run yet. If its preprocessing is refused, it must not count as the one
    // training from scratch that needs no question.
    state = state.with(before);
    Optional<ConsentDecision> unfit =
        data.schema().flatMap(schema -> preprocessing(schema, data.statistics()));
    if (unfit.isPresent() && !isWaiting) {
      return unfit;
    }
    state = state.with(after);
    return isWaiting ? answeredRun() : run.isPrivate() ? Optional.empty() : requiredNoise();
  }

  private Optional<ConsentDecision> answeredRun() {
    if (state.runs().awaitsFirstAnswer(run, terms)) {
      return ask(
          state.runs().isDeclined(run)
              ? declined(AbsenceReason.CONSENT)
              : unanswered(
                  run.countsRawValues() ? "agreed to its histograms" : "agreed to its network"),
          Subject.FORM);
    }
    List<RunConsent.Concern> concerns = state.runs().concerns(run, terms);
    boolean isDeclined = state.runs().isDeclined(run);
    if (concerns.isEmpty() && (!isDeclined || run.hasDifferentialPrivacy())) {
      return Optional.empty();
    }
    Objection why;
    if (isDeclined) {
      boolean isAboutNoise =
          run.hasDifferentialPrivacy() || concerns.contains(RunConsent.Concern.NO_NOISE);
      why = declined(isAboutNoise ? AbsenceReason.BUDGET : AbsenceReason.CONSENT);
    } else {
      why =
          unanswered(
              run.hasDifferentialPrivacy()
                  ? "raised your limit for epsilon to "
                      + state.runs().neededLimit(run).orElseThrow()
                  : "agreed to this run without differential privacy");
    }
    return ask(why, run.hasDifferentialPrivacy() ? Subject.LIMIT : Subject.FORM);
  }

  private Optional<ConsentDecision> preprocessing(
      ExpectedSchema schema, Optional<TrainingPlan> statistics) {
    try {
      state = state.with(state.preprocessing().consider(run, schema, statistics));
    } catch (DataFormatException e) {
      return refuse(
          AbsenceReason.DATA, "Run %s cannot use your data: %s", run.id(), e.getMessage());
    }
    return answeredPreprocessing();
  }

  private Optional<ConsentDecision> answeredPreprocessing() {
    if (!state.preprocessing().needsYes(run)) {
      return Optional.empty();
    }
    Objection why =
        state.preprocessing().isDeclined(run)
            ? new Objection(
                AbsenceReason.CONSENT,
                "You stay out of run %s: you have said no to its preprocessing."
                    .formatted(run.id()))
            : unanswered("agreed to its preprocessing");
    return ask(why, Subject.FORM);
  }

  // Differential privacy

  private Optional<ConsentDecision> requiredNoise() {
    return refuseIf(
        (!run.hasDifferentialPrivacy() || run.preparesNoiselessTraining()) && terms.requiresNoise(),
        AbsenceReason.BUDGET,
        "Run %s %s privacy.epsilon, and you require differential privacy in every run.",
        run.id(),
        run.hasDifferentialPrivacy() ? "prepares a training without" : "has no");
  }

  /** Whether the decision depends on the run's {@link RunFacts.Ancestry}. */
  static boolean checksTiming(TrainingPlan run, Terms terms) {
    return run.hasDifferentialPrivacy()
        && !(terms.weights() == Terms.Weights.ANY && terms.trustsRecipes());
  }

  /**
   * Checks for timing side channels, which differential privacy does not cover: see {@link
   * TimingRisks}.
   */
  private Optional<ConsentDecision> timing(RunFacts.Data data) {
    if (!run.hasDifferentialPrivacy()) {
      return Optional.empty();
    }
    RunConsent runs =
        state
            .runs()
            .considerNetwork(
                run, data, terms, checksTiming(run, terms) && !state.budget().hasSpent(run));
    state = state.with(runs);
    return runs.awaitsFirstAnswer(run, terms) ? answeredRun() : Optional.empty();
  }

  /**
   * Decides about the noisy histograms that prepare a run without differential privacy. An owner
   * who requires differential privacy is asked for an exception, and the privacy budget is charged.
   * For other owners they are normally free, but repeating them on the same samples needs consent,
   * because the noise could be averaged away.
   */
  private Optional<ConsentDecision> histograms(RunFacts.Data data) {
    PrivacyBudget budget = state.budget().releasing(data.endedRuns()::contains);
    boolean isRepeat = !budget.isFree(run) && !budget.freeRuns(data.cohort()).isEmpty();
    state = state.with(state.runs().considerHistograms(run, terms, isRepeat, data.today()));
    if (state.runs().awaitsFirstAnswer(run, terms)) {
      return answeredRun();
    }
    if (!mayBeFree()) {
      return reserve(data);
    }
    state = state.with(budget.reserveFree(run, data.cohort())).with(state.runs().without(run));
    return Optional.empty();
  }

  private boolean mayBeFree() {
    return !terms.requiresNoise()
        && run.definition().getPrivacy().getEpsilon() <= NoiseTerms.DEFAULT_LIMIT;
  }

  private Optional<ConsentDecision> spendFree(Map<String, KeeperKeys> keepers) {
    if (!state.budget().isFree(run) || state.budget().wouldRepeat(run, keepers, 0)) {
      return refuse(
          AbsenceReason.BUDGET,
          "You stay out of run %s: it has ended, or has had your histograms for other keepers.",
          run.id());
    }
    state = state.with(state.budget().spendFree(run, keepers));
    return Optional.empty();
  }

  private Optional<ConsentDecision> reserve(RunFacts.Data data) {
    if (!run.hasDifferentialPrivacy()) {
      return Optional.empty();
    }
    boolean isPerPerson = data.schema().filter(ExpectedSchema::hasIdentifier).isPresent();
    PrivacyBudget changed = state.budget().reserve(run, data.endedRuns(), isPerPerson);
    double needed = changed.needed(run);
    // Include the training that follows a statistics run, so that the owner is asked only once.
    if (!changed.hasSpent(run)) {
      needed += run.algorithm().muSquaredOfTraining(run);
    }
    if (isAffordable(needed)) {
      state = state.with(changed).with(state.runs().without(run));
      return Optional.empty();
    }

    double usual =
        terms.limit().isEmpty() ? GaussianAccountant.muSquared(NoiseTerms.DEFAULT_LIMIT) : 0;
    String limit = GaussianAccountant.epsilonText(Math.max(usual, needed));
    state = state.with(state.runs().wanting(run, limit, data.today()));
    return answeredRun();
  }

  /**
   * Charges a round to the privacy budget. Per-person budgets were checked only for the cost that
   * the run reserved. If it exceeds that cost, the check assumes the worst case: one person was in
   * every run.
   */
  private Optional<ConsentDecision> spend(int round, Map<String, KeeperKeys> keepers) {
    if (!run.hasDifferentialPrivacy()) {
      return Optional.empty();
    }
    if (run.preparesNoiselessTraining() && mayBeFree()) {
      return spendFree(keepers);
    }
    PrivacyBudget changed = state.budget().spend(run, keepers, round);
    boolean isPaid = changed.isPerPerson(run) && changed.isWithin(state.budget(), run);
    Optional<ConsentDecision> refusal =
        excess(changed, isPaid ? changed.needed(run) : changed.common(false));
    if (refusal.isEmpty()) {
      state = state.with(changed);
    }
    return refusal;
  }

  private boolean isAffordable(double muSquared) {
    return terms.limit().filter(limit -> muSquared <= limit.muSquared()).isPresent();
  }

  private Optional<ConsentDecision> excess(PrivacyBudget budget, double needed) {
    return terms
        .limit()
        .map(limit -> budget.excess(run, needed, limit))
        .orElse(Optional.of("Run " + run.id() + " waits: you have not set a limit for epsilon."))
        .flatMap(sentence -> refuse(AbsenceReason.BUDGET, "%s", sentence));
  }

  // Decisions

  private Terms.Owner owner() {
    return terms.owner().orElseThrow();
  }

  private Objection declined(AbsenceReason reason) {
    return new Objection(
        reason, "You stay out of run %s: you have said no to it.".formatted(run.id()));
  }

  private Objection unanswered(String what) {
    return new Objection(
        AbsenceReason.UNANSWERED, "Run %s waits: you have not %s.".formatted(run.id(), what));
  }

  private Optional<ConsentDecision> ask(Objection why, Subject subject) {
    return Optional.of(new Ask(state, why, subject));
  }

  private Optional<ConsentDecision> decline(String sentence) {
    return refuse(AbsenceReason.CONSENT, "%s", sentence);
  }

  private Optional<ConsentDecision> refuseIf(
      boolean applies, AbsenceReason reason, String format, Object... values) {
    return applies ? refuse(reason, format, values) : Optional.empty();
  }

  private Optional<ConsentDecision> refuse(AbsenceReason reason, String format, Object... values) {
    return Optional.of(
        new Refuse(state, new Objection(reason, String.format(Locale.ROOT, format, values))));
  }
}
