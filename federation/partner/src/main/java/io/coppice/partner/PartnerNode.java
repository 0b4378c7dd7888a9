package io.coppice.partner;

import io.coppice.agent.AgentIdentity;
import io.coppice.agent.AgentKey;
import io.coppice.agent.AgentService;
import io.coppice.agent.EdgeAgent;
import io.coppice.agent.SharedDevice;
import io.coppice.agent.Workload;
import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.Figures;
import io.coppice.common.LockFile;
import io.coppice.common.user.UserError;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.LocalDataSource;
import io.coppice.consent.PartnerData;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.PreprocessingConsent;
import io.coppice.consent.PrivacyBudget;
import io.coppice.consent.RollbackDetector;
import io.coppice.data.Dataset;
import io.coppice.data.table.checks.MappingAdvice;
import io.coppice.data.table.schema.ExpectedSchema;
import io.coppice.engine.WarmUp;
import io.coppice.keeper.KeeperIdentity;
import io.coppice.keeper.KeeperService;
import io.coppice.partner.models.LabelCheck;
import io.coppice.partner.models.LocalBaseline;
import io.coppice.partner.models.ModelStore;
import io.coppice.partner.models.Provenance;
import io.coppice.partner.trainer.Trainer;
import io.coppice.partner.trainer.TrainerResult;
import io.coppice.partner.trainer.TrainerWorkload;
import io.coppice.protocol.RefusedException;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.protocol.relay.Invitation;
import io.coppice.protocol.relay.Membership;
import io.coppice.protocol.relay.NoiseTerms;
import io.coppice.protocol.relay.RelayException;
import io.coppice.protocol.relay.RelayTransport;
import io.coppice.run.AgentData;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.TrainingPlans;
import io.coppice.run.view.PrivacyGuarantee;
import io.coppice.run.view.RunView;
import io.coppice.schemas.LogKeys;
import io.coppice.service.PeriodicTasks;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalDate;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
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

  private static final int NEWS_LINES = 12;
  private static final Duration LOOK = Duration.ofMillis(500);

  private final PeriodicTasks tasks = new PeriodicTasks(this::complain);
  private final CountDownLatch ended = new CountDownLatch(1);
  private final AtomicBoolean isReleased = new AtomicBoolean();
  private final PartnerHome home;
  private final Consumer<PartnerEvent> listener;
  private final LockFile lock;
  private final Supplier<EventLog> connection;
  private final EventLog log;
  private final ConsentPolicy consent;
  private final Questions questions;
  private final AgentService agent;
  private final KeeperService keeper;

  /** A partner has either files or a trainer. */
  private final Optional<OwnFiles> files;

  private final Optional<DailyExport> export;
  private final Optional<TrainerWorkload> trainer;
  private final SharedDevice device;

  /** Whether the log was compared with the seals that this partner remembers. */
  private volatile boolean isCompared;

  /** As of the last look at the owner's answers. */
  private volatile boolean isWithdrawn;

  /** Null until the partner takes part. */
  private volatile @Nullable RollbackDetector detector;

  /** Why the relay no longer takes this partner; null while it does. */
  private volatile @Nullable RelayException dismissal;

  /** What the relay knows about this partner's terms for noise. */
  private volatile String toldTerms = "";

  /** What they were computed from. The budget grows with each run, so it is not read in vain. */
  private volatile List<?> termsBasis = List.of();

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
     * {@link #data}, a yes makes {@link #start} fail.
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
     * Whether the operator may choose weights and settings without a question. Without noise,
     * crafted ones can make a sum show whole rows. It is remembered. Default: no.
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
     * Asks the open questions, and takes part in nothing. A partner that runs in the same directory
     * finds the answers there. Otherwise it waits and fails like {@link #start}.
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
        return node.questions.askAbout(TrainingPlans.all(node.log));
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
        return new PartnerNode(this, lock, member);
      } catch (InterruptedException | RuntimeException e) {
        RelayTransport.release(member.cluster());
        throw e;
      }
    }
  }

  /**
   * Reads an invitation, but touches neither the directory nor the relay yet.
   *
   * @param invitation the file from the operator
   * @param directory keeps key, answers and models; it is created, and closed to other users
   * @throws UserError if the file is no invitation
   */
  public static Builder builder(Path invitation, Path directory) {
    return new Builder(Invitation.read(invitation), directory);
  }

  private PartnerNode(Builder given, LockFile lock, Membership member) throws InterruptedException {
    this.lock = lock;
    home = given.home;
    listener = given.listener;
    given.rememberAnswers();
    trainer = given.trainer.map(custom -> new TrainerWorkload(custom, home, this::say));
    device = trainer.isEmpty() && ownsProcess() ? SharedDevice.forOneAgent() : new SharedDevice(1);
    consent = new ConsentPolicy(home, given.allowsOpenRuns, this::say);
    export = given.export.map(source -> new DailyExport(source, this::say));
    Optional<LocalDataSource> data =
        trainer.isPresent() ? Optional.empty() : Optional.of(readData(given));
    data.flatMap(LocalDataSource::usable).ifPresent(this::warmUp);
    data.ifPresent(this::openNoiseQuestion);
    Questions.askNoise(home, given.approver, this::mention);

    Invitation invitation = given.invitation;
    connection = () -> home.connect(invitation, member);
    log = connect().sharingLedger();
    tellTerms(Set.of(), data);
    questions = new Questions(home, log, given.approver, this::mention);
    noteDeclaration(data);
    questions.askFirst(given.allowsOpenRuns, trainer.isPresent());
    if (trainer.isPresent() && !home.trustsOperatorWeights()) {
      throw UserError.failed(
          "Your own network needs the operator's initial weights. To be asked again, delete %s.",
          home.file(PartnerHome.ANY_NETWORK));
    }
    trainer.ifPresent(_ -> home.forgetData());
    files = data.map(OwnFiles::new);
    Workload workload = files.map(Workload::of).orElseGet(trainer::orElseThrow);

    SimpleMeterRegistry meters = new SimpleMeterRegistry();
    keeper =
        new KeeperService(
            log,
            new KeeperIdentity(home.partner(), home.key(), consent, true),
            home.keeperDirectory(),
            meters);
    AgentIdentity identity =
        new AgentIdentity(Voucher.agentOf(home.partner()), AgentKey.in(home.keyFile()), consent);
    agent = new AgentService(log, identity, List.of(), workload, device, meters);
  }

  private void openNoiseQuestion(LocalDataSource data) {
    if (data.usable().filter(rows -> rows.kind().getsNoiseByDefault()).isPresent()) {
      home.openNoiseQuestion();
    }
  }

  /** The answer stays while there are no data to tell whether it is still needed. */
  private void noteDeclaration(Optional<LocalDataSource> data) {
    if (data.isEmpty()) {
      home.noteDeclaration(false);
    }
    data.flatMap(LocalDataSource::usable)
        .ifPresent(rows -> home.noteDeclaration(rows.grouping().describesNoPeople()));
  }

  private static boolean ownsProcess() {
    return System.getProperty("coppice.launcher") != null;
  }

  private void warmUp(Dataset data) {
    boolean forImages = data.height() * data.width() > 1; // signals need the same kernels
    if (ownsProcess()) {
      device.warmUp(forImages);
    } else {
      WarmUp.ahead(forImages); // other networks of the program must keep their kernels
    }
  }

  /** A partner that has taken part starts even without its data, because others need its keeper. */
  private LocalDataSource readData(Builder given) throws InterruptedException {
    Path path =
        given
            .data
            .or(home::data)
            .orElseThrow(
                () -> UserError.badInput("--data is missing: name your file or directory."));
    LocalDataSource data;
    if (home.hasConsented() && consent.state().isWithdrawn()) {
      data = LocalDataSource.unread(home, path, this::say);
    } else if (home.hasConsented()
        && home.data().equals(Optional.of(path.toAbsolutePath().normalize()))) {
      data = LocalDataSource.unread(home, path, this::say);
      if (export.isPresent()) {
        export.get().renewIfDue(data);
      }
      data.readNow();
    } else {
      if (export.isPresent()) {
        export.get().renew().throwIfFailed();
      }
      data = UserError.reading("--data", () -> new LocalDataSource(home, path, this::say));
    }
    Path pulled = home.file(PartnerHome.SNAPSHOT).toAbsolutePath().normalize();
    if (home.data().equals(Optional.of(pulled))
        && !pulled.startsWith(path.toAbsolutePath().normalize())) {
      home.deletePulledRows(); // those of an earlier topic would get no more erasures
    }
    home.remember(path);
    return data;
  }

  private EventLog connect() throws InterruptedException {
    for (Set<String> told = new HashSet<>(); ; Thread.sleep(Duration.ofSeconds(1))) {
      try {
        return connection.get();
      } catch (UserError missing) {
        if (!missing.mayCome()) {
          throw missing;
        }
        if (told.add(missing.getMessage())) {
          mention(missing.getMessage() + " Waiting ...");
        }
      }
    }
  }

  private void takePart() {
    noteWithdrawal();
    RelayTransport.of(log.cluster()).onReconnection(this::mention);
    RelayTransport.of(log.cluster()).onProgress(this::detail);
    tasks.every(LOOK, new Watch());
    tasks.every(Duration.ofSeconds(2), new Asking());
    tasks.every(LOOK, () -> tellTerms(openRuns(), files.map(local -> local.data)));
    tasks.every(Duration.ofHours(1), this::renewVoucher);
    files.ifPresent(OwnFiles::watch);
    detector = new RollbackDetector(consent, log, this::say, this::startOver);
  }

  /** Lets {@code run start} choose an epsilon that this partner accepts. */
  private void tellTerms(Set<String> openRuns, Optional<LocalDataSource> data) {
    boolean isPerPerson = data.filter(LocalDataSource::hasIdentifier).isPresent();
    long budgetChanged = home.file(PartnerHome.BUDGET).toFile().lastModified();
    List<?> basis = List.of(home.noise(), home.limit(), openRuns, isPerPerson, budgetChanged);
    if (basis.equals(termsBasis) && !toldTerms.isEmpty()) {
      return;
    }
    try {
      NoiseTerms terms = consent.noiseTerms(openRuns, isPerPerson);
      termsBasis = basis;
      if (!terms.text().equals(toldTerms)) {
        toldTerms = terms.text();
        RelayTransport.of(log.cluster()).tell(terms);
      }
    } catch (RelayException e) {
      toldTerms = ""; // so that the next look tries again
    } catch (RefusedException e) {
      // The budget's file is damaged. The agent says so when a run needs it.
    }
  }

  private void startOver() {
    toldTerms = ""; // a restored relay has older ones
    keeper.startOver();
    agent.startOver();
    isCompared = true;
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
        trainer.orElseThrow(
            () -> UserError.badInput("This partner has no trainer: use awaitModel."));
    TrainerResult result =
        new TrainerResult(
            new TrainerResult.Parts(home, log, consent, own, agent, keeper, this::say),
            runId,
            early);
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

  /** The owner's files, with what it should know before a run uses them. */
  private final class OwnFiles implements PartnerData {
    private final LocalDataSource data;
    private final LocalBaseline baseline;

    /** The subjects of all that was said about the newest data. */
    private final Set<String> told = ConcurrentHashMap.newKeySet();

    OwnFiles(LocalDataSource data) {
      this.data = data;
      baseline = new LocalBaseline(home, log, device, data, PartnerNode.this::say);
      baseline.onNewSamples();
    }

    void watch() {
      tasks.every(data.interval(), this::takeNewData);

      tasks.every(Duration.ofSeconds(1), this::compute);
    }

    private void compute() {
      if (!isWithdrawn) {
        baseline.computeNext();
      }
    }

    private void takeNewData() {
      if (isWithdrawn || home.hasWithdrawn()) {
        home.deletePulledRows(); // also those of a pull that was under way
        data.forget();
        baseline.onNewSamples();
        return;
      }
      try {
        boolean isRenewed = export.isPresent() && export.get().renewIfDue(data);
        if (isRenewed || data.refresh()) {
          onNewData(List.of());
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    private void onNewData(List<String> upToDate) {
      told.clear();
      agent.rejoin(upToDate);
      baseline.onNewSamples();
    }

    private void sayOnce(String subject, Diagnostic line) {
      if (told.add(subject)) {
        say(line);
      }
    }

    @Override
    public Optional<ExpectedSchema> schemaFor(TrainingPlan run) throws InterruptedException {
      if (consent.state().isWithdrawn()) {
        return Optional.empty(); // the run is refused, so it must not cause a reading
      }
      if (data.refreshForRun()) { // the next look may be minutes away
        onNewData(List.of(run.id()));
      }
      openNoiseQuestion(data); // the start may have had no data
      MappingAdvice.onUnknownClasses(data.newest(), run.dataSpec())
          .ifPresent(
              advice ->
                  sayOnce(
                      advice,
                      Diagnostic.warning("unmapped-classes", "Run " + run.id() + ": " + advice)));
      return Optional.of(data.schema());
    }

    @Override
    public boolean hasNewPeople() {
      return data.hasNewPeople();
    }

    @Override
    public int cohort() {
      return data.cohort();
    }

    @Override
    public AgentData samplesFor(TrainingPlan run) throws InterruptedException {
      sayOnce(run.digest(), Diagnostic.info(announcement(run) + " " + data.aboutAge()));
      detail("Its preprocessing is in " + home.file(PreprocessingConsent.file(run)) + ".");
      if (run.hasDifferentialPrivacy()) {
        detail(String.join(" ", PrivacyGuarantee.of(run, () -> TrainingPlans.all(log)).promise()));
        // Now, because the earlier run may be archived as soon as this one ends.
        new Provenance(home, log)
            .doubt(run)
            .map(
                why ->
                    Diagnostic.warning(
                        "unverified-origin",
                        "The model of " + run.id() + " will not become your current model: " + why))
            .ifPresent(line -> sayOnce(line.text(), line));
      }
      run.continuesFrom()
          .flatMap(from -> TrainingPlans.find(log, Optional.of(from.getRun())))
          .flatMap(earlier -> LabelCheck.doubt(log, RunView.of(log, earlier), run, data.newest()))
          .ifPresent(line -> sayOnce(line.isWarning() ? line.code() : line.text(), line));
      return data.samplesFor(run);
    }
  }

  /** The one line about a run that asks nothing. */
  private static String announcement(TrainingPlan run) {
    String privacy =
        run.hasDifferentialPrivacy()
            ? "with differential privacy (epsilon %s)"
                .formatted(
                    GaussianAccountant.epsilonText(GaussianAccountant.muSquared(run.definition())))
            : "without differential privacy";
    if (run.preparesNoiselessTraining()) {
      privacy += ", for a training without it";
    }
    return "Joining run %s, which %s your data, %s."
        .formatted(
            run.id(), run.countsRawValues() ? "collects statistics of" : "trains on", privacy);
  }

  /** Tells what is new about the runs, and lets the agent reconsider them after an answer. */
  private final class Watch implements Runnable {

    private Object answers = answers();
    private Set<String> open = Set.of();
    private Set<PartnerEvent> told = Set.of();

    @Override
    public void run() {
      Set<PartnerEvent> now = situation();
      now.stream().filter(Predicate.not(told::contains)).forEach(PartnerNode.this::tell);
      told = now;
      Object newest = answers();
      Set<String> found = Set.copyOf(agent.runs());
      Set<String> stillOpen = openRuns();
      // A run that ends early gives back a part of the budget.
      boolean mayHaveBudget = !stillOpen.containsAll(open) && home.limit().isPresent();
      open = stillOpen;
      if (!newest.equals(answers) || mayHaveBudget) {
        answers = newest;
        noteWithdrawal();
        agent.reconsider();
      }
      files.ifPresent(local -> local.baseline.onRuns(found, stillOpen));
    }
  }

  private void noteWithdrawal() {
    boolean before = isWithdrawn;
    isWithdrawn = consent.state().isWithdrawn();
    if (isWithdrawn && !before) {
      agent.rejoin(List.of()); // also stops a round that is being trained
      say(Diagnostic.info("You have withdrawn your consent, so no run uses your data any more."));
      List<Path> personal = new ModelStore(home).personalFiles();
      if (!personal.isEmpty()) {
        say(
            Diagnostic.warning(
                "personal-models-remain",
                "These personal models still hold your rows: %s. 'coppice join --withdraw' offers to delete them.",
                Figures.list(personal, personal.size())));
      }
    }
  }

  private Object answers() {
    return List.of(consent.answers(), home.answer(PartnerHome.NO_PEOPLE));
  }

  private Set<PartnerEvent> situation() {
    Set<PartnerEvent> now = new LinkedHashSet<>();
    Stream.of(agent.faults(), keeper.faults(), agent.slowness())
        .flatMap(List::stream)
        .forEach(line -> now.add(new PartnerEvent.Problem(line)));
    agent.waiting().forEach(line -> now.add(new PartnerEvent.Notice(line)));
    for (var run : device.memory().open().entrySet()) {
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

  /** Looks for questions only when something has changed, because that takes several requests. */
  private final class Asking implements Runnable {

    private List<?> askedAbout = List.of();

    /** The relay's partners, and the count of news when it listed them. */
    private List<String> invited = List.of();

    private long invitedAt = -1;

    @Override
    public void run() {
      try {
        Set<String> open = openRuns();
        long news = RelayTransport.of(log.cluster()).news();
        if (news != invitedAt) {
          invited = questions.invited();
          invitedAt = news;
        }
        noteDeclaration(files.map(local -> local.data));
        List<?> now =
            List.of(
                invited, keeper.faults(), agent.faults(), open, home.answer(PartnerHome.NO_PEOPLE));
        if (!now.equals(askedAbout)) {
          questions.askAbout(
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
      var _ = connection.get();
    } catch (RelayException e) {
      if (e.status() != 403) {
        throw e;
      }
      dismissal = e;
      ended.countDown();
    }
  }

  private void say(Diagnostic line) {
    tell(new PartnerEvent.Notice(line));
  }

  private void complain(String line) {
    if (dismissal == null) {
      tell(new PartnerEvent.Problem(line));
    }
  }

  /** Tells something that matters only now, and so stays out of the news. */
  private synchronized void mention(String line) {
    listener.accept(new PartnerEvent.Notice(line));
  }

  private void detail(String line) {
    tell(new PartnerEvent.Detail(line));
  }

  private synchronized void tell(PartnerEvent event) {
    listener.accept(event);
    // Progress, and what each start tells, would push out the real news.
    if (event.isImportant() && detector != null) {
      try {
        addNews(event);
      } catch (UserError e) { // a full disk must not stop the work that tells, such as an erasure
        LoggerFactory.getLogger(PartnerNode.class).warn(e.getMessage());
      }
    }
  }

  private void addNews(PartnerEvent event) {
    List<String> news = new ArrayList<>(home.lines(PartnerHome.NEWS));
    news.add(LocalDate.now(ZoneId.systemDefault()) + "  " + event.text());
    home.write(
        PartnerHome.NEWS,
        "What happened last.",
        news.stream().skip(Math.max(0, news.size() - NEWS_LINES)));
  }
}
