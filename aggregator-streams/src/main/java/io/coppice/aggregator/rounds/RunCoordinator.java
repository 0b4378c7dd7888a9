package io.coppice.aggregator.rounds;

import static io.coppice.aggregator.records.UnusableRecordException.throwIf;
import static io.coppice.aggregator.records.UnusableRecordException.unusable;
import static io.coppice.protocol.Fault.fault;
import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;

import io.coppice.aggregator.records.UnusableRecordException;
import io.coppice.aggregator.rounds.RunStore.Table;
import io.coppice.protocol.Fault;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.Admission;
import io.coppice.protocol.ledger.Agent;
import io.coppice.protocol.ledger.EventText;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.ledger.ModelRules;
import io.coppice.protocol.ledger.Outliers;
import io.coppice.protocol.ledger.Participant;
import io.coppice.protocol.ledger.PartitionShards;
import io.coppice.protocol.ledger.Phase;
import io.coppice.protocol.ledger.RunProgress;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.ledger.ShortLedger;
import io.coppice.protocol.ledger.Status;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.AgentExcluded;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.AggregateDigests;
import io.coppice.schemas.Basis;
import io.coppice.schemas.Blinding;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.Digests;
import io.coppice.schemas.KeeperAccepted;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.RunCommand;
import io.coppice.schemas.RunCommands;
import io.coppice.schemas.RunContext;
import io.coppice.schemas.RunResumed;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.SignatureCopy;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.UpdateChecked;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateSubmitted;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Coordinates one run: takes records of agents, services and users, and writes the ledger. {@link
 * RunState} decides what may come next. This class adds what the ledger does not have: pending
 * updates, the newest mask, digests of aggregates, and deadlines.
 */
/*
 * A round closes when every participant is admitted or rejected, or after its deadline. Below its
 * quorum it stays open and asks more agents; rejected participants may try again. Before it closes,
 * it also waits for the digests of the previous round's aggregates, because RoundClosed has them.
 * This costs no time: agents need those aggregates to train.
 *
 * In a private run there is a step between: the ledger names the contributors, and every keeper
 * submits what unblinds their sum, like one more update. The round closes when all of these are
 * admitted, however long that takes. With privacy.patience, a quorum waits only that long: then the
 * run starts without the others, or drops the round. Without noise it does neither, and the
 * patience only keeps slow partners in the sums.
 *
 * An update is admitted when its signed submission agrees with the checks of all partitions that
 * have a shard of it. Both have the submission's digest, so several attempts of an agent are never
 * mixed.
 *
 * In a large round, a shard aggregator checks the signature. So the submission is deferred until
 * its checks are there, its agent sends another, or the deadline passes. It is stored meanwhile,
 * but its participant is still ASKED, because it may be forged.
 *
 * All times are timestamps of records.
 */
final class RunCoordinator {

  private static final Logger log = LoggerFactory.getLogger(RunCoordinator.class);
  private static final ByteBuffer NONE = ByteBuffer.allocate(0);

  /** With larger weights, a mean of many updates would not be exact. */
  private static final long MAX_SAMPLES = 1 << 29;

  /**
   * Space reserved for each contributor in a closed round or an aggregate. Each must fit into one
   * record, which limits the number of agents.
   */
  private static final int BYTES_PER_AGENT = 256;

  /** A partner may be this many times as slow as the quorum, or {@link #MAX_LAG} behind it. */
  private static final int MAX_SLOWNESS = 10;

  private static final Duration MAX_LAG = Duration.ofMinutes(30);

  interface Ledger {
    /**
     * @param copy for the short ledger
     */
    void write(LedgerEntry entry, Optional<LedgerEntry> copy, long at);
  }

  private final RunDefinition run;
  private final RunState state;
  private final RunStore store;
  private final Ledger ledger;
  private final int shardPartitions;
  private final int maxAgents;

  /** The newest mask, without its bitmaps; null before the first. */
  private MaskPublished mask;

  /** Submissions without a verdict, by agent. */
  private final Table<UpdateSubmitted> submissions;

  /** Checks of the open round, by agent, submission and partition. */
  private final Table<UpdateChecked> checks;

  /** Digests of the last closed round's aggregates, by partition. */
  private final Table<AggregateDigests> digests;

  RunCoordinator(RunDefinition run, RunStore store, Ledger ledger, Sizing sizing) {
    this.run = run;
    this.store = store;
    this.ledger = ledger;
    this.shardPartitions = sizing.shardPartitions();
    this.maxAgents = sizing.recordBytes() / BYTES_PER_AGENT;
    String id = run.id() + "/";
    RunProgress progress = store.progress().computeIfAbsent(run.id(), k -> RunState.initial());
    progress.setPatienceEndsAt(null); // nobody could answer while the coordinator was down
    this.state =
        new RunState(
            run,
            progress,
            store.agents(run.id()),
            store.participants(run.id()),
            store.named(run.id()).orElse(null));
    this.mask = store.get("mask/" + run.id(), MaskPublished.class).orElse(null);
    this.submissions = store.table("submission/" + id, UpdateSubmitted.class);
    this.checks = store.table("check/" + id, UpdateChecked.class);
    this.digests = store.table("digests/" + id, AggregateDigests.class);
  }

  RunState state() {
    return state;
  }

  private void append(Object event, long at) {
    LedgerEntry entry = new LedgerEntry(run.id(), event);
    Optional<LedgerEntry> copy = ShortLedger.copy(state, entry);
    state.apply(entry);
    try (RunContext _ = RunContext.of(run.id(), state.round())) {
      log.atLevel(event instanceof AgentAccepted ? Level.DEBUG : Level.INFO)
          .log(EventText.of(LedgerEvent.of(entry)));
    }
    ledger.write(entry, copy, at);
  }

  // Time

  /**
   * Takes all steps that are possible now.
   *
   * @param at timestamp of the current record
   */
  void advance(long at) {
    RunProgress progress = state.progress();
    if ((mask == null && !state.isOver()) || state.phase() == Phase.DEFINED) {
      return;
    }
    if (progress.getDeadlineAt() != null && at >= progress.getDeadlineAt()) {
      if (!progress.getDue()) {
        List.copyOf(submissions.keySet()).forEach(agentId -> takeDeferred(agentId, at));
      }
      progress.setDue(true);
    }
    switch (state.phase()) {
      case STARTING -> start(at);
      case ROUND_OPEN -> closeOrAskMore(at);
      case UNBLINDING -> {
        if (progress.getAdmitted() == progress.getParticipants()
            && progress.getDigestsMissing() == 0) {
          ContributorsNamed named = state.named().orElseThrow();
          close(named.getReason(), named.getContributors(), at);
        }
      }
      case WAITING_FOR_MASK -> {
        if (mask.getVersion() == run.maskVersionIn(state.round() + 1)) {
          open(at);
        }
      }
      case FINISHING -> {
        if (progress.getDigestsMissing() == 0) {
          append(state.finishing(Instant.ofEpochMilli(at), aggregatesDigest()), at);
        }
      }
      case DEFINED, FINISHED -> {}
    }
    if (!run.hasNoiselessQuorum() || state.phase() != Phase.ROUND_OPEN) {
      continueWithQuorum(at);
    }
  }

  /** Starts the run, or drops the round, once a quorum has waited long enough for the others. */
  private void continueWithQuorum(long at) {
    RunProgress progress = state.progress();
    if (progress.getDigestsMissing() > 0 || !state.couldContinue()) {
      progress.setPatienceEndsAt(null);
    } else if (progress.getPatienceEndsAt() == null) {
      progress.setPatienceEndsAt(at + run.patience().orElseThrow().toMillis());
    } else if (at >= progress.getPatienceEndsAt()) {
      progress.setPatienceEndsAt(null);
      if (state.phase() == Phase.STARTING) {
        open(at);
      } else {
        close(CloseReason.DEADLINE, List.of(), at);
      }
    }
  }

  /** Opens the first round when all expected agents have joined, or when a command asks for it. */
  private void start(long at) {
    RunProgress progress = state.progress();
    boolean hasAll =
        progress.getJoined() >= run.definition().getParticipation().getExpectedAgents()
            && progress.getKeepers().size() == run.keepers().size();
    if (progress.getDue() || hasAll) {
      open(at);
    }
  }

  private void open(long at) {
    state.opening(Instant.ofEpochMilli(at)).ifPresent(opened -> append(opened, at));
  }

  private void closeOrAskMore(long at) {
    RunProgress progress = state.progress();
    boolean everybody =
        progress.getAdmitted() + progress.getRejected() == progress.getParticipants();
    boolean waits = run.hasNoiselessQuorum() && awaitsSlowPartners(at);
    boolean ends = everybody || (progress.getDue() && !waits);
    boolean enough =
        progress.getAdmitted() >= state.quorum()
            && (!ends || (run.isPrivate() ? hasPartnersWithOneStart(at) : hasUsualUpdates(at)));
    if (enough && ends) {
      CloseReason reason = everybody ? CloseReason.ALL_REPORTED : CloseReason.DEADLINE;
      if (run.isPrivate()) {
        name(reason, at);
      } else if (progress.getDigestsMissing() == 0) {
        close(reason, contributors(), at);
      }
    } else if (progress.getDue() && !enough && !state.isStopped()) {
      open(at);
    }
  }

  /**
   * Whether a quorum still waits for the others. The deadline cannot know how long they train, so
   * they get as long as the last round with all partners took. That time is capped, because it may
   * include an outage.
   */
  private boolean awaitsSlowPartners(long at) {
    RunProgress progress = state.progress();
    if (progress.getAdmitted() < state.quorum()
        || !state.hasPartners(contributors().stream().map(Contributor::getAgentId).toList())) {
      progress.setPatienceEndsAt(null);
      return false;
    }
    if (progress.getPatienceEndsAt() == null) {
      long cap = Math.max(MAX_LAG.toMillis(), MAX_SLOWNESS * (at - state.submissionsSince()));
      long usual = Math.min(progress.getFullRoundMillis(), cap);
      progress.setPatienceEndsAt(
          at + Math.max(usual, run.patience().orElse(Duration.ZERO).toMillis()));
    }
    return at < progress.getPatienceEndsAt();
  }

  /** Admitted updates, in the order of their agents. */
  private List<Contributor> contributors() {
    return state.participants().entrySet().stream()
        .filter(p -> p.getValue().getStatus() == Status.ADMITTED)
        .map(
            p ->
                new Contributor(p.getKey(), p.getValue().getWeight(), p.getValue().getSubmission()))
        .toList();
  }

  /**
   * Rejects admitted updates that were trained from another aggregate, or whose norm is an outlier.
   * Returns whether a quorum remains. While digests of the previous round are missing, it checks
   * nothing and returns true.
   */
  private boolean hasUsualUpdates(long at) {
    if (state.progress().getDigestsMissing() > 0) {
      return true;
    }
    for (Contributor contributor : contributors()) {
      ByteBuffer deltas = state.participants().get(contributor.getAgentId()).getStart();
      if (deltas.hasRemaining() && !deltas.equals(deltasDigest())) {
        String detail = "The agent has signed another aggregate of the round before.";
        reject(contributor.getAgentId(), RejectReason.OTHER_START, detail, at);
      }
    }
    Map<String, Double> norms =
        contributors().stream().collect(Collectors.toMap(Contributor::getAgentId, this::norm));
    Outliers.of(norms, run.harmlessNorm(state.round()))
        .forEach((agentId, detail) -> reject(agentId, RejectReason.TOO_LARGE, detail, at));
    return state.progress().getAdmitted() >= state.quorum();
  }

  private double norm(Contributor contributor) {
    return Math.sqrt(state.participants().get(contributor.getAgentId()).getSquares());
  }

  /** Rejects the update that a participant has submitted in the open round. */
  private void reject(String agentId, RejectReason reason, String detail, long at) {
    ByteBuffer submission = state.participants().get(agentId).getSubmission();
    append(new UpdateRejected(state.round(), agentId, submission, reason, detail), at);
  }

  /**
   * Rejects a private round's updates that started from another model than most, because keepers
   * would refuse them. Returns whether the rest are a quorum and come from enough partners.
   */
  private boolean hasPartnersWithOneStart(long at) {
    Map<ByteBuffer, Long> starts =
        state.participants().values().stream()
            .filter(p -> p.getStatus() == Status.ADMITTED)
            .collect(groupingBy(Participant::getStart, TreeMap::new, counting()));
    ByteBuffer usual = Collections.max(starts.entrySet(), Map.Entry.comparingByValue()).getKey();
    for (Contributor contributor : contributors()) {
      if (!state.participants().get(contributor.getAgentId()).getStart().equals(usual)) {
        String detail =
            "The update was trained from another model than most of this round's updates.";
        reject(contributor.getAgentId(), RejectReason.OTHER_START, detail, at);
      }
    }
    List<String> left = contributors().stream().map(Contributor::getAgentId).toList();
    return left.size() >= state.quorum() && state.hasPartners(left);
  }

  /** Names the contributors of a private run's round. From now on, its participants are keepers. */
  private void name(CloseReason reason, long at) {
    List<Contributor> contributors = contributors();
    rejectIncomplete(at);
    ContributorsNamed named =
        new ContributorsNamed(
            state.round(),
            reason,
            contributors,
            Instant.ofEpochMilli(
                reason == CloseReason.DEADLINE
                    ? Math.max(at, state.progress().getDeadlineAt())
                    : at));
    append(named, at);
    store.putNamed(run.id(), named);
    forgetAttempts();
  }

  private void close(CloseReason reason, List<Contributor> contributors, long at) {
    RunProgress progress = state.progress();
    rejectIncomplete(at);
    // Topics are not read in the order of time. The update that completes the quorum after the
    // deadline may have an older timestamp.
    long closedAt =
        reason == CloseReason.DEADLINE && !run.isPrivate()
            ? Math.max(at, progress.getDeadlineAt())
            : at;
    append(
        state.closing(
            reason,
            contributors,
            run.shape(state.round(), mask),
            Instant.ofEpochMilli(closedAt),
            mask.getDigest(),
            aggregatesDigest(),
            deltasDigest(),
            digests.values().stream().mapToInt(AggregateDigests::getVoided).sum()),
        at);
    forgetAttempts();
    digests.clear();
    progress.setDigestsMissing(
        ClosedAggregates.of(state, shardPartitions).orElseThrow().partitionsInvolved());
    advance(at);
  }

  /** Rejects updates whose shards were not all checked. */
  private void rejectIncomplete(long at) {
    String detail = "Not all of the update's shards had been checked when the round closed.";
    for (String agentId : List.copyOf(state.participants().keySet())) {
      if (state.participants().get(agentId).getStatus() == Status.PENDING) {
        reject(agentId, RejectReason.INCOMPLETE, detail, at);
      }
    }
  }

  private void forgetAttempts() {
    submissions.clear();
    checks.clear();
  }

  /** The digest of the last closed round's aggregates; empty if no round has closed. */
  private ByteBuffer aggregatesDigest() {
    return ClosedAggregates.of(state, shardPartitions)
        .map(aggregates -> aggregates.digest(digests.values()))
        .orElse(NONE);
  }

  private ByteBuffer deltasDigest() {
    return ClosedAggregates.of(state, shardPartitions)
        .map(aggregates -> aggregates.deltasDigest(digests.values()))
        .orElse(NONE);
  }

  // Definition, agents, masks, commands

  void accept(long at) {
    append(new RunAccepted(run.digestBytes(), Instant.ofEpochMilli(at)), at);
  }

  /**
   * Accepts an agent, maybe again after a restart.
   *
   * @param joinedAt timestamp of its record, which may be older than the definition
   */
  void join(AgentJoined joined, long joinedAt, long at) throws UnusableRecordException {
    ByteBuffer key = joined.getPublicKey();
    throwIf(Fault.ofName("Agent id", joined.getAgentId()));
    if (joined.getKeeperKeys() != null) {
      throwIf(state.refusal(joined.getAgentId(), joined.getKeeperKeys()));
      append(
          new KeeperAccepted(
              joined.getAgentId(), joined.getKeeperKeys(), Instant.ofEpochMilli(joinedAt)),
          at);
      return;
    }
    if (joined.getSampleCount() < 1
        || joined.getMaxWeight() < 1
        || joined.getMaxWeight() > MAX_SAMPLES) {
      throw unusable(
          RejectReason.MALFORMED,
          "sampleCount and maxWeight must be at least 1, not %d and %d; maxWeight at most %d.",
          joined.getSampleCount(),
          joined.getMaxWeight(),
          MAX_SAMPLES);
    }
    if (key.hasRemaining() && !Signatures.isKey(key)) {
      throw unusable(RejectReason.MALFORMED, Signatures.NOT_A_KEY);
    }
    throwIf(state.refusal(joined.getAgentId(), key));
    if (state.agents().size() >= maxAgents && !state.agents().containsKey(joined.getAgentId())) {
      throw unusable(
          RejectReason.NOT_A_PARTICIPANT,
          "Run %s has %d agents; more would not fit into the records of this cluster.",
          run.id(),
          maxAgents);
    }
    append(
        new AgentAccepted(
            joined.getAgentId(),
            key,
            joined.getSampleCount(),
            joined.getMaxWeight(),
            Instant.ofEpochMilli(joinedAt)),
        at);
  }

  void takeMask(MaskPublished next) throws UnusableRecordException {
    throwIf(ModelRules.mask(run, next));
    int expected = mask == null ? 0 : mask.getVersion() + 1;
    if (next.getVersion() != expected) {
      throw unusable(
          next.getVersion() < expected ? RejectReason.DUPLICATE : RejectReason.WRONG_MASK,
          "The next mask is %d, not %d.",
          expected,
          next.getVersion());
    }
    if (next.getEffectiveRound() > state.lastClosedRound() + 1) {
      throw unusable(
          RejectReason.WRONG_MASK,
          "A mask for round %d cannot come in round %d, phase %s.",
          next.getEffectiveRound(),
          state.round(),
          state.phase());
    }
    mask = MaskPublished.newBuilder(next).setLayers(List.of()).setDecision(null).build();
    store.put("mask/" + run.id(), MaskPublished.class, mask);
  }

  void command(RunCommand command, long at) throws UnusableRecordException {
    throwIf(RunCommands.fault(command).map(Fault::malformed));
    String agentId = command.getAgentId();
    throwIf(state.refusal(command.getAction(), agentId));
    int round = state.round();
    String reason = command.getReason();
    String issuer = command.getIssuer();
    Instant now = Instant.ofEpochMilli(at);
    append(
        switch (command.getAction()) {
          case STOP -> new RunStopped(round, reason, issuer, now, false, command.getCause());
          case FINISH -> new RunStopped(round, reason, issuer, now, true, command.getCause());
          case RESUME -> new RunResumed(round, reason, issuer, now);
          case EXCLUDE -> new AgentExcluded(round, agentId, false, reason, issuer, now);
          case READMIT -> new AgentExcluded(round, agentId, true, reason, issuer, now);
        },
        at);
    if (state.isOver()) {
      forgetAttempts(); // the open round is abandoned
    }
  }

  // Updates

  void submit(UpdateSubmitted submission, long at) throws UnusableRecordException {
    String agentId = submission.getAgentId();
    throwIf(Fault.ofName("Agent id", agentId));
    takeDeferred(agentId, at);
    boolean mayWait =
        run.isLarge()
            && state.phase() == Phase.ROUND_OPEN
            && !state.progress().getDue()
            && submission.getRound() == state.round()
            && isAsked(agentId)
            && admission()
                .statement(submission, state.agents().get(agentId).getMaxWeight())
                .isEmpty();
    if (mayWait && !isChecked(agentId, ContentDigest.of(submission))) {
      submissions.put(agentId, submission);
    } else {
      take(submission, Optional.empty(), at);
    }
  }

  /** Gives a verdict on a submission whose content must not be checked or stored. */
  void refuse(UpdateSubmitted submission, Fault fault, long at) throws UnusableRecordException {
    throwIf(Fault.ofName("Agent id", submission.getAgentId()));
    takeDeferred(submission.getAgentId(), at);
    take(submission, Optional.of(fault), at);
  }

  private boolean isAsked(String agentId) {
    Participant participant = state.participants().get(agentId);
    return participant != null && participant.getStatus() == Status.ASKED;
  }

  private void takeDeferred(String agentId, long at) {
    if (isAsked(agentId) && submissions.containsKey(agentId)) {
      take(submissions.remove(agentId), Optional.empty(), at);
    }
  }

  /** Whether no further check is needed for a verdict. */
  private boolean isChecked(String agentId, ByteBuffer submission) {
    Collection<UpdateChecked> found = checksOf(agentId, submission).values();
    return found.stream()
        .anyMatch(
            check ->
                check.getFault() != null
                    || found.size()
                        >= PartitionShards.involved(
                            check.getDeltaShards(), check.getImportanceShards(), shardPartitions));
  }

  private boolean isSigned(UpdateSubmitted submission, ByteBuffer digest, ByteBuffer key) {
    SignatureCopy wanted = new SignatureCopy(key, submission.getSignature());
    return checksOf(submission.getAgentId(), digest).values().stream()
            .anyMatch(check -> wanted.equals(check.getSigned()))
        || Signatures.isSignedBy(submission, key);
  }

  private void take(UpdateSubmitted submission, Optional<Fault> known, long at) {
    String agentId = submission.getAgentId();
    ByteBuffer digest = ContentDigest.of(submission);
    Agent agent = state.sender(agentId).orElse(null);
    Optional<Fault> fault =
        agent == null
            ? fault(RejectReason.NOT_A_PARTICIPANT, "The agent has not joined.")
            : !isSigned(submission, digest, agent.getPublicKey())
                ? fault(
                    RejectReason.BAD_SIGNATURE,
                    "The submission is not signed with the agent's key.")
                : untimely(submission);
    if (fault.isPresent()) {
      reject(submission, fault.get(), at);
      return;
    }
    Participant before = state.participants().get(agentId);
    if (before.getStatus() == Status.PENDING) {
      forgetAttempt(agentId, before.getSubmission());
      String detail =
          "Not all of the update's shards had been checked when its sender submitted another one.";
      reject(agentId, RejectReason.INCOMPLETE, detail, at);
    }
    Admission admission = admission();
    Basis basis = submission.getBasis();
    Optional<Fault> wrong =
        known
            .or(() -> otherList(submission))
            .or(() -> admission.statement(submission, agent.getMaxWeight()))
            .or(
                () ->
                    basis == null
                        ? Optional.empty()
                        : admission.start(basis, state.progress().getLastDigest()));
    if (wrong.isPresent()) {
      reject(submission, wrong.get(), at);
      return;
    }
    Blinding blinding = submission.getBlinding();
    state.report(
        agentId,
        new Participant(
            Status.PENDING,
            digest,
            submission.getWeight(),
            blinding != null ? blinding.getStart() : basis != null ? basis.getDeltas() : NONE,
            0.0));
    judge(submission, admission, at);
    if (state.participants().get(agentId).getStatus() == Status.PENDING) {
      submissions.put(agentId, submission);
    }
  }

  /** Checks round and participant, and that the agent has no admitted or identical update. */
  private Optional<Fault> untimely(UpdateSubmitted submission) {
    int round = submission.getRound();
    if (state.phase() == Phase.STARTING || (!state.isOver() && round > state.round())) {
      return fault(RejectReason.EARLY, "Round %d has not been opened.", round);
    }
    Participant participant = state.participants().get(submission.getAgentId());
    boolean unblinds = state.phase() == Phase.UNBLINDING && participant != null;
    if ((state.phase() != Phase.ROUND_OPEN && !unblinds) || round < state.round()) {
      return fault(RejectReason.LATE, "Round %d takes no more updates.", round);
    }
    if (participant == null) {
      return fault(RejectReason.NOT_A_PARTICIPANT, "The agent was not asked in round %d.", round);
    }
    boolean repeated =
        participant.getStatus() == Status.ADMITTED
            || (participant.getStatus() == Status.PENDING
                && participant.getSubmission().equals(ContentDigest.of(submission)));
    return repeated
        ? fault(RejectReason.DUPLICATE, "The agent has already submitted in round %d.", round)
        : Optional.empty();
  }

  /** Checks that a keeper has answered the list of contributors that the ledger has. */
  private Optional<Fault> otherList(UpdateSubmitted submission) {
    return state
        .named()
        .filter(named -> !ContentDigest.of(run.id(), named).equals(submission.getUnblinds()))
        .flatMap(
            named ->
                fault(
                    RejectReason.MALFORMED,
                    "The keeper has answered another list of round %d's updates.",
                    named.getRound()));
  }

  /** Adds the check of one partition. */
  void check(UpdateChecked check, long at) {
    String agentId = check.getAgentId();
    Participant participant = state.participants().get(agentId);
    if (check.getRound() != state.round()
        || participant == null
        || participant.getStatus() == Status.ADMITTED) {
      return; // too late to matter
    }
    checks.put(attempt(agentId, check.getSubmission()) + check.getPartition(), check);
    if (participant.getStatus() == Status.PENDING
        && participant.getSubmission().equals(check.getSubmission())) {
      judge(submissions.get(agentId), admission(), at);
    } else if (isChecked(agentId, check.getSubmission())) {
      takeDeferred(agentId, at);
    }
  }

  private Map<String, UpdateChecked> checksOf(String agentId, ByteBuffer submission) {
    String attempt = attempt(agentId, submission);
    return checks.subMap(attempt, attempt + "~");
  }

  private static String attempt(String agentId, ByteBuffer submission) {
    return agentId + "/" + Digests.hex(submission) + "/";
  }

  /**
   * Admits an update when all partitions agree with its submission. Rejects it as soon as one
   * disagrees.
   */
  private void judge(UpdateSubmitted submission, Admission admission, long at) {
    String agentId = submission.getAgentId();
    Participant participant = state.participants().get(agentId);
    List<UpdateChecked> found =
        List.copyOf(checksOf(agentId, participant.getSubmission()).values());
    for (UpdateChecked check : found) {
      Optional<Fault> fault = admission.disagreement(submission, check, shardPartitions);
      if (fault.isPresent()) {
        forgetAttempt(agentId, participant.getSubmission());
        // The ledger allows no late update in an open round, whatever a partition believes.
        boolean isLate = fault.get().reason() == RejectReason.LATE;
        reject(submission, isLate ? Fault.malformed(fault.get().detail()) : fault.get(), at);
        return;
      }
    }
    if (found.size() == admission.partitionsInvolved(shardPartitions)) {
      forgetAttempt(agentId, participant.getSubmission());
      state.report(
          agentId,
          new Participant(
              Status.ADMITTED,
              participant.getSubmission(),
              participant.getWeight(),
              participant.getStart(),
              found.stream().mapToDouble(UpdateChecked::getSquares).sum()));
    }
  }

  private void forgetAttempt(String agentId, ByteBuffer submission) {
    submissions.remove(agentId);
    List.copyOf(checksOf(agentId, submission).keySet()).forEach(checks::remove);
  }

  private void reject(UpdateSubmitted submission, Fault fault, long at) {
    append(
        new UpdateRejected(
            submission.getRound(),
            submission.getAgentId(),
            ContentDigest.of(submission),
            fault.reason(),
            Fault.shortened(fault.detail())),
        at);
  }

  private Admission admission() {
    return new Admission(run, mask, state.round());
  }

  // Aggregates

  /**
   * Adds a partition's digests of the last closed round.
   *
   * @return whether this was the last missing report
   */
  boolean takeDigests(AggregateDigests report) throws UnusableRecordException {
    ClosedAggregates expected =
        ClosedAggregates.of(state, shardPartitions)
            .orElseThrow(
                () -> unusable(RejectReason.EARLY, "Run %s has not closed a round.", run.id()));
    throwIf(expected.fault(report));
    String partition = String.valueOf(report.getPartition());
    AggregateDigests known = digests.get(partition);
    if (known != null) {
      if (!known.equals(report)) {
        throw unusable(
            RejectReason.DIGEST_MISMATCH,
            "Partition %s has already reported other digests of round %d.",
            partition,
            report.getRound());
      }
      return false;
    }
    digests.put(partition, report);
    int missing = state.progress().getDigestsMissing() - 1;
    state.progress().setDigestsMissing(missing);
    return missing == 0;
  }
}
