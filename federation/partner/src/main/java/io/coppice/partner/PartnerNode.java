package io.coppice.partner;

import io.coppice.agent.AgentIdentity;
import io.coppice.agent.AgentKey;
import io.coppice.agent.AgentService;
import io.coppice.agent.EdgeAgent;
import io.coppice.agent.Workload;
import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.Figures;
import io.coppice.common.LockFile;
import io.coppice.common.user.UserError;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.ConsentState;
import io.coppice.consent.DataUse;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.PartnerList;
import io.coppice.consent.PrivacyBudget;
import io.coppice.consent.QuorumConsent;
import io.coppice.consent.RollbackDetector;
import io.coppice.keeper.KeeperIdentity;
import io.coppice.keeper.KeeperService;
import io.coppice.partner.AdvanceAnswers.Occasion;
import io.coppice.partner.models.ModelStore;
import io.coppice.partner.models.SuspectModels;
import io.coppice.partner.trainer.NamedTrainer;
import io.coppice.partner.trainer.SuspectModelException;
import io.coppice.partner.trainer.Trainer;
import io.coppice.partner.trainer.TrainerResult;
import io.coppice.partner.trainer.TrainerWorkload;
import io.coppice.protocol.Role;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.RefusedRun;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.protocol.relay.Invitation;
import io.coppice.protocol.relay.Membership;
import io.coppice.protocol.relay.RelayException;
import io.coppice.protocol.relay.RelayTransport;
import io.coppice.protocol.relay.Traffic;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Partner;
import io.coppice.service.PeriodicTasks;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Runs one partner, an organisation that takes part in federated training, in this process. {@code
 * coppice join} runs the same code, so the two can use the same directory in turn. Thread-safe.
 *
 * <p>The node's <em>agent</em> trains, and its <em>keeper</em> helps to unmask the sums of secure
 * aggregation. Both reach Kafka (the <em>log</em>) through an HTTPS <em>relay</em>. The
 * <em>operator</em> hosts the relay and starts runs, and the data's <em>owner</em> consents to
 * them.
 *
 * {@snippet :
 * try (PartnerNode node =
 *     PartnerNode.builder(invitation, directory).data(patients).approver(approver).start()) {
 *   Path model = node.awaitModel("tumours-1");
 * }
 * }
 */
public final class PartnerNode implements AutoCloseable {

  /*
   * The members are in lifecycle order. The builder locks the directory, reads the data, connects
   * to the relay, and waits for the owner's consent. Then takePart starts the threads that follow
   * the runs and ask further questions. The caller awaits a result, and closes the node.
   */

  private static final Duration LOOK = Duration.ofMillis(500);

  /** For a keeper without data, whose agent is never started. */
  private static final Workload NO_DATA =
      Workload.of(
          _ -> {
            throw new IllegalStateException("This member has no data.");
          });

  private final PeriodicTasks tasks = new PeriodicTasks(this::complain);
  private final Rest rest;
  private final CountDownLatch ended = new CountDownLatch(1);
  private final AtomicBoolean isReleased = new AtomicBoolean();
  private final LockFile lock;
  private final LocalSetup setup;
  private final PartnerHome home;
  private final OwnerMessages owner;
  private final ConsentPolicy consent;
  private final Connection relay;
  private final EventLog log;
  private final AgentService agent;
  private final KeeperService keeper;
  private final RoundVerifiers verifiers;
  private final ProgressFollowers progress;

  /** The owner's data files; empty if the partner has a {@link Trainer} instead. */
  private final Optional<OwnFiles> files;

  /**
   * Whether agent and keeper have started. They wait until the {@link RollbackDetector} has checked
   * whether the log has lost records, as it does when a backup is restored.
   */
  private volatile boolean isCompared;

  /** Whether the owner has withdrawn consent, as of the last poll. */
  private volatile boolean isWithdrawn;

  /** Watches the log for rollbacks; null until {@link #takePart} is called. */
  private volatile @Nullable RollbackDetector detector;

  /** The relay's refusal after the operator has revoked the invitation; null until then. */
  private volatile @Nullable RelayException dismissal;

  /**
   * The services that are available once the relay has accepted the invitation.
   *
   * @param reconnect presents the invitation again. That renews the {@link Voucher}, the partner's
   *     signature on its agent's key
   */
  private record Connection(
      EventLog log,
      Supplier<EventLog> reconnect,
      NoiseTermsReporter terms,
      Questions questions,
      DataQuestions aboutData,
      PartnerListWatcher list) {}

  /**
   * Prepares a {@link PartnerNode}. Settings described as "remembered" are stored in the partner's
   * directory, and also apply to later starts. Not thread-safe.
   */
  public static final class Builder {

    private final Invitation invitation;
    private final PartnerHome home;
    private Optional<Path> data = Optional.empty();
    private Optional<Export> export = Optional.empty();
    private Optional<Trainer> trainer = Optional.empty();
    private boolean allowsOpenRuns;
    private Optional<String> proxy = Optional.empty();
    private final AdvanceAnswers answers = new AdvanceAnswers();
    private Approver approver = Approver.NOBODY;
    private Consumer<PartnerEvent> listener =
        event -> LoggerFactory.getLogger(PartnerNode.class).info(event.text());

    private Builder(Invitation invitation, Path directory) {
      this.invitation = invitation;
      this.home = new PartnerHome(invitation.partner(), directory);
    }

    /**
     * Sets the partner's samples: a file or directory, which is read again when it changes.
     * Default: the path that was used at the last start.
     */
    public Builder data(Path path) {
      data = Optional.of(path);
      export = Optional.empty();
      return this;
    }

    /**
     * Takes the samples from an export, which is refreshed at start-up and once a day. This method
     * is meant only for Coppice's own commands.
     */
    public Builder data(Export source) {
      data = Optional.of(source.file());
      export = Optional.of(source);
      return this;
    }

    /**
     * Trains your own network on your own samples. It cannot be combined with {@link #data}. {@link
     * PartnerNode#awaitParameters(String)} has the result.
     */
    public Builder trainer(Trainer own) {
      trainer = Optional.of(own);
      return this;
    }

    /**
     * Lets a trainer also join runs without secure aggregation, in which every reader of the log
     * sees its updates. Default: no. With {@link #data}, passing {@code true} makes {@link #start}
     * fail.
     */
    public Builder openRuns(boolean allowed) {
      allowsOpenRuns = allowed;
      return this;
    }

    /**
     * Sets the callback that answers consent questions. It is required at the first start in a
     * directory. Default: {@link Approver#NOBODY}.
     */
    public Builder approver(Approver owner) {
      approver = owner;
      return this;
    }

    /**
     * Sets the listener for status events. It is called from any thread, one event at a time, and
     * must not block. Default: the events are logged.
     */
    public Builder listener(Consumer<PartnerEvent> events) {
      listener = events;
      return this;
    }

    /**
     * Sets the proxy for all requests to the relay. It is remembered.
     *
     * @param url such as {@code http://user:password@proxy:3128}, or {@code none} to forget it
     */
    public Builder proxy(String url) {
      proxy = Optional.of(url);
      return this;
    }

    /**
     * Sets the privacy budget: the total epsilon per person over all runs with differential
     * privacy. It is remembered.
     *
     * @param limit a number, such as {@code 8}. {@code 8 always} also {@linkplain #requireNoise
     *     requires differential privacy}. {@code none} removes the limit, and makes differential
     *     privacy optional
     * @throws IllegalArgumentException for any other text
     */
    public Builder maxEpsilon(String limit) {
      PrivacyBudget.Limit.parse(limit);
      answers.maxEpsilon = Optional.of(limit);
      return this;
    }

    /**
     * Sets whether runs must use differential privacy. It is remembered, but {@code false} only for
     * the present kind of data. Default: the owner is asked.
     */
    public Builder requireNoise(boolean isRequired) {
      answers.requiresNoise = Optional.of(isRequired);
      return this;
    }

    /**
     * Sets whether the operator may choose initial weights and training settings without the owner
     * being asked. Without differential privacy, malicious choices can make the summed updates
     * reveal whole rows. The setting is remembered. Default: no.
     */
    public Builder trustOperator(boolean isTrusted) {
      answers.trustsOperator = Optional.of(isTrusted);
      return this;
    }

    /**
     * Sets whether this partner runs a keeper in new runs. Without one, it needs less traffic and
     * may be offline, but must rely on the other keepers. It still keeps the runs that its keeper
     * has joined. The setting is remembered. Default: yes.
     */
    public Builder keeper(boolean runsOne) {
      answers.runsKeeper = Optional.of(runsOne);
      return this;
    }

    /**
     * Accepts {@link Clause.Quorum} in advance, for the partners that the owner has agreed to so
     * far, and for those of {@link #partners}. It overrides no refusal. It is remembered.
     *
     * @param least the fewest partners in a sum without noise, such as {@code 3}. {@code all} takes
     *     back each earlier yes
     * @throws IllegalArgumentException for any other text, or a number below 3
     */
    public Builder quorum(String least) {
      answers.quorum = Optional.of(QuorumConsent.parse(least));
      return this;
    }

    /**
     * Lets a file from {@link #writePartners} answer in advance, for exactly its keys, partners and
     * keepers. It also gives the first consent, {@link Question.Participation}, and overrides no
     * refusal. The node waits for the file, and reads it again when it changes. It is remembered.
     *
     * @param file empty to forget it. A file from the operator proves nothing, because the operator
     *     could have invented its keys
     */
    public Builder partners(Optional<Path> file) {
      answers.partnerList = Optional.of(file);
      return this;
    }

    /**
     * Answers {@link Question.NoPeople} with yes for the data's present columns, unless the owner
     * has ever answered it. It does not make differential privacy optional.
     */
    public Builder confirmNoPeople() {
      answers.confirmsNoPeople = true;
      return this;
    }

    /** Answers {@link Question.OnePerPerson} with yes. It is remembered for the present data. */
    public Builder confirmOnePerPerson() {
      answers.confirmsOnePerPerson = true;
      return this;
    }

    private Optional<DataUse> trainerUse() {
      return trainer.map(
          own ->
              DataUse.ofTrainer(
                  own.hasOwnLoop(), own instanceof NamedTrainer named ? named.identity() : ""));
    }

    private boolean isKeeperOnly() {
      return Role.KEEPER_ONLY.includes(home.partner());
    }

    private void rememberAnswers() {
      if (isKeeperOnly()
          && (data.isPresent()
              || trainer.isPresent()
              || answers.quorum.isPresent()
              || !answers.runsKeeper.orElse(true))) {
        throw UserError.badInput(
            "%s is invited as a keeper without data: run 'coppice join' without --data, --quorum and --no-keeper.",
            home.partner());
      }
      answers.remember(home);
    }

    /**
     * Reads the data, waits for the relay, and returns a node that takes part in runs until it is
     * closed. The first start also waits for the other partners and for the approver.
     *
     * @throws UserError if data or directory are unusable, the directory is in use, or the owner
     *     does not agree
     */
    public PartnerNode start() throws InterruptedException {
      PartnerNode node = open(/* awaitsList= */ true);
      node.takePart();
      return node;
    }

    /**
     * Asks the owner the open questions, without joining any run. If a partner is running in the
     * same directory, it picks up the answers. If none is, this method waits and fails like {@link
     * #start}, but does not wait for the file of {@link #partners}.
     *
     * @return whether a run or a new partner needed an answer
     */
    public boolean answerQuestions() throws InterruptedException {
      if (home.hasConsented() && home.isInUse()) {
        rememberAnswers();
        EventLog log = EventLog.of(home.member(invitation, proxy).cluster());
        OwnerMessages owner = new OwnerMessages(home, listener);
        DataQuestions aboutData = new DataQuestions(home, approver, owner::mention);
        answers.rememberForData(home, aboutData, Occasion.ANSWER);
        boolean wasOpen = aboutData.ask();
        return new Questions(home, log, approver, owner, aboutData)
                .askAbout(TrainingPlans.joinable(log))
            || wasOpen;
      }
      try (PartnerNode node = open(/* awaitsList= */ false)) {
        return home.hasConsented()
            && node.relay.questions().askAbout(TrainingPlans.joinable(node.log));
      }
    }

    /**
     * Writes the coalition's present members for {@link #partners}. The approver is asked about
     * them unless the owner has agreed to them before. A partner may be running in the directory.
     *
     * @param keepers the names of the members to rely on; empty for those that this owner relies
     *     on, or else for the keepers without data
     * @return what was written
     * @throws UserError if the owner has not joined, or does not agree to the members
     */
    public PartnerList writePartners(Path file, Optional<List<String>> keepers) throws IOException {
      if (!home.hasConsented()) {
        throw UserError.failed(
            "You have compared no fingerprints in %s yet: run 'coppice join' in a terminal first.",
            home.directory());
      }
      EventLog log = EventLog.of(home.member(invitation, proxy).cluster());
      OwnerMessages owner = new OwnerMessages(home, listener);
      DataQuestions aboutData = new DataQuestions(home, approver, owner::mention);
      Set<Partner> members = new Questions(home, log, approver, owner, aboutData).agreedMembers();
      PartnerList list =
          UserError.reading("--keepers", () -> PartnerList.of(home.sets(), members, keepers));
      list.write(file);
      return list;
    }

    private PartnerNode open(boolean awaitsList) throws InterruptedException {
      if (trainer.isPresent() ? data.isPresent() : allowsOpenRuns) {
        throw UserError.badInput(
            "Give either data or a trainer; only a trainer can join open runs.");
      }
      if (home.prepare()) {
        listener.accept(
            new PartnerEvent.Notice(
                "Closed %s to other users of this machine, because its models and cached sums can reveal rows."
                    .formatted(home.directory())));
      }
      LockFile lock =
          home.lock()
              .orElseThrow(
                  () ->
                      UserError.failed(
                          "Partner %s is running already, in %s: stop it first.",
                          home.partner(), home.directory()));
      try {
        return open(lock, home.member(invitation, proxy), awaitsList);
      } catch (InterruptedException | RuntimeException e) {
        Failures.closeQuietly(lock, "the directory's lock");
        throw e;
      }
    }

    private PartnerNode open(LockFile lock, Membership member, boolean awaitsList)
        throws InterruptedException {
      try {
        rememberAnswers();
        LocalSetup setup = prepare();
        DataQuestions aboutData = new DataQuestions(home, approver, setup.owner()::mention);
        boolean isUnread = setup.data().filter(source -> source.usable().isEmpty()).isPresent();
        answers.rememberForData(
            home, aboutData, isUnread ? Occasion.START_WITHOUT_DATA : Occasion.START);
        trainerUse()
            .filter(use -> use.reader() == DataUse.Reader.OWN_LOOP)
            .ifPresent(aboutData::askAboutOwnLoop);
        aboutData.ask();
        Connection relay = connect(setup, member, aboutData);
        var _ = relay.list().look(); // before any question that it may answer
        if (awaitsList || home.hasConsented() || home.partnerList().isEmpty()) {
          askForConsent(setup, relay);
        }
        return new PartnerNode(lock, setup, relay);
      } catch (InterruptedException | RuntimeException e) {
        RelayTransport.release(member.cluster());
        throw e;
      }
    }

    private LocalSetup prepare() throws InterruptedException {
      OwnerMessages owner = new OwnerMessages(home, listener);
      LocalSetup setup = LocalSetup.of(home, owner, trainer, allowsOpenRuns);
      if (trainer.isPresent() || isKeeperOnly()) {
        trainerUse().ifPresent(home::noteTrainer);
        return setup;
      }
      return setup.withData(data, export.map(source -> new DailyExport(source, owner)));
    }

    private Connection connect(LocalSetup setup, Membership member, DataQuestions aboutData)
        throws InterruptedException {
      Supplier<EventLog> connection = () -> home.connect(invitation, member);
      EventLog log = awaitRelay(connection, setup.owner()).sharingLedger();
      NoiseTermsReporter terms = new NoiseTermsReporter(home, setup.consent(), log, setup.data());
      terms.reportIfChanged(Set.of());
      Questions questions = new Questions(home, log, approver, setup.owner(), aboutData);
      return new Connection(
          log,
          connection,
          terms,
          questions,
          aboutData,
          new PartnerListWatcher(home, setup.owner()));
    }

    private static EventLog awaitRelay(Supplier<EventLog> connection, OwnerMessages owner)
        throws InterruptedException {
      for (Set<String> told = new HashSet<>(); ; Thread.sleep(Duration.ofSeconds(1))) {
        try {
          return connection.get();
        } catch (UserError missing) {
          if (!missing.mayCome()) {
            throw missing;
          }
          if (told.add(missing.getMessage())) {
            owner.mention(missing.getMessage() + " Waiting ...");
          }
        }
      }
    }

    private void askForConsent(LocalSetup setup, Connection relay) throws InterruptedException {
      Questions questions = relay.questions();
      questions.askFirst(allowsOpenRuns, trainer.isPresent(), relay.list());
      // A first start knows its partners only now.
      answers
          .quorum
          .filter(least -> least != QuorumConsent.ALL)
          .ifPresent(
              least ->
                  setup
                      .owner()
                      .info(
                          setup.consent().limitQuorum(least)
                              ? "You accept runs without noise that continue with only %d partners, so others may learn your update."
                              : "You have said no to a quorum of %d, so only your answer in a terminal can accept it.",
                          least));
      trainer.ifPresent(questions::askAbout);
      trainer.ifPresent(_ -> home.forgetData());
    }
  }

  /**
   * Reads an invitation, but touches neither the directory nor the relay yet. An invitation for a
   * keeper without data needs neither data nor a trainer.
   *
   * @param invitation the file from the operator
   * @param directory where the partner stores its key, the owner's answers and the models. At
   *     start-up, it is created and made inaccessible to other users
   * @throws UserError if the file is not an invitation
   */
  public static Builder builder(Path invitation, Path directory) {
    return new Builder(Invitation.read(invitation), directory);
  }

  private PartnerNode(LockFile lock, LocalSetup setup, Connection relay) {
    this.lock = lock;
    this.setup = setup;
    this.relay = relay;
    home = setup.home();
    owner = setup.owner();
    consent = setup.consent();
    log = relay.log();
    files = setup.data().map(_ -> new OwnFiles(setup, log, () -> isWithdrawn, this::rejoin));
    Workload workload =
        new SuspectModels(home)
            .watching(files.map(Workload::of).or(setup::trainer).orElse(NO_DATA), owner);

    SimpleMeterRegistry meters = new SimpleMeterRegistry();
    keeper =
        new KeeperService(
            log,
            new KeeperIdentity(home.partner(), home.key(), consent),
            home.keeperDirectory(),
            meters);
    AgentIdentity identity =
        new AgentIdentity(Voucher.agentOf(home.partner()), AgentKey.in(home.keyFile()), consent);
    agent = new AgentService(log, identity, List.of(), workload, setup.device(), meters);
    verifiers = new RoundVerifiers(log, home, agent, meters);
    progress = new ProgressFollowers(log, home, meters);
    rest = new Rest(home.directory(), Rest.AWAKE, Rest.LONGEST);
  }

  private void takePart() {
    noteWithdrawal();
    RelayTransport.of(log.cluster()).onReconnection(owner::mention);
    RelayTransport.of(log.cluster()).onProgress(owner::progress);
    RelayTransport.of(log.cluster()).onNews(rest::wake);
    tasks.every(LOOK, rest.before(new RunWatcher()));
    tasks.every(Duration.ofSeconds(2), rest.before(new QuestionWatcher()));
    tasks.every(Duration.ofSeconds(2), relay.list()::look);
    tasks.every(LOOK, rest.before(() -> relay.terms().reportIfChanged(openRuns())));
    tasks.every(Duration.ofHours(1), this::renewVoucher);
    files.ifPresent(own -> own.watch(tasks, rest));
    detector = new RollbackDetector(consent, log, owner, this::startOver);
    owner.startKeepingNews();
  }

  /**
   * Starts keeper and agent once the log is checked for a rollback, and again after each rollback.
   */
  private void startOver() {
    relay.terms().reportAgain(); // a restored relay may have outdated privacy terms
    keeper.startOver();
    progress.startOver();
    if (Role.PARTNER.includes(home.partner())) {
      agent.startOver();
      verifiers.startOver();
    }
    isCompared = true;
  }

  private void rejoin(List<String> upToDate) {
    agent.rejoin(upToDate);
  }

  /**
   * Reports changes in the runs' status to the owner. When consent or the privacy budget changes,
   * it lets the agent reconsider the runs that it has refused.
   */
  private final class RunWatcher implements Runnable {

    private Answers answers = answers();
    private Set<String> open = Set.of();
    private Set<PartnerEvent> told = Set.of();

    @Override
    public void run() {
      Set<PartnerEvent> now = situation();
      now.stream().filter(Predicate.not(told::contains)).forEach(owner::tell);
      told = now;
      Answers newest = answers();
      Set<String> found = Set.copyOf(agent.runs());
      Set<String> stillOpen = openRuns();
      if (!stillOpen.isEmpty()) {
        rest.wake();
      }
      // A run that ends early gives back a part of the privacy budget.
      boolean mayHaveBudget = !stillOpen.containsAll(open) && home.limit().isPresent();
      open = stillOpen;
      if (newest.consent.terms().requiresNoise() && !answers.consent.terms().requiresNoise()) {
        agent.rejoin(List.of()); // runs without noise that have begun now need an exception
      }
      if (!newest.equals(answers) || mayHaveBudget) {
        answers = newest;
        noteWithdrawal();
        agent.reconsider();
      }
      files.ifPresent(own -> own.onRuns(found, stillOpen));
    }
  }

  private void noteWithdrawal() {
    boolean before = isWithdrawn;
    isWithdrawn = consent.state().isWithdrawn();
    if (isWithdrawn && !before) {
      agent.rejoin(List.of()); // also stops a round that is being trained
      owner.accept(
          Diagnostic.info("You have withdrawn your consent, so no run uses your data any more."));
      List<Path> personal = new ModelStore(home).personalFiles();
      if (!personal.isEmpty()) {
        owner.accept(
            Diagnostic.warning(
                "personal-models-remain",
                "These personal models still hold your rows: %s. 'coppice join --withdraw' offers to delete them.",
                Figures.list(personal, personal.size())));
      }
    }
  }

  private record Answers(
      ConsentPolicy.Answers consent, boolean describesNoPeople, boolean coversData) {}

  private Answers answers() {
    return new Answers(
        consent.answers(),
        home.describesNoPeople(),
        home.dataKind().stream().allMatch(home::covers));
  }

  private Set<PartnerEvent> situation() {
    Set<PartnerEvent> now = new LinkedHashSet<>();
    Stream.of(
            agent.reportedRefusals(),
            keeper.reportedRefusals(),
            agent.faults(),
            keeper.faults(),
            agent.slowness())
        .flatMap(List::stream)
        .forEach(line -> now.add(new PartnerEvent.Problem(line)));
    // A question is no problem until it stays unanswered, and Questions then says so.
    consent
        .raisedQuestions()
        .forEach(open -> now.remove(new PartnerEvent.Problem(open.why().sentence())));
    agent.waiting().forEach(line -> now.add(new PartnerEvent.Notice(line)));
    for (var run : setup.device().memory().open().entrySet()) {
      String need = "Run %s needs about %s MB of memory.".formatted(run.getKey(), run.getValue());
      now.add(new PartnerEvent.Detail(need));
    }
    agent.phases().forEach((run, phase) -> event(run, phase).ifPresent(now::add));
    return now;
  }

  private static Optional<PartnerEvent> event(String run, EdgeAgent.Phase phase) {
    return switch (phase) {
      case MEASURING, CATCHING_UP -> Optional.of(new PartnerEvent.Joined(run));
      case WAITING_FOR_ROUND, TRAINING -> Optional.of(new PartnerEvent.Training(run));
      case FINISHED -> Optional.of(new PartnerEvent.Finished(run));
      case WAITING_FOR_RUN, STOPPED, REFUSED -> Optional.empty();
    };
  }

  /**
   * The ids of the unfinished runs. They include runs that do not use this partner's keeper, and
   * runs that wait for the owner's consent.
   */
  private Set<String> openRuns() {
    var phases = agent.phases();
    phases.values().removeIf(EdgeAgent.Phase.FINISHED::equals);
    Set<String> open = new HashSet<>(phases.keySet());
    open.addAll(keeper.activeRunIds());
    return open;
  }

  /** Everything whose change can lead to a new question for the owner. */
  private record QuestionCauses(
      List<String> invited,
      Set<String> openRuns,
      Set<String> refusedByKeeper,
      ConsentState consent,
      Set<ConsentPolicy.RaisedQuestion> raised) {}

  /**
   * Asks the owner new consent questions. Finding them takes several requests to the relay, so it
   * looks only when the {@link QuestionCauses} have changed.
   */
  private final class QuestionWatcher implements Runnable {

    private @Nullable QuestionCauses askedAbout;

    /**
     * Caches the relay's list of partners until the counter {@link RelayTransport#news} changes.
     */
    private List<String> invited = List.of();

    private long invitedAt = -1;

    @Override
    public void run() {
      relay.aboutData().ask();
      try {
        Set<String> open = openRuns();
        long news = RelayTransport.of(log.cluster()).news();
        if (news != invitedAt) {
          invited = relay.questions().invited();
          invitedAt = news;
        }
        QuestionCauses now =
            new QuestionCauses(
                invited,
                open,
                open.stream().filter(keeper::refuses).collect(Collectors.toSet()),
                consent.state(),
                consent.raisedQuestions());
        if (!now.equals(askedAbout)) {
          relay
              .questions()
              .askAbout(
                  TrainingPlans.joinable(log).stream()
                      .filter(run -> open.contains(run.id()))
                      .toList());
          askedAbout = now;
        }
      } catch (RelayException e) {
        renewVoucher(); // shows whether this partner is still invited
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private void renewVoucher() {
    try {
      var _ = relay.reconnect().get();
    } catch (RelayException e) {
      if (e.status() != 403) {
        throw e;
      }
      dismissal = e;
      ended.countDown();
    }
  }

  private void complain(String line) {
    if (dismissal == null) {
      owner.tell(new PartnerEvent.Problem(line));
    }
  }

  /**
   * Waits until a run has ended, and its model is checked and stored. The run need not exist yet.
   * While the owner has not agreed to the run's partners and keepers, this keeps waiting.
   *
   * @return the ONNX file, even if a better model stays the current one
   * @throws UserError if the run gives this partner no verified model or a suspect one, or the node
   *     is closed first. Also if the id is malformed, or the partner has a trainer
   */
  public Path awaitModel(String runId) throws InterruptedException {
    LogKeys.checkGivenName("The run", runId);
    if (files.isEmpty()) {
      throw UserError.badInput("A partner with a trainer stores no models: use awaitParameters.");
    }
    // The caller may close the node next, so its keeper's last receipt must be written, too.
    while (keeper.activeRunIds().contains(runId)
        || home.lines(PartnerFiles.FINISHED_RUNS).stream()
            .noneMatch(line -> line.startsWith(runId + " "))) {
      Failures.throwIf(agent.refusal(runId), RefusedRun::error);
      if (awaitEnd(LOOK)) {
        throw UserError.failed("The partner was closed before run %s gave a model.", runId);
      }
    }
    ModelStore store = new ModelStore(home);
    String name = store.newestOf(runId);
    Path file = store.keptFile(name);
    if (Files.notExists(file)) {
      throw UserError.failed(
          "Run %s gave you no model; %s says why.", runId, home.file(PartnerFiles.NEWS));
    }
    Failures.throwIf(
        store.verdict(name).warnings().stream().map(Diagnostic::text).findFirst(),
        why ->
            UserError.failed("%s To use %s anyway, run 'coppice model use %s'.", why, file, name));
    return file;
  }

  /**
   * Waits until a run has ended, and no other run needs this partner. The run need not exist yet.
   *
   * @return the verified parameters after the run's last round, flattened as described in {@link
   *     Trainer}
   * @throws UserError if there is no trainer, it cannot take part, the run gives no verified model,
   *     or the node is closed first
   * @throws SuspectModelException if the run's tests show that the model is no better than
   *     guessing, another partner may have ruined it, or a withdrawal has interrupted its training
   *     and no run will continue it; see {@link #acceptParameters}
   */
  public float[] awaitParameters(String runId) throws InterruptedException {
    return awaitParameters(Optional.of(runId), (_, _) -> {});
  }

  /**
   * Like {@link #awaitParameters(String)}, for a caller that may not want to wait for other runs.
   *
   * @param runId the run to wait for; empty for whichever finishes first
   * @param early receives the run's id and parameters in the calling thread as soon as they are
   *     verified, which may be long before this method returns
   */
  public float[] awaitParameters(Optional<String> runId, BiConsumer<String, float[]> early)
      throws InterruptedException {
    runId.ifPresent(id -> LogKeys.checkGivenName("The run", id));
    TrainerWorkload own =
        setup
            .trainer()
            .orElseThrow(() -> UserError.badInput("This partner has no trainer: use awaitModel."));
    TrainerResult result =
        new TrainerResult(
            new TrainerResult.Parts(home, log, consent, own, agent, keeper, owner), runId, early);
    while (!isCompared || !result.look()) {
      Failures.throwIf(runId.flatMap(agent::refusal), RefusedRun::error);
      if (awaitEnd(Duration.ofMillis(100))) {
        throw UserError.failed("The partner was closed before its runs ended.");
      }
    }
    return result.weights();
  }

  /**
   * Accepts a run's newest parameters although they are suspect. {@link #awaitParameters(String)}
   * then returns them, and runs that continue from them are no longer suspect.
   *
   * @throws UserError if the log has no such run
   */
  public void acceptParameters(String runId) {
    TrainingPlan run =
        TrainingPlans.find(log, Optional.of(runId))
            .orElseThrow(() -> UserError.badInput("There is no run %s.", runId));
    new SuspectModels(home).accept(run.digest(), log.state(run).lastClosedRound());
  }

  /** Returns a snapshot of each run that is training now, by id. It needs no connection. */
  public List<Progress> progress() {
    return progress.all();
  }

  /** Whether no run is open, and nothing has happened lately. For Coppice's own commands. */
  public boolean isResting() {
    return rest.isResting();
  }

  /** What agent and keeper have sent and received since this node started. */
  public Traffic traffic() {
    return RelayTransport.of(log.cluster()).traffic();
  }

  /**
   * Waits until this partner is closed.
   *
   * @return false if it still runs after {@code atMost}
   * @throws UserError if the operator has withdrawn its invitation
   */
  public boolean awaitEnd(Duration atMost) throws InterruptedException {
    boolean hasEnded = ended.await(atMost.toMillis(), TimeUnit.MILLISECONDS);
    RelayException why = dismissal;
    if (why != null) {
      throw UserError.failed(why, "%s", why.getMessage());
    }
    return hasEnded;
  }

  /**
   * Stops all work, and releases the directory, threads and connections. A later start resumes the
   * unfinished runs.
   */
  @Override
  public void close() {
    tasks.close();
    rest.close();
    agent.close();
    keeper.close();
    verifiers.close();
    progress.close();
    Failures.closeQuietly(detector, "the rollback detector");
    // Release only once, because a newer node in this directory may be using the transport by now.
    if (!isReleased.getAndSet(true)) {
      RelayTransport.release(log.cluster());
    }
    Failures.closeQuietly(lock, "the directory's lock");
    ended.countDown();
  }
}
