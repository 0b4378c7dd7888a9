package io.coppice.aggregator.rounds;

import static io.coppice.aggregator.records.UnusableRecordException.unusable;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.toMap;

import io.coppice.aggregator.observe.RoundMeters;
import io.coppice.aggregator.observe.Telemetry;
import io.coppice.aggregator.records.InputRecords;
import io.coppice.aggregator.records.UnusableRecordException;
import io.coppice.aggregator.rounds.RunStore.Table;
import io.coppice.aggregator.state.EarlyJoin;
import io.coppice.run.Fault;
import io.coppice.run.RunDefinition;
import io.coppice.run.ledger.LedgerEvent;
import io.coppice.run.ledger.Phase;
import io.coppice.run.ledger.RunProgress;
import io.coppice.run.ledger.RunState;
import io.coppice.run.settings.DefinitionValidator;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.AggregateDigests;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RunCommand;
import io.coppice.schemas.RunContext;
import io.coppice.schemas.Tick;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateChecked;
import io.coppice.schemas.UpdateSubmitted;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.common.header.Headers;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.streams.processor.Cancellable;
import org.apache.kafka.streams.processor.PunctuationType;
import org.apache.kafka.streams.processor.api.Processor;
import org.apache.kafka.streams.processor.api.ProcessorContext;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.processor.api.RecordMetadata;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passes every record to the {@link RunCoordinator} of its run, and sends invalid ones to {@code
 * rejects}.
 */
/*
 * Decisions never use the local clock, only the brokers' timestamps of records. At the deadline that
 * a run waits for, a tick makes sure that there is such a record.
 */
public final class RoundCoordinator implements Processor<byte[], byte[], byte[], SpecificRecord> {

  /** The one state store. */
  public static final String STORE = RunStore.NAME;

  /** The names of the topology's sinks. */
  public static final String ROUNDS = "rounds";

  public static final String CLOSES = "closes";
  public static final String TICKS = "ticks";
  public static final String REJECTS = "round-rejects";

  /** In a larger run, joins and rejections share commits. One for each would take minutes. */
  private static final int FEW_AGENTS = 32;

  private static final Logger log = LoggerFactory.getLogger(RoundCoordinator.class);

  /**
   * How to handle the records of one topic.
   *
   * @param key the key that a record must have, because readers of one run filter by key
   * @param handler handles a record of a defined run
   * @param early whether a record may come before its run's definition, and waits for it
   */
  private record Input<T extends SpecificRecord>(
      RecordSerde<T> serde,
      Function<T, String> runId,
      Function<T, String> key,
      Handler<T> handler,
      boolean early) {}

  @FunctionalInterface
  private interface Handler<T> {
    /**
     * @param writtenAt timestamp of the record
     * @param at the same, or the definition's timestamp if that came later
     */
    void handle(RunCoordinator run, T record, long writtenAt, long at)
        throws UnusableRecordException;
  }

  /** Goes off once, at the deadline that a run waits for. */
  private record Alarm(long deadline, Cancellable timer) {}

  private final LogSerdes serdes;
  private final String prefix;
  private final Map<String, Topic> topics;
  private final Sizing partitions;
  private final Telemetry telemetry;
  private final Map<String, RunCoordinator> runs = new HashMap<>();
  private final Map<String, Alarm> alarms = new HashMap<>();

  private ProcessorContext<byte[], SpecificRecord> context;
  private RunStore store;
  private RoundMeters meters;

  public RoundCoordinator(LogSerdes serdes, String prefix, Sizing partitions, Telemetry telemetry) {
    this.serdes = serdes;
    this.prefix = prefix;
    this.partitions = partitions;
    this.telemetry = telemetry;
    this.topics = Arrays.stream(Topic.values()).collect(toMap(t -> t.name(prefix), t -> t));
  }

  private Input<?> input(Topic topic) {
    return switch (topic) {
      case COMMANDS ->
          input(
              serdes.commands,
              RunCommand::getRunId,
              (run, command, writtenAt, at) -> run.command(command, at));
      case SUBMISSIONS ->
          input(
              serdes.submissions,
              UpdateSubmitted::getRunId,
              (run, submission, writtenAt, at) -> run.submit(submission, at));
      case CHECKS ->
          input(
              serdes.checks,
              UpdateChecked::getRunId,
              (run, check, writtenAt, at) -> run.check(check, at));
      case DIGESTS -> input(serdes.digests, AggregateDigests::getRunId, this::takeDigests);
      case TICKS -> input(serdes.ticks, Tick::getRunId, (run, tick, writtenAt, at) -> {});
      case MASKS ->
          new Input<>(
              serdes.masks,
              MaskPublished::getRunId,
              MaskPublished::getRunId,
              (run, mask, writtenAt, at) -> run.takeMask(mask),
              true);
      case AGENTS ->
          new Input<>(
              serdes.agents,
              AgentJoined::getRunId,
              joined -> LogKeys.agent(joined.getRunId(), joined.getAgentId()),
              RunCoordinator::join,
              true);
      default -> throw new IllegalStateException("not an input: " + topic);
    };
  }

  private static <T extends SpecificRecord> Input<T> input(
      RecordSerde<T> serde, Function<T, String> runId, Handler<T> handler) {
    return new Input<>(serde, runId, runId, handler, false);
  }

  @Override
  public void init(ProcessorContext<byte[], SpecificRecord> context) {
    this.context = context;
    this.store = new RunStore(context.getStateStore(STORE));
    this.meters = telemetry.rounds(store::definition);
    // After a failure Streams may take the same processor again, with the state of the last commit.
    runs.clear();
    alarms.clear();
    context.schedule(
        Telemetry.SWEEP, PunctuationType.WALL_CLOCK_TIME, now -> meters.forgetFinishedRuns());
    store
        .progress()
        .forEach(
            (runId, progress) -> {
              meters.found(runId, progress);
              setAlarm(runId, progress, Long.MAX_VALUE); // the first tick tells the time
            });
  }

  @Override
  public void close() {
    if (meters != null) {
      meters.close();
    }
  }

  @Override
  public void process(Record<byte[], byte[]> message) {
    RecordMetadata origin = context.recordMetadata().orElseThrow();
    Topic topic = topics.get(origin.topic());
    try {
      if (topic == Topic.RUNS) {
        TrainingRun run =
            decode(serdes.runs, TrainingRun::getRunId, TrainingRun::getRunId, origin, message);
        define(run, message.timestamp());
      } else {
        handle(input(topic), topic, origin, message);
      }
    } catch (UnusableRecordException e) {
      reject(
          topic, origin.offset(), message.key(), message.value(), message.timestamp(), e.fault());
    }
  }

  private void reject(Topic topic, long offset, byte[] key, byte[] value, long at, Fault fault) {
    int partition = context.taskId().partition();
    log.debug("{}-{}@{}: {}", topic.suffix(), partition, offset, fault);
    telemetry.recordRejected(topic, fault.reason());
    context.forward(
        new Record<>(
            key, InputRecords.rejected(topic.name(prefix), partition, offset, fault, value), at),
        REJECTS);
  }

  /** Decodes a record and checks its partition and key. */
  private <T extends SpecificRecord> T decode(
      RecordSerde<T> serde,
      Function<T, String> runIdOf,
      Function<T, String> keyOf,
      RecordMetadata origin,
      Record<byte[], byte[]> message)
      throws UnusableRecordException {
    T record = InputRecords.decode(serde, origin.topic(), message.value());
    String runId = runIdOf.apply(record);
    UnusableRecordException.throwIf(Fault.ofName("Run id", runId));
    int partition = LogKeys.runPartition(runId, partitions.runPartitions());
    if (partition != origin.partition()) {
      throw unusable(
          RejectReason.MALFORMED,
          "Records of run %s belong in partition %d, not %d.",
          runId,
          partition,
          origin.partition());
    }
    String key = keyOf.apply(record);
    if (!Arrays.equals(key.getBytes(UTF_8), message.key())) {
      throw unusable(RejectReason.MALFORMED, "The key of this record must be %s.", key);
    }
    return record;
  }

  private <T extends SpecificRecord> void handle(
      Input<T> input, Topic topic, RecordMetadata origin, Record<byte[], byte[]> message)
      throws UnusableRecordException {
    T record = decode(input.serde, input.runId, input.key, origin, message);
    String runId = input.runId.apply(record);
    long at = message.timestamp();
    Optional<RunCoordinator> run = find(runId);
    if (run.isEmpty()) {
      if (topic.isInternal()) {
        return; // caused by a record that was rejected
      }
      if (!input.early) {
        throw unusable(RejectReason.UNKNOWN_RUN, "There is no run %s.", runId);
      }
      early(topic, runId)
          .put(
              String.valueOf(origin.offset()),
              new EarlyJoin(ByteBuffer.wrap(message.key()), ByteBuffer.wrap(message.value()), at));
      return;
    }
    try (RunContext _ = RunContext.of(runId)) {
      // Time first: a record after the deadline must not count in the round that the deadline
      // closes.
      run.get().advance(at);
      input.handler.handle(run.get(), record, at, at);
      run.get().advance(at);
    } finally {
      save(run.get(), at);
    }
  }

  private Optional<RunCoordinator> find(String runId) {
    return Optional.ofNullable(
        runs.computeIfAbsent(
            runId, id -> store.definition(id).map(this::coordinator).orElse(null)));
  }

  private RunCoordinator coordinator(TrainingRun run) {
    return new RunCoordinator(
        RunDefinition.of(run, 0), store, this::write, partitions.shardPartitions());
  }

  private void save(RunCoordinator run, long at) {
    String runId = run.state().run().id();
    if (store.save(runId, run.state().progress())) {
      meters.progressed(runId, run.state().progress());
    }
    setAlarm(runId, run.state().progress(), at);
    if (run.state().phase() == Phase.FINISHED) {
      runs.remove(runId);
    }
  }

  // Definitions, and records that came before them

  private void define(TrainingRun run, long at) throws UnusableRecordException {
    String runId = run.getRunId();
    if (find(runId).isPresent()) {
      throw unusable(RejectReason.DUPLICATE, "Run %s is already defined.", runId);
    }
    Optional<String> fault =
        DefinitionValidator.fault(run).or(() -> DefinitionValidator.refusal(run));
    if (fault.isPresent()) {
      throw unusable(RejectReason.MALFORMED, "%s", fault.get());
    }
    store.putDefinition(run);
    RunCoordinator coordinator = find(runId).orElseThrow();
    try (RunContext _ = RunContext.of(runId)) {
      coordinator.accept(at);
      takeEarly(Topic.AGENTS, input(Topic.AGENTS), coordinator, at);
      takeEarly(Topic.MASKS, input(Topic.MASKS), coordinator, at);
      coordinator.advance(at);
    } finally {
      save(coordinator, at);
    }
  }

  /**
   * Records that came before their run's definition, by offset. Streams does not read topics in the
   * order of time.
   */
  private Table<EarlyJoin> early(Topic topic, String runId) {
    String kind = topic == Topic.AGENTS ? "joining/" : "early-" + topic.suffix() + "/";
    return store.table(kind + runId + "/", EarlyJoin.class);
  }

  private <T extends SpecificRecord> void takeEarly(
      Topic topic, Input<T> input, RunCoordinator run, long at) {
    Table<EarlyJoin> records = early(topic, run.state().run().id());
    List<String> offsets =
        records.keySet().stream().sorted(Comparator.comparingLong(Long::parseLong)).toList();
    for (String offset : offsets) {
      EarlyJoin early = records.get(offset);
      byte[] value = Utils.toArray(early.getValue());
      try {
        T record = InputRecords.decode(input.serde, topic.name(prefix), value);
        input.handler.handle(run, record, early.getTimestamp(), at);
      } catch (UnusableRecordException e) {
        byte[] key = Utils.toArray(early.getKey());
        reject(topic, Long.parseLong(offset), key, value, at, e.fault());
      }
    }
    records.clear();
  }

  private void takeDigests(RunCoordinator run, AggregateDigests digests, long writtenAt, long at)
      throws UnusableRecordException {
    if (run.takeDigests(digests)) {
      meters.aggregated(digests.getRunId(), at);
    }
  }

  // Output

  private void write(LedgerEntry entry, long at) {
    Record<byte[], SpecificRecord> record =
        new Record<>(entry.getRunId().getBytes(UTF_8), entry, at);
    context.forward(record, ROUNDS);
    RunState state = find(entry.getRunId()).orElseThrow().state();
    meters.progressed(entry.getRunId(), state.progress());
    meters.written(entry, at);
    LedgerEvent event = LedgerEvent.of(entry);
    // When a run finishes, the sums of an abandoned round can go.
    if (event instanceof LedgerEvent.Closed || event instanceof LedgerEvent.Finished) {
      Headers headers = new RecordHeaders();
      if (state.run().definition().getSpread()) {
        headers.add(InputRecords.SPREAD_HEADER, new byte[0]);
      }
      context.forward(record.withHeaders(headers), CLOSES);
    }
    boolean concernsOneAgent =
        event instanceof LedgerEvent.Joined || event instanceof LedgerEvent.Rejected;
    if (concernsOneAgent
        ? state.agents().size() <= FEW_AGENTS
        : !(event instanceof LedgerEvent.Accepted)) {
      context.commit(); // somebody waits for it
    }
  }

  // Time

  /**
   * @param at the time by the brokers' clock
   */
  private void setAlarm(String runId, RunProgress progress, long at) {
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
    context.forward(new Record<>(tick.getRunId().getBytes(UTF_8), tick, now), TICKS);
    context.commit();
  }
}
