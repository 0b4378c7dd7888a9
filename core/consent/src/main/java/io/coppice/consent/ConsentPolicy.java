package io.coppice.consent;

import io.coppice.audit.Lineage;
import io.coppice.audit.VerifiedModels;
import io.coppice.audit.VerifiedStatistics;
import io.coppice.common.Figures;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.table.schema.ExpectedSchema;
import io.coppice.data.table.schema.SchemaDifference;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.relay.NoiseTerms;
import io.coppice.protocol.relay.RelayTransport;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.settings.KnownNetwork;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.Partner;
import java.nio.ByteBuffer;
import java.time.LocalDate;
import java.time.ZoneId;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.IntSupplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies {@link ConsentRules} for one data owner: gathers the facts from the Kafka log, decides,
 * and stores the new state. Thread-safe, so that the owner's agent (which trains) and keeper (which
 * helps to unmask the sums of secure aggregation) can share it.
 */
public final class ConsentPolicy {

  private static final Logger LOG = LoggerFactory.getLogger(ConsentPolicy.class);

  private final ConsentStore store;
  private final VerifiedLinks links;
  private final Notifier say;

  /**
   * Caches the checks of initial weights by the run's digest, because a rolled-back log may reuse
   * an id.
   */
  private final Map<String, RunFacts.Start> starts = new HashMap<>();

  private final Set<RaisedQuestion> raised = ConcurrentHashMap.newKeySet();

  private ConsentPolicy(ConsentStore store, Notifier say) {
    this.store = store;
    this.links = new VerifiedLinks(store.home());
    this.say = say;
  }

  /**
   * Creates a policy that asks the owner interactively, and allows only runs with secure
   * aggregation.
   */
  public ConsentPolicy(PartnerHome home) {
    this(home, false, _ -> {});
  }

  /**
   * Creates a policy that asks the owner interactively.
   *
   * @param say receives notes for the owner, such as what was accepted automatically
   */
  public ConsentPolicy(PartnerHome home, boolean allowsOpenRuns, Notifier say) {
    this(new ConsentStore(() -> home.terms(allowsOpenRuns), Optional.of(home)), say);
  }

  /** Creates a policy that asks nobody, and stores nothing. */
  public static ConsentPolicy of(Terms terms) {
    return of(terms, Optional.empty());
  }

  /**
   * Creates a policy with fixed terms.
   *
   * @param home the directory for a withdrawal, and for the digests that reveal a rolled-back log
   */
  public static ConsentPolicy of(Terms terms, Optional<PartnerHome> home) {
    return new ConsentPolicy(new ConsentStore(() -> terms, home), _ -> {});
  }

  /** The state as of now, without the privacy budget. */
  public ConsentState state() {
    return store.read();
  }

  /** The owner's cache of verified models. Without a directory, it stores nothing. */
  public VerifiedModels verifiedModels() {
    return links.models();
  }

  public boolean knows(Partner partner) {
    return state().knows(partner);
  }

  /** A question for the owner about the run with this digest. */
  public record RaisedQuestion(String runDigest, ConsentDecision.Objection why) {}

  /** The questions that this object's decisions have raised so far, answered or not. */
  public Set<RaisedQuestion> raisedQuestions() {
    return Set.copyOf(raised);
  }

  /** What the owner has decided. When it changes, refused runs must be checked again. */
  public record Answers(
      Terms terms,
      PartnerSets sets,
      Map<String, ?> byPreprocessing,
      Map<String, ?> byRun,
      boolean isWithdrawn) {}

  public Answers answers() {
    ConsentState now = state();
    return new Answers(
        now.terms(),
        now.sets(),
        now.preprocessing().answered(),
        now.runs().answered(),
        now.isWithdrawn());
  }

  /**
   * Decides whether a step of a run is allowed, and stores the new state before it returns.
   *
   * @throws RefusedException if the step needs the budget, and its file is damaged
   * @throws UserError if the disk fails; a retry may succeed
   */
  public ConsentDecision decide(TrainingPlan run, RunFacts facts) {
    ConsentDecision decision = decideAndStore(run, facts);
    if (decision instanceof ConsentDecision.Ask ask) {
      raised.add(new RaisedQuestion(run.digest(), ask.why()));
    }
    return decision;
  }

  private ConsentDecision decideAndStore(TrainingPlan run, RunFacts facts) {
    boolean isCharged =
        run.hasDifferentialPrivacy()
            && (facts instanceof RunFacts.Data || facts instanceof RunFacts.Update);
    if (!isCharged) { // most steps change nothing, and need no writable disk
      ConsentState now = state();
      if (facts instanceof RunFacts.Review
          && run.hasDifferentialPrivacy()
          && now.terms().hasGaps()) {
        now = now.with(store.budget()); // it shows whether the run has begun
      }
      ConsentDecision decision = ConsentRules.decide(run, now, facts);
      if (decision.state().equals(now)) {
        return decision;
      }
    }
    return store.exclusively(
        () -> {
          ConsentState before = isCharged ? state().with(store.budget()) : state();
          ConsentDecision decision = ConsentRules.decide(run, before, facts);
          store.write(before, decision.state());
          return decision;
        });
  }

  /**
   * Decides whether a run's partners and settings are acceptable. This can be slow, because it may
   * audit the earlier run that supplies the initial weights.
   */
  public ConsentDecision decideStart(EventLog log, TrainingPlan run) throws InterruptedException {
    return decide(run, start(log, run));
  }

  /**
   * Decides whether an agent joins with data of this schema, and reserves the run's privacy budget.
   *
   * @param hasNewPeople lazily computes {@link PartnerData#hasNewPeople}
   * @param cohort lazily identifies the set of samples that the run would use; see {@link
   *     PartnerData#cohort}
   */
  public ConsentDecision decideData(
      EventLog log,
      TrainingPlan run,
      Optional<ExpectedSchema> schema,
      BooleanSupplier hasNewPeople,
      IntSupplier cohort)
      throws InterruptedException {
    ConsentState before = state();
    if (run.hasDifferentialPrivacy() && before.terms().owner().isPresent()) {
      store.checkBudgetExists(() -> hasJoinedWithNoise(log));
    }
    Optional<TrainingPlan> statistics = statistics(log, run, before);
    Set<String> ended = run.hasDifferentialPrivacy() ? endedRuns(log) : Set.of();
    boolean areNew =
        RunConsent.Kind.of(run) == RunConsent.Kind.CONTINUED && hasNewPeople.getAsBoolean();
    int cohortNumber = run.preparesNoiselessTraining() ? cohort.getAsInt() : 0;
    LocalDate today = LocalDate.now(ZoneId.systemDefault());
    RunFacts.Start start =
        ConsentRules.checksTiming(run, before.terms())
            ? RunFacts.Start.of(ancestry(log, run, before))
            : start(log, run);
    ConsentDecision decision =
        decide(
            run, new RunFacts.Data(start, schema, statistics, ended, areNew, cohortNumber, today));
    if (decision instanceof ConsentDecision.Join && run.algorithm().trainsNetwork()) {
      home()
          .filter(PartnerHome::hasLostTrust)
          .filter(_ -> !before.runs().allows(run) && !decision.state().budget().hasSpent(run))
          .ifPresent(PartnerHome::noteTrustSettled); // a new run has needed no trust
    }
    PreprocessingConsent after = decision.state().preprocessing();
    if (schema.isPresent() && after.allows(run) && !before.preprocessing().allows(run)) {
      boolean isDerived = statistics.filter(source -> after.follows(run, source)).isPresent();
      // With differential privacy, minor differences from the owner's schema need no consent, so
      // they are only reported.
      if (!isDerived && !run.countsRawValues()) {
        schema.get().differences(run.dataSpec(), true).stream()
            .map(SchemaDifference::sentence)
            .forEach(line -> say.info("Run " + run.id() + ": " + line));
      }
    }
    return decision;
  }

  /**
   * Charges a run to each person who has enough privacy budget left, if budgets are per person.
   * Call it after {@link #decideData}. The other people contribute nothing. Their samples are still
   * processed, because the agent's speed would otherwise reveal their number.
   *
   * @throws RefusedException if the budget's files are damaged
   * @throws UserError if the disk fails; a retry may succeed
   */
  public Dataset withinBudgets(TrainingPlan run, Dataset data) {
    if (!run.hasDifferentialPrivacy() || !store.budget().isPerPerson(run)) {
      return data;
    }
    int[] named = IntStream.range(0, data.size()).filter(data::isNamed).toArray();
    Set<Long> present = IntStream.of(named).mapToObj(data::person).collect(Collectors.toSet());
    Set<Long> admitted =
        data.grouping().identifier().map(column -> admit(run, column, present)).orElse(Set.of());
    if (admitted.size() < present.size()) {
      say.info(
          "Run %s uses %,d of your %,d people, because the others have spent their privacy budget. The operator is not told.",
          run.id(), admitted.size(), present.size());
    }
    if (named.length < data.size()) {
      say.info(
          "Run %s leaves out %s without an identifier, because their privacy budget cannot be tracked.",
          run.id(), Figures.count(data.size() - named.length, "sample"));
    }
    return data.withholding(i -> !data.isNamed(i) || !admitted.contains(data.person(i)));
  }

  private Set<Long> admit(TrainingPlan run, String identifier, Set<Long> present) {
    Function<PersonBudgets, Set<Long>> charge =
        people -> {
          if (people.areAllNew(present)) {
            say.warning(
                "new-identifiers",
                "no %s in your data was in an earlier run. If the same people have new identifiers, their privacy budgets wrongly start from zero. In that case, stop and remove 'identifier' from data.yaml.",
                identifier);
          }
          return people.admit(run, present, store.budget(), state().terms().limit().orElseThrow());
        };
    return store.exclusively(() -> store.changePeople(identifier, charge));
  }

  /**
   * Returns the owner's privacy requirements and spent budget, from which the run's operator
   * chooses an epsilon. The policy must have a {@link PartnerHome}.
   *
   * @param open ids of the runs that still need the budget that they have reserved
   * @param isPerPerson whether the data have identifiers that are stable across exports
   * @throws RefusedException if the budget's file is damaged
   * @throws UserError if the disk fails; a retry may succeed
   */
  public NoiseTerms noiseTerms(Set<String> open, boolean isPerPerson) {
    PartnerHome home = home().orElseThrow();
    return new NoiseTerms(
        home.noise(),
        home.limit().map(PrivacyBudget.Limit::epsilon).orElse((double) NoiseTerms.DEFAULT_LIMIT),
        store.budget().releasing(id -> !open.contains(id)).common(isPerPerson),
        isPerPerson,
        home.runsKeeper(),
        remarks());
  }

  /** What {@code run start} must know to name this partner's obstacles. */
  public Set<NoiseTerms.Remark> remarks() {
    PartnerHome home = home().orElseThrow();
    DataAnswers answers = new DataAnswers(home);
    Set<NoiseTerms.Remark> remarks = EnumSet.noneOf(NoiseTerms.Remark.class);
    if (answers.lacksPeople()) {
      remarks.add(NoiseTerms.Remark.LACKS_PEOPLE);
    }
    if (answers.use().filter(use -> use.reader() == DataUse.Reader.OWN_LOOP).isPresent()) {
      remarks.add(NoiseTerms.Remark.OWN_LOOP);
    }
    if (home.hasLostTrust()) {
      remarks.add(NoiseTerms.Remark.TRUST_ENDED);
    }
    return remarks;
  }

  /** Whether the owner has agreed to a run's partners, keepers, preprocessing and epsilon. */
  public boolean hasAgreedTo(TrainingPlan run) {
    ConsentState now = run.hasDifferentialPrivacy() ? state().with(store.budget()) : state();
    return ConsentRules.wasAgreed(run, now, home().flatMap(PartnerHome::data).isPresent());
  }

  /** Ends a {@linkplain PartnerHome#withdraw withdrawal}. All other answers count again. */
  public void renew() {
    change(state -> state.with(state.preprocessing().renewed()));
    home().orElseThrow().endWithdrawal();
  }

  /** Stores the owner's decision about a set of partners, or the fact that they have left. */
  public void remember(PartnerSets.Word word, Set<Partner> partners) {
    change(state -> state.with(state.sets().with(word, partners)));
  }

  /**
   * Lists what the owner must accept before a private run starts. It reads no data, but may audit
   * the earlier runs that supply the initial weights.
   */
  public ConsentForm form(EventLog log, TrainingPlan run) throws InterruptedException {
    ConsentState state = state();
    RunFacts.Start start =
        ConsentRules.checksTiming(run, state.terms()) && state.terms().hasData()
            ? RunFacts.Start.of(ancestry(log, run, state))
            : new RunFacts.Start(
                run.continuesFrom()
                    .flatMap(from -> TrainingPlans.find(log, Optional.of(from.getRun()))),
                Optional.empty(),
                operatorSeries(log, run),
                RunFacts.Ancestry.UNVERIFIED);
    return new ConsentForm(
        run,
        state,
        new ConsentForm.Facts(
            start,
            TrainingPlans.announcedBy(log, run),
            run.hasDifferentialPrivacy() && store.budget().hasSpent(run),
            home().orElseThrow().directory(),
            LocalDate.now(ZoneId.systemDefault())));
  }

  /** Stores the owner's no to a higher limit for the privacy budget. */
  public void declineLimit(TrainingPlan run) {
    change(state -> state.with(state.runs().withAnswer(run, false)));
  }

  /**
   * Accepts quorums from {@code least} on for all sets of members that the owner has agreed to so
   * far, and for those of later {@linkplain #take lists}. It takes back each yes to a lower one,
   * but overrides no refusal.
   *
   * @param least a number of partners, or {@link QuorumConsent#ALL}
   * @return whether the quorum is accepted for the newest set, or there is none yet
   */
  public boolean limitQuorum(int least) {
    home().orElseThrow().rememberLeastQuorum(least);
    change(state -> state.limitingQuorum(least));
    ConsentState now = state();
    return now.sets().agreed().reversed().stream()
        .limit(1)
        .allMatch(members -> now.terms().quorums().to(members, least).orElse(false));
  }

  /**
   * Stores a list's answers. A list is taken only once, so that it cannot undo the owner's later
   * answers.
   *
   * @return why the list does not answer for this partner, as a clause; empty if it does
   */
  public Optional<String> take(PartnerList list) {
    PartnerHome home = home().orElseThrow();
    Partner self = home.self();
    if (!home.readJson(
            PartnerFiles.TAKEN_LIST,
            PartnerList.class,
            "the list answers again, and may undo your later answers")
        .equals(Optional.of(list))) {
      change(state -> list.applyTo(state, self, home.leastQuorum()));
      home.writeJson(PartnerFiles.TAKEN_LIST, list);
    }
    return list.obstacle(self, home.sets());
  }

  /** Marks partners' keys as withdrawn if the relay, the gateway to Kafka, no longer lists them. */
  void noteDepartures(RelayTransport relay, EventLog log) {
    // Read the state before the relay's list. Otherwise a partner accepted in between would seem to
    // have left.
    PartnerSets before = state().sets();
    Set<Partner> gone = before.missingFrom(PartnerSets.joined(relay.partners().lines().toList()));
    if (!gone.isEmpty()) {
      remember(PartnerSets.Word.GONE, gone);
    }
  }

  Optional<PartnerHome> home() {
    return store.home();
  }

  /** Stores an answer, such as {@link ConsentForm#accept}. Other processes wait meanwhile. */
  public void change(UnaryOperator<ConsentState> change) {
    store.exclusively(
        () -> {
          ConsentState before = state();
          store.write(before, change.apply(before));
          return null;
        });
  }

  private RunFacts.Start start(EventLog log, TrainingPlan run) throws InterruptedException {
    ConsentState state = state();
    return ConsentRules.needsLink(run, state) ? link(log, run, state) : RunFacts.Start.UNCHECKED;
  }

  private synchronized RunFacts.Start link(EventLog log, TrainingPlan run, ConsentState state)
      throws InterruptedException {
    if (!starts.containsKey(run.digest())) {
      Optional<TrainingPlan> earlier =
          TrainingPlans.find(log, run.continuesFrom().map(EarlierRound::getRun));
      if (earlier.isEmpty()) {
        return RunFacts.Start.UNCHECKED;
      }
      Optional<String> fault =
          state.terms().reliesOnOthers(run)
              ? Lineage.faultOfLedger(log, run, earlier.get())
              : Lineage.fault(log, run, earlier.get(), verifiedModels());
      starts.put(
          run.digest(),
          new RunFacts.Start(
              earlier, fault, operatorSeries(log, run), RunFacts.Ancestry.UNVERIFIED));
    }
    return starts.get(run.digest());
  }

  /** The runs that this one descends from, if the operator supplied the first one's weights. */
  private static List<String> operatorSeries(EventLog log, TrainingPlan run) {
    List<String> series =
        run.continuesFrom()
            .flatMap(from -> TrainingPlans.find(log, Optional.of(from.getRun())))
            .map(earlier -> earlier.lineage(log.runs()))
            .orElse(List.of());
    boolean isPublic =
        series.isEmpty()
            || TrainingPlans.find(log, Optional.of(series.getLast()))
                .filter(first -> KnownNetwork.hasPublicStart(first.definition()))
                .isPresent();
    return isPublic ? List.of() : series;
  }

  /**
   * Traces a run's initial weights back through the runs that it continues. With differential
   * privacy the agent must do that itself, because keepers do not check the weights.
   */
  private RunFacts.Ancestry ancestry(EventLog log, TrainingPlan run, ConsentState state)
      throws InterruptedException {
    PrivacyBudget budget = store.budget();
    if (budget.hasSpent(run) || state.runs().allows(run)) {
      return RunFacts.Ancestry.AGREED;
    }
    TrainingPlan oldest = run;
    for (String id : run.lineage(log.runs()).stream().skip(1).toList()) {
      TrainingPlan earlier =
          TrainingPlans.find(log, Optional.of(id)).filter(TrainingPlan::isPrivate).orElse(null);
      if (earlier == null || !links.holds(log, oldest, earlier)) {
        return RunFacts.Ancestry.UNVERIFIED;
      }
      // Trust in the operator, which may have ended since, can have let an unusual network through.
      boolean wasUsual = budget.hasSpent(earlier) && TimingRisks.settings(earlier, false).isEmpty();
      if (wasUsual || state.runs().allows(earlier)) {
        return RunFacts.Ancestry.AGREED;
      }
      if (!earlier.members().stream().allMatch(state::knows)
          || state.sets().hasOnlyRetiredKeepers(earlier)) {
        return RunFacts.Ancestry.UNVERIFIED;
      }
      oldest = earlier;
    }
    return KnownNetwork.hasPublicStart(oldest.definition())
        ? RunFacts.Ancestry.PUBLIC
        : RunFacts.Ancestry.UNVERIFIED;
  }

  /** An agent reserves a run's privacy budget before it joins, so the log shows a lost budget. */
  private boolean hasJoinedWithNoise(EventLog log) {
    ByteBuffer key = home().orElseThrow().self().getPublicKey();
    return log
        .states(log.runs().stream().filter(run -> run.hasDifferentialPrivacy()).toList())
        .stream()
        .flatMap(state -> state.agents().values().stream())
        .anyMatch(agent -> agent.getPublicKey().equals(key));
  }

  private Set<String> endedRuns(EventLog log) {
    return store
        .budget()
        .reservedRuns()
        .filter(id -> log.find(Optional.of(id)).map(run -> log.state(run).isOver()).orElse(true))
        .collect(Collectors.toSet());
  }

  /**
   * Finds a verified statistics run from which this run's preprocessing is derived, and whose
   * consent therefore covers it.
   */
  private Optional<TrainingPlan> statistics(EventLog log, TrainingPlan run, ConsentState state)
      throws InterruptedException {
    if (run.countsRawValues()
        || run.definition().getModel() != null
        || state.preprocessing().entries().isEmpty()) {
      return Optional.empty();
    }
    for (TrainingPlan earlier : TrainingPlans.all(log).reversed()) {
      // Trust the histograms only if they had the same partners and this owner's keeper. Otherwise
      // the operator could have forged them.
      if (earlier.precedes(run.id())
          && earlier.members().equals(run.members())
          && !state.terms().reliesOnOthers(earlier)
          && state.preprocessing().mayFollow(run, earlier)
          && (!earlier.preparesNoiselessTraining() || store.budget().hasSpent(earlier))
          && follows(log, run, earlier)) {
        return Optional.of(earlier);
      }
    }
    return Optional.empty();
  }

  private static boolean follows(EventLog log, TrainingPlan run, TrainingPlan statistics)
      throws InterruptedException {
    try {
      DataSpec derived = VerifiedStatistics.histograms(log, statistics).proposal().spec();
      return Stream.of(derived, derived.withoutRamps(), derived.withLinearInputs())
          .map(PreprocessingConsent::essence)
          .anyMatch(PreprocessingConsent.essence(run.dataSpec())::equals);
    } catch (UserError | DataFormatException e) {
      return false; // the statistics cannot be verified, so the owner is asked
    }
  }
}
