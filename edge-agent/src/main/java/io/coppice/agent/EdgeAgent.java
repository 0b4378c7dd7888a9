package io.coppice.agent;

import io.coppice.common.Figures;
import io.coppice.common.model.Weights;
import io.coppice.consent.ConsentDecision;
import io.coppice.consent.RunFacts;
import io.coppice.protocol.Fault;
import io.coppice.protocol.RefusedException;
import io.coppice.protocol.ledger.EventText;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.IgnoredRecord;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.SharedLedger;
import io.coppice.protocol.log.UpdateRecords;
import io.coppice.protocol.privacy.Blinder;
import io.coppice.protocol.privacy.StartModel;
import io.coppice.run.ClientUpdate;
import io.coppice.run.ClientWork;
import io.coppice.run.RoundingCheck;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.Values;
import io.coppice.run.model.FoldedRound;
import io.coppice.run.model.InitialModel;
import io.coppice.run.model.MeanCheck;
import io.coppice.run.model.RunFollower;
import io.coppice.run.model.SharedFollower;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.Basis;
import io.coppice.schemas.Digests;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.RunContext;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.keys.PublicKeys;
import io.coppice.service.RestartingWorker;
import java.nio.ByteBuffer;
import java.security.PrivateKey;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One edge agent: joins a run, folds its model, trains in the rounds that ask it, and submits each
 * update in one transaction. After a restart it finds everything in the log, except for the
 * importance accumulated since its last upload.
 *
 * <p>{@link #run} returns when the run is finished or refuses this agent, or after {@link #stop}.
 */
public final class EdgeAgent extends RestartingWorker.Work {

  private static final Logger LOG = LoggerFactory.getLogger(EdgeAgent.class);
  private static final Duration POLL = Duration.ofMillis(200);

  /** Partners that are online join within this time. */
  private static final Duration TIME_TO_JOIN = Duration.ofSeconds(10);

  /** What the agent is doing. */
  public enum Phase {
    WAITING_FOR_RUN,
    MEASURING,
    CATCHING_UP,
    WAITING_FOR_ROUND,
    TRAINING,
    FINISHED,
    STOPPED,
    REFUSED
  }

  private final EventLog log;

  /**
   * The log as the follower reads it. These reads bypass {@link #otherBytesRead}, because the
   * follower counts its own bytes.
   */
  private final EventLog followed;

  private final TrainingPlan run;
  private final AgentIdentity identity;
  private final Workload workload;
  private final SharedDevice device;
  private final DeviceLink link;
  private final AgentMetrics metrics;
  private final LongSupplier nanos;
  private final AgentView view;
  private final DeviceCosts costs;
  private final TimeLimit limit;

  /** What the agent has read besides its follower, such as weights to verify. */
  private final LongAdder otherBytesRead = new LongAdder();

  // What other threads may ask.
  private volatile Phase phase = Phase.WAITING_FOR_RUN;
  private volatile RefusedException refusal;
  private volatile String slowness;
  private volatile String waiting;

  // Open while the agent takes part.
  private Workload.Prepared data;
  private Uplink uplink;
  private SharedFollower follower;
  private ClientWork work;
  private MeanCheck means = MeanCheck.NEW;

  /** The newest round, if it was not to be evaluated; an early end can make it the last one. */
  private FoldedRound unevaluated;

  /**
   * Prepares one attempt to take part. Nothing is read or written before {@link #run}.
   *
   * @param workload provides the samples, and computes the updates
   * @param device shared with the other agents and runs of this process
   * @param nanos a monotonic clock, such as {@link System#nanoTime}
   */
  public EdgeAgent(
      EventLog log,
      TrainingPlan run,
      AgentIdentity identity,
      Workload workload,
      SharedDevice device,
      DeviceLink link,
      AgentMetrics metrics,
      LongSupplier nanos) {
    this.log = log.observedBy(this::count);
    this.followed = log;
    this.run = run;
    this.identity = identity;
    this.workload = workload;
    this.device = device;
    this.link = link;
    this.metrics = metrics;
    this.nanos = nanos;
    this.limit = new TimeLimit(nanos);
    this.view = new AgentView(run, identity.agentId());
    this.costs = new DeviceCosts(run, padding -> uplink.probe(padding));
  }

  /** Returns what the agent is doing now. Any thread may ask. */
  public Phase phase() {
    return phase;
  }

  /** The first time that the device was too slow for this run, in one sentence. */
  Optional<String> slowness() {
    return Optional.ofNullable(slowness);
  }

  /** Who waits for whom in a private run, in one sentence; empty if nothing holds it up. */
  Optional<String> waiting() {
    return Optional.ofNullable(waiting);
  }

  /** Why the run does not take this agent, in one sentence; empty if it does. */
  @Override
  public Optional<String> refusal() {
    return refused().map(RefusedException::getMessage);
  }

  Optional<RefusedException> refused() {
    return Optional.ofNullable(refusal);
  }

  /**
   * Takes part in the calling thread, until the run ends or the agent is stopped. A refusal does
   * not throw, but shows in {@link #refusal}. After any exception, continue with a new agent.
   */
  @Override
  public void run() {
    boolean wasOver = false;
    try (RunContext _ = RunContext.of(run.id())) {
      RunState state = log.state(run);
      wasOver = state.isOver() && keyFault(state).isEmpty(); // a wrong key is refused even then
      if (!wasOver) {
        prepare(state);
        takePart();
      }
    } catch (RefusedException e) {
      refusal = e;
      LOG.error("agent {} ends: {}", identity.agentId(), e.getMessage());
      e.reason().ifPresent(this::explain);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      follower = null; // frees the models that follower and work hold
      work = null;
      device.memory().release(run);
      boolean isFinished = wasOver || view.isFinished();
      phase = refusal != null ? Phase.REFUSED : isFinished ? Phase.FINISHED : Phase.STOPPED;
      LOG.info("agent {} has left run {} ({})", identity.agentId(), run.id(), phase);
    }
  }

  private void takePart() throws InterruptedException {
    if (stopped) {
      return; // opening a writer would fence this agent's successor
    }
    measure();
    means = workload.recall(run);
    try (Uplink openUplink = openUplink();
        SharedFollower openFollower = device.follow(followed, run, new Watcher());
        ClientWork openWork = data.work()) {
      uplink = openUplink;
      follower = openFollower;
      work = openWork;
      phase = Phase.CATCHING_UP;
      join();
      catchUp();
      followRounds();
      if (isOver() && unevaluated != null) {
        evaluate(unevaluated);
      }
    } finally {
      device.free(run);
      data.close();
    }
  }

  private void followRounds() throws InterruptedException {
    phase = Phase.WAITING_FOR_ROUND;
    long start = nanos.getAsLong();
    while (!stopped && !isOver()) {
      poll();
      metrics.lag(follower.lag());
      if (run.isPrivate() && secondsSince(start) > TIME_TO_JOIN.toSeconds()) {
        waiting = awaited();
      }
      if (view.isMissing()) {
        view.rejoined();
        join();
      }
      Optional<RunModel> model = modelToTrain();
      if (model.isPresent()) {
        trainAndSubmit(model.get());
      }
      progressed();
    }
  }

  // Joining

  /**
   * Checks that the owner consents and that the run accepts this agent, and then loads the data.
   * Call it before opening a writer, which would fence another agent that owns the name.
   */
  private void prepare(RunState state) throws InterruptedException {
    workload.checkNetwork(run);
    identity.consent().decideStart(log, run).enforce();
    refuseIf(keyFault(state));
    device.memory().announce(run);
    data = workload.prepare(log, run, identity, device);
    LOG.info(device.memory().reserve(run));
  }

  private Optional<Fault> keyFault(RunState state) {
    return state.refusal(identity.agentId(), identity.publicKey());
  }

  private void refuseIf(Optional<Fault> fault) {
    if (fault.isPresent()) {
      throw new RefusedException(null, fault.get().detail() + " " + identity.advice());
    }
  }

  /** Tells the operator, who cannot see this agent's log, why it is missing. */
  private void explain(AbsenceReason reason) {
    RunState state = log.state(run);
    boolean isOwnName = keyFault(state).isEmpty();
    if (state.isOver() || !isOwnName) {
      return;
    }
    if (run.isPrivate()
        && reason != AbsenceReason.UNANSWERED
        && run.leastPartners(state.closedRounds()) >= run.partners().size()) {
      waiting =
          "The other partners wait for you: run %s cannot continue until you take part."
              .formatted(run.id());
    }
    identity.in(log, run).decline(reason);
  }

  private void measure() throws InterruptedException {
    if (run.fleetQuantile().isPresent() && data.isMeasurable()) {
      phase = Phase.MEASURING;
      costs.measured(device.profile(run, () -> stopped));
      metrics.measured(run.layout(), costs.profile());
    }
  }

  private Uplink openUplink() {
    return new Uplink(
        identity.in(log, run),
        link,
        UploadTime.of(run, link),
        () -> follower.bytesRead() + otherBytesRead.sum(),
        nanos,
        () -> stopped);
  }

  private void join() {
    int samples = run.isPrivate() ? 1 : data.sampleCount();
    uplink.join(
        identity.publicKey(), join -> join.setSampleCount(samples).setMaxWeight(work.maxWeight()));
    LOG.info(
        "agent {} joined run {} with {} samples", identity.agentId(), run.id(), data.sampleCount());
  }

  /** Returns a sentence that names the partners who have not joined yet; null if all have. */
  private String awaited() {
    List<String> late = view.awaitedPartners();
    return late.isEmpty()
        ? null
        : "Run %s has not begun, because it waits for %s."
            .formatted(run.id(), Figures.list(late, 12));
  }

  // Following

  private void catchUp() throws InterruptedException {
    if (run.hasShortLedger()) {
      LOG.info(
          "Run {} is large, so this agent does not see whether its updates count. To check, use"
              + " 'coppice run status {} --agent {}'. Its key is {}.",
          run.id(),
          run.id(),
          identity.agentId(),
          PublicKeys.fingerprint(identity.publicKey()));
    }
    while (!stopped && !follower.isCaughtUp() && !isOver()) {
      poll();
    }
    // A large round has too many submissions to search. It rejects a second update as a duplicate.
    if (view.owesUpdate() && !run.hasShortLedger()) {
      findOwnSubmission();
    }
  }

  /**
   * Marks the open round as answered if this agent submitted before a restart. Checks the
   * signature, because others may submit in the agent's name.
   */
  private void findOwnSubmission() {
    log.submissions(run, view.submissionsSince().toEpochMilli()).stream()
        .filter(submission -> submission.getAgentId().equals(identity.agentId()))
        .filter(submission -> Signatures.isSignedBy(submission, identity.key().pair().getPublic()))
        .forEach(submission -> view.duty().answered(submission.getRound()));
  }

  /** Reads new records, then waits until a limited link would have delivered them. */
  private void poll() throws InterruptedException {
    follower.poll(POLL);
    uplink.awaitLink();
  }

  /**
   * Adds a record's bytes to {@link #otherBytesRead}. Skips the ledger, which is downloaded only
   * once and counted by the follower.
   */
  private void count(LogReader.Entry entry) {
    otherBytesRead.add(SharedLedger.TOPICS.contains(entry.topic()) ? 0 : entry.traffic());
  }

  /**
   * Whether the run is finished and its last model is folded. That model may still have to be
   * evaluated.
   */
  private boolean isOver() {
    return view.endsWith(follower.model());
  }

  private void evaluate(FoldedRound round) {
    data.evaluate(
        round,
        result -> {
          uplink.report(result);
          metrics.evaluated(result);
        });
  }

  // Training

  /** Empty unless the open round waits for this agent, and its model is folded. */
  private Optional<RunModel> modelToTrain() {
    return follower.model().filter(view::isAskedToTrain);
  }

  private boolean isAskedIn(int round) {
    return modelToTrain().filter(model -> model.nextRound() == round).isPresent();
  }

  private void trainAndSubmit(RunModel model) throws InterruptedException {
    phase = Phase.TRAINING;
    Turn turn = new Turn(model.nextRound());
    try (RunContext _ = RunContext.of(run.id(), turn.round)) {
      costs.begin(turn.round);
      Optional<ClientUpdate> update = work.compute(model, turn);
      if (update.isPresent() && !stopped) {
        // Before the update is sent, so that its round is judged even after a crash.
        advance(means.withUpdate(run, update.get(), model.mask(), data.epoch()));
        submitInTime(update.get(), turn);
      }
    }
    phase = Phase.WAITING_FOR_ROUND;
  }

  private void advance(MeanCheck next) {
    if (!next.equals(means)) {
      workload.remember(run, next);
    }
    if (means.finding().isEmpty()) {
      next.finding().ifPresent(found -> workload.warnOfMean(found.warning(run.id())));
    }
    means = next;
  }

  // Submitting

  /** Submits an update unless its round has closed, and tells the owner if the device is late. */
  private void submitInTime(ClientUpdate update, Turn turn) throws InterruptedException {
    if (limit.elapsed() > limit.deadline()) {
      poll(); // the round may have closed during training
    }
    if (!isAskedIn(turn.round)) {
      turn.tooSlow("the round closed while it trained");
      return;
    }
    long start = nanos.getAsLong();
    try {
      submit(update);
      limit.uploaded(secondsSince(start));
      if (limit.elapsed() > limit.deadline() && !run.hasNoiselessQuorum()) {
        turn.tooSlow("its update took " + Figures.duration(limit.elapsed()));
      }
    } catch (CancellationException e) {
      costs.gaveUp();
      limit.gaveUp(secondsSince(start));
      LOG.warn(
          "agent {}: round {} ended before its update was sent", identity.agentId(), turn.round);
      if (limit.elapsed() > limit.deadline() / 2) { // else the run was finished early
        turn.tooSlow("the round closed during its upload");
      }
    } finally {
      view.duty().answered(turn.round);
    }
  }

  private void submit(ClientUpdate update) throws InterruptedException {
    ConsentDecision decision =
        identity.consent().decide(run, new RunFacts.Update(update.round(), view.roundKeepers()));
    var skipped = decision.objection().filter(why -> why.reason() == AbsenceReason.KEYS);
    if (skipped.isPresent()) { // a later round may have the right keepers
      LOG.warn(skipped.get().sentence());
      return;
    }
    decision.enforce();
    UpdateRecords records = encode(update);
    uplink
        .send(records)
        .ifPresent(receipt -> submitted(update, records.submission().getBasis(), receipt));
  }

  private UpdateRecords encode(ClientUpdate update) {
    PrivateKey key = identity.key().pair().getPrivate();
    RunModel model = follower.model().orElseThrow();
    UpdateEncoder encoder = new UpdateEncoder(run, identity.agentId(), view.basis(model), key);
    ClientUpdate sorted = update.inLogOrder(run, model.mask());
    if (!run.isPrivate()) {
      return encoder.open(sorted, costs.stated(update.trainSeconds()));
    }
    if (update.values() instanceof Values.Mean mean
        && !run.hasDifferentialPrivacy()
        && update.round() < run.trainingRounds()) {
      RoundingCheck.clipping(run, update.round(), model.mask(), mean.floats())
          .ifPresent(work::warn);
    }
    return encoder.blinded(
        sorted,
        new Blinder(run, view.roundKeepers(), update.round(), identity.agentId()),
        StartModel.digest(model.published(), model.weights().values()));
  }

  private void submitted(ClientUpdate update, Basis basis, Uplink.Receipt receipt) {
    long bytesUp = receipt.report().getBytesUp();
    costs.uploaded(update.round(), receipt.transfer());
    view.duty().sent(update.round());
    metrics.submitted(bytesUp, receipt.report().getBytesDown(), update.round());
    if (!run.isPrivate()) {
      metrics.trained(update.trainSeconds(), update.trainLoss());
    }
    metrics.computed(work.choices());
    device.submitted();
    LOG.info(
        "agent {} submitted round {}: {} bytes after {} s of training; the seal before it is {}",
        identity.agentId(),
        update.round(),
        bytesUp,
        String.format(Locale.ROOT, "%.2f", update.trainSeconds()),
        Digests.brief(basis.getClosed()));
  }

  private double secondsSince(long start) {
    return (nanos.getAsLong() - start) / 1e9;
  }

  /** One round, as the algorithm sees it. */
  private final class Turn implements ClientWork.Turn {

    private final int round;

    Turn(int round) {
      this.round = round;
    }

    @Override
    public boolean allows(double seconds) {
      return limit.allows(seconds);
    }

    @Override
    public boolean isAsked() {
      try {
        follower.poll(Duration.ZERO);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
      return !stopped && isAskedIn(round);
    }

    @Override
    public Weights initialWeights() {
      return InitialModel.of(log, run);
    }

    @Override
    public void tooSlow(String what) {
      String sentence =
          run.hasNoiselessQuorum()
              ? "This device has missed round %d of run %s, because %s. If it was not offline, ask the operator for a longer privacy.patience."
                  .formatted(round, run.id(), what)
              : "This device is too slow for %s of run %s, whose deadline is %s: %s."
                  .formatted(
                      Figures.round(round), run.id(), Figures.duration(limit.deadline()), what);
      slowness = slowness == null ? sentence : slowness;
      LOG.warn(sentence);
    }
  }

  /** Keeps the {@link #view} up to date, and reacts to what concerns this agent. */
  private final class Watcher implements RunFollower.Listener {

    @Override
    public void ledger(LedgerEvent event) {
      view.take(event);
      switch (event) {
        case LedgerEvent.Accepted(var accepted)
            when !accepted.getDefinitionDigest().equals(run.digestBytes()) ->
            throw new RefusedException(
                AbsenceReason.LOG,
                "The ledger of run %s has accepted another definition than the log has; 'coppice audit verify' checks the log.",
                run.id());
        // Another agent with this id is found before the first round asks it.
        case LedgerEvent.Joined(var joined) when joined.getAgentId().equals(identity.agentId()) ->
            refuseIf(
                RunState.refusal(
                    run,
                    identity.agentId(),
                    identity.publicKey(),
                    Optional.of(joined.getPublicKey())));
        case LedgerEvent.Opened(var opened) -> limit.opened(opened);
        case LedgerEvent.Rejected(var rejected)
            when rejected.getAgentId().equals(identity.agentId()) -> {
          metrics.rejected(rejected.getReason());
          LOG.warn(
              "agent {}: the update of round {} was rejected: {}: {}",
              identity.agentId(),
              rejected.getRound(),
              rejected.getReason(),
              rejected.getDetail());
        }
        case LedgerEvent.Excluded(var excluded)
            when excluded.getAgentId().equals(identity.agentId()) ->
            LOG.warn("run {}: {}", run.id(), EventText.of(event));
        case LedgerEvent.Stopped(var stop) when stop.getFinishes() ->
            LOG.info("run {}: {}", run.id(), EventText.of(event));
        case LedgerEvent.Finished(var end) ->
            LOG.info(
                "run {} is finished. Its seal is {}: compare it with the other partners",
                run.id(),
                Digests.hex(end.getDigest()));
        default -> {}
      }
    }

    @Override
    public void silent(List<String> agents) {
      view.silent(agents);
    }

    @Override
    public void started(int firstRound, ByteBuffer model) {
      view.started(firstRound, model);
    }

    @Override
    public void folded(FoldedRound folded) {
      view.folded(folded);
      int round = folded.round();
      metrics.folded(round, folded.mask().density());
      if (folded.norms() != null) {
        advance(means.withMean(folded.norms()));
      }
      if (phase != Phase.CATCHING_UP
          && run.definition().getEvaluation().getMode() == EvaluationMode.FEDERATED) {
        unevaluated = run.isEvaluated(round) ? null : folded;
        if (unevaluated == null) {
          evaluate(folded);
        }
      }
    }

    @Override
    public void ignored(IgnoredRecord record) {
      metrics.ignored(record);
    }
  }
}
