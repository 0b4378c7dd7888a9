package io.coppice.partner;

import io.coppice.agent.AgentIdentity;
import io.coppice.agent.AgentKey;
import io.coppice.agent.AgentService;
import io.coppice.agent.Workload;
import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.LockFile;
import io.coppice.common.user.UserError;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.PartnerList;
import io.coppice.consent.PrivacyBudget;
import io.coppice.consent.QuorumConsent;
import io.coppice.consent.RollbackDetector;
import io.coppice.keeper.KeeperIdentity;
import io.coppice.keeper.KeeperService;
import io.coppice.partner.models.ModelStore;
import io.coppice.partner.models.SuspectModels;
import io.coppice.partner.trainer.SuspectModelException;
import io.coppice.partner.trainer.Trainer;
import io.coppice.partner.trainer.TrainerResult;
import io.coppice.partner.trainer.TrainerWorkload;
import io.coppice.protocol.Role;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.RefusedRun;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.protocol.relay.Invitation;
import io.coppice.protocol.relay.RelayException;
import io.coppice.protocol.relay.RelayTransport;
import io.coppice.protocol.relay.Traffic;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.LogKeys;
import io.coppice.service.PeriodicTasks;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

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
   * The members are in lifecycle order. The builder passes the options to Startup, which creates
   * the node once the owner has consented. Then takePart starts the threads that follow the runs
   * and ask further questions. The caller awaits a result, and closes the node.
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

  /** Watches the log for rollbacks; null until {@link #takePart} is called. */
  private volatile @Nullable RollbackDetector detector;

  /** The relay's refusal after the operator has revoked the invitation; null until then. */
  private volatile @Nullable RelayException dismissal;

  /**
   * Prepares a {@link PartnerNode}. Settings described as "remembered" are stored in the partner's
   * directory, and also apply to later starts. Not thread-safe.
   */
  public static final class Builder {

    private final Startup startup;

    private Builder(Invitation invitation, Path directory) {
      startup = new Startup(invitation, directory);
    }

    /**
     * Sets the partner's samples: a file or directory, which is read again when it changes.
     * Default: the path that was used at the last start.
     */
    public Builder data(Path path) {
      startup.data = Optional.of(path);
      startup.export = Optional.empty();
      return this;
    }

    /**
     * Takes the samples from an export, which is refreshed at start-up and once a day. This method
     * is meant only for Coppice's own commands.
     */
    public Builder data(Export source) {
      startup.data = Optional.of(source.file());
      startup.export = Optional.of(source);
      return this;
    }

    /**
     * Trains your own network on your own samples. It cannot be combined with {@link #data}. {@link
     * PartnerNode#awaitParameters(String)} has the result.
     */
    public Builder trainer(Trainer own) {
      startup.trainer = Optional.of(own);
      return this;
    }

    /**
     * Lets a trainer also join runs without secure aggregation, in which every reader of the log
     * sees its updates. Default: no. With {@link #data}, passing {@code true} makes {@link #start}
     * fail.
     */
    public Builder openRuns(boolean allowed) {
      startup.allowsOpenRuns = allowed;
      return this;
    }

    /**
     * Sets the callback that answers consent questions. It is required at the first start in a
     * directory. Default: {@link Approver#NOBODY}.
     */
    public Builder approver(Approver owner) {
      startup.approver = owner;
      return this;
    }

    /**
     * Sets the listener for status events. It is called from any thread, one event at a time, and
     * must not block. Default: the events are logged.
     */
    public Builder listener(Consumer<PartnerEvent> events) {
      startup.listener = events;
      return this;
    }

    /**
     * Sets the proxy for all requests to the relay. It is remembered.
     *
     * @param url such as {@code http://user:password@proxy:3128}, or {@code none} to forget it
     */
    public Builder proxy(String url) {
      startup.proxy = Optional.of(url);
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
      startup.answers.maxEpsilon = Optional.of(limit);
      return this;
    }

    /**
     * Sets whether runs must use differential privacy. It is remembered, but {@code false} only for
     * the present kind of data. Default: the owner is asked.
     */
    public Builder requireNoise(boolean isRequired) {
      startup.answers.requiresNoise = Optional.of(isRequired);
      return this;
    }

    /**
     * Sets whether the operator may choose initial weights and training settings without the owner
     * being asked. Without differential privacy, malicious choices can make the summed updates
     * reveal whole rows. The setting is remembered. Default: no.
     */
    public Builder trustOperator(boolean isTrusted) {
      startup.answers.trustsOperator = Optional.of(isTrusted);
      return this;
    }

    /**
     * Sets whether this partner runs a keeper in new runs. Without one, it needs less traffic and
     * may be offline, but must rely on the other keepers. It still keeps the runs that its keeper
     * has joined. The setting is remembered. Default: yes.
     */
    public Builder keeper(boolean runsOne) {
      startup.answers.runsKeeper = Optional.of(runsOne);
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
      startup.answers.quorum = Optional.of(QuorumConsent.parse(least));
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
      startup.answers.partnerList = Optional.of(file);
      return this;
    }

    /**
     * Answers {@link Question.NoPeople} with yes for the data's present columns, unless the owner
     * has ever answered it. It does not make differential privacy optional.
     */
    public Builder confirmNoPeople() {
      startup.answers.confirmsNoPeople = true;
      return this;
    }

    /** Answers {@link Question.OnePerPerson} with yes. It is remembered for the present data. */
    public Builder confirmOnePerPerson() {
      startup.answers.confirmsOnePerPerson = true;
      return this;
    }

    /**
     * Reads the data, waits for the relay, and returns a node that takes part in runs until it is
     * closed. The first start also waits for the other partners and for the approver.
     *
     * @throws UserError if data or directory are unusable, the directory is in use, or the owner
     *     does not agree
     */
    public PartnerNode start() throws InterruptedException {
      PartnerNode node = startup.open(/* awaitsList= */ true);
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
      return startup.answerQuestions();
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
      return startup.writePartners(file, keepers);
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

  PartnerNode(LockFile lock, LocalSetup setup, Connection relay) {
    this.lock = lock;
    this.setup = setup;
    this.relay = relay;
    home = setup.home();
    owner = setup.owner();
    consent = setup.consent();
    log = relay.log();
    files = setup.data().map(_ -> new OwnFiles(setup, log, this::rejoin));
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

  /** Asks about the runs that could be joined now, and returns whether an answer was needed. */
  boolean askAboutRuns() throws InterruptedException {
    return relay.questions().askAbout(TrainingPlans.joinable(log));
  }

  private void takePart() {
    RunWatcher runs = new RunWatcher(setup, agent, keeper, files, rest);
    runs.noteWithdrawal();
    RelayTransport.of(log.cluster()).onReconnection(owner::mention);
    RelayTransport.of(log.cluster()).onProgress(owner::progress);
    RelayTransport.of(log.cluster()).onNews(rest::wake);
    tasks.every(LOOK, rest.before(runs));
    QuestionWatcher questions =
        new QuestionWatcher(relay, consent, keeper, runs::openRuns, this::renewVoucher);
    tasks.every(Duration.ofSeconds(2), rest.before(questions));
    tasks.every(Duration.ofSeconds(2), relay.list()::look);
    tasks.every(LOOK, rest.before(() -> relay.terms().reportIfChanged(runs.openRuns())));
    tasks.every(Duration.ofHours(1), this::renewVoucher);
    files.ifPresent(own -> own.watch(tasks, rest, runs::isWithdrawn));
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
