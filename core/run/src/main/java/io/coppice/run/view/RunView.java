package io.coppice.run.view;

import io.coppice.common.Figures;
import io.coppice.common.model.Mask;
import io.coppice.learning.export.CompactModel;
import io.coppice.protocol.Fault;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.ledger.Participant;
import io.coppice.protocol.ledger.Phase;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.ledger.Status;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.IgnoredLog;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.RunRecords;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.pruning.CostModel;
import io.coppice.run.EvaluationRecords;
import io.coppice.run.EvaluatorPresence;
import io.coppice.run.RoundTraffic;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.UnitPruning;
import io.coppice.run.settings.Settings;
import io.coppice.run.validation.ValidationCurve;
import io.coppice.schemas.AgentAbsent;
import io.coppice.schemas.AgentPresent;
import io.coppice.schemas.AgentRound;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.LinkProbe;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundEvaluated;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RoundValidated;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunArchived;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.SumReceipt;
import io.coppice.schemas.SumSkipped;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.schemas.WarmStartEffort;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The progress of a run, from its ledger, masks and metrics. It keeps only a few figures per round
 * and agent, so it stays small even for long runs and large networks. Used by one thread.
 */
public final class RunView implements AutoCloseable {

  /** How long commands wait for the last scores of a run that has just ended. */
  public static final Duration SETTLING = Duration.ofMinutes(1);

  /** The state of a run. */
  public enum Standing {
    /** No aggregator has accepted it yet. */
    DEFINED,
    /** It waits for agents and keepers to join. */
    WAITING,
    RUNNING,
    STOPPED,
    /** Too many sums in a row were out of range, so no further round opens. */
    VOID,
    FINISHED;

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  private static final class Round {
    private int contributors;
    private int rejected;
    private int reports;
    private double trainSeconds;
    private long bytesUp;
    private long bytesDown;
    private RoundEvaluated evaluated;

    /** Who has evaluated this round, so that an evaluation that is written twice counts once. */
    private final Set<String> evaluators = new HashSet<>();
  }

  private final TrainingPlan run;
  private final Supplier<List<TrainingPlan>> all;
  private final PrivacyGuarantee protection;
  private final RunRecords records;
  private final LogReader reader;
  private final TreeMap<Integer, Round> rounds = new TreeMap<>();

  /** The masks, by the first round that uses them. */
  private final TreeMap<Integer, MaskSize> masks = new TreeMap<>();

  private final RoundClock clock = new RoundClock();
  private final Map<RejectReason, Integer> rejections = new EnumMap<>(RejectReason.class);

  private final List<UpdateRejected> newestRejections = new ArrayList<>();

  /** Those of the newest round, and of rounds that the ledger has not reached yet. */
  private final List<UpdateSubmitted> submissions = new ArrayList<>();

  private boolean followsSubmissions;

  private final Presence presence;
  private final ValidationCurve validation;
  private final CostModel cost;

  /** The newest mask; null unless the run prunes to a size limit. */
  private MaskPublished newestCut;

  private final SortedSet<Integer> skipped = new TreeSet<>();
  private Optional<TrainingPlan> earlier = Optional.empty();
  private boolean hasEvaluator;
  private Instant scoringAt = Instant.EPOCH;
  private boolean isArchived;
  private RoundOpened opened;
  private RunStopped stopped;
  private RunStopped earlyEnd;
  private RunFinished finished;

  /** Views one run from its start. */
  public RunView(EventLog log, TrainingPlan run) {
    this(log.serdes(), run, log.reader(run.id()), () -> TrainingPlans.all(log));
    int partition = LogKeys.runPartition(run.id(), reader.partitions(Topic.ROUNDS));
    reader.followSince(topics(List.of(run)), partition, run.searchedSince());
  }

  /**
   * Views one run through a reader that several views share. Its owner passes on the records with
   * {@link #take(Entry)}.
   *
   * @param all the runs of the log
   */
  public RunView(
      LogSerdes serdes, TrainingPlan run, LogReader reader, Supplier<List<TrainingPlan>> all) {
    this.run = run;
    this.all = all;
    this.protection = PrivacyGuarantee.of(run, all);
    this.cost = run.cost();
    this.validation = new ValidationCurve(run);
    this.records = new RunRecords(serdes, run, new IgnoredLog());
    this.presence = new Presence(run, records);
    this.reader = reader;
  }

  /** Reads the current state of a run. The view is not updated later. */
  public static RunView of(EventLog log, TrainingPlan run) {
    return of(log, List.of(run)).getFirst();
  }

  /** Reads the current state of several runs in one pass. The views are not updated later. */
  public static List<RunView> of(EventLog log, List<TrainingPlan> runs) {
    Map<String, RunView> views = new LinkedHashMap<>();
    if (!runs.isEmpty()) {
      try (LogReader reader =
          runs.size() == 1 ? log.direct().reader(runs.getFirst().id()) : log.direct().reader()) {
        for (TrainingPlan run : runs) {
          views.put(run.id(), new RunView(log.serdes(), run, reader, () -> TrainingPlans.all(log)));
        }
        long since = runs.stream().mapToLong(TrainingPlan::searchedSince).min().orElseThrow();
        reader.followSince(topics(runs), since);
        EventLog.readToEnd(
            reader,
            entry -> Optional.ofNullable(views.get(entry.key())).ifPresent(v -> v.take(entry)));
      }
    }
    return List.copyOf(views.values());
  }

  private static List<Topic> topics(List<TrainingPlan> runs) {
    Stream<Topic> ledgers = runs.stream().map(TrainingPlan::ledger).distinct();
    return Stream.concat(ledgers, Stream.of(Topic.MASKS, Topic.METRICS)).toList();
  }

  /** Reads new records. Waits if there are none. */
  public void poll(Duration atMost) {
    reader.poll(atMost).forEach(this::takeIfOfRun);
  }

  private void takeIfOfRun(Entry entry) {
    if (run.id().equals(entry.key())) {
      take(entry);
    }
  }

  /** Reads everything that the log held when the view was opened. */
  public RunView readHistory() {
    EventLog.readToEnd(reader, this::takeIfOfRun);
    return this;
  }

  /**
   * From now on also reads the submissions, so that {@link #answers} knows who is missing. It does
   * nothing the second time, or in a large open run, which has too many of them.
   */
  public void followSubmissions() {
    if (!followsSubmissions && finished == null && !run.hasShortLedger()) {
      followsSubmissions = true;
      int partition = LogKeys.runPartition(run.id(), reader.partitions(Topic.ROUNDS));
      long since = opened == null ? run.searchedSince() : submissionsSince();
      reader.followSince(List.of(Topic.SUBMISSIONS), partition, since);
    }
  }

  /** Notes that the owner of a shared reader passes on the submissions, too. */
  public RunView withSubmissions() {
    followsSubmissions = true;
    return this;
  }

  /** Who has answered in the open round; empty if none is open, or submissions are not read. */
  public Optional<OpenRound> answers() {
    return followsSubmissions ? OpenRound.of(this, submissions) : Optional.empty();
  }

  /** Whether all records from before the view was opened were read. */
  public boolean hasReadHistory() {
    return reader.hasReachedEnd();
  }

  /** Whether the last poll has left nothing to read. */
  public boolean isUpToDate() {
    return hasReadHistory() && reader.lag() == 0;
  }

  /**
   * Processes the next record of the run.
   *
   * @return its event, mask, metric or submission; empty if it was ignored
   */
  public Optional<?> take(Entry entry) {
    switch (entry.topic()) {
      case ROUNDS, ROSTERS -> {
        Optional<LedgerEvent> event =
            entry.topic() == run.ledger() ? records.ledger(entry) : Optional.empty();
        event.ifPresent(this::take);
        return event;
      }
      case MASKS -> {
        Optional<MaskPublished> mask = records.mask(entry);
        mask.ifPresent(this::take);
        return mask;
      }
      case METRICS -> {
        Optional<MetricEntry> metric = EvaluationRecords.metric(run, records, entry);
        metric.map(MetricEntry::getEvent).ifPresent(event -> takeMetric(event, entry.timestamp()));
        return metric;
      }
      case SUBMISSIONS -> {
        Optional<UpdateSubmitted> submission =
            finished == null ? records.submission(entry) : Optional.empty();
        submission
            .filter(one -> opened == null || one.getRound() >= opened.getRound())
            .ifPresent(submissions::add);
        return submission;
      }
      default -> throw new IllegalStateException("not followed: " + entry.topic());
    }
  }

  private void take(LedgerEvent event) {
    clock.take(event);
    presence.take(event);
    switch (event) {
      case LedgerEvent.Opened(var round) -> {
        opened = round;
        submissions.removeIf(submission -> submission.getRound() < round.getRound());
        newestRejections.removeIf(rejected -> rejected.getRound() < round.getRound());
      }
      case LedgerEvent.Closed(var closed) -> {
        at(closed.getRound()).contributors = closed.getContributors().size();
        validation.take(closed);
      }
      case LedgerEvent.Rejected(var rejected) -> {
        newestRejections.add(rejected);
        at(rejected.getRound()).rejected++;
        rejections.merge(rejected.getReason(), 1, Integer::sum);
      }
      case LedgerEvent.Stopped(var stop) -> {
        stopped = stop.getFinishes() ? null : stop;
        earlyEnd = stop.getFinishes() ? stop : null;
      }
      case LedgerEvent.Resumed resumed -> stopped = null;
      case LedgerEvent.Finished(var end) -> {
        finished = end;
        submissions.clear();
      }
      case LedgerEvent.Accepted accepted -> {}
      case LedgerEvent.Joined joined -> {}
      case LedgerEvent.Excluded excluded -> {}
      case LedgerEvent.KeeperJoined keeper -> {}
      case LedgerEvent.Named named ->
          // The contributors are fixed, so the round now waits for the keepers to unblind the sum.
          opened = RoundOpened.newBuilder(opened).setParticipants(run.keepers(opened)).build();
    }
  }

  private Round at(int round) {
    return rounds.computeIfAbsent(round, r -> new Round());
  }

  private void take(MaskPublished mask) {
    masks.put(mask.getEffectiveRound(), MaskSize.of(run, mask));
    newestCut = cutsToSizeLimit() ? mask : null;
  }

  private void takeMetric(Object observed, long at) {
    boolean isSign = EvaluatorPresence.isSign(observed);
    hasEvaluator |= isSign;
    if (isSign || observed instanceof RoundEvaluated || observed instanceof RoundValidated) {
      scoringAt = Instant.ofEpochMilli(at);
    }
    switch (observed) {
      case RoundEvaluated event -> {
        Round round = at(event.getRound());
        if (round.evaluators.add(event.getEvaluator())) {
          round.evaluated =
              round.evaluated == null ? event : EvaluationRecords.sum(round.evaluated, event);
        }
      }
      case AgentRound event -> {
        Round round = at(event.getRound());
        presence.take(event, at);
        round.reports++;
        round.trainSeconds += event.getTrainSeconds();
        round.bytesUp += event.getBytesUp();
        round.bytesDown += event.getBytesDown();
      }
      case AgentAbsent event -> presence.take(event, at);
      case AgentPresent event -> presence.take(event);
      case RoundValidated event -> validation.take(event);
      case SumSkipped event -> skipped.add(event.getRound());
      case LinkProbe _ -> {}
      case RunArchived _ -> isArchived = true;
      case SumReceipt _ -> {}
      default -> throw new IllegalStateException("unknown metric");
    }
  }

  public TrainingPlan run() {
    return run;
  }

  public Standing standing() {
    if (finished != null) {
      return Standing.FINISHED;
    }
    if (isStopped()) {
      return Standing.STOPPED;
    }
    if (records.state().isVoid()) {
      return Standing.VOID;
    }
    if (opened != null) {
      return Standing.RUNNING;
    }
    return records.state().phase() == Phase.DEFINED ? Standing.DEFINED : Standing.WAITING;
  }

  /** Whether the last round is closed and evaluated, and its mask decided. */
  public boolean isComplete() {
    int last = lastRound();
    if (finished == null || last < 0 || !run.algorithm().trainsNetwork()) {
      return finished != null;
    }
    return rounds.get(last).evaluated != null
        && !validation.awaitsSumsOf(last)
        && (!run.newMaskAfter(last) || masks.containsKey(last + 1));
  }

  /**
   * Whether the last round is likely to be evaluated: an earlier model was, or the algorithm has no
   * usable model before its last round.
   */
  public boolean expectsVerdict() {
    return newestVerdict().or(this::firstVerdict).isPresent()
        || (run.hasLayers() && run.hasExactSums());
  }

  /** Whether an evaluator has said that it tests this run. It may be gone by now. */
  public boolean hasEvaluator() {
    return hasEvaluator;
  }

  /** The broker's time of the newest score or sign of the evaluator; the epoch if there is none. */
  public Instant scoringAt() {
    return scoringAt;
  }

  /** Whether the run is finished, and scores that its result depends on are likely to come. */
  public boolean awaitsScores() {
    return finished != null
        && !isArchived()
        && (expectsVerdict() ? !isComplete() : awaitsValidation());
  }

  /**
   * Waits for a finished run's last scores until {@link #SETTLING} after its end. Only for the
   * operator, because it compares this machine's clock with the log's timestamps.
   */
  public RunView settled(EventLog log) throws InterruptedException {
    Instant end = finished().map(RunFinished::getFinishedAt).orElse(Instant.EPOCH);
    return settled(log, SETTLING.minus(Duration.between(end, Instant.now()).abs()));
  }

  /** Reads the log again while the view {@link #awaitsScores}, and returns the newest view. */
  public RunView settled(EventLog log, Duration atMost) throws InterruptedException {
    RunView view = this;
    long start = System.nanoTime();
    while (view.awaitsScores()
        && Duration.ofNanos(System.nanoTime() - start).compareTo(atMost) < 0) {
      Thread.sleep(Duration.ofSeconds(1));
      view = of(log, run);
    }
    return view;
  }

  /** Agents that have joined, in ascending order. Some may be gone. */
  public Set<String> agents() {
    return Collections.unmodifiableSet(records.state().agents().keySet());
  }

  /**
   * The number of training samples that one of the {@link #agents} has declared. In a private run,
   * all declare 1.
   */
  public int samplesOf(String agentId) {
    return records.state().agents().get(agentId).getSampleCount();
  }

  /** The hash of the whole run; see {@link RunState#seal}. */
  public String seal() {
    return records.state().seal();
  }

  /** Who is absent, silent or slow. */
  public Presence presence() {
    return presence;
  }

  /** Whether the operator has moved the run's evidence out of the log. */
  public boolean isArchived() {
    return isArchived && finished != null;
  }

  /**
   * Why the operator's action is not possible now; see {@link RunState#refusal(RunAction, String)}.
   */
  public Optional<Fault> refusal(RunAction action, String agentId) {
    return records.state().refusal(action, agentId);
  }

  /** The scores on the rows that the partners hold out. */
  public ValidationCurve validation() {
    return validation;
  }

  /**
   * The size of a model as text, such as {@code width 32} or {@code density 0.2500}. If large
   * tensors cannot be pruned, the share of all weights follows.
   */
  public String size(double density) {
    Optional<Integer> width = Settings.neuronsPerLayer(run.definition());
    if (width.isPresent() && density == 1) {
      return "width " + width.get();
    }
    double left = run.layout().weightsLeft(density);
    return "density "
        + Figures.decimals(density, 4)
        + (left - density < 0.005 ? "" : " (%.0f %% of all weights)".formatted(100 * left));
  }

  /**
   * Whether the pruning service has yet to report the validation sums of the newest closed round.
   */
  public boolean awaitsValidation() {
    return lastClosedRound() >= 0 && validation.awaitsSumsOf(lastClosedRound());
  }

  /** Like {@link #awaitsValidation}, but also for the one score of a finished run with noise. */
  public boolean awaitsLastValidation() {
    return awaitsValidation() || (earlyEnd == null && validation.awaitsNoisyScore());
  }

  /** What the partners' validation says about the result, as a sentence. */
  public Optional<String> validatedResult() {
    return (run.validatesEachRound()
            ? validation.near(ResultChoice.of(this).round())
            : validation.newest())
        .map(
            score ->
                "On rows that the partners held out: %s after round %d, where 0 is perfect and 1 is guessing."
                    .formatted(validation.text(score), score.round()));
  }

  /**
   * Whether the run has not begun, but has a quorum. It will start without the other partners after
   * {@code privacy.patience}.
   */
  public boolean startsWithQuorum() {
    return opened == null && records.state().couldContinue();
  }

  /** Whether the open round waits for its keepers to unblind the sum. */
  public boolean isUnblinding() {
    return records.state().phase() == Phase.UNBLINDING;
  }

  public PrivacyGuarantee protection() {
    return protection;
  }

  /**
   * How much of the run's privacy budget its sums have used; empty without differential privacy.
   */
  public Optional<String> spent() {
    if (!run.hasDifferentialPrivacy()) {
      return Optional.empty();
    }
    double cost = GaussianAccountant.muSquaredPerRound(run);
    double all = GaussianAccountant.muSquared(run.definition());
    int left = run.lastRound() - lastClosedRound() - (isUnblinding() ? 1 : 0);
    double spent = all - cost * left;
    return Optional.of(
        "epsilon %s of %s is spent"
            .formatted(
                GaussianAccountant.epsilonText(spent < 1e-9 ? 0 : spent),
                GaussianAccountant.epsilonText(all)));
  }

  public boolean isStopped() {
    return stopped().isPresent();
  }

  /** When, by whom and why the run was stopped; empty if it is not stopped. */
  public Optional<RunStopped> stopped() {
    return finished != null ? Optional.empty() : Optional.ofNullable(stopped);
  }

  /** When, by whom and why the run was finished before its last round; empty if it was not. */
  public Optional<RunStopped> earlyEnd() {
    return Optional.ofNullable(earlyEnd);
  }

  /** Whether the run has ended early because the key of a member was withdrawn or replaced. */
  public boolean isInterrupted() {
    return earlyEnd != null && earlyEnd.getCause() == StopCause.WITHDRAWAL;
  }

  /** The run's last event; empty before it. The last evaluation may come later, or never. */
  public Optional<RunFinished> finished() {
    return Optional.ofNullable(finished);
  }

  /** Whether the last round is closed, but the run's last event is still to come. */
  public boolean isFinishing() {
    return records.state().phase() == Phase.FINISHING;
  }

  /** Rounds that left the model unchanged, because the norm of their sum was implausibly large. */
  SortedSet<Integer> skipped() {
    return skipped.subSet(0, lastClosedRound() + 1);
  }

  /** Rejected updates by reason. */
  public Map<RejectReason, Integer> rejections() {
    return Collections.unmodifiableMap(rejections);
  }

  /** Rejected updates of the newest round. */
  public List<UpdateRejected> newestRejections() {
    return Collections.unmodifiableList(newestRejections);
  }

  /** The newest round; empty before the first. */
  public Optional<RoundOpened> newestRound() {
    return Optional.ofNullable(opened);
  }

  /** The round that is open now. */
  public Optional<RoundOpened> openRound() {
    RunState state = records.state();
    return newestRound()
        .filter(round -> !state.isOver() && round.getRound() > state.lastClosedRound());
  }

  /**
   * When the open round is overdue. If stragglers have used up its time, the keepers get as much
   * again.
   */
  Optional<Instant> dueAt() {
    Optional<Instant> named =
        records
            .state()
            .named()
            .filter(list -> isUnblinding() && list.getReason() == CloseReason.DEADLINE)
            .map(ContributorsNamed::getNamedAt);
    return openRound()
        .map(
            round ->
                named
                    .orElse(round.getOpenedAt())
                    .plus(Duration.between(round.getOpenedAt(), round.getDeadlineAt())));
  }

  /** When the open round first asked its agents, or its keepers while it is being unblinded. */
  Instant askedAt() {
    return records
        .state()
        .named()
        .filter(_ -> isUnblinding())
        .map(ContributorsNamed::getNamedAt)
        .orElse(Instant.ofEpochMilli(submissionsSince()));
  }

  /**
   * The time from which to search for the open round's submissions; see {@link
   * RunState#submissionsSince}.
   */
  public long submissionsSince() {
    return records.state().submissionsSince();
  }

  /** The round with which the run ends; see {@link RunState#lastRound}. */
  public int lastRound() {
    return records.state().lastRound();
  }

  /** The last closed round; -1 before round 0 has closed. */
  public int lastClosedRound() {
    return records.state().lastClosedRound();
  }

  /**
   * The first rejection of the open round, if all participants were rejected. Such a round never
   * closes.
   */
  public Optional<UpdateRejected> stuckBecause() {
    Collection<Participant> participants = records.state().participants().values();
    boolean isStuck =
        openRound().isPresent()
            && participants.stream().allMatch(p -> p.getStatus() == Status.REJECTED);
    return isStuck ? Optional.of(newestRejections.getFirst()) : Optional.empty();
  }

  /** The newest mask; empty before the first. */
  public Optional<MaskSize> mask() {
    return Optional.ofNullable(masks.lastEntry()).map(Map.Entry::getValue);
  }

  /**
   * The evaluation of the weights that round 0 starts from. Only a run that imports its initial
   * weights has one.
   */
  public Optional<MetricsSummary> firstVerdict() {
    return Optional.ofNullable(rounds.get(-1)).flatMap(this::verdict);
  }

  /** The newest evaluation; empty before the first. */
  public Optional<MetricsSummary> newestVerdict() {
    return rounds.descendingMap().values().stream()
        .flatMap(round -> verdict(round).stream())
        .findFirst();
  }

  private Optional<MetricsSummary> verdict(Round round) {
    return Optional.ofNullable(round.evaluated)
        .map(evaluated -> new MetricsSummary(run, evaluated));
  }

  /**
   * The run's warm start as if it were round -1, so that sums of times and bytes can count it. Its
   * bytes are one upload of the initial weights, because their downloads count in round 0.
   */
  public Optional<RoundProgress> warmStart() {
    return run.warmStart()
        .filter(effort -> Double.isFinite(effort.getSeconds() + effort.getEstimatedSeconds()))
        .flatMap(effort -> firstMask().map(mask -> warmStart(effort, mask)));
  }

  private RoundProgress warmStart(WarmStartEffort effort, MaskSize mask) {
    long bytes = (long) RoundTraffic.initialBytes(run, mask.density());
    double transfer =
        cost.communicationSecondsPerWeight() * IntStream.of(mask.keptPerLayer()).sum();
    return new RoundProgress(
        -1,
        1,
        0,
        firstVerdict(),
        mask,
        bytes,
        0,
        effort.getSeconds(),
        effort.getEstimatedSeconds() + transfer,
        effort.getSeconds());
  }

  /** Like {@link #rounds}, but begins with the {@link #warmStart} if the run has one. */
  public List<RoundProgress> roundsWithWarmStart() {
    return Stream.concat(warmStart().stream(), rounds().stream()).toList();
  }

  /** A closed round. Empty while the round is open or its next mask is missing. */
  public Optional<RoundProgress> round(int number) {
    Round round = rounds.get(number);
    Map.Entry<Integer, MaskSize> after = masks.floorEntry(number + 1);
    if (round == null
        || number > records.state().lastClosedRound()
        || number < 0
        || after == null
        || (run.newMaskAfter(number) && after.getKey() != number + 1)) {
      return Optional.empty();
    }
    MaskSize mask = after.getValue();
    return Optional.of(
        new RoundProgress(
            number,
            round.contributors,
            round.rejected,
            verdict(round),
            mask,
            round.bytesUp,
            round.bytesDown,
            clock.seconds(number),
            cost.roundSeconds(mask.keptPerLayer()),
            round.trainSeconds / Math.max(1, round.reports)));
  }

  /** The seconds that each closed round took, from round 0. */
  double[] seconds() {
    return clock.firstSeconds(lastClosedRound() + 1);
  }

  /** The newest closed round whose figures are complete. */
  public Optional<RoundProgress> newestClosedRound() {
    int last = lastClosedRound();
    return round(last).or(() -> round(last - 1));
  }

  /** The run whose model this one continues from; empty if there is none, or the log lacks it. */
  Optional<TrainingPlan> earlier() {
    if (earlier.isEmpty()) { // otherwise each call would read all definitions again
      earlier =
          run.continuesFrom()
              .flatMap(
                  from ->
                      all.get().stream()
                          .filter(other -> other.id().equals(from.getRun()))
                          .findFirst());
    }
    return earlier;
  }

  /** The mask of round 0; empty until it is published. */
  Optional<MaskSize> firstMask() {
    return Optional.ofNullable(masks.get(0));
  }

  /** Whether the run has trained, but was ended before pruning had reached the size limit. */
  boolean endedOverSizeLimit() {
    int last = lastClosedRound();
    if (newestCut == null || finished().isEmpty() || last < 0 || last >= run.lastRound()) {
      return false;
    }
    Mask mask = LogTensors.fromLog(run.layout(), newestCut.getLayers());
    return !SizeLimit.ofNetwork(run.definition())
        .holds(
            run.hasLayers()
                ? CompactModel.network(run.architecture(), mask).stack()
                : UnitPruning.left(run.graph(), mask));
  }

  /**
   * Whether the run prunes until the model fits a size limit. Then no model with more weights than
   * the last one fits.
   */
  boolean cutsToSizeLimit() {
    return SizeLimit.of(run.definition()).isSet()
        && MaskPolicy.find(run.definition())
            .filter(policy -> policy.uses(Settings.MAX_SIZE))
            .isPresent();
  }

  List<RoundProgress> testedRounds() {
    return rounds().stream().filter(round -> round.verdict().isPresent()).toList();
  }

  /** The mask that a closed round was trained with. */
  MaskSize maskIn(int round) {
    return masks.floorEntry(round).getValue();
  }

  /** All closed rounds from 0, in order. */
  public List<RoundProgress> rounds() {
    return IntStream.rangeClosed(0, lastClosedRound())
        .mapToObj(this::round)
        .flatMap(Optional::stream)
        .toList();
  }

  @Override
  public void close() {
    reader.close();
  }
}
