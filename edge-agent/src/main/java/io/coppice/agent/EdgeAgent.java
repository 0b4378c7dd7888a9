package io.coppice.agent;

import io.coppice.common.CoppiceVersion;
import io.coppice.common.Figures;
import io.coppice.consent.ConsentDecision;
import io.coppice.consent.RunFacts;
import io.coppice.learning.training.CostProfiler;
import io.coppice.protocol.Fault;
import io.coppice.protocol.RefusedException;
import io.coppice.protocol.ledger.AgentDuty;
import io.coppice.protocol.ledger.EventText;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.IgnoredRecord;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.SharedLedger;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.protocol.log.UpdateRecords;
import io.coppice.protocol.privacy.Blinder;
import io.coppice.protocol.privacy.FixedPoint;
import io.coppice.protocol.privacy.StartModel;
import io.coppice.pruning.CostModel;
import io.coppice.run.ClientUpdate;
import io.coppice.run.ClientWork;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.Values;
import io.coppice.run.model.FoldedRound;
import io.coppice.run.model.RunFollower;
import io.coppice.run.model.SharedFollower;
import io.coppice.run.view.Absence;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.AgentRound;
import io.coppice.schemas.Basis;
import io.coppice.schemas.CostProfile;
import io.coppice.schemas.Digests;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.LinkProbe;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunContext;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.schemas.keys.PublicKeys;
import io.coppice.service.RestartingWorker;
import java.nio.ByteBuffer;
import java.security.PrivateKey;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import org.apache.avro.specific.SpecificRecord;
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
  private static final ByteBuffer NONE = ByteBuffer.allocate(0);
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
  private volatile Phase phase = Phase.WAITING_FOR_RUN;
  private volatile RefusedException refusal;
  private volatile String slowness;
  private volatile String waiting;

  private final Set<String> joinedAgents = new HashSet<>();

  private boolean hasBegun;
  private final TimeLimit limit;
  private final LongSupplier nanos;

  /** The agent's own data, as the run numbers and scales them. */
  private Workload.Prepared data;

  private TransactionalWriter writer;
  private SharedFollower follower;
  private ClientWork work;
  private final LinkTimer timer;

  /** The link as this round's update states it; null if it states no costs. */
  private LinkTimer.Speed speed;

  /** What training costs on this device; null if it was not measured. */
  private CostProfile profile;

  /** In a private run: the keys of its keepers, by name. */
  private final Map<String, KeeperKeys> keepers = new HashMap<>();

  /** What the next round starts from, as far as it was read. */
  private final Basis basis;

  /** The open round; null between rounds. */
  private RoundOpened open;

  /** A round below its quorum opens again, but keeps its earlier submissions. */
  private Instant submissionsSince;

  private final AgentDuty duty;

  /** Whether the agent was silent in a round. It is not asked again until it rejoins. */
  private boolean missing;

  /** The end of the run; null before it. */
  private RunFinished end;

  /**
   * Whether the run had ended before the agent came. An agent with a wrong key is still refused.
   */
  private boolean wasOver;

  /** The newest round, if it was not to be evaluated; an early end can make it the last one. */
  private FoldedRound unevaluated;

  /** What the agent has read besides its follower, such as weights to verify. */
  private final LongAdder otherBytesRead = new LongAdder();

  private long bytesUpReported;
  private long bytesDownReported;

  /** Bytes that the link has carried. */
  private long carried;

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
    this.timer = new LinkTimer(run::statesCostIn, this::probe);
    this.duty = new AgentDuty(run, identity.agentId());
    this.basis =
        Basis.newBuilder()
            .setDefinition(run.digestBytes())
            .setClosed(NONE)
            .setMask(NONE)
            .setDeltas(NONE)
            .setFirstRound(run.firstRound())
            .setFirstModel(NONE)
            .build();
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
    try (RunContext _ = RunContext.of(run.id())) {
      takePart();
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
      phase =
          refusal != null ? Phase.REFUSED : end != null || wasOver ? Phase.FINISHED : Phase.STOPPED;
      LOG.info("agent {} has left run {} ({})", identity.agentId(), run.id(), phase);
    }
  }

  private void takePart() throws InterruptedException {
    RunState state = log.state(run);
    wasOver = state.isOver() && state.refusal(identity.agentId(), identity.publicKey()).isEmpty();
    if (wasOver) {
      return;
    }
    workload.checkNetwork(run);
    checkAdmission(state);
    data = workload.prepare(log, run, identity, device);
    LOG.info(device.memory().reserve(run));
    if (stopped) {
      return; // opening a writer would fence this agent's successor
    }
    if (run.fleetQuantile().isPresent() && data.isMeasurable()) {
      phase = Phase.MEASURING;
      profile = measure();
      metrics.measured(run.layout(), profile);
    }
    try (TransactionalWriter openWriter =
            log.writer(
                identity.in(log, run).transactionalId(), run.id(), UploadTime.of(run, link));
        SharedFollower openFollower = device.follow(followed, run, new Watcher());
        ClientWork openWork = data.work()) {
      writer = openWriter;
      follower = openFollower;
      work = openWork;
      phase = Phase.CATCHING_UP;
      join();
      if (run.hasShortLedger()) {
        LOG.info(
            "Run {} is large, so this agent does not see whether its updates count. To check, use"
                + " 'coppice run status {} --agent {}'. Its key is {}.",
            run.id(),
            run.id(),
            identity.agentId(),
            PublicKeys.fingerprint(identity.publicKey()));
      }
      catchUp();
      Instant due = Instant.now().plus(TIME_TO_JOIN);
      while (!stopped && !isOver()) {
        poll();
        if (!hasBegun && waiting == null && run.isPrivate() && Instant.now().isAfter(due)) {
          waiting = awaited();
        }
        metrics.lag(follower.lag());
        if (missing) {
          missing = false;
          join();
        }
        if (isAsked()) {
          phase = Phase.TRAINING;
          try (RunContext _ = RunContext.of(run.id(), open.getRound())) {
            trainAndSubmit();
          }
          phase = Phase.WAITING_FOR_ROUND;
        }
        progressed();
      }
      if (isOver() && unevaluated != null) {
        evaluate(unevaluated);
      }
    } finally {
      device.free(run);
      data.close();
    }
  }

  /** Returns a sentence that names the partners who have not joined yet; null if all have. */
  private String awaited() {
    List<String> late = run.partnersWithout(joinedAgents);
    return late.isEmpty()
        ? null
        : "Run %s has not begun, because it waits for %s."
            .formatted(run.id(), Figures.list(late, 12));
  }

  /** Tells the operator, who cannot see this agent's log, why it is missing. */
  private void explain(AbsenceReason reason) {
    RunState state = log.state(run);
    boolean isOwnName = state.refusal(identity.agentId(), identity.publicKey()).isEmpty();
    if (state.isOver() || !isOwnName) {
      return;
    }
    if (run.needsAllPartners()) {
      waiting =
          "The other partners wait for you: run %s cannot continue until you take part."
              .formatted(run.id());
    }
    identity.in(log, run).decline(reason);
  }

  /**
   * Checks that the owner consents, and that the run accepts this agent's name and key. Call it
   * before opening a writer, which would fence another agent that owns the name.
   */
  private void checkAdmission(RunState state) throws InterruptedException {
    identity.consent().decideStart(log, run).enforce();
    refuseIf(state.refusal(identity.agentId(), identity.publicKey()));
  }

  private void refuseIf(Optional<Fault> fault) {
    if (fault.isPresent()) {
      throw new RefusedException(null, fault.get().detail() + " " + identity.advice());
    }
  }

  private CostProfile measure() throws InterruptedException {
    CostProfiler.Profile computation = device.profile(run, () -> stopped);
    return CostProfile.newBuilder()
        .setFixedSeconds(computation.fixedSeconds())
        .setComputationSecondsPerWeight(
            Arrays.stream(computation.secondsPerWeight()).boxed().toList())
        .setBytesPerSecond(0)
        .build();
  }

  /** The profile of training whose time does not depend on the mask, as in a PyTorch script. */
  private CostProfile fixedProfile(double seconds) {
    return new CostProfile(seconds, Collections.nCopies(run.layout().prunable().size(), 0.0), 0.0);
  }

  /**
   * The cost of training and link together; null if this round states none.
   *
   * @param trainSeconds stands in for a missing profile
   */
  private CostProfile statedCost(double trainSeconds) {
    if (speed == null) {
      return null;
    }
    CostProfile training = profile == null ? fixedProfile(trainSeconds) : profile;
    return new CostProfile(
        training.getFixedSeconds() + 2 * speed.latency(), // up and down
        training.getComputationSecondsPerWeight(),
        speed.bytesPerSecond());
  }

  private LinkTimer.Transfer probe(int padding) throws InterruptedException {
    byte[] incompressible = new byte[padding];
    ThreadLocalRandom.current().nextBytes(incompressible);
    awaitLink();
    long start = nanos.getAsLong();
    long before = writer.bytesWritten();
    report(new LinkProbe(identity.agentId(), ByteBuffer.wrap(incompressible)));
    awaitLink();
    return new LinkTimer.Transfer(
        writer.bytesWritten() - before, (nanos.getAsLong() - start) / 1e9);
  }

  /**
   * Whether the run is finished and its last model is folded. That model may still have to be
   * evaluated.
   */
  private boolean isOver() {
    return end != null
        && (end.getRounds() == 0
            || follower.model().filter(model -> model.nextRound() >= end.getRounds()).isPresent());
  }

  private void join() {
    writer.begin();
    int samples = run.isPrivate() ? 1 : data.sampleCount();
    writer.sendJoin(
        log.serdes(),
        identity.agentId(),
        identity.publicKey(),
        join ->
            join.setSampleCount(samples).setMaxWeight(work.maxWeight()).setCostProfile(profile));
    PrivateKey key = identity.key().pair().getPrivate();
    Absence.tell(writer, log, run, identity.agentId(), Optional.empty(), key);
    writer.commit();
    LOG.info(
        "agent {} joined run {} with {} samples", identity.agentId(), run.id(), data.sampleCount());
  }

  /** Reads new records, then waits until a limited link would have delivered them. */
  private void poll() throws InterruptedException {
    follower.poll(POLL);
    awaitLink();
  }

  /**
   * Adds a record's bytes to {@link #otherBytesRead}. Skips the ledger, which is downloaded only
   * once and counted by the follower.
   */
  private void count(LogReader.Entry entry) {
    otherBytesRead.add(SharedLedger.TOPICS.contains(entry.topic()) ? 0 : entry.traffic());
  }

  private long bytesRead() {
    return follower.bytesRead() + otherBytesRead.sum();
  }

  /** Waits until the link would have carried all that was sent and read. */
  private void awaitLink() throws InterruptedException {
    long all = writer.bytesWritten() + bytesRead();
    link.carry(all - carried, () -> stopped);
    carried = all;
  }

  private void catchUp() throws InterruptedException {
    while (!stopped && !follower.isCaughtUp() && !isOver()) {
      poll();
    }
    // A large round has too many submissions to search. It rejects a second update as a duplicate.
    if (open != null && duty.owes(open.getRound()) && !run.hasShortLedger()) {
      findOwnSubmission();
    }
    phase = Phase.WAITING_FOR_ROUND;
  }

  private boolean isSignedByThisAgent(UpdateSubmitted submission) {
    return Signatures.isSignedBy(submission, identity.key().pair().getPublic());
  }

  /**
   * Marks the open round as answered if this agent submitted before a restart. Checks the
   * signature, because others may submit in the agent's name.
   */
  private void findOwnSubmission() {
    log.submissions(run, submissionsSince.toEpochMilli()).stream()
        .filter(submission -> submission.getAgentId().equals(identity.agentId()))
        .filter(this::isSignedByThisAgent)
        .forEach(submission -> duty.answered(submission.getRound()));
  }

  private boolean isAsked() {
    return open != null
        && duty.owes(open.getRound())
        && follower
            .model()
            .filter(model -> model.nextRound() == open.getRound())
            .filter(model -> model.maskVersion() == open.getMaskVersion())
            .isPresent();
  }

  private void trainAndSubmit() throws InterruptedException {
    RoundOpened round = open;
    RunModel model = follower.model().orElseThrow();
    Turn turn = new Turn(round.getRound());
    timer.begin(round.getRound());
    speed = run.statesCostIn(round.getRound()) ? timer.speed() : null;
    Optional<ClientUpdate> update = work.compute(model, turn);
    if (update.isPresent() && !stopped) {
      if (!isStillOpen(round.getRound())) {
        turn.tooSlow("the round closed while it trained");
      } else if (!upload(update.get())) {
        LOG.warn(
            "agent {}: round {} ended before its update was sent",
            identity.agentId(),
            round.getRound());
        if (limit.elapsed() > limit.deadline() / 2) { // else the run was finished early
          turn.tooSlow("the round closed during its upload");
        }
      } else if (limit.elapsed() > limit.deadline()) {
        turn.tooSlow("its update took " + Figures.duration(limit.elapsed()));
      }
    }
  }

  /**
   * Whether the round still waits for this agent. Past the deadline it reads the log first, because
   * the round may have closed during training.
   */
  private boolean isStillOpen(int round) throws InterruptedException {
    if (limit.elapsed() > limit.deadline()) {
      poll();
    }
    return isAsked() && open.getRound() == round;
  }

  /**
   * Submits an update and notes how long that took. Returns false if the round closed meanwhile, or
   * the agent was stopped.
   */
  private boolean upload(ClientUpdate update) throws InterruptedException {
    long start = nanos.getAsLong();
    try {
      submit(update);
      limit.uploaded((nanos.getAsLong() - start) / 1e9);
      return true;
    } catch (CancellationException e) {
      timer.gaveUp();
      limit.gaveUp((nanos.getAsLong() - start) / 1e9);
      return false;
    } finally {
      duty.answered(update.round());
    }
  }

  /** One round, as the algorithm sees it. */
  private final class Turn implements ClientWork.Turn {

    private final int round;

    Turn(int round) {
      this.round = round;
    }

    @Override
    public double deadline() {
      return limit.deadline();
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
      return !stopped && EdgeAgent.this.isAsked() && open.getRound() == round;
    }

    @Override
    public CostModel cost() {
      return speed == null ? run.cost() : run.cost(statedCost(0));
    }

    @Override
    public void tooSlow(String what) {
      String sentence =
          "This device is too slow for %s of run %s, whose deadline is %s: %s."
              .formatted(Figures.round(round), run.id(), Figures.duration(deadline()), what);
      slowness = slowness == null ? sentence : slowness;
      LOG.warn(sentence);
    }

    @Override
    public boolean publishSpeed(double roundSeconds) {
      if (profile != null) {
        return false;
      }
      profile = fixedProfile(roundSeconds);
      join();
      return true;
    }

    @Override
    public void report(SpecificRecord metric) {
      EdgeAgent.this.report(metric);
    }
  }

  private UpdateRecords records(ClientUpdate update) {
    PrivateKey key = identity.key().pair().getPrivate();
    RunModel model = follower.model().orElseThrow();
    basis.setMask(model.published().getDigest());
    UpdateEncoder encoder = new UpdateEncoder(run, identity.agentId(), basis, key);
    if (!run.isPrivate()) {
      return encoder.open(update, statedCost(update.trainSeconds()));
    }
    if (update.values() instanceof Values.Mean mean) {
      long clipped =
          FixedPoint.of(run, update.round(), ShardKind.DELTA).clipped(run, mean.floats());
      if (clipped > 0) { // logged but never published, because the count depends on the data
        LOG.warn(
            "Round {}: {} of {} changes were clipped; a larger privacy.range avoids that.",
            update.round(),
            clipped,
            mean.size());
      }
    }
    return encoder.blinded(
        update,
        new Blinder(run, roundKeepers(), update.round(), identity.agentId()),
        StartModel.digest(model.published(), model.parameters()));
  }

  private Map<String, KeeperKeys> roundKeepers() {
    Map<String, KeeperKeys> present = new HashMap<>(keepers);
    present.keySet().retainAll(run.keepers(open));
    return present;
  }

  private void submit(ClientUpdate update) throws InterruptedException {
    ConsentDecision decision =
        identity.consent().decide(run, new RunFacts.Update(update.round(), roundKeepers()));
    var skipped = decision.objection().filter(why -> why.reason() == AbsenceReason.KEYS);
    if (skipped.isPresent()) { // a later round may have the right keepers
      LOG.warn(skipped.get().sentence());
      return;
    }
    decision.enforce();
    UpdateRecords records = records(update);
    awaitLink();
    long start = nanos.getAsLong();
    long before = writer.bytesWritten();
    writer.beginUpdate(update.round(), () -> stopped);
    records.send(writer, log.serdes());
    long bytesUp = writer.bytesWritten() - bytesUpReported;
    long bytesDown = bytesRead() - bytesDownReported;
    writer.sendMetric(
        log.serdes(),
        AgentRound.newBuilder()
            .setRound(update.round())
            .setAgentId(identity.agentId())
            .setTrainSeconds(records.submission().getTrainSeconds())
            .setBytesUp(bytesUp)
            .setBytesDown(bytesDown)
            .build());
    awaitLink();
    if (stopped) {
      return; // the update has not arrived; closing the writer aborts it
    }
    writer.commit();
    timer.uploaded(
        update.round(),
        new LinkTimer.Transfer(writer.bytesWritten() - before, (nanos.getAsLong() - start) / 1e9));
    bytesUpReported += bytesUp;
    bytesDownReported += bytesDown;
    duty.sent(update.round());
    metrics.submitted(bytesUp, bytesDown, update.round());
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

  private void report(SpecificRecord metric) {
    writer.begin();
    writer.sendMetric(log.serdes(), metric);
    writer.commit();
  }

  private void evaluate(FoldedRound round) {
    data.evaluate(
        round,
        result -> {
          report(result);
          metrics.evaluated(result);
        });
  }

  private final class Watcher implements RunFollower.Listener {

    @Override
    public void ledger(LedgerEvent event) {
      duty.take(event);
      hasBegun |= event instanceof LedgerEvent.Opened;
      if (event instanceof LedgerEvent.Joined(var joined)) {
        joinedAgents.add(joined.getAgentId());
      }
      switch (event) {
        // Avro drops the settings that this version does not know, and that changes the digest.
        case LedgerEvent.Accepted(var accepted)
            when !accepted.getDefinitionDigest().equals(basis.getDefinition()) ->
            throw new RefusedException(
                AbsenceReason.LOG,
                "Run %s has another definition than Coppice %s reads: upgrade to the operator's version.",
                run.id(),
                CoppiceVersion.read());
        case LedgerEvent.Joined(var joined) when joined.getAgentId().equals(identity.agentId()) -> {
          missing = false;
          // Another agent with this id is found before the first round asks it.
          refuseIf(
              RunState.refusal(
                  run,
                  identity.agentId(),
                  identity.publicKey(),
                  Optional.of(joined.getPublicKey())));
        }
        case LedgerEvent.KeeperJoined(var joined) ->
            keepers.put(joined.getKeeper(), joined.getKeys());
        case LedgerEvent.Opened(var opened) -> {
          if (open == null || TrainingPlan.isInitialPruning(opened.getRound())) {
            submissionsSince = opened.getOpenedAt();
          }
          open = opened;
          limit.opened(opened);
        }
        case LedgerEvent.Named _ -> open = null;
        case LedgerEvent.Closed(var closed) -> {
          open = null;
          missing |= duty.mayBeMissing(closed);
          basis.setClosed(closed.getDigest());
        }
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
        case LedgerEvent.Stopped(var stopped) -> {
          if (stopped.getFinishes()) {
            open = null;
            LOG.info("run {}: {}", run.id(), EventText.of(event));
          }
        }
        case LedgerEvent.Finished(var finished) -> {
          end = finished;
          LOG.info(
              "run {} is finished. Its seal is {}: compare it with the other partners",
              run.id(),
              Digests.hex(end.getDigest()));
        }
        case LedgerEvent.Accepted _,
            LedgerEvent.Joined _,
            LedgerEvent.Rejected _,
            LedgerEvent.Excluded _,
            LedgerEvent.Resumed _ -> {}
      }
    }

    @Override
    public void silent(List<String> agents) {
      missing |= agents.contains(identity.agentId());
    }

    @Override
    public void started(int firstRound, ByteBuffer model) {
      basis.setFirstRound(firstRound);
      basis.setFirstModel(model);
      basis.setDeltas(NONE);
    }

    @Override
    public void folded(FoldedRound folded) {
      basis.setDeltas(folded.deltas());
      int round = folded.round();
      metrics.folded(round, folded.mask().density());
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
