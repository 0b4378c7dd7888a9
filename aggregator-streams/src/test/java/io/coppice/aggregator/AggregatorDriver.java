package io.coppice.aggregator;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.aggregator.observe.Telemetry;
import io.coppice.aggregator.rounds.RoundCoordinator;
import io.coppice.aggregator.task.TaskSetup;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.DefinitionValidator;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.Architecture;
import io.coppice.schemas.Basis;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.CostCoefficients;
import io.coppice.schemas.Evaluation;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.InMemoryRegistry;
import io.coppice.schemas.LayerMask;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.MaskOrigin;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RecordMutator;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RejectedRecord;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RunCommand;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateShard;
import io.coppice.testing.Definitions;
import io.coppice.testing.Submissions;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MockClock;
import io.micrometer.core.instrument.simple.SimpleConfig;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Properties;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.streams.TestOutputTopic;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.TopologyTestDriver;
import org.apache.kafka.streams.test.TestRecord;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Runs the aggregator in a {@link TopologyTestDriver}; the test plays everything around it. Topics
 * have one partition, shards 4 values. The model is one layer with 8 weights and 2 biases.
 */
public final class AggregatorDriver implements AfterEachCallback, AutoCloseable {

  public static final String RUN = "run-a";
  public static final int PARAMETERS = 10;
  public static final long DEADLINE = 10_000;

  public static final String PREFIX = "coppice.";
  static final Instant START = Instant.ofEpochMilli(1_000_000);

  public final LogSerdes serdes = new LogSerdes(new InMemoryRegistry());

  /** The clock of the figures. It stands still until the test moves it. */
  public final MockClock clock = new MockClock();

  public final SimpleMeterRegistry figures = new SimpleMeterRegistry(SimpleConfig.DEFAULT, clock);
  private final MemoryLog log = new MemoryLog();
  private final TopologyTestDriver driver;
  private final Path directory;
  private final Map<String, KeyPair> keys = new HashMap<>();
  private final Map<String, TrainingRun> runs = new HashMap<>();
  private final List<MaskPublished> masks = new ArrayList<>();

  /** What the aggregator has sent to its shards, so that updates can name the round before. */
  private final List<LedgerEntry> closes = new ArrayList<>();

  private long now = START.toEpochMilli();

  /** JUnit closes a driver that is an extension of the test. */
  public AggregatorDriver() {
    try {
      directory = Files.createTempDirectory("aggregator");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    Properties settings = new Properties();
    settings.put("application.id", "test");
    settings.put("bootstrap.servers", "nowhere:1");
    settings.put("state.dir", directory.toString());
    settings.put("rocksdb.config.setter", SmallRocksDb.class);
    driver =
        new TopologyTestDriver(
            AggregatorTopology.build(
                new Topology(),
                new TaskSetup(
                    PREFIX,
                    serdes,
                    new Sizing(1, 1, Optional.empty()),
                    () -> log,
                    new TestPacing(),
                    new Telemetry(figures)),
                /* isOnDisk= */ true),
            settings,
            START);
  }

  // Input

  /** Defines a run with its first mask. These agents join it; c, a and b if there are none. */
  public void start(TrainingRun run, String... agents) {
    define(run);
    publish(firstMask(run));
    join(run.getRunId(), agents.length == 0 ? new String[] {"c", "a", "b"} : agents);
  }

  /** States the lengths and limits as the planner does, and defines the run. */
  public void define(TrainingRun run) {
    defineAsStated(
        DefinitionValidator.problems(run).isEmpty() ? TrainingPlan.withUpdateRules(run) : run);
  }

  void defineAsStated(TrainingRun run) {
    runs.putIfAbsent(run.getRunId(), run);
    send(Topic.RUNS, run.getRunId(), serdes.runs, run);
  }

  /** Writes the first definition to the log, without passing it to the aggregator yet. */
  void defineUnread(TrainingRun run) {
    byte[] value = serdes.runs.serialize(name(Topic.RUNS), run);
    log.append(Topic.RUNS, 0, now, run.getRunId().getBytes(UTF_8), value, List.of());
  }

  void command(RunCommand command) {
    send(Topic.COMMANDS, command.getRunId(), serdes.commands, command);
  }

  public void join(String runId, String... agents) {
    for (String agent : agents) {
      join(joined(runId, agent));
    }
  }

  public void join(AgentJoined joined) {
    send(
        Topic.AGENTS, LogKeys.agent(joined.getRunId(), joined.getAgentId()), serdes.agents, joined);
  }

  public AgentJoined joined(String runId, String agent) {
    return new AgentJoined(
        runId, agent, Instant.EPOCH, 100, 50L, Signatures.encode(keys(agent).getPublic()), null);
  }

  public void publish(MaskPublished mask) {
    masks.add(mask);
    send(Topic.MASKS, mask.getRunId(), serdes.masks, mask);
  }

  /** Sends updates of weight 20 for {@link #RUN}, with the {@link #values} of each agent. */
  public void submit(int round, String... agents) {
    for (String agent : agents) {
      submit(update(RUN, agent, round, 20, values(agent)));
    }
  }

  /** Sends the shards of the update, then its submission. */
  public void submit(TestUpdate update) {
    sendShards(update);
    sendSubmission(update);
  }

  public void sendShards(TestUpdate update) {
    update.shards.forEach(this::sendShard);
  }

  public void sendShard(UpdateShard shard) {
    byte[] value = serdes.updates.serialize(name(Topic.UPDATES), shard);
    sendRaw(
        Topic.UPDATES,
        LogKeys.shard(shard.getRunId(), shard.getKind(), shard.getShard()).getBytes(UTF_8),
        value);
  }

  public void sendSubmission(TestUpdate update) {
    send(Topic.SUBMISSIONS, update.submission.getRunId(), serdes.submissions, update.submission);
  }

  public <T extends SpecificRecord> void send(
      Topic topic, String key, RecordSerde<T> serde, T record) {
    sendRaw(topic, key.getBytes(UTF_8), serde.serialize(name(topic), record));
  }

  public void sendRaw(Topic topic, byte[] key, byte[] value) {
    if (topic == Topic.UPDATES) {
      log.append(topic, 0, now, key, value, List.of());
    }
    driver
        .createInputTopic(name(topic), new ByteArraySerializer(), new ByteArraySerializer())
        .pipeInput(key, value, now);
  }

  /** Lets time pass, with a tick if a deadline passes. */
  public void pass(long millis) {
    now += millis;
    driver.advanceWallClockTime(Duration.ofMillis(millis));
  }

  /** Lets time pass without a tick. Later records have later timestamps. */
  public void passSilently(long millis) {
    now += millis;
  }

  // Output

  /** Events of the ledger since the last call, of all runs. */
  public List<LedgerEntry> ledger() {
    boolean isLarge =
        runs.values().stream().anyMatch(run -> TrainingPlan.of(run, 0).hasShortLedger());
    return read(isLarge ? Topic.ROSTERS : Topic.ROUNDS, serdes.rounds);
  }

  /** Events of one type since the last call. */
  public <E> List<E> events(Class<E> type) {
    return ledger().stream()
        .map(LedgerEntry::getEvent)
        .filter(type::isInstance)
        .map(type::cast)
        .toList();
  }

  /** Why updates were rejected since the last call. */
  public List<RejectReason> rejections() {
    return events(UpdateRejected.class).stream().map(UpdateRejected::getReason).toList();
  }

  public List<AggregateShard> aggregates() {
    return read(Topic.AGGREGATES, serdes.aggregates);
  }

  /** The aggregated importance since the last call. */
  List<AggregateShard> importance() {
    return read(Topic.IMPORTANCE, serdes.aggregates);
  }

  /** Why records were refused since the last call. */
  public List<RejectReason> refusals() {
    return rejects().stream().map(RejectedRecord::getReason).toList();
  }

  public List<RejectedRecord> rejects() {
    return read(Topic.REJECTS, serdes.rejects);
  }

  public List<io.coppice.schemas.Tick> ticks() {
    return read(Topic.TICKS, serdes.ticks);
  }

  /** The encoded records of a topic since the last call. */
  public List<RecordMutator.Raw> written(Topic topic) {
    return driver
        .createOutputTopic(name(topic), new ByteArrayDeserializer(), new ByteArrayDeserializer())
        .readRecordsToList()
        .stream()
        .map(r -> new RecordMutator.Raw(topic, 0, r.key(), r.value()))
        .toList();
  }

  /** How many updates an aggregator with these metrics has read a second time. */
  public static int reread(MeterRegistry figures) {
    return (int)
        figures.get("coppice.shard.reread.records").counters().stream()
            .mapToDouble(Counter::count)
            .sum();
  }

  /** The state of the round coordinator. */
  public SortedMap<String, String> state() {
    SortedMap<String, String> state = new TreeMap<>();
    try (var entries = driver.<String, byte[]>getKeyValueStore(RoundCoordinator.STORE).all()) {
      entries.forEachRemaining(e -> state.put(e.key, HexFormat.of().formatHex(e.value)));
    }
    return state;
  }

  private <T extends SpecificRecord> List<T> read(Topic topic, RecordSerde<T> serde) {
    TestOutputTopic<byte[], T> out =
        driver.createOutputTopic(name(topic), new ByteArrayDeserializer(), serde);
    return out.readRecordsToList().stream()
        .map(TestRecord::value)
        .filter(Objects::nonNull)
        .toList();
  }

  public static String name(Topic topic) {
    return topic.name(PREFIX);
  }

  @Override
  public void afterEach(ExtensionContext context) {
    close();
  }

  @Override
  public void close() {
    driver.close();
    try {
      Utils.delete(directory.toFile());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  // Records

  public KeyPair keys(String agent) {
    return keys.computeIfAbsent(agent, a -> Signatures.newKeyPair());
  }

  /** Gives an agent the keys from another driver. */
  public void adopt(String agent, KeyPair pair) {
    keys.put(agent, pair);
  }

  /** A run of 3 rounds with 3 agents, a quorum of 2 and weights up to 40, without pruning. */
  public static TrainingRun run(String runId) {
    TrainingRun.Builder run =
        Definitions.run(runId)
            .setArchitecture(
                new Architecture("logistic", List.of(1, 2, 2), 2, null, null, null, false))
            .setTraining(Definitions.training(4, 10, 0.1, 1.0))
            .setRounds(3)
            .setParticipation(new Participation(3, 2, DEADLINE, null))
            .setEvaluation(new Evaluation(1, EvaluationMode.CENTRAL, 0))
            .setShardValues(TestUpdate.SHARDS.valuesPerShard())
            .setCheckpointEvery(50)
            .setCost(new CostCoefficients("test", 1.0, 1.0, List.of(1.0), null));
    run.getPruning().setPolicy("none");
    run.getPruning().setReconfigureEvery(1);
    return TrainingPlan.withUpdateRules(run.build());
  }

  /** The values of an agent. The seed is 1 for a and 2 for b. */
  public static float[] values(String agent) {
    return values(agent.charAt(0) - 'a' + 1, PARAMETERS);
  }

  /**
   * The values of one of three updates whose sum depends on the order. Each parameter gets 2^60,
   * -2^60 and 1, in turn. The 1 survives only if it is added last.
   *
   * @param update 0, 1 or 2
   */
  public static float[] cancelling(int update, int count) {
    float[] terms = {0x1p60f, -0x1p60f, 1};
    float[] values = new float[count];
    for (int i = 0; i < count; i++) {
      values[i] = terms[(update + i) % terms.length];
    }
    return values;
  }

  /** Small random values. Their mean hides the order of additions; see {@link #cancelling}. */
  public static float[] values(long seed, int count) {
    Random random = new Random(seed);
    float[] values = new float[count];
    for (int i = 0; i < count; i++) {
      values[i] = (random.nextFloat() - 0.5f) * (float) Math.pow(10, random.nextInt(12) - 12);
    }
    return values;
  }

  /** The full mask that a run starts from. */
  static MaskPublished firstMask(TrainingRun run) {
    return mask(run.getRunId(), 0, 0, 8);
  }

  /** A mask that keeps the first weights of the layer. */
  public static MaskPublished mask(String runId, int version, int effectiveRound, int kept) {
    MaskPublished mask =
        new MaskPublished(
            runId,
            version,
            effectiveRound,
            version == 0 ? MaskOrigin.INITIAL : MaskOrigin.RECONFIGURATION,
            List.of(layer(kept)),
            kept + 2,
            kept / 8.0,
            null,
            List.of(),
            null,
            ByteBuffer.allocate(0));
    mask.setDigest(ContentDigest.of(mask));
    return mask;
  }

  public static LayerMask layer(int kept) {
    return new LayerMask(
        "fc1", List.of(2, 4), kept, ByteBuffer.wrap(new byte[] {(byte) ((1 << kept) - 1)}));
  }

  /** An update under the full mask. */
  public TestUpdate update(String runId, String agent, int round, long weight, float[] delta) {
    return update(runId, agent, round, 0, weight, delta, new float[0]);
  }

  public TestUpdate update(
      String runId,
      String agent,
      int round,
      int maskVersion,
      long weight,
      float[] delta,
      float[] importance) {
    return new TestUpdate(runId, agent, keys(agent), round, maskVersion, weight, delta, importance)
        .changeSubmission(submission -> submission.setBasis(basis(runId, round, maskVersion)));
  }

  private Basis basis(String runId, int round, int maskVersion) {
    closes.addAll(read(Topic.CLOSES, serdes.rounds));
    MaskPublished mask =
        masks.reversed().stream()
            .filter(
                published ->
                    published.getRunId().equals(runId) && published.getVersion() == maskVersion)
            .findFirst()
            .orElseGet(() -> mask(runId, 0, 0, 8));
    List<RoundClosed> closed =
        closes.stream()
            .filter(entry -> entry.getRunId().equals(runId))
            .map(LedgerEntry::getEvent)
            .filter(RoundClosed.class::isInstance)
            .map(RoundClosed.class::cast)
            .toList();
    TrainingRun run = runs.containsKey(runId) ? runs.get(runId) : run(runId);
    return Submissions.basis(run, round, mask, closed);
  }
}
