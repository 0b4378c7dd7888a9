package io.coppice.protocol.ledger;

import static io.coppice.protocol.Fault.fault;
import static java.util.stream.Collectors.toCollection;

import io.coppice.protocol.Fault;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.UpdateShape;
import io.coppice.protocol.privacy.FixedPoint;
import io.coppice.protocol.privacy.RunKeys;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.AgentExcluded;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.Digests;
import io.coppice.schemas.DroppedSum;
import io.coppice.schemas.KeeperAccepted;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RoundSummary;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Unblinding;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.keys.PublicKeys;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * The state machine of a run: it applies ledger entries, and knows which may come next. The
 * coordinator creates its entries from this state. The audit, the live view and all other readers
 * apply the same entries with the same code. Not thread-safe.
 */
/*
 *  DEFINED --Accepted--> STARTING --Opened--> ROUND_OPEN --Closed--> WAITING_FOR_MASK
 *                                             ^   |   ^                     |
 *                     (more agents are asked) +Opened +------Opened---------+ (the next round)
 *
 *  ROUND_OPEN --Closed, last round--> FINISHING --Finished--> FINISHED
 *
 *  Joined and Rejected may come in any phase after DEFINED. Stopped and Resumed alternate until the
 *  last round is closed. While a run is stopped, no round opens. An open one still takes updates
 *  and closes. In phase STARTING, Resumed may also come without Stopped: then the first round does not
 *  wait for all expected agents.
 *
 *  In a private run, a round takes one more step:
 *
 *  ROUND_OPEN --Named--> UNBLINDING --Closed--> WAITING_FOR_MASK
 *
 *  Its keepers are then its participants. KeeperJoined may come in phase STARTING; the first round
 *  waits for all keepers.
 *
 *  With noise and privacy.patience, a quorum of keepers is enough. Each round keeps those that it has
 *  opened with. If it cannot get its sum from them, it is dropped: it closes without contributors,
 *  from ROUND_OPEN or UNBLINDING. It is never tried again, because a late keeper may still reveal
 *  its sum. Later rounds do without the silent keepers, and their agents, until they join again.
 *
 *  An agent that was silent in a round is missing. It is not asked again until it sends something.
 *  Excluded may come in any phase after DEFINED, until the last round is closed. No round asks the agent
 *  until it is readmitted.
 *
 *  Stopped may also finish the run early, even before its first round. An open round is then abandoned.
 *  It may never get its quorum, and the run would otherwise wait for it forever:
 *
 *  STARTING, ROUND_OPEN, UNBLINDING or WAITING_FOR_MASK --Stopped, finishes--> FINISHING
 *
 *  FINISHING lasts until the aggregates of the last round are there, because RunFinished has their
 *  digest.
 */
public final class RunState {

  private static final ByteBuffer NONE = ByteBuffer.allocate(0);

  /** A private run ends after this many rounds in a row whose sum was out of range. */
  private static final int MAX_VOID_ROUNDS = 3;

  private final RunDefinition run;
  private final RunProgress progress;
  private final SortedMap<String, Agent> agents;
  private final SortedMap<String, Participant> participants;

  /** Whether the entries come from a {@link ShortLedger}, in which case the agents are unknown. */
  private boolean isShort;

  /** The latest list of contributors for the keepers to unblind; null before the first. */
  private ContributorsNamed named;

  private List<String> silent = List.of();

  /**
   * Remembers, until the next entry, that {@link #opening} found no agent to ask. An overdue round
   * would otherwise scan all agents for each record.
   */
  private boolean isNobodyLeftToAsk;

  /** The state before the first ledger entry. */
  public RunState(RunDefinition run) {
    this(run, initial(), new TreeMap<>(), new TreeMap<>(), null);
  }

  /**
   * Restores a state from its stored parts.
   *
   * @param agents all agents that have joined, by id
   * @param participants participants of the open round, by id
   * @param named the latest list of contributors for the keepers to unblind; null before the first
   */
  public RunState(
      RunDefinition run,
      RunProgress progress,
      SortedMap<String, Agent> agents,
      SortedMap<String, Participant> participants,
      ContributorsNamed named) {
    this.run = run;
    this.progress = progress;
    this.agents = agents;
    this.participants = participants;
    this.named = named;
  }

  /** The state before the first entry in topic {@code rounds}, which may be a short ledger. */
  public static RunState ofRounds(RunDefinition run) {
    RunState state = new RunState(run);
    state.isShort = run.hasShortLedger();
    return state;
  }

  /** The progress before the first ledger entry. */
  public static RunProgress initial() {
    return RunProgress.newBuilder()
        .setPhase(Phase.DEFINED)
        .setRound(-1)
        .setMaskVersion(0)
        .setImportance(false)
        .setJoined(0)
        .setParticipants(0)
        .setAdmitted(0)
        .setRejected(0)
        .setDue(false)
        .setLastDigest(NONE)
        .setEventsDigest(NONE)
        .build();
  }

  public RunDefinition run() {
    return run;
  }

  public RunProgress progress() {
    return progress;
  }

  public Phase phase() {
    return progress.getPhase();
  }

  /** The open round, or else the last closed one; -1 before round 0 opens. */
  public int round() {
    return progress.getRound();
  }

  /** All agents that have joined, by id. Do not change the map. */
  public SortedMap<String, Agent> agents() {
    if (isShort) {
      throw new IllegalStateException("A short ledger does not list the agents.");
    }
    return agents;
  }

  /**
   * The agent or keeper with this id; empty if it has not joined. A keeper has the key of its
   * partner.
   */
  public Optional<Agent> sender(String id) {
    return progress.getKeepers().contains(id)
        ? run.partnerKey(id).map(key -> new Agent(1L, key, false, null, false, 0))
        : Optional.ofNullable(agents.get(id));
  }

  /**
   * Participants of the open round, by id: agents, or keepers while it is unblinded. Do not change
   * the map.
   */
  public SortedMap<String, Participant> participants() {
    return participants;
  }

  public boolean isStopped() {
    return progress.getStopped();
  }

  /** The contributors of the round that is being unblinded. */
  public Optional<ContributorsNamed> named() {
    return Optional.ofNullable(phase() == Phase.UNBLINDING ? named : null);
  }

  /** Whether a private run has ended because too many sums in a row were out of range. */
  public boolean isVoid() {
    return progress.getVoidRounds() >= MAX_VOID_ROUNDS;
  }

  /** The round that was closed last; -1 if no round has closed. */
  public int lastClosedRound() {
    return switch (phase()) {
      case DEFINED, STARTING -> -1;
      case ROUND_OPEN, UNBLINDING -> round() - 1;
      case WAITING_FOR_MASK, FINISHING, FINISHED -> round();
    };
  }

  /** The number of closed rounds. A run that ends with 0 has no model. */
  public int closedRounds() {
    return lastClosedRound() + 1;
  }

  /**
   * The run's last round. If the run was finished early, it is earlier than the definition says.
   */
  public int lastRound() {
    return isOver() ? round() : run.lastRound();
  }

  /**
   * The head of the ledger's hash chain, in hexadecimal: the digest of the last closed round, or of
   * the run's end. It commits to everything before it. Empty until one of these events.
   */
  public String seal() {
    return Digests.hex(progress.getLastDigest());
  }

  /**
   * The participants that sent nothing in a round, if the last event has fixed that round's
   * contributors; otherwise empty.
   */
  public List<String> silent() {
    return silent;
  }

  /** Whether the last round is closed. Commands have no effect after that. */
  public boolean isOver() {
    return phase() == Phase.FINISHING || phase() == Phase.FINISHED;
  }

  /**
   * When the newest round first opened, in milliseconds since the epoch; 0 before the first round.
   * Reopening a round that is below its quorum does not change it, because earlier submissions
   * still count.
   */
  public long submissionsSince() {
    return progress.getOpenedAt();
  }

  // Applying ledger entries

  /**
   * Applies the next ledger entry.
   *
   * @throws OutOfOrderException if the entry may not come now; the state is then unchanged
   */
  public void apply(LedgerEntry entry) {
    LedgerEvent event = LedgerEvent.of(entry);
    boolean accepts = event instanceof LedgerEvent.Accepted;
    expect(
        accepts == (phase() == Phase.DEFINED),
        "event",
        accepts ? "The run is already accepted." : "The ledger must start with RunAccepted.");
    expect(!isShort || ShortLedger.keeps(entry), "event", "A short ledger has no such entry.");
    silent = List.of();
    switch (event) {
      case LedgerEvent.Accepted _ -> progress.setPhase(Phase.STARTING);
      case LedgerEvent.Joined(var agent) -> join(agent);
      case LedgerEvent.KeeperJoined(var keeper) -> join(keeper);
      case LedgerEvent.Opened(var opened) -> open(opened);
      case LedgerEvent.Rejected(var rejected) -> reject(rejected);
      case LedgerEvent.Named(var contributors) -> name(contributors);
      case LedgerEvent.Closed(var closed) -> close(closed);
      case LedgerEvent.Stopped(var stopped) -> stop(stopped);
      case LedgerEvent.Resumed(var resumed) -> take(RunAction.RESUME, resumed.getRound());
      case LedgerEvent.Excluded(var excluded) -> exclude(excluded);
      case LedgerEvent.Finished(var finished) -> finish(finished);
    }
    isNobodyLeftToAsk = false;
    boolean commits = event instanceof LedgerEvent.Closed || event instanceof LedgerEvent.Finished;
    progress.setEventsDigest(
        commits ? NONE : ContentDigest.chained(progress.getEventsDigest(), entry));
  }

  private static void expect(boolean holds, String field, String message, Object... arguments) {
    if (!holds) {
      throw new OutOfOrderException(field, message, arguments);
    }
  }

  private static void expectNone(Optional<Fault> fault, String field) {
    expect(fault.isEmpty(), field, "%s", fault.map(Fault::detail).orElse(""));
  }

  private void join(AgentAccepted accepted) {
    String id = accepted.getAgentId();
    expect(
        LogKeys.isName(id) && accepted.getMaxWeight() >= 1,
        "agentId",
        "An agent needs an id of %s, and a maxWeight of at least 1.",
        LogKeys.NAME_WORDS);
    expectNone(refusal(id, accepted.getPublicKey()), "publicKey");
    Agent before = agents.get(id);
    boolean isExcluded = before != null && before.getExcluded();
    Agent agent =
        new Agent(
            accepted.getMaxWeight(),
            accepted.getPublicKey(),
            false,
            null,
            isExcluded,
            accepted.getSampleCount());
    if (participants.containsKey(id) && before.getMaxWeight() > agent.getMaxWeight()) {
      // Keep the higher limit for this round, because the agent's update may still use it.
      agent.setMaxWeight(before.getMaxWeight());
      agent.setNextMaxWeight(accepted.getMaxWeight());
    }
    agents.put(id, agent);
    progress.setJoined(agents.size());
  }

  /** Why an agent may not join with a key; empty if it may. */
  public Optional<Fault> refusal(String agentId, ByteBuffer publicKey) {
    Optional<Agent> before = Optional.ofNullable(agents.get(agentId));
    return refusal(run, agentId, publicKey, before.map(Agent::getPublicKey));
  }

  /**
   * Why an agent may not join with a key; empty if it may. If the run lists trusted keys, the key
   * must be the one listed for the agent. Otherwise the first key counts (trust on first use, as
   * with SSH hosts). The key stays the same for the whole run, so nobody can take an agent's place.
   *
   * @param joined the key with which this id has joined before, if any
   */
  public static Optional<Fault> refusal(
      RunDefinition run, String agentId, ByteBuffer publicKey, Optional<ByteBuffer> joined) {
    boolean isListed = run.definition().getTrustedKeys() != null;
    Optional<ByteBuffer> due = isListed ? run.trustedKey(agentId) : joined;
    if (!publicKey.hasRemaining()) {
      return fault(
          RejectReason.UNTRUSTED_KEY,
          "Run %s takes only signed updates, and agent %s has no key.",
          run.id(),
          agentId);
    }
    if (isListed && due.isEmpty()) {
      return fault(
          RejectReason.UNTRUSTED_KEY, "Run %s does not trust agent %s.", run.id(), agentId);
    }
    return due.filter(key -> !key.equals(publicKey))
        .map(
            key ->
                Fault.of(
                    RejectReason.UNTRUSTED_KEY,
                    "In run %s, the key of agent %s is %s, not %s.",
                    run.id(),
                    agentId,
                    PublicKeys.fingerprint(key),
                    PublicKeys.fingerprint(publicKey)));
  }

  private void join(KeeperAccepted accepted) {
    expectNone(refusal(accepted.getKeeper(), accepted.getKeys()), "keeper");
    String keeper = accepted.getKeeper();
    progress.setKeepers(
        Stream.concat(progress.getKeepers().stream(), Stream.of(keeper)).distinct().toList());
    progress.setSilentKeepers(without(progress.getSilentKeepers(), List.of(keeper)));
  }

  /**
   * Why a keeper may not join with these keys; empty if it may. A keeper that is present cannot
   * join again, because new keys could not unblind earlier updates.
   */
  public Optional<Fault> refusal(String keeper, KeeperKeys keys) {
    if (!run.keepers().contains(keeper)) {
      return fault(RejectReason.UNTRUSTED_KEY, "Run %s has no keeper %s.", run.id(), keeper);
    }
    if (presentKeepers().contains(keeper)) {
      return fault(
          RejectReason.DUPLICATE, "Keeper %s has already joined run %s.", keeper, run.id());
    }
    return RunKeys.isGenuine(run, keeper, keys)
        ? Optional.empty()
        : fault(
            RejectReason.BAD_SIGNATURE,
            "The keys of keeper %s are not signed by its partner for run %s.",
            keeper,
            run.id());
  }

  /** Whether enough keepers of a private run are there for a round. */
  private boolean hasKeepers() {
    return presentKeepers().size() >= run.leastKeepers();
  }

  /** The keepers that have joined and not gone silent since. A new round would use these. */
  public List<String> presentKeepers() {
    return without(progress.getKeepers(), progress.getSilentKeepers());
  }

  /** The keepers of the open round, or else of the last closed one, in ascending order. */
  public List<String> roundKeepers() {
    return without(run.keepers(), progress.getAbsentKeepers());
  }

  /**
   * The keepers that the next opening leaves out. A reopened round keeps its keepers, because
   * agents have already blinded their updates for them.
   */
  private List<String> absentKeepers() {
    return phase() == Phase.ROUND_OPEN
        ? progress.getAbsentKeepers()
        : without(run.keepers(), presentKeepers());
  }

  private static List<String> without(List<String> names, Collection<String> others) {
    Set<String> unwanted = new HashSet<>(others);
    return names.stream().filter(name -> !unwanted.contains(name)).toList();
  }

  /**
   * Whether the run is waiting for some partners, although the others would make a quorum. After
   * {@code privacy.patience}, the coordinator then starts the run or drops the round.
   */
  public boolean couldContinue() {
    if (run.patience().isEmpty() || isStopped()) {
      return false;
    }
    if (phase() == Phase.STARTING) {
      return opening(Instant.EPOCH)
          .map(RoundOpened::getParticipants)
          .filter(asked -> asked.size() >= quorum() && hasPartners(asked))
          .isPresent();
    }
    if (!mayDrop() || (phase() == Phase.ROUND_OPEN && !progress.getDue())) {
      return false;
    }
    List<String> returned = without(presentKeepers(), roundKeepers());
    List<String> answered = without(List.copyOf(participants.keySet()), unanswered());
    if (phase() == Phase.UNBLINDING) {
      return answered.size() + returned.size() >= run.leastKeepers();
    }
    // The round is below its quorum. Agents whose keepers have returned could fill it, but only a
    // new round can ask them.
    List<String> eager = without(askableWithout(List.of()), askableWithout(returned));
    List<String> all = Stream.concat(answered.stream(), eager.stream()).toList();
    return !eager.isEmpty() && all.size() >= quorum() && hasPartners(all);
  }

  /**
   * Whether the current round may close without a sum. Exact sums are never dropped, because their
   * zeros would look like a real result.
   */
  private boolean mayDrop() {
    return run.mayLackKeepers()
        && !run.hasExactSums()
        && (phase() == Phase.ROUND_OPEN || phase() == Phase.UNBLINDING);
  }

  private List<String> unanswered() {
    return participants.keySet().stream()
        .filter(id -> participants.get(id).getStatus() != Status.ADMITTED)
        .toList();
  }

  private void open(RoundOpened opened) {
    boolean again = phase() == Phase.ROUND_OPEN;
    int due = lastClosedRound() + 1;
    expect(!isOver(), "round", "The last round is closed.");
    expect(phase() != Phase.UNBLINDING, "round", "Round %d is not closed yet.", round());
    expect(hasKeepers(), "round", "Not all keepers have joined.");
    expect(
        opened.getAbsentKeepers().equals(absentKeepers()),
        "absentKeepers",
        "The absent keepers are %s.",
        absentKeepers());
    expect(!isVoid(), "round", "The run has ended: too many sums were out of range.");
    expect(
        opened.getRound() == due, "round", "The next round is %d, not %d.", due, opened.getRound());
    expect(
        opened.getMaskVersion() == run.maskVersionIn(due)
            && opened.getImportance() == run.uploadsIn(due),
        "maskVersion",
        "Round %d has mask %d with%s importance.",
        due,
        run.maskVersionIn(due),
        run.uploadsIn(due) ? "" : "out");
    expect(
        isShort
            || (!opened.getParticipants().isEmpty()
                && agents.keySet().containsAll(opened.getParticipants())),
        "participants",
        "Round %d asks agents that have not joined.",
        due);
    expect(
        isShort || opened.getHighestRank() == null,
        "highestRank",
        "Only a short ledger asks agents by their rank.");
    if (!again) {
      progress.setOpenedAt(opened.getOpenedAt().toEpochMilli());
      participants.clear();
      progress.setAdmitted(0);
      progress.setRejected(0);
    }
    for (String agentId : opened.getParticipants()) {
      if (!participants.containsKey(agentId)) {
        participants.put(agentId, new Participant(Status.ASKED, NONE, 0L, NONE, 0.0));
      }
    }
    progress.setPhase(Phase.ROUND_OPEN);
    progress.setAbsentKeepers(opened.getAbsentKeepers());
    progress.setRound(due);
    progress.setMaskVersion(opened.getMaskVersion());
    progress.setImportance(opened.getImportance());
    progress.setParticipants(participants.size());
    progress.setDeadlineAt(opened.getDeadlineAt().toEpochMilli());
    progress.setDue(false);
  }

  private void reject(UpdateRejected rejected) {
    String id = rejected.getAgentId();
    RejectReason reason = rejected.getReason();
    boolean asks = phase() == Phase.ROUND_OPEN || phase() == Phase.UNBLINDING;
    Participant participant = asks && rejected.getRound() == round() ? participants.get(id) : null;
    expect(
        participant == null
            || (reason != RejectReason.LATE && reason != RejectReason.NOT_A_PARTICIPANT),
        "reason",
        "Round %d was open, and agent %s was a participant.",
        rejected.getRound(),
        id);
    if (reason == RejectReason.BAD_SIGNATURE) {
      return; // anybody could have forged it in the agent's name
    }
    setMissing(id, false);
    // An admitted update can still be rejected for its starting model or its norm, because these
    // checks compare it with the other updates.
    boolean isFinal =
        participant != null
            && participant.getStatus() == Status.ADMITTED
            && reason != RejectReason.OTHER_START
            && reason != RejectReason.TOO_LARGE;
    if (participant == null || isFinal) {
      return;
    }
    boolean verdict = reason != RejectReason.DUPLICATE && reason != RejectReason.INCOMPLETE;
    if (verdict || participant.getStatus() == Status.ASKED) {
      report(
          id,
          new Participant(
              verdict ? Status.REJECTED : Status.PENDING,
              participant.getSubmission(),
              participant.getWeight(),
              participant.getStart(),
              participant.getSquares()));
    }
  }

  /**
   * Stores the status of a participant's update. Only the coordinator knows this before the round
   * closes.
   */
  public void report(String agentId, Participant report) {
    Status before = participants.put(agentId, report).getStatus();
    Status now = report.getStatus();
    progress.setAdmitted(
        progress.getAdmitted() + count(now, Status.ADMITTED) - count(before, Status.ADMITTED));
    progress.setRejected(
        progress.getRejected() + count(now, Status.REJECTED) - count(before, Status.REJECTED));
  }

  private static int count(Status status, Status counted) {
    return status == counted ? 1 : 0;
  }

  private void setMissing(String agentId, boolean missing) {
    Agent agent = agents.get(agentId);
    if (agent != null && agent.getMissing() != missing) {
      agent.setMissing(missing);
      agents.put(agentId, agent);
    }
  }

  private void name(ContributorsNamed contributors) {
    expect(
        run.isPrivate() && phase() == Phase.ROUND_OPEN && contributors.getRound() == round(),
        "round",
        "Round %d is not an open round of a private run.",
        contributors.getRound());
    settle(contributors.getReason(), contributors.getContributors(), contributors.getNamedAt());
    named = contributors;
    if (run.partnersWithout(
            contributors.getContributors().stream().map(Contributor::getAgentId).toList())
        .isEmpty()) {
      progress.setFullRoundMillis(contributors.getNamedAt().toEpochMilli() - submissionsSince());
    }
    roundKeepers()
        .forEach(
            keeper -> participants.put(keeper, new Participant(Status.ASKED, NONE, 0L, NONE, 0.0)));
    progress.setPhase(Phase.UNBLINDING);
    progress.setParticipants(participants.size());
    progress.setAdmitted(0);
    progress.setRejected(0);
  }

  private void close(RoundClosed closed) {
    boolean isDropped = closed.getDropped() != null;
    expect(!isDropped || mayDrop(), "dropped", "Round %d cannot be dropped.", closed.getRound());
    expect(
        (isDropped || phase() == (run.isPrivate() ? Phase.UNBLINDING : Phase.ROUND_OPEN))
            && closed.getRound() == round(),
        "round",
        "Round %d closes, but it is not open.",
        closed.getRound());
    expectLink(closed.getPreviousDigest());
    expect(
        closed.getDigest().equals(ShortLedger.digest(run.id(), closed)),
        "digest",
        "The digest does not match the content.");
    expect(
        isShort
            ? closed.getSummary() != null
            : Objects.equals(closed.getSummary(), summary(closed)),
        "summary",
        "The summary does not match the round's contributors.");
    expect(
        closed.getMaskVersion() == progress.getMaskVersion()
            && closed.getImportance() == progress.getImportance(),
        "maskVersion",
        "The round opened with another mask or importance.");
    expect(
        closed.getEncoding() == run.aggregateEncoding(ShardKind.DELTA),
        "encoding",
        "The run's encoding is %s.",
        run.aggregateEncoding(ShardKind.DELTA));
    int precise = run.shards(ShardKind.DELTA).leading();
    expect(
        closed.getPreciseShards() == precise,
        "preciseShards",
        "The run has %d precise shards.",
        precise);
    int most = run.mostShards();
    expect(
        closed.getDeltaShards() >= 1
            && closed.getDeltaShards() <= most
            && closed.getImportanceShards()
                == run.shards().count(run.uploadValues(closed.getRound())),
        "deltaShards",
        "A round of the run does not have %d delta and %d importance shards.",
        closed.getDeltaShards(),
        closed.getImportanceShards());
    if (run.isPrivate()) {
      if (isDropped) {
        drop(closed);
      } else {
        checkUnblindings(closed);
      }
      participants.clear();
      progress.setVoidRounds(closed.getVoided() == 0 ? 0 : progress.getVoidRounds() + 1);
    } else if (isShort) {
      participants.clear();
    } else {
      settle(closed.getReason(), closed.getContributors(), closed.getClosedAt());
    }
    progress.setPhase(round() == run.lastRound() ? Phase.FINISHING : Phase.WAITING_FOR_MASK);
    progress.setLastDigest(closed.getDigest());
    progress.setClosedDeltaShards(closed.getDeltaShards());
    progress.setClosedImportanceShards(closed.getImportanceShards());
  }

  /** The summary that a closed round must carry; null unless the run has a short ledger. */
  private RoundSummary summary(RoundClosed closed) {
    return run.hasShortLedger() ? ShortLedger.summary(closed) : null;
  }

  private void drop(RoundClosed closed) {
    List<String> silentKeepers = closed.getDropped().getSilentKeepers();
    expect(
        closed.getContributors().isEmpty()
            && closed.getUnblindings().isEmpty()
            && roundKeepers().containsAll(silentKeepers),
        "dropped",
        "A dropped round has no sum, and only its own keepers can be silent.");
    progress.setSilentKeepers(
        Stream.concat(progress.getSilentKeepers().stream(), silentKeepers.stream()).toList());
    if (phase() == Phase.ROUND_OPEN) {
      takeNextWeights();
    }
    progress.setDeadlineAt(null);
    progress.setDue(false);
  }

  private void checkUnblindings(RoundClosed closed) {
    expect(
        closed.getReason() == named.getReason()
            && closed.getContributors().equals(named.getContributors()),
        "contributors",
        "The round closes with other contributors than its keepers have unblinded.");
    expect(
        closed.getUnblindings().stream().map(Unblinding::getKeeper).toList().equals(roundKeepers()),
        "unblindings",
        "A round needs the unblindings of all keepers, in the order of the definition.");
    expect(closed.getUnit() == unit(), "unit", "The round's unit is %s.", unit());
  }

  private double unit() {
    return FixedPoint.of(run, round(), ShardKind.DELTA).unit();
  }

  /** Fixes the contributors of the round. Participants that sent nothing now count as missing. */
  private void settle(CloseReason reason, List<Contributor> list, Instant at) {
    checkContributors(list);
    TreeSet<String> contributors =
        list.stream().map(Contributor::getAgentId).collect(toCollection(TreeSet::new));
    if (reason == CloseReason.DEADLINE) {
      expect(
          at.toEpochMilli() >= progress.getDeadlineAt(),
          "reason",
          "The reason is DEADLINE, but the round closed before it.");
    }
    List<String> missing = new ArrayList<>();
    participants.forEach(
        (id, participant) -> {
          boolean contributed = contributors.contains(id);
          expect(
              contributed
                  || reason != CloseReason.ALL_REPORTED
                  || participant.getStatus() == Status.REJECTED,
              "contributors",
              "The reason is ALL_REPORTED, but agent %s neither contributed nor was rejected.",
              id);
          if (!contributed && participant.getStatus() == Status.ASKED) {
            missing.add(id);
          }
        });
    missing.forEach(id -> setMissing(id, true));
    silent = missing;
    contributors.forEach(id -> setMissing(id, false));
    takeNextWeights();
    participants.clear();
    progress.setDeadlineAt(null);
    progress.setDue(false);
  }

  private void checkContributors(List<Contributor> contributors) {
    String last = "";
    for (int i = 0; i < contributors.size(); i++) {
      Contributor contributor = contributors.get(i);
      String id = contributor.getAgentId();
      String field = "contributors[" + i + "].agentId";
      expect(
          id.compareTo(last) > 0 && contributor.getWeight() >= 1,
          field,
          "Contributors must be in ascending order, each once and with a weight.");
      expect(participants.containsKey(id), field, "Agent %s is not a participant.", id);
      last = id;
    }
    expect(
        contributors.size() >= quorum(),
        "contributors",
        "The round closes with %d contributors, but its quorum is %d.",
        contributors.size(),
        quorum());
    expect(
        hasPartners(contributors.stream().map(Contributor::getAgentId).toList()),
        "contributors",
        "The contributors belong to fewer partners than the run needs.");
  }

  private void takeNextWeights() {
    for (String id : participants.keySet()) {
      Agent agent = agents.get(id);
      if (agent.getNextMaxWeight() != null) {
        agents.put(
            id,
            Agent.newBuilder(agent)
                .setMaxWeight(agent.getNextMaxWeight())
                .setNextMaxWeight(null)
                .build());
      }
    }
  }

  private void expectLink(ByteBuffer previousDigest) {
    expect(
        previousDigest.equals(progress.getLastDigest()),
        "previousDigest",
        "It must be the digest of the previous round.");
  }

  /**
   * Why the run may not carry out a command; empty if it may. Resuming a run that waits for agents
   * starts it with those that are there.
   *
   * @param agentId the agent to exclude or readmit; otherwise empty
   */
  public Optional<Fault> refusal(RunAction action, String agentId) {
    if (isOver()) {
      return fault(RejectReason.LATE, "Run %s is over: its last round is closed.", run.id());
    }
    boolean mayStart = phase() == Phase.STARTING && !progress.getDue();
    return switch (action) {
      case STOP -> duplicateIf(isStopped(), "Run %s is already stopped.", run.id());
      case RESUME -> duplicateIf(!isStopped() && !mayStart, "Run %s is not stopped.", run.id());
      case FINISH -> Optional.empty();
      case EXCLUDE -> exclusionRefusal(agentId);
      case READMIT -> readmissionRefusal(agentId);
    };
  }

  private static Optional<Fault> duplicateIf(boolean isDone, String detail, Object... arguments) {
    return isDone ? fault(RejectReason.DUPLICATE, detail, arguments) : Optional.empty();
  }

  private boolean isExcluded(String agentId) {
    return agents.containsKey(agentId) && agents.get(agentId).getExcluded();
  }

  /**
   * Why an agent may not be excluded; empty if it may. The remaining agents must still make a
   * quorum.
   */
  private Optional<Fault> exclusionRefusal(String agentId) {
    if (!agents.containsKey(agentId)) {
      return fault(
          RejectReason.NOT_A_PARTICIPANT, "Agent %s has not joined run %s.", agentId, run.id());
    }
    if (isExcluded(agentId)) {
      return fault(
          RejectReason.DUPLICATE, "Run %s has already excluded agent %s.", run.id(), agentId);
    }
    List<String> left = askable().filter(id -> !id.equals(agentId)).toList();
    int needed = run.definition().getParticipation().getQuorum();
    return left.size() >= needed && hasPartners(left)
        ? Optional.empty()
        : fault(
            RejectReason.NOT_A_PARTICIPANT,
            "Without agent %s, run %s has too few agents that answer: %d; its quorum is %d%s.",
            agentId,
            run.id(),
            left.size(),
            needed,
            run.isPrivate()
                ? ", from " + run.leastPartners(lastClosedRound() + 1) + " partners"
                : "");
  }

  private Optional<Fault> readmissionRefusal(String agentId) {
    return run.isPrivate()
        ? fault(
            RejectReason.NOT_A_PARTICIPANT,
            "Run %s is private, so agent %s cannot come back: sums with and without it could show its"
                + " data.",
            run.id(),
            agentId)
        : duplicateIf(
            !isExcluded(agentId), "Run %s has not excluded an agent %s.", run.id(), agentId);
  }

  private void exclude(AgentExcluded event) {
    if (isShort) {
      expectRound(event.getRound());
      return;
    }
    String id = event.getAgentId();
    RunAction action = event.getReadmitted() ? RunAction.READMIT : RunAction.EXCLUDE;
    expectNone(refusal(action, id), "agentId");
    expectRound(event.getRound());
    Agent agent = agents.get(id);
    agent.setExcluded(!event.getReadmitted());
    agents.put(id, agent);
  }

  private void stop(RunStopped stopped) {
    if (!stopped.getFinishes()) {
      take(RunAction.STOP, stopped.getRound());
      return;
    }
    expectNone(refusal(RunAction.FINISH, ""), "finishes");
    expectRound(stopped.getRound());
    int last = lastClosedRound();
    progress.setPhase(Phase.FINISHING);
    progress.setRound(last);
    progress.setMaskVersion(run.maskVersionIn(last));
    progress.setImportance(run.uploadsIn(last));
    progress.setStopped(false);
    progress.setDeadlineAt(null);
    progress.setDue(false);
    participants.clear();
  }

  private void take(RunAction action, int round) {
    expectNone(refusal(action, ""), "event");
    expectRound(round);
    if (phase() == Phase.STARTING) {
      progress.setDue(action == RunAction.RESUME && !isStopped());
    }
    progress.setStopped(action == RunAction.STOP);
  }

  private void expectRound(int round) {
    expect(
        round == round(),
        "round",
        "The event names round %d, but the run is in round %d.",
        round,
        round());
  }

  private void finish(RunFinished finished) {
    expect(
        phase() == Phase.FINISHING && finished.getRounds() == closedRounds(),
        "rounds",
        "The run must finish once, after %d rounds.",
        closedRounds());
    expectLink(finished.getPreviousDigest());
    expect(
        finished.getDigest().equals(ContentDigest.of(run.id(), finished)),
        "digest",
        "The digest does not match the content.");
    progress.setLastDigest(finished.getDigest());
    progress.setPhase(Phase.FINISHED);
  }

  // Creating ledger entries

  /** The number of updates that a round needs to close. */
  public int quorum() {
    return run.definition().getParticipation().getQuorum();
  }

  /**
   * Whether these agents belong to enough partners for the open or next round. Always true in an
   * open run.
   */
  public boolean hasPartners(Collection<String> agentIds) {
    return !run.isPrivate()
        || run.partnersOf(agentIds).size() >= run.leastPartners(lastClosedRound() + 1);
  }

  /**
   * Creates the entry that opens the next round, or reopens the current one with more agents. The
   * coordinator must check that the round's mask has been published.
   *
   * @return empty if no round may open now, or nobody is left to ask
   */
  public Optional<RoundOpened> opening(Instant at) {
    boolean again = phase() == Phase.ROUND_OPEN;
    boolean ready = hasKeepers() && !isVoid() && phase() != Phase.UNBLINDING;
    if (isNobodyLeftToAsk
        || isOver()
        || isStopped()
        || !ready
        || agents.size() < run.definition().getParticipation().getQuorum()) {
      return Optional.empty();
    }
    int round = lastClosedRound() + 1;
    List<String> asked = participantsOf(round);
    if (asked.isEmpty() || (again && asked.size() == participants.size())) {
      isNobodyLeftToAsk = true;
      return Optional.empty();
    }
    return Optional.of(
        new RoundOpened(
            round,
            run.maskVersionIn(round),
            run.uploadsIn(round),
            asked,
            at,
            at.plusMillis(run.deadlineMillis()),
            absentKeepers(),
            null));
  }

  /** The agents that a round may ask: those that are neither missing nor excluded. */
  private Stream<String> askable() {
    return agents.entrySet().stream()
        .filter(agent -> !agent.getValue().getMissing() && !agent.getValue().getExcluded())
        .map(SortedMap.Entry::getKey);
  }

  /**
   * The askable agents, except those whose partner runs one of these keepers. An agent sends
   * updates only while its own partner's keeper protects them.
   */
  private List<String> askableWithout(List<String> keepers) {
    return askable()
        .filter(
            id -> keepers.isEmpty() || Collections.disjoint(run.partnersOf(List.of(id)), keepers))
        .toList();
  }

  /**
   * The agents that the open round has asked already, plus a random selection of the askable
   * others.
   */
  private List<String> participantsOf(int round) {
    List<String> others = without(askableWithout(absentKeepers()), participants.keySet());
    TreeSet<String> all = new TreeSet<>(participants.keySet());
    all.addAll(ClientSelection.choose(run.definition(), round, others));
    return List.copyOf(all);
  }

  /**
   * Creates the entry that closes the open round.
   *
   * @param contributors in ascending order; an empty list drops the round
   * @param aggregatesDigest the digest of the previous round's aggregates; empty for the first
   *     round
   * @param deltasDigest the same for its deltas only, without importance
   * @param voided the number of the previous round's aggregate shards whose sum was out of range
   */
  public RoundClosed closing(
      CloseReason reason,
      List<Contributor> contributors,
      UpdateShape shape,
      Instant at,
      ByteBuffer maskDigest,
      ByteBuffer aggregatesDigest,
      ByteBuffer deltasDigest,
      int voided) {
    DroppedSum dropped =
        contributors.isEmpty()
            ? new DroppedSum(
                phase() == Phase.UNBLINDING ? unanswered() : List.of(),
                shape.deltaValues(),
                run.definition().getShardValues())
            : null;
    List<Unblinding> unblindings =
        dropped != null
            ? List.of()
            : roundKeepers().stream()
                .map(keeper -> new Unblinding(keeper, participants.get(keeper).getSubmission()))
                .toList();
    RoundClosed closed =
        new RoundClosed(
            round(),
            progress.getMaskVersion(),
            progress.getImportance(),
            reason,
            contributors,
            shape.deltaShards(),
            shape.importanceShards(),
            run.aggregateEncoding(ShardKind.DELTA),
            at,
            progress.getLastDigest(),
            NONE,
            progress.getEventsDigest(),
            maskDigest,
            aggregatesDigest,
            unblindings,
            run.isPrivate() ? unit() : 0,
            voided,
            deltasDigest,
            dropped,
            null,
            shape.shards().leading());
    closed.setSummary(summary(closed));
    closed.setDigest(ShortLedger.digest(run.id(), closed));
    return closed;
  }

  /**
   * Creates the entry that ends the run.
   *
   * @param aggregatesDigest the digest of the last round's aggregates
   */
  public RunFinished finishing(Instant at, ByteBuffer aggregatesDigest) {
    RunFinished finished =
        new RunFinished(
            closedRounds(),
            at,
            progress.getLastDigest(),
            progress.getEventsDigest(),
            aggregatesDigest,
            NONE);
    finished.setDigest(ContentDigest.of(run.id(), finished));
    return finished;
  }
}
