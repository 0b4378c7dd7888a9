package io.coppice.consent;

import io.coppice.common.Shell;
import io.coppice.common.user.DataFormatException;
import io.coppice.consent.ConsentDecision.Ask;
import io.coppice.consent.ConsentDecision.Join;
import io.coppice.consent.ConsentDecision.Objection;
import io.coppice.consent.ConsentDecision.Refuse;
import io.coppice.consent.ConsentDecision.Subject;
import io.coppice.data.table.schema.ExpectedSchema;
import io.coppice.data.table.schema.SchemaDifference;
import io.coppice.planner.Recipe;
import io.coppice.protocol.Role;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.protocol.relay.NoiseTerms;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.DefinitionValidator;
import io.coppice.run.settings.KnownNetwork;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.Partner;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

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

  private static final int SHOWN_DIGITS = 16;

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
    return rules.check(facts).orElseGet(() -> new Join(rules.state));
  }

  private Optional<ConsentDecision> check(RunFacts facts) {
    return switch (facts) {
      case RunFacts.Review _ ->
          coalition().or(this::withdrawal).or(this::answeredRun).or(this::answeredPreprocessing);
      case RunFacts.Start start -> coalition().or(this::namedDefinition).or(() -> recipe(start));
      case RunFacts.Data data ->
          check(data.start())
              .or(this::withdrawal)
              .or(() -> isAsked() ? askedUse(data) : fixedUse(data))
              .or(
                  () ->
                      run.preparesNoiselessTraining()
                          ? histograms(data)
                          : timing(data).or(() -> reserve(data)));
      case RunFacts.Cohort(int people) ->
          enough(
              AbsenceReason.SAMPLES, "The run can use only %d samples of different people", people);
      case RunFacts.Update(int round, var keepers) ->
          withdrawal()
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
   * Whether the owner had consented to a run, even if one of its partners has left since.
   *
   * @param runsPreprocess false if the owner's own code turns its data into inputs
   */
  static boolean wasAgreed(TrainingPlan run, ConsentState state, boolean runsPreprocess) {
    ConsentRules rules = new ConsentRules(run, state);
    if (!run.isPrivate()) {
      return state.terms().allowsOpenRuns();
    }
    return rules
            .partners()
            .or(rules::keepers)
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
    if (run.isPrivate()) {
      return demandedKeepers()
          .or(this::memory)
          .or(this::partners)
          .or(this::keepers)
          .or(this::quorum);
    }
    return refuseIf(
        !terms.allowsOpenRuns(),
        AbsenceReason.PRIVACY,
        "Run %s is open: everybody could read this agent's updates; it takes part in private runs only (%s).",
        run.id(),
        Shell.option("--privacy required", "open_runs=False"));
  }

  private Optional<ConsentDecision> demandedKeepers() {
    List<String> demanded =
        terms.peers() instanceof Terms.Listed listed ? listed.keepers() : List.of();
    return demanded.stream()
        .filter(keeper -> !run.keepers().contains(keeper))
        .findFirst()
        .flatMap(
            keeper ->
                refuse(
                    AbsenceReason.PRIVACY,
                    "Run %s has no keeper %s, which this agent demands.",
                    run.id(),
                    keeper));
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
        : ask(why, Subject.PARTNERS, run.members());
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
   * owner has verified every partner's key.
   */
  private Optional<ConsentDecision> partners() {
    Set<Partner> all = run.members();
    boolean isCovered =
        run.hasDifferentialPrivacy()
            && all.stream().allMatch(state::knows)
            && !sets.hasDeclined(run.partners());
    Optional<Boolean> answer =
        switch (terms.peers()) {
          case Terms.Anybody _ -> Optional.of(true);
          case Terms.Listed listed -> Optional.of(isCovered || listed.partners().equals(all));
          case Terms.Asked _ ->
              sets.toRun(all).or(() -> isCovered ? Optional.of(true) : Optional.empty());
        };
    return agreement(Subject.PARTNERS, all, answer);
  }

  private Optional<ConsentDecision> sum() {
    return run.hasDifferentialPrivacy() ? Optional.empty() : partners().or(this::quorum);
  }

  /**
   * Checks that the owner accepts sums without noise that lack partners. Trust in the operator does
   * not cover that, because every reader of the log can compare them.
   */
  private Optional<ConsentDecision> quorum() {
    if (!run.hasNoiselessQuorum()) {
      return Optional.empty();
    }
    int quorum = run.definition().getPrivacy().getQuorum();
    Optional<Boolean> answer =
        switch (terms.peers()) {
          case Terms.Anybody anybody -> Optional.of(quorum >= anybody.quorum());
          case Terms.Listed listed -> Optional.of(quorum >= listed.quorum());
          // A keeper without data has no update to lose. It waits for all partners in round 0.
          case Terms.Asked owner when Role.KEEPER_ONLY.includes(owner.partner()) ->
              Optional.of(true);
          case Terms.Asked owner -> owner.quorums().to(run.members(), quorum);
        };
    if (answer.orElse(false)) {
      return Optional.empty();
    }
    String sentence =
        "You stay out of run %s: it may continue with %d of its %d partners, so others may learn your update. To accept that, pass %s."
            .formatted(
                run.id(),
                quorum,
                run.partners().size(),
                Shell.option("--quorum " + quorum, "quorum=" + quorum));
    AbsenceReason reason = answer.isEmpty() ? AbsenceReason.UNANSWERED : AbsenceReason.DECLINED;
    return ask(new Objection(reason, sentence), Subject.QUORUM, Set.of());
  }

  private Optional<ConsentDecision> ownKeeper() {
    return refuseIf(
        terms.peers() instanceof Terms.Asked owner && !owner.runsKeeper(),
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
    return agreement(Subject.KEEPERS, keepers, sets.toKeepers(keepers));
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
    List<String> trusted =
        switch (terms.peers()) {
          case Terms.Asked owner -> List.of(owner.partner());
          case Terms.Listed listed -> listed.keepers();
          case Terms.Anybody _ -> List.of();
        };
    boolean isKept = keepers.size() >= run.leastKeepers() && keepers.keySet().containsAll(trusted);
    return refuseIf(
        !isKept || state.budget().wouldRepeat(run, keepers, round),
        AbsenceReason.KEYS,
        "You skip round %d of run %s, because %s.",
        round,
        run.id(),
        isKept ? "you have sent it for other keepers before" : "it lacks a keeper that you need");
  }

  private Optional<ConsentDecision> agreement(
      Subject subject, Set<Partner> partners, Optional<Boolean> answer) {
    if (answer.orElse(false)) {
      return Optional.empty();
    }
    String what = subject == Subject.KEEPERS ? "rely on these keepers" : "exactly these partners";
    String sentence =
        "Run %s waits: you have not agreed to %s and their keys: %s."
            .formatted(run.id(), what, PartnerSets.names(partners));
    AbsenceReason reason = answer.isEmpty() ? AbsenceReason.UNANSWERED : AbsenceReason.DECLINED;
    return ask(new Objection(reason, sentence), subject, partners);
  }

  // The definition

  private Optional<ConsentDecision> namedDefinition() {
    String named = terms.definition().orElse("");
    return refuseIf(
        !run.digest().startsWith(named),
        AbsenceReason.CONSENT,
        "Run %s has the definition %s, but --definition allows only %s.",
        run.id(),
        shortDigest(),
        named);
  }

  private Optional<ConsentDecision> recipe(RunFacts.Start start) {
    if (!run.isPrivate() || run.hasDifferentialPrivacy()) {
      return Optional.empty(); // with differential privacy, timing() checks the run instead
    }
    return (checksLink() ? link(start) : foreignWeights())
        .or(() -> DefinitionValidator.refusal(run.definition()).flatMap(this::decline))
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
    if (run.continuesFrom().isEmpty()
        || terms.definition().isPresent()
        || terms.peers() instanceof Terms.Anybody) {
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

  /**
   * Refuses initial weights from an untrusted operator, because crafted weights can expose samples.
   * For a new model, an interactive owner is asked later instead, together with the run's settings.
   */
  private Optional<ConsentDecision> foreignWeights() {
    boolean isTrusted =
        terms.weights() == Terms.Weights.ANY
            || terms.definition().isPresent()
            || (isAsked() && run.continuesFrom().isEmpty());
    return refuseIf(
        !isTrusted && !KnownNetwork.hasPublicStart(run.definition()),
        AbsenceReason.CONSENT,
        "Private run %s has a network of its own, whose weights could make sums show single"
            + " samples: read 'coppice run show %1$s', and allow it with --definition %s.",
        run.id(),
        shortDigest());
  }

  private Optional<ConsentDecision> samplesPerRound() {
    var training = run.definition().getTraining();
    long used = (long) training.getLocalSteps() * training.getBatchSize();
    return run.hasExactSums() // such runs use all samples in each round
        ? Optional.empty()
        : enough(
            AbsenceReason.CONSENT, "Run " + run.id() + " uses only %d samples of an agent", used);
  }

  private Optional<ConsentDecision> enough(AbsenceReason reason, String what, long found) {
    return refuseIf(
        found < terms.samples(),
        reason,
        what + "; in a private run there must be at least %d, or the sum could show them.",
        found,
        terms.samples());
  }

  private String shortDigest() {
    return run.digest().substring(0, SHOWN_DIGITS);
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

  /**
   * Checks a run's settings and preprocessing for an interactive owner. Open questions about both
   * are recorded together, so that one prompt can cover them.
   */
  private Optional<ConsentDecision> askedUse(RunFacts.Data data) {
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
          run.countsRawValues() ? Subject.HISTOGRAMS : Subject.NETWORK,
          Set.of());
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
    return ask(why, Subject.RUN, Set.of());
  }

  private Optional<ConsentDecision> fixedUse(RunFacts.Data data) {
    if (terms.allowsOpenRuns() || terms.definition().isPresent()) {
      return requiredNoise();
    }
    return requiredNoise()
        .or(this::usualRecipe)
        .or(() -> data.schema().flatMap(this::usualPreprocessing));
  }

  private Optional<ConsentDecision> usualRecipe() {
    Map<String, String> deviations =
        run.hasDifferentialPrivacy() || terms.trustsRecipes() ? Map.of() : Recipe.deviations(run);
    return refuseIf(
        !deviations.isEmpty(),
        AbsenceReason.CONSENT,
        "Run %s has no noise, and other settings than the defaults (%s), so its sums could show"
            + " whole rows. Read 'coppice run show %1$s', and allow it with --definition %s.",
        run.id(),
        String.join(", ", Recipe.texts(deviations)),
        shortDigest());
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

  private Optional<ConsentDecision> usualPreprocessing(ExpectedSchema schema) {
    List<SchemaDifference> differences =
        schema.differences(run.dataSpec(), !run.hasDifferentialPrivacy());
    return refuseIf(
        !differences.isEmpty(),
        AbsenceReason.CONSENT,
        "Run %s preprocesses the data in an unusual way. %s Read 'coppice run show %1$s', and allow it with --definition %s.",
        run.id(),
        differences.stream().map(SchemaDifference::sentence).collect(Collectors.joining(" ")),
        run.digest());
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
    return ask(why, Subject.PREPROCESSING, Set.of());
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
        && terms.definition().isEmpty()
        && !(terms.peers() instanceof Terms.Anybody)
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
    boolean waits = runs.awaitsFirstAnswer(run, terms);
    if (isAsked()) {
      state = state.with(runs);
      return waits ? answeredRun() : Optional.empty();
    }
    return refuseIf(
        waits,
        AbsenceReason.CONSENT,
        "Run %s has unverified weights, or an unusual network or scaling, so its response time could show a person. Read 'coppice run show %1$s', and allow it with --definition %s.",
        run.id(),
        shortDigest());
  }

  /**
   * Decides about the noisy histograms that prepare a run without differential privacy. An owner
   * who requires differential privacy is asked for an exception, and the privacy budget is charged.
   * For other owners they are normally free, but repeating them on the same samples needs consent,
   * because the noise could be averaged away.
   */
  private Optional<ConsentDecision> histograms(RunFacts.Data data) {
    PrivacyBudget budget = state.budget().releasing(data.endedRuns()::contains);
    List<String> earlier = budget.isFree(run) ? List.of() : budget.freeRuns(data.cohort());
    if (isAsked()) {
      Set<RunConsent.Concern> concerns =
          terms.requiresNoise()
              ? Set.of(RunConsent.Concern.NO_NOISE)
              : earlier.isEmpty() ? Set.of() : Set.of(RunConsent.Concern.RECOUNT);
      state = state.with(state.runs().considerHistograms(run, concerns, data.today()));
      if (state.runs().awaitsFirstAnswer(run, terms)) {
        return answeredRun();
      }
    } else if (!earlier.isEmpty() && !isNamedRepeat(earlier)) {
      return refuse(
          AbsenceReason.CONSENT,
          "Run %s repeats the histograms of run %s, which weakens their noise; to allow that once, add %s to --run.",
          run.id(),
          earlier.getLast(),
          firstAttempt(run.id()));
    }
    if (!mayBeFree()) {
      return reserve(data);
    }
    state = state.with(budget.reserveFree(run, data.cohort())).with(state.runs().without(run));
    return Optional.empty();
  }

  /**
   * Whether the owner's options allow this run to repeat histograms of the same samples. Each run
   * named in {@code --run} may do so once.
   */
  private boolean isNamedRepeat(List<String> earlier) {
    String name = firstAttempt(run.id());
    return terms.countingRuns().isEmpty()
        || (terms.countingRuns().get().contains(name)
            && earlier.stream().map(ConsentRules::firstAttempt).noneMatch(name::equals));
  }

  private static String firstAttempt(String id) {
    return id.replaceFirst("-\\d+$", "");
  }

  private boolean mayBeFree() {
    return !terms.requiresNoise()
        && run.definition().getPrivacy().getEpsilon() <= NoiseTerms.DEFAULT_LIMIT;
  }

  private Optional<ConsentDecision> spendFree(Map<String, KeeperKeys> keepers) {
    boolean limitsRepeats = isAsked() || terms.countingRuns().isPresent();
    if ((limitsRepeats && !state.budget().isFree(run))
        || state.budget().wouldRepeat(run, keepers, 0)) {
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
    if (!isAsked()) {
      return excess(changed, needed);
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

  private boolean isAsked() {
    return terms.peers() instanceof Terms.Asked;
  }

  private Objection declined(AbsenceReason reason) {
    return new Objection(
        reason, "You stay out of run %s: you have said no to it.".formatted(run.id()));
  }

  private Objection unanswered(String what) {
    return new Objection(
        AbsenceReason.UNANSWERED, "Run %s waits: you have not %s.".formatted(run.id(), what));
  }

  /** Asks an interactive owner, and refuses for a service whose consent is fixed by options. */
  private Optional<ConsentDecision> ask(Objection why, Subject subject, Set<Partner> partners) {
    return Optional.of(isAsked() ? new Ask(state, why, subject, partners) : new Refuse(state, why));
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
