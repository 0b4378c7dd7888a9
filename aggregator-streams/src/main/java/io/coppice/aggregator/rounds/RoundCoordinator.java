package io.coppice.aggregator.rounds;

import static io.coppice.aggregator.records.InputRecords.MAX_KEY_BYTES;
import static io.coppice.aggregator.records.UnusableRecordException.unusable;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.aggregator.observe.RoundMeters;
import io.coppice.aggregator.records.InputRecords;
import io.coppice.aggregator.records.UnusableRecordException;
import io.coppice.aggregator.task.Ledgers;
import io.coppice.aggregator.task.RawRecord;
import io.coppice.aggregator.task.TaskProcessor;
import io.coppice.aggregator.task.TaskSetup;
import io.coppice.protocol.Fault;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.ledger.Phase;
import io.coppice.protocol.ledger.RunProgress;
import io.coppice.protocol.ledger.RunState;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.AggregateDigests;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.RunCommand;
import io.coppice.schemas.RunContext;
import io.coppice.schemas.Tick;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateChecked;
import io.coppice.schemas.UpdateSubmitted;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.streams.processor.Cancellable;
import org.apache.kafka.streams.processor.PunctuationType;
import org.apache.kafka.streams.processor.api.Record;

/**
 * Passes every record to the {@link RunCoordinator} of its run, and sends invalid ones to {@code
 * rejects}.
 */
/*
 * Decisions never use the local clock, only the brokers' timestamps of records. At the deadline that
 * a run waits for, a tick makes sure that there is such a record.
 */
public final class RoundCoordinator extends TaskProcessor {

  /** The one state store. */
  public static final String STORE = RunStore.NAME;

  /** The names of the topology's sinks. */
  public static final String ROUNDS = "rounds";

  public static final String ROSTERS = "rosters";
  public static final String CLOSES = "closes";
  public static final String WAKE_UPS = "round-wake-ups";
  public static final String TICKS = "ticks";
  public static final String REJECTS = "round-rejects";

  /**
   * The inputs that a rebuild replays after the definitions, in this order. Commands come last,
   * because they may end a round.
   */
  private static final List<Topic> REPLAYED =
      List.of(
          Topic.MASKS,
          Topic.AGENTS,
          Topic.DIGESTS,
          Topic.CHECKS,
          Topic.SUBMISSIONS,
          Topic.TICKS,
          Topic.COMMANDS);

  /** Handles a record of a defined run. */
  @FunctionalInterface
  private interface Handler {
    /**
     * @param at the record's timestamp, or the definition's timestamp if that came later
     */
    void handle(RunCoordinator run, SpecificRecord record, long at) throws UnusableRecordException;
  }

  /** Goes off once, at the deadline that a run waits for. */
  private record Alarm(long deadline, Cancellable timer) {}

  private final Map<String, RunCoordinator> runs = new HashMap<>();
  private final Map<String, Alarm> alarms = new HashMap<>();

  /**
   * What the ledger of each unfinished run has answered, by run id. Filled only during a rebuild.
   */
  private final Map<String, Answered> answered = new HashMap<>();

  /**
   * For each input topic, the offset before which {@link #findAhead} need not search for
   * definitions again.
   */
  private final Map<Topic, Long> searchedUpTo = new EnumMap<>(Topic.class);

  private RunStore runStore;
  private RoundMeters meters;

  /**
   * Creates the processor for one partition of the topics by run. The topology must give it the
   * store {@link #STORE} and the sinks that this class names.
   */
  public RoundCoordinator(TaskSetup setup) {
    super(setup, STORE, REJECTS, WAKE_UPS, InputRecords.BY_RUN, Ledgers.TOPICS);
  }

  @Override
  protected void open() {
    meters = setup.telemetry().rounds(id -> runStore.definition(id));
  }

  @Override
  protected void sweep() {
    meters.forgetFinishedRuns();
  }

  @Override
  protected void started() {
    tickNow();
  }

  @Override
  protected void load() {
    runStore = new RunStore(store);
    runs.clear();
    searchedUpTo.clear();
    alarms.values().forEach(alarm -> alarm.timer.cancel());
    alarms.clear();
    runStore.progress().forEach(meters::found);
    tickNow();
  }

  /** Learns the brokers' time for all runs that have a deadline. */
  private void tickNow() {
    runStore.progress().forEach((runId, progress) -> setAlarm(runId, progress, Long.MAX_VALUE));
  }

  @Override
  public void close() {
    super.close();
    alarms.values().forEach(alarm -> alarm.timer.cancel());
    if (meters != null) {
      meters.close();
    }
  }

  @Override
  protected void handle(RawRecord record) {
    if (record.topic() == Topic.RUNS) {
      attempt(record, () -> define(record));
    } else if (record.topic() != Topic.SUBMISSIONS) {
      attempt(record, () -> take(record));
    } else if (isTooLarge(record)) {
      refuse(record, tooLarge(record));
    } else if (!attempt(record, () -> take(record))) {
      refuse(record, Fault.malformed("The submission cannot be checked."));
    }
  }

  private void take(RawRecord raw) throws UnusableRecordException {
    route(raw, (run, record, at) -> dispatch(run, record, raw.timestamp(), at));
  }

  private void dispatch(RunCoordinator run, SpecificRecord record, long writtenAt, long at)
      throws UnusableRecordException {
    switch (record) {
      case RunCommand command -> run.command(command, at);
      case UpdateSubmitted submission -> run.submit(submission, at);
      case UpdateChecked check -> run.check(check, at);
      case AggregateDigests digests -> takeDigests(run, digests, at);
      case MaskPublished mask -> run.takeMask(mask);
      case AgentJoined joined -> run.join(joined, writtenAt, at);
      case Tick _ -> {} // only advances the time
      default -> throw new IllegalStateException("not an input: " + record.getSchema().getName());
    }
  }

  /**
   * Rejects a submission in the ledger, because the audit demands a verdict on every submission
   * that can be decoded.
   */
  private void refuse(RawRecord submission, Fault fault) {
    Handler refusal = (run, record, at) -> run.refuse((UpdateSubmitted) record, fault, at);
    attempt(submission, () -> route(submission, refusal));
  }

  /**
   * Whether a record's value is too large for the changelog. Storing it would stop Streams for
   * good.
   */
  private boolean isTooLarge(RawRecord record) {
    return record.value() != null && record.value().length > setup.maxValueBytes();
  }

  private Fault tooLarge(RawRecord record) {
    return Fault.of(
        RejectReason.MALFORMED,
        "The record has %d bytes; it may have at most %d.",
        record.value().length,
        setup.maxValueBytes());
  }

  /** Decodes a record and checks its size, partition and key. */
  private <T extends SpecificRecord> T decode(RecordSerde<T> serde, RawRecord raw)
      throws UnusableRecordException {
    if (raw.topic() != Topic.SUBMISSIONS && isTooLarge(raw)) {
      throw new UnusableRecordException(tooLarge(raw));
    }
    T record = InputRecords.decode(serde, raw.value());
    String runId = runId(record);
    UnusableRecordException.throwIf(Fault.ofName("Run id", runId));
    int due = LogKeys.runPartition(runId, setup.sizing().runPartitions());
    if (due != partition) {
      throw unusable(
          RejectReason.MALFORMED,
          "Records of run %s belong in partition %d, not %d.",
          runId,
          due,
          partition);
    }
    // The key matters, because readers of one run filter by it.
    String key =
        record instanceof AgentJoined joined ? LogKeys.agent(runId, joined.getAgentId()) : runId;
    if (!Arrays.equals(key.getBytes(UTF_8), raw.key()) || key.length() > MAX_KEY_BYTES) {
      throw unusable(RejectReason.MALFORMED, "The key of this record must be %s.", key);
    }
    return record;
  }

  /** The run that an input belongs to. The schemas of all inputs have this field. */
  private static String runId(SpecificRecord input) {
    return input.get(input.getSchema().getField("runId").pos()).toString();
  }

  private void route(RawRecord raw, Handler handler) throws UnusableRecordException {
    SpecificRecord record = decode(serdes.of(raw.topic()), raw);
    String runId = runId(record);
    if (isRebuilding() && isAnswered(runId, record, raw)) {
      return;
    }
    RunCoordinator run = find(runId).or(() -> findAhead(runId, raw)).orElse(null);
    if (run == null) {
      if (raw.topic().isInternal()) {
        return; // caused by a record that was rejected
      }
      throw unusable(RejectReason.UNKNOWN_RUN, "There is no run %s.", runId);
    }
    RunDefinition definition = run.state().run();
    if (isBefore(definition, raw)) {
      throw unusable(RejectReason.UNKNOWN_RUN, "The record is older than run %s.", runId);
    }
    long at = Math.max(raw.timestamp(), definition.since());
    try (RunContext _ = RunContext.of(runId)) {
      // Advance the time first: a late record must not count in a round that its deadline closes.
      advance(run, at);
      handler.handle(run, record, at);
      advance(run, at);
    } finally {
      save(run, at);
    }
  }

  /**
   * Looks for an unknown run in the unprocessed records of {@code runs}. Streams does not read
   * topics in the order of time, so a record may overtake its run's definition. One search covers
   * all records that are in the log by then.
   */
  private Optional<RunCoordinator> findAhead(String runId, RawRecord raw) {
    if (!raw.topic().isInternal() && raw.offset() >= searchedUpTo.getOrDefault(raw.topic(), 0L)) {
      searchedUpTo.put(raw.topic(), history.offsets(raw.topic(), partition).stable());
      readAhead(Topic.RUNS).forEach(this::handle);
    }
    return find(runId);
  }

  /**
   * Whether a record, other than a join, is too old to belong to the run. The audit would not find
   * it, so the ledger must not refer to it.
   */
  private static boolean isBefore(RunDefinition run, RawRecord raw) {
    return raw.topic() != Topic.AGENTS && raw.timestamp() < run.searchedSince();
  }

  /**
   * Advances a run, except during a rebuild. A rebuild reads one topic after the other, so no round
   * may close until all are read.
   */
  private void advance(RunCoordinator run, long at) {
    if (!isRebuilding()) {
      run.advance(at);
    }
  }

  private Optional<RunCoordinator> find(String runId) {
    return Optional.ofNullable(
        runs.computeIfAbsent(
            runId, id -> runStore.definition(id).map(this::coordinator).orElse(null)));
  }

  private RunCoordinator coordinator(TrainingRun run) {
    return new RunCoordinator(
        RunDefinition.stated(run, runStore.since(run.getRunId())),
        runStore,
        this::write,
        setup.sizing());
  }

  private void save(RunCoordinator run, long at) {
    String runId = run.state().run().id();
    if (runStore.save(runId, run.state().progress())) {
      meters.progressed(runId, run.state().progress());
    }
    setAlarm(runId, run.state().progress(), at);
    if (run.state().phase() == Phase.FINISHED) {
      runs.remove(runId);
    }
  }

  private void define(RawRecord raw) throws UnusableRecordException {
    TrainingRun run = decode(serdes.runs, raw);
    String runId = run.getRunId();
    if (runStore.progress().containsKey(runId) || runStore.isUnreadable(runId)) {
      if (isRebuilding()) {
        return;
      }
      throw unusable(RejectReason.DUPLICATE, "Run %s is already defined.", runId);
    }
    UnusableRecordException.throwIf(DefinitionRules.fault(run).map(Fault::malformed));
    runStore.putDefinition(run, raw.timestamp());
    RunCoordinator coordinator = find(runId).orElseThrow();
    try (RunContext _ = RunContext.of(runId)) {
      coordinator.accept(raw.timestamp());
    }
    save(coordinator, raw.timestamp());
  }

  private void takeDigests(RunCoordinator run, AggregateDigests digests, long at)
      throws UnusableRecordException {
    if (run.takeDigests(digests)) {
      meters.aggregated(digests.getRunId(), at);
    }
  }

  // Lost state

  @Override
  protected int rebuild() {
    answered.clear();
    Ledgers ledgers = new Ledgers(serdes, this::remember);
    ledgers.read(history, partition);
    if (!answered.isEmpty()) {
      new Ledgers(serdes, this::rememberAgain).read(history, partition);
    }
    ledgers.unreadable().forEach(runStore::putUnreadable);
    ledgers.runs().values().forEach(run -> runStore.put(run, setup.sizing().shardPartitions()));
    replay(Topic.RUNS, 0).forEach(this::handle);
    List<RunDefinition> unfinished =
        runStore.progress().entrySet().stream()
            .filter(run -> run.getValue().getPhase() != Phase.FINISHED)
            .map(run -> find(run.getKey()).orElseThrow().state().run())
            .toList();
    long since =
        unfinished.stream().mapToLong(RunDefinition::since).reduce(ledgers.latest(), Math::min);
    REPLAYED.forEach(topic -> replay(topic, since).forEach(this::handle));
    answered.clear();
    load();
    for (RunDefinition run : unfinished) {
      // Checks and digests may have expired. This event makes shard aggregators report them again.
      RunAccepted request = new RunAccepted(run.digestBytes(), Instant.ofEpochMilli(run.since()));
      send(CLOSES, record(run.id(), new LedgerEntry(run.id(), request), run.since()));
      send(TICKS, record(run.id(), new Tick(run.id(), 0), run.since()));
    }
    return ledgers.runs().size();
  }

  private void remember(RunState run, LedgerEvent event, long timestamp) {
    if (event instanceof LedgerEvent.Finished) {
      answered.remove(run.run().id());
    } else {
      answered.computeIfAbsent(run.run().id(), _ -> new Answered(run)).take(event);
    }
  }

  private void rememberAgain(RunState run, LedgerEvent event, long timestamp) {
    Optional.ofNullable(answered.get(run.run().id())).ifPresent(inputs -> inputs.takeAgain(event));
  }

  private boolean isAnswered(String runId, SpecificRecord record, RawRecord raw) {
    RunProgress progress = runStore.progress().get(runId);
    if (progress == null || progress.getPhase() == Phase.FINISHED) {
      return progress != null || runStore.isUnreadable(runId);
    }
    return isBefore(find(runId).orElseThrow().state().run(), raw)
        || (answered.containsKey(runId) && answered.get(runId).covers(record, raw.timestamp()));
  }

  // Output

  private static Record<byte[], SpecificRecord> record(
      String runId, SpecificRecord value, long at) {
    return new Record<>(runId.getBytes(UTF_8), value, at);
  }

  private void write(LedgerEntry entry, Optional<LedgerEntry> copy, long at) {
    RunState state = find(entry.getRunId()).orElseThrow().state();
    sendEvidence(
        state.run().hasShortLedger() ? ROSTERS : ROUNDS, record(entry.getRunId(), entry, at));
    copy.ifPresent(shortened -> sendEvidence(ROUNDS, record(entry.getRunId(), shortened, at)));
    meters.progressed(entry.getRunId(), state.progress());
    meters.written(entry, at);
    LedgerEvent event = LedgerEvent.of(entry);
    // When a run finishes, the sums of an abandoned round can go.
    if (event instanceof LedgerEvent.Closed || event instanceof LedgerEvent.Finished) {
      send(CLOSES, record(entry.getRunId(), entry, at));
    }
    boolean concernsOneAgent =
        event instanceof LedgerEvent.Joined || event instanceof LedgerEvent.Rejected;
    // In a large run, joins and rejections share commits. One for each would take minutes.
    if (concernsOneAgent ? !state.run().isLarge() : !(event instanceof LedgerEvent.Accepted)) {
      context.commit(); // agents or services wait for this entry
    }
  }

  // Time

  /**
   * @param at the time by the brokers' clock
   */
  private void setAlarm(String runId, RunProgress progress, long at) {
    if (isRestoring()) {
      return;
    }
    Long roundDeadline = progress.getDue() ? null : progress.getDeadlineAt();
    Long deadline = roundDeadline != null ? roundDeadline : progress.getPatienceEndsAt();
    Alarm alarm = alarms.get(runId);
    if (alarm != null && !Long.valueOf(alarm.deadline).equals(deadline)) {
      alarm.timer.cancel();
      alarms.remove(runId);
      alarm = null;
    }
    if (alarm == null && deadline != null) {
      Duration rest = Duration.ofMillis(Math.max(1, deadline - at));
      Cancellable timer =
          context.schedule(
              rest,
              PunctuationType.WALL_CLOCK_TIME,
              now -> tick(new Tick(runId, progress.getRound()), now));
      alarms.put(runId, new Alarm(deadline, timer));
    }
  }

  private void tick(Tick tick, long now) {
    alarms.remove(tick.getRunId()).timer.cancel();
    context.forward(record(tick.getRunId(), tick, now), TICKS);
    context.commit();
  }
}
