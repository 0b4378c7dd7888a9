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
import io.coppice.consent.PartnerHome;
import io.coppice.consent.PrivacyBudget;
import io.coppice.consent.RollbackDetector;
import io.coppice.keeper.KeeperIdentity;
import io.coppice.keeper.KeeperService;
import io.coppice.partner.models.ModelStore;
import io.coppice.partner.trainer.Trainer;
import io.coppice.partner.trainer.TrainerResult;
import io.coppice.partner.trainer.TrainerWorkload;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.protocol.relay.Invitation;
import io.coppice.protocol.relay.Membership;
import io.coppice.protocol.relay.RelayException;
import io.coppice.protocol.relay.RelayTransport;
import io.coppice.run.settings.TrainingPlans;
import io.coppice.schemas.LogKeys;
import io.coppice.service.PeriodicTasks;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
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
 * One partner of a coalition in this process: agent, keeper, consent and models. It is what {@code
 * coppice join} runs, and the two can use the same directory in turn. Thread-safe.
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
   * The file follows a partner's life. The builder locks the directory, reads the data, connects to
   * the relay, and waits for the owner's consent. Then takePart starts the threads that follow the
   * runs and ask further questions. The caller awaits a result, and closes the node.
   */

  private static final Duration LOOK = Duration.ofMillis(500);

  private final PeriodicTasks tasks = new PeriodicTasks(this::complain);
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

  /** The owner's data files; empty if the partner has a {@link Trainer} instead. */
  private final Optional<OwnFiles> files;

  /**
   * Whether the first check for a rolled-back log is done, so that agent and keeper have started.
   */
  private volatile boolean isCompared;

  /** Whether the owner has withdrawn consent, as of the last poll. */
  private volatile boolean isWithdrawn;

  /** Null until the partner takes part. */
  private volatile @Nullable RollbackDetector detector;

  /** The relay's refusal after the operator has revoked the invitation; null until then. */
  private volatile @Nullable RelayException dismissal;

  /**
   * What a partner has once the relay has accepted it.
   *
   * @param reconnect redeems the invitation again, which renews the voucher for the agent's key
   */
  private record Connection(
      EventLog log, Supplier<EventLog> reconnect, NoiseTermsReporter terms, Questions questions) {}

  /** Prepares a {@link PartnerNode}. Not thread-safe. */
  public static final class Builder {

    private final Invitation invitation;
    private final PartnerHome home;
    private Optional<Path> data = Optional.empty();
    private Optional<Export> export = Optional.empty();
    private Optional<Trainer> trainer = Optional.empty();
    private boolean allowsOpenRuns;
    private Optional<String> proxy = Optional.empty();
    private Optional<String> maxEpsilon = Optional.empty();
    private Optional<Boolean> requiresNoise = Optional.empty();
    private Optional<Boolean> trustsOperator = Optional.empty();
    private Approver approver = Approver.NOBODY;
    private Consumer<PartnerEvent> listener =
        event -> LoggerFactory.getLogger(PartnerNode.class).info(event.text());

    private Builder(Invitation invitation, Path directory) {
      this.invitation = invitation;
      this.home = new PartnerHome(invitation.partner(), directory);
    }

    /**
     * Sets the partner's samples: a file or directory, which is read again when it changes.
     * Default: that of the last start.
     */
    public Builder data(Path path) {
      data = Optional.of(path);
      export = Optional.empty();
      return this;
    }

    /** For Coppice's own commands: takes an export, and renews it at the start and once a day. */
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
     * Lets a trainer also join runs in which everybody can read its updates. Default: no. With
     * {@link #data}, passing {@code true} makes {@link #start} fail.
     */
    public Builder openRuns(boolean allowed) {
      allowsOpenRuns = allowed;
      return this;
    }

    /**
     * Sets who answers for the owner. The first start in a directory needs one. Default: {@link
     * Approver#NOBODY}.
     */
    public Builder approver(Approver owner) {
      approver = owner;
      return this;
    }

    /**
     * Gets the events one at a time, from any thread, and must not block. Default: they are logged.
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
     * Limits what all runs with differential privacy together reveal about one person. It is
     * remembered.
     *
     * @param limit such as {@code 8}. {@code 8 always} also {@linkplain #requireNoise requires
     *     noise}, and {@code none} makes it optional
     * @throws IllegalArgumentException for any other text
     */
    public Builder maxEpsilon(String limit) {
      PrivacyBudget.Limit.parse(limit);
      maxEpsilon = Optional.of(limit);
      return this;
    }

    /**
     * Whether runs need differential privacy. It is remembered. Default: the owner of a table is
     * asked; other data need none.
     */
    public Builder requireNoise(boolean isRequired) {
      requiresNoise = Optional.of(isRequired);
      return this;
    }

    /**
     * Whether the operator may choose weights and settings without a question. Without differential
     * privacy, crafted ones can make the summed updates reveal whole rows. It is remembered.
     * Default: no.
     */
    public Builder trustOperator(boolean isTrusted) {
      trustsOperator = Optional.of(isTrusted);
      return this;
    }

    private void rememberAnswers() {
      maxEpsilon.ifPresent(home::rememberLimit);
      requiresNoise.ifPresent(home::rememberNoise);
      trustsOperator.ifPresent(home::rememberTrust);
    }

    /**
     * Reads the data, waits for the relay, and takes part until it is closed. The first start also
     * waits for the other partners and for the approver.
     *
     * @throws UserError if data or directory are unusable, the directory is in use, or the owner
     *     does not agree
     */
    public PartnerNode start() throws InterruptedException {
      PartnerNode node = open();
      node.takePart();
      return node;
    }

    /**
     * Asks the owner the open questions, without joining any run. If a partner is running in the
     * same directory, it picks up the answers. If none is, this method waits and fails like {@link
     * #start}.
     *
     * @return whether a run or a newcomer needed an answer
     */
    public boolean answerQuestions() throws InterruptedException {
      if (home.hasConsented() && home.isInUse()) {
        rememberAnswers();
        EventLog log = EventLog.of(home.member(invitation, proxy).cluster());
        Consumer<String> say = line -> listener.accept(new PartnerEvent.Notice(line));
        boolean wasOpen = Questions.askNoise(home, approver, say);
        return new Questions(home, log, approver, say).askAbout(TrainingPlans.all(log)) || wasOpen;
      }
      try (PartnerNode node = open()) {
        return node.relay.questions().askAbout(TrainingPlans.all(node.log));
      }
    }

    private PartnerNode open() throws InterruptedException {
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
        return open(lock, home.member(invitation, proxy));
      } catch (InterruptedException | RuntimeException e) {
        Failures.closeQuietly(lock, "the directory's lock");
        throw e;
      }
    }

    private PartnerNode open(LockFile lock, Membership member) throws InterruptedException {
      try {
        rememberAnswers();
        LocalSetup setup = prepare();
        setup.openNoiseQuestion();
        Questions.askNoise(home, approver, setup.owner()::mention);
        Connection relay = connect(setup, member);
        askForConsent(setup, relay.questions());
        return new PartnerNode(lock, setup, relay);
      } catch (InterruptedException | RuntimeException e) {
        RelayTransport.release(member.cluster());
        throw e;
      }
    }

    private LocalSetup prepare() throws InterruptedException {
      OwnerMessages owner = new OwnerMessages(home, listener);
      LocalSetup setup = LocalSetup.of(home, owner, trainer, allowsOpenRuns);
      return trainer.isPresent()
          ? setup
          : setup.withData(data, export.map(source -> new DailyExport(source, owner)));
    }

    private Connection connect(LocalSetup setup, Membership member) throws InterruptedException {
      Supplier<EventLog> connection = () -> home.connect(invitation, member);
      EventLog log = awaitRelay(connection, setup.owner()).sharingLedger();
      NoiseTermsReporter terms = new NoiseTermsReporter(home, setup.consent(), log, setup.data());
      terms.reportIfChanged(Set.of());
      Questions questions = new Questions(home, log, approver, setup.owner()::mention);
      return new Connection(log, connection, terms, questions);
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

    private void askForConsent(LocalSetup setup, Questions questions) throws InterruptedException {
      setup.noteDeclaration();
      questions.askFirst(allowsOpenRuns, trainer.isPresent());
      if (trainer.isPresent() && !home.trustsOperatorWeights()) {
        throw UserError.failed(
            "Your own network needs the operator's initial weights. To be asked again, delete %s.",
            home.file(PartnerHome.ANY_NETWORK));
      }
      trainer.ifPresent(_ -> home.forgetData());
    }
  }

  /**
   * Reads an invitation, but touches neither the directory nor the relay yet.
   *
   * @param invitation the file from the operator
   * @param directory keeps key, answers and models; it is created, and closed to other users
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
    Workload workload = files.map(Workload::of).orElseGet(setup.trainer()::orElseThrow);

    SimpleMeterRegistry meters = new SimpleMeterRegistry();
    keeper =
        new KeeperService(
            log,
            new KeeperIdentity(home.partner(), home.key(), consent, true),
            home.keeperDirectory(),
            meters);
    AgentIdentity identity =
        new AgentIdentity(Voucher.agentOf(home.partner()), AgentKey.in(home.keyFile()), consent);
    agent = new AgentService(log, identity, List.of(), workload, setup.device(), meters);
  }

  private void takePart() {
    noteWithdrawal();
    RelayTransport.of(log.cluster()).onReconnection(owner::mention);
    RelayTransport.of(log.cluster()).onProgress(owner::detail);
    tasks.every(LOOK, new RunWatcher());
    tasks.every(Duration.ofSeconds(2), new QuestionWatcher());
    tasks.every(LOOK, () -> relay.terms().reportIfChanged(openRuns()));
    tasks.every(Duration.ofHours(1), this::renewVoucher);
    files.ifPresent(own -> own.watch(tasks));
    detector = new RollbackDetector(consent, log, owner, this::startOver);
    owner.startKeepingNews();
  }

  /** Starts keeper and agent once the log is checked for a rollback, and again after each one. */
  private void startOver() {
    relay.terms().reportAgain(); // a relay that was restored from a backup has older terms
    keeper.startOver();
    agent.startOver();
    isCompared = true;
  }

  private void rejoin(List<String> upToDate) {
    agent.rejoin(upToDate);
  }

  /**
   * Tells the owner what is new about the runs, and lets the agent reconsider them after an answer.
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
      // A run that ends early gives back a part of the privacy budget.
      boolean mayHaveBudget = !stillOpen.containsAll(open) && home.limit().isPresent();
      open = stillOpen;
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

  private record Answers(ConsentPolicy.Answers consent, Optional<Boolean> describesNoPeople) {}

  private Answers answers() {
    return new Answers(consent.answers(), home.answer(PartnerHome.NO_PEOPLE));
  }

  private Set<PartnerEvent> situation() {
    Set<PartnerEvent> now = new LinkedHashSet<>();
    Stream.of(agent.faults(), keeper.faults(), agent.slowness())
        .flatMap(List::stream)
        .forEach(line -> now.add(new PartnerEvent.Problem(line)));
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
   * The unfinished runs, including those that have no keeper of this partner, or wait for an
   * answer.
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
      Set<ConsentPolicy.RaisedQuestion> raised,
      Optional<Boolean> describesNoPeople) {}

  /** Looks for questions only when something has changed, because that takes several requests. */
  private final class QuestionWatcher implements Runnable {

    private @Nullable QuestionCauses askedAbout;

    /** Caches the relay's list of partners until {@link RelayTransport#news} moves on. */
    private List<String> invited = List.of();

    private long invitedAt = -1;

    @Override
    public void run() {
      try {
        Set<String> open = openRuns();
        long news = RelayTransport.of(log.cluster()).news();
        if (news != invitedAt) {
          invited = relay.questions().invited();
          invitedAt = news;
        }
        setup.noteDeclaration();
        QuestionCauses now =
            new QuestionCauses(
                invited,
                open,
                open.stream().filter(keeper::refuses).collect(Collectors.toSet()),
                consent.state(),
                consent.raisedQuestions(),
                home.answer(PartnerHome.NO_PEOPLE));
        if (!now.equals(askedAbout)) {
          relay
              .questions()
              .askAbout(
                  TrainingPlans.all(log).stream().filter(run -> open.contains(run.id())).toList());
          askedAbout = now;
        }
      } catch (RelayException e) {
        renewVoucher(); // shows whether this partner is still invited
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
   * While the owner has not agreed to its partners and keepers, this keeps waiting.
   *
   * @return the ONNX file, even if a better model stays the current one
   * @throws UserError if the run gives this partner no verified model, or the partner ends before.
   *     Also if the id is malformed, or the partner has a trainer
   */
  public Path awaitModel(String runId) throws InterruptedException {
    LogKeys.checkGivenName("The run", runId);
    if (files.isEmpty()) {
      throw UserError.badInput("A partner with a trainer stores no models: use awaitParameters.");
    }
    while (home.lines("models.txt").stream().noneMatch(line -> line.startsWith(runId + " "))) {
      if (awaitEnd(LOOK)) {
        throw UserError.failed("The partner was closed before run %s gave a model.", runId);
      }
    }
    ModelStore store = new ModelStore(home);
    Path file = store.keptFile(runId);
    if (Files.notExists(file)) {
      throw UserError.failed(
          "Run %s gave you no model; %s says why.", runId, home.file(PartnerHome.NEWS));
    }
    if (!store.isVerified(runId)) {
      throw UserError.failed("The origin of %s is not verified; read the card beside it.", file);
    }
    return file;
  }

  /**
   * Waits until a run has ended, and no other run needs this partner. The run need not exist yet.
   *
   * @return the verified parameters after its last round, as a vector of {@link Trainer}
   * @throws UserError if there is no trainer, it cannot take part, the run gives no verified model,
   *     or the partner ends before
   */
  public float[] awaitParameters(String runId) throws InterruptedException {
    return awaitParameters(Optional.of(runId), (_, _) -> {});
  }

  /**
   * Like {@link #awaitParameters(String)}, for a caller that may not want to wait for other runs.
   *
   * @param runId empty for the run that finishes first
   * @param early gets its id and parameters in this thread, as soon as they are verified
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
      if (awaitEnd(Duration.ofMillis(100))) {
        throw UserError.failed("The partner was closed before its runs ended.");
      }
    }
    return result.weights();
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
    agent.close();
    keeper.close();
    Failures.closeQuietly(detector, "the rollback detector");
    // At a second call, the transport may belong to the next node in this directory.
    if (!isReleased.getAndSet(true)) {
      RelayTransport.release(log.cluster());
    }
    Failures.closeQuietly(lock, "the directory's lock");
    ended.countDown();
  }
}
