package io.coppice.fuzz;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import com.sun.management.ThreadMXBean;
import io.coppice.aggregator.shards.ShardChecks;
import io.coppice.audit.bundle.BundleEvidence;
import io.coppice.protocol.ledger.Admission;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.ledger.ShardSum;
import io.coppice.protocol.ledger.ShardValues;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.LogRecord;
import io.coppice.protocol.log.RunRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.settings.DefinitionValidator;
import io.coppice.run.view.Absence;
import io.coppice.run.view.RunJson;
import io.coppice.run.view.RunStatus;
import io.coppice.run.view.RunView;
import io.coppice.run.view.StatusLine;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.AgentAbsent;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.ReleasedSchemas;
import io.coppice.schemas.SchemaRegistry;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateShard;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.stream.Stream;
import org.apache.avro.Schema;
import org.apache.avro.specific.SpecificRecord;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Decodes a record, and checks it as the services do. Nothing may throw, or take much memory or
 * time. An input has a byte for the run, a byte for the topic, and the record.
 */
@Tag("slow")
class RecordsFuzzTest {

  private static final LogSerdes SERDES = new LogSerdes(new FixedIds(ReleasedSchemas.byId()));

  // Findings rely on the order of these two lists.
  private static final List<Topic> TOPICS =
      List.of(
          Topic.AGENTS,
          Topic.UPDATES,
          Topic.SUBMISSIONS,
          Topic.METRICS,
          Topic.RUNS,
          Topic.MASKS,
          Topic.AGGREGATES,
          Topic.CHECKPOINTS,
          Topic.ROUNDS);
  private static final List<Run> RUNS =
      Stream.of(
              "fedavg-open",
              "fedavg-private",
              "dpsgd",
              "solve",
              "fedavg-table",
              "dpsgd-table",
              "histograms")
          .map(Run::read)
          .toList();

  private static final String FINDINGS =
      "tests/fuzz/src/test/resources/io/coppice/fuzz/RecordsFuzzTestInputs/records/";

  private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();
  private static final long MOST_BYTES = 100 << 20;
  private static final Duration MOST_TIME = Duration.ofSeconds(2);

  /** Findings contain these ids. */
  private record FixedIds(SortedMap<Integer, Schema> schemas) implements SchemaRegistry {
    @Override
    public int idOf(String subject, Schema schema) {
      return schemas.reversed().entrySet().stream()
          .filter(released -> released.getValue().getFullName().equals(schema.getFullName()))
          .findFirst()
          .orElseThrow()
          .getKey();
    }

    @Override
    public Schema schemaOf(int id) {
      return Optional.ofNullable(schemas.get(id))
          .orElseThrow(() -> new UnknownSchemaException("There is no schema " + id + ".", null));
    }
  }

  /** A real run, whose records are the seeds. */
  private record Run(TrainingPlan definition, MaskPublished mask, List<Entry> entries) {
    static Run read(String name) {
      String bundle = "core/audit/src/test/resources/bundles/" + name;
      try (BundleEvidence evidence = BundleEvidence.open(Repository.file(bundle))) {
        TrainingPlan run =
            evidence.find(Optional.empty()).map(TrainingPlans::require).orElseThrow();
        List<Entry> entries = new ArrayList<>();
        for (Topic topic : TOPICS) {
          evidence.forEach(run, topic, SpecificRecord.class, (at, _) -> entries.add(entry(at)));
        }
        entries.add(absence(run));
        List<MaskPublished> masks = new ArrayList<>();
        evidence.forEach(run, Topic.MASKS, MaskPublished.class, (_, mask) -> masks.add(mask));
        return new Run(run, masks.getFirst(), entries);
      }
    }

    @SuppressWarnings("unchecked") // a topic's serde fits its records
    private static Entry entry(LogRecord record) {
      byte[] value =
          ((RecordSerde<SpecificRecord>) SERDES.of(record.topic())).serialize("", record.value());
      return new Entry(record.topic(), 0, record.offset(), record.timestamp(), record.key(), value);
    }

    private static Entry absence(TrainingPlan run) {
      AgentAbsent absent =
          Absence.of(run.id(), "agent-0", AbsenceReason.DATA, Signatures.newKeyPair().getPrivate());
      byte[] value = SERDES.metrics.serialize("", new MetricEntry(run.id(), absent));
      return new Entry(Topic.METRICS, 0, Long.MAX_VALUE, run.since(), run.id(), value);
    }

    Stream<Entry> in(Topic topic) {
      return entries.stream().filter(entry -> entry.topic() == topic);
    }
  }

  /** One record of each run, topic, size and kind of event. */
  static List<byte[]> seeds() {
    List<byte[]> seeds = new ArrayList<>();
    for (int run = 0; run < RUNS.size(); run++) {
      Set<List<?>> seen = new HashSet<>();
      for (Entry entry : RUNS.get(run).entries()) {
        if (seen.add(List.of(entry.topic(), Integer.highestOneBit(entry.bytes()), kind(entry)))) {
          ByteBuffer seed = ByteBuffer.allocate(2 + entry.bytes());
          seed.put((byte) run).put((byte) TOPICS.indexOf(entry.topic())).put(entry.value());
          seeds.add(seed.array());
        }
      }
    }
    return seeds;
  }

  private static Class<?> kind(Entry entry) {
    SpecificRecord value = LogRecord.of(entry, SERDES).value();
    return (value instanceof MetricEntry metric ? metric.getEvent() : value).getClass();
  }

  @MethodSource("seeds")
  @FuzzTest(maxDuration = "10m")
  void records(byte[] input) {
    if (input.length < 2) {
      return;
    }
    Run run = RUNS.get(Math.floorMod(input[0], RUNS.size()));
    Topic topic = TOPICS.get(Math.floorMod(input[1], TOPICS.size()));
    Entry first = run.in(topic).findFirst().orElse(run.entries().getFirst());
    byte[] value = Arrays.copyOfRange(input, 2, input.length);
    Entry entry = new Entry(topic, 0, 0, first.timestamp(), first.key(), value);

    // The first try may load classes, which Jazzer then instruments.
    if (!isCheap(run, entry)) {
      assertThat(isCheap(run, entry)).as("takes little memory and time").isTrue();
    }
  }

  /** A change of format must not make a finding fail earlier, such as in the decoder. */
  @ParameterizedTest
  @CsvSource({
    "negative-tensor-shape, has an invalid shape",
    "scalar-gemm-weight, its weight must be a matrix"
  })
  void findingsStillReachTheirCheck(String finding, String detail) throws IOException {
    byte[] input = Files.readAllBytes(Repository.file(FINDINGS + finding));
    byte[] value = Arrays.copyOfRange(input, 2, input.length);
    assertThat(DefinitionValidator.fault(SERDES.runs.deserialize("", value)).orElseThrow())
        .contains(detail);
  }

  private static boolean isCheap(Run run, Entry entry) {
    long bytes = THREADS.getCurrentThreadAllocatedBytes();
    long nanos = THREADS.getCurrentThreadCpuTime();
    read(run, entry);
    return THREADS.getCurrentThreadAllocatedBytes() - bytes < MOST_BYTES
        && THREADS.getCurrentThreadCpuTime() - nanos < MOST_TIME.toNanos();
  }

  private static void read(Run run, Entry entry) {
    SpecificRecord value = LogRecord.of(entry, SERDES).value();
    if (value != null) {
      ContentDigest.of(value);
    }
    switch (value) {
      case AgentJoined joined -> join(run.definition(), joined);
      case UpdateShard shard -> sum(shard);
      case UpdateSubmitted submission -> admit(run, submission);
      case null, default -> {}
    }
    RunRecords records = new RunRecords(SERDES, run.definition(), _ -> {});
    switch (entry.topic()) {
      case SUBMISSIONS -> records.submission(entry);
      case METRICS -> records.metric(entry).ifPresent(_ -> show(run, entry));
      case RUNS -> RunRecords.definition(entry, SERDES, 1, _ -> {}).ifPresent(TrainingPlans::of);
      case MASKS -> records.mask(entry);
      case AGGREGATES -> records.aggregate(entry);
      case CHECKPOINTS -> records.checkpoint(entry);
      case ROUNDS -> records.ledger(entry);
      default -> {}
    }
  }

  private static void join(TrainingPlan run, AgentJoined joined) {
    RunState state = new RunState(run);
    if (joined.getKeeperKeys() != null) {
      state.refusal(joined.getAgentId(), joined.getKeeperKeys());
    } else if (Signatures.isKey(joined.getPublicKey())) {
      state.refusal(joined.getAgentId(), joined.getPublicKey());
    }
  }

  private static void sum(UpdateShard shard) {
    if (ShardChecks.sender(shard).or(() -> ShardChecks.fields(shard, 0, 1)).isEmpty()) {
      ShardValues values = new ShardValues().read(shard);
      if (ShardChecks.values(shard, values).isEmpty()) {
        ShardSum.of(shard.getKind(), shard.getValueCount(), shard.getEncoding())
            .add(values, shard.getWeight());
      }
    }
  }

  private static void admit(Run run, UpdateSubmitted submission) {
    TrainingPlan definition = run.definition();
    definition
        .trustedKey(submission.getAgentId())
        .ifPresent(key -> Signatures.isSignedBy(submission, key));
    // The coordinator has refused other rounds before.
    int round = Math.clamp(submission.getRound(), 0, definition.lastRound());
    Admission admission = new Admission(definition, run.mask(), round);
    if (admission.statement(submission, Long.MAX_VALUE).isEmpty()
        && submission.getBasis() != null) {
      admission.start(submission.getBasis(), ByteBuffer.allocate(0));
    }
  }

  /** The operator's terminal and page show a metric, in the middle of its run. */
  private static void show(Run run, Entry metric) {
    RunView view = new RunView(SERDES, run.definition(), null, List::of);
    run.in(Topic.MASKS).limit(1).forEach(view::take);
    run.in(Topic.ROUNDS).limit(run.in(Topic.ROUNDS).count() - 1).forEach(view::take);
    run.in(Topic.METRICS).forEach(view::take);
    view.take(metric);
    RunStatus.of(view);
    StatusLine.of(view);
    RunJson.of(view);
    view.rounds().forEach(round -> RunJson.of(view, round));
  }
}
