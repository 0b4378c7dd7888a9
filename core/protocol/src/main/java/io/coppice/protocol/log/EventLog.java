package io.coppice.protocol.log;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.Failures;
import io.coppice.common.user.UserError;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogFormat;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunArchived;
import io.coppice.schemas.RunCommand;
import io.coppice.schemas.RunCommands;
import io.coppice.schemas.SchemaRegistry;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateSubmitted;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.apache.avro.specific.SpecificRecord;

/**
 * The entry point to a cluster's log. It opens readers and writers, finds runs and their records,
 * and writes definitions and commands.
 *
 * @param transport connects all its readers and writers
 * @param ledger the cache of definitions and ledgers that readers share; empty if each reader
 *     fetches for itself
 * @param observer sees every record that its readers return
 */
public record EventLog(
    ClusterConfig cluster,
    Transport transport,
    LogSerdes serdes,
    Optional<SharedLedger> ledger,
    Consumer<Entry> observer) {

  /**
   * The longest transaction timeout that brokers allow by default. Only initial weights need it.
   */
  private static final Duration MAX_UPLOAD_TIME = Duration.ofMinutes(15);

  private static final int UPLOAD_STEP_BYTES = 2 << 20;

  private static final Duration POLL = Duration.ofMillis(200);

  public EventLog(ClusterConfig cluster, Transport transport, LogSerdes serdes) {
    this(cluster, transport, serdes, Optional.empty(), _ -> {});
  }

  /** A cluster's log, with schemas from its registry. */
  public static EventLog of(ClusterConfig cluster) {
    Transport transport = Transport.of(cluster);
    return new EventLog(cluster, transport, new LogSerdes(transport.registry()));
  }

  /** Returns a copy whose readers download each definition and ledger entry only once. */
  public EventLog sharingLedger() {
    return new EventLog(
        cluster, transport, serdes, Optional.of(new SharedLedger(transport)), observer);
  }

  /** Returns a copy whose readers also show their records to a further observer. */
  public EventLog observedBy(Consumer<Entry> further) {
    return new EventLog(cluster, transport, serdes, ledger, observer.andThen(further));
  }

  /** Returns a copy whose readers fetch every record themselves, without an observer. */
  public EventLog direct() {
    return new EventLog(cluster, transport, serdes);
  }

  /** A reader for one run. It may also return the records of other runs, so callers must filter. */
  public LogReader reader(String runId) {
    return reader(transport.source(runId));
  }

  /** A reader that is tuned to wait for new records; see {@link ClusterConfig#forFollowing}. */
  public LogReader follower() {
    return reader(transport.followingSource());
  }

  /** A reader of the records of all runs. */
  public LogReader reader() {
    return reader(transport.source());
  }

  private LogReader reader(RecordSource own) {
    return new LogReader(ledger.map(shared -> shared.around(own)).orElse(own), observer);
  }

  /**
   * Opens a writer of a run's records, which fences any earlier writer with the same id.
   *
   * @param transactionalId must be the same after a restart
   */
  public TransactionalWriter writer(String transactionalId, String runId) {
    return new TransactionalWriter(
        cluster, transport.sink(transactionalId, Optional.empty()), runId);
  }

  /**
   * Like {@link #writer(String, String)}, with a timeout.
   *
   * @param longest the brokers abort a transaction after this time, unless the client properties
   *     set {@code transaction.timeout.ms}
   */
  public TransactionalWriter writer(String transactionalId, String runId, Duration longest) {
    return new TransactionalWriter(
        cluster, transport.sink(transactionalId, Optional.of(longest)), runId);
  }

  /** Passes on all records up to the end that the log had when the reader started. */
  public static void readToEnd(LogReader reader, Consumer<Entry> action) {
    while (!reader.hasReachedEnd()) {
      reader.poll(POLL).forEach(action);
    }
  }

  /**
   * Reads the records that the log now has of a run.
   *
   * @param topic must be partitioned by run
   * @param since milliseconds since the epoch; skips older records, as far as the brokers' clocks
   *     agree
   */
  public void read(RunDefinition run, Topic topic, long since, Consumer<Entry> action) {
    read(run.id(), topic, since, action);
  }

  private void read(String runId, Topic topic, long since, Consumer<Entry> action) {
    try (LogReader reader = reader(runId)) {
      reader.followSince(
          List.of(topic),
          LogKeys.runPartition(runId, reader.partitions(topic)),
          since - RunDefinition.CLOCK_SLACK_MILLIS);
      readToEnd(
          reader,
          entry -> {
            if (LogKeys.isOfRun(entry.key(), runId)) {
              action.accept(entry);
            }
          });
    }
  }

  /**
   * Checks that this version can read the log. Call it before anything is written.
   *
   * @throws UserError if the log has a ledger, and all its runs have another {@link LogFormat}
   */
  public void checkFormat() {
    Set<Integer> formats = new HashSet<>();
    RecordSource source = transport.source();
    try (LogReader reader = new LogReader(source, _ -> {})) {
      List<Place> ledger = source.places(List.of(Topic.ROUNDS));
      if (source.offsets(ledger, RecordSource.END).values().stream().allMatch(end -> end == 0)) {
        return;
      }
      SchemaRegistry registry = transport.registry();
      reader.followFromStart(Topic.RUNS);
      while (!formats.contains(LogFormat.CURRENT) && !reader.hasReachedEnd()) {
        for (Entry entry : reader.poll(POLL)) {
          if (entry.value() != null && !formats.contains(LogFormat.CURRENT)) {
            LogFormat.ofRun(ByteBuffer.wrap(entry.value()), registry).ifPresent(formats::add);
          }
        }
      }
    }
    Failures.throwIf(
        LogFormat.refusal("The log in the topics " + cluster.topicPrefix() + "*", formats),
        sentence -> UserError.badInput("%s", sentence));
  }

  // Runs

  /** All runs, also the unreadable ones. Logs a warning for records that define none. */
  public RunCatalogue catalogue() {
    return definitions().catalogue(run -> ledgerHas(run, RunAccepted.class));
  }

  /** The runs that this version can read, oldest first. */
  public List<RunDefinition> runs() {
    return definitions().catalogue(_ -> false).runs();
  }

  private DefinitionReader definitions() {
    DefinitionReader definitions = new DefinitionReader(serdes, new IgnoredLog());
    try (LogReader reader = reader()) {
      int partitions = reader.partitions(Topic.RUNS);
      reader.followFromStart(Topic.RUNS);
      readToEnd(reader, entry -> definitions.take(entry, partitions));
    }
    return definitions;
  }

  /** Whether the ledger has an event of a type. Unlike {@link #state}, it needs no definition. */
  public boolean ledgerHas(RefusedRun run, Class<? extends SpecificRecord> event) {
    AtomicBoolean isFound = new AtomicBoolean();
    read(
        run.id(),
        Topic.ROUNDS,
        run.since(),
        entry -> {
          if (LogRecord.of(entry, serdes).value() instanceof LedgerEntry found
              && event.isInstance(found.getEvent())) {
            isFound.set(true);
          }
        });
    return isFound.get();
  }

  /** See {@link RunCatalogue#find}. */
  public Optional<RunDefinition> find(Optional<String> runId) {
    return catalogue().find(runId);
  }

  /**
   * Writes a run's definition to the log, where the services find it.
   *
   * @param weights returns the initial weights, given the number of partitions. Called only if the
   *     definition brings its own network. Weights and definition are written in one transaction
   * @param say receives the progress of a slow upload
   * @throws IllegalArgumentException if the definition is invalid, or its id is malformed or taken;
   *     then nothing is written
   */
  public RunDefinition define(
      TrainingRun run, IntFunction<List<CheckpointShard>> weights, Consumer<String> say)
      throws InterruptedException {
    Failures.throwIf(
        LogKeys.nameFault("Run id", run.getRunId()).or(() -> DefinitionRules.fault(run)),
        IllegalArgumentException::new);
    checkArgument(
        find(Optional.of(run.getRunId())).isEmpty(),
        "Run %s already exists; choose another id.",
        run.getRunId());
    String id = run.getRunId();
    long since;
    try (TransactionalWriter writer =
        run.getModel() == null
            ? operatorWriter(id)
            : writer(transactionalId(id), id, MAX_UPLOAD_TIME)) {
      writer.begin();
      if (run.getModel() != null) {
        upload(
            writer,
            RunDefinition.stated(run, 0),
            weights.apply(writer.partitions(Topic.MODELS)),
            say);
      }
      writer.sendByRun(Topic.RUNS, serdes.runs, id, run);
      since = writer.commit();
    }
    // A commit returns before readers see its records. Opening another writer with the same
    // transactional id waits until they are visible.
    operatorWriter(id).close();
    return RunDefinition.stated(run, since);
  }

  private void upload(
      TransactionalWriter writer,
      RunDefinition run,
      List<CheckpointShard> shards,
      Consumer<String> say)
      throws InterruptedException {
    long total = shards.stream().mapToLong(shard -> shard.getValues().remaining()).sum();
    Progress progress = new Progress("Sending the initial weights", total, say, System::nanoTime);
    long sent = 0;
    long flushed = 0;
    for (CheckpointShard shard : shards) {
      sent += shard.getValues().remaining();
      String key = LogKeys.checkpoint(run.id(), shard.getShard());
      writer.sendByShard(run, Topic.MODELS, serdes.checkpoints, key, shard.getShard(), shard);
      if (sent - flushed >= UPLOAD_STEP_BYTES) {
        writer.flush(); // otherwise buffered bytes would count as sent
        flushed = sent;
        progress.reached(sent);
      }
    }
  }

  private TransactionalWriter operatorWriter(String runId) {
    return writer(transactionalId(runId), runId);
  }

  private String transactionalId(String runId) {
    return cluster.topicPrefix() + "define." + runId;
  }

  /** Sends a run a command that concerns no single agent, such as stop or resume. */
  public void command(String runId, RunAction action, String reason, String issuer)
      throws InterruptedException {
    command(runId, action, StopCause.OPERATOR, "", reason, issuer);
  }

  /**
   * Asks a run to do something. The aggregator answers in the ledger, or in {@code rejects} if it
   * refuses.
   *
   * @param cause why the run should stop or finish; {@code OPERATOR} for all other actions
   * @param agentId the agent to exclude or readmit; otherwise empty
   * @param reason for people; may be empty, at most {@value RunCommands#MAX_REASON_CHARS}
   *     characters
   * @param issuer who asks, such as {@code user@host}; may be empty, at most {@value
   *     RunCommands#MAX_ISSUER_CHARS} characters
   * @throws IllegalArgumentException if there is no such run, or a text is too long
   */
  public void command(
      String runId, RunAction action, StopCause cause, String agentId, String reason, String issuer)
      throws InterruptedException {
    RunCommand command =
        new RunCommand(
            runId,
            action,
            reason,
            issuer,
            Instant.now().truncatedTo(ChronoUnit.MILLIS),
            agentId,
            cause);
    Failures.throwIf(RunCommands.fault(command), IllegalArgumentException::new);
    checkArgument(!find(Optional.of(runId)).isEmpty(), "There is no run %s.", runId);
    try (TransactionalWriter writer = operatorWriter(runId)) {
      writer.begin();
      writer.sendByRun(Topic.COMMANDS, serdes.commands, runId, command);
      writer.commit();
    }
  }

  /** Writes an event of the operator to the topic {@code metrics}. */
  public void tell(String runId, SpecificRecord event) {
    try (TransactionalWriter writer = operatorWriter(runId)) {
      writer.begin();
      writer.sendMetric(serdes, event);
      writer.commit();
    }
  }

  // Reading a run's records

  /**
   * Checks that the log still has all evidence of a run.
   *
   * @throws UserError if the run is archived, and records were deleted
   */
  public void checkNotArchived(RunDefinition run) {
    try (RecordSource source = transport.source()) {
      List<Place> places =
          IntStream.range(0, source.partitions(Topic.UPDATES))
              .boxed()
              .flatMap(p -> Topic.ARCHIVED.stream().map(topic -> new Place(topic, p)))
              .toList();
      if (source.offsets(places, RecordSource.START).values().stream()
          .allMatch(start -> start == 0)) {
        return;
      }
    }
    RunRecords records = new RunRecords(serdes, run, ignored -> {});
    read(
        run,
        Topic.METRICS,
        run.since(),
        entry -> {
          if (records
              .metric(entry)
              .filter(metric -> metric.getEvent() instanceof RunArchived)
              .isPresent()) {
            throw UserError.failed(
                "Run %s is archived: ask the operator for its bundle, which 'coppice"
                    + " audit' reads with --bundle.",
                run.id());
          }
        });
  }

  /** A run's current state as its agents see it. In a large open run, it has no list of agents. */
  public RunState state(RunDefinition run) {
    RunRecords records = rounds(run);
    read(run, Topic.ROUNDS, run.since(), records::ledger);
    return records.state();
  }

  private RunRecords rounds(RunDefinition run) {
    // Ignored records are not logged here, because the services that follow the run log them.
    return new RunRecords(serdes, RunState.ofRounds(run), 1, ignored -> {});
  }

  /** Like {@link #state} for several runs, in their order. Reads the ledgers in one pass. */
  public List<RunState> states(List<? extends RunDefinition> runs) {
    Map<String, RunRecords> records = new LinkedHashMap<>();
    runs.forEach(run -> records.put(run.id(), rounds(run)));
    try (LogReader reader = reader()) {
      runs.stream()
          .mapToLong(RunDefinition::searchedSince)
          .min()
          .ifPresent(since -> reader.followSince(List.of(Topic.ROUNDS), since));
      readToEnd(
          reader,
          entry ->
              Optional.ofNullable(records.get(entry.key())).ifPresent(run -> run.ledger(entry)));
    }
    return records.values().stream().map(RunRecords::state).toList();
  }

  /**
   * A run's submissions in log order, admitted or not. Logs a warning for invalid ones.
   *
   * @param since as in {@link #read}
   */
  public List<UpdateSubmitted> submissions(RunDefinition run, long since) {
    return readValid(run, Topic.SUBMISSIONS, since, RunRecords::submission);
  }

  /** A run's masks by version. */
  public TreeMap<Integer, MaskPublished> masks(RunDefinition run) {
    TreeMap<Integer, MaskPublished> masks = new TreeMap<>();
    readValid(run, Topic.MASKS, run.since(), RunRecords::mask)
        .forEach(mask -> masks.put(mask.getVersion(), mask));
    return masks;
  }

  private <T> List<T> readValid(
      RunDefinition run,
      Topic topic,
      long since,
      BiFunction<RunRecords, Entry, Optional<T>> check) {
    List<T> valid = new ArrayList<>();
    RunRecords records = new RunRecords(serdes, run, new IgnoredLog());
    read(run, topic, since, entry -> check.apply(records, entry).ifPresent(valid::add));
    return valid;
  }
}
