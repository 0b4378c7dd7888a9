package io.coppice.benchmarks;

import io.coppice.aggregator.AggregatorConfig;
import io.coppice.aggregator.AggregatorService;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.learning.encoding.Encoding;
import io.coppice.learning.model.Mask;
import io.coppice.planner.Overrides;
import io.coppice.run.LogTensors;
import io.coppice.run.RunDefinition;
import io.coppice.run.UpdateShape;
import io.coppice.run.log.EventLog;
import io.coppice.run.log.LogReader;
import io.coppice.run.log.TransactionalWriter;
import io.coppice.run.log.UpdateRecords;
import io.coppice.schemas.Basis;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.MaskOrigin;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateSubmitted;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.common.utils.Utils;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Level;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;
import org.openjdk.jmh.annotations.Warmup;

/**
 * An aggregator's part of a round: from the moment at which all updates become visible to the last
 * aggregate. The updates are dense and written before, so the aggregator has the machine for
 * itself.
 */
@State(Scope.Benchmark)
@BenchmarkMode(Mode.SingleShotTime)
@OutputTimeUnit(TimeUnit.MILLISECONDS)
@Fork(value = 1, jvmArgsAppend = "-XX:+UseSerialGC") // as in the image
@Warmup(iterations = 5)
@Measurement(iterations = 10)
public class AggregationBenchmark {

  @Param("conv2")
  private String network;

  @Param("10")
  private int agents;

  @Param("1")
  private int threads;

  private final KeyPair keys = Signatures.newKeyPair();

  private Path directory;
  private EmbeddedCluster cluster;
  private LogSerdes serdes;
  private AggregatorService aggregator;
  private RunDefinition run;
  private TransactionalWriter writer;
  private LogReader reader;

  private int round = -1;
  private Basis basis;
  private int aggregates;

  @Setup
  public void start() throws IOException, InterruptedException {
    directory = Files.createTempDirectory("coppice-benchmark-");
    cluster = EmbeddedCluster.start(directory, 0, 0, Sizing.DEFAULT);
    ClusterConfig config = cluster.config();
    EventLog log = EventLog.of(config);
    serdes = log.serdes();
    aggregator = startAggregator(log, cluster.sizing(), directory, threads);
    run = define(log, agents, "model.network=" + network, "rounds=10000", "encoding=float32");
    basis = basis(run);
    reader = new LogReader(config);
    reader.followFromStart(Topic.ROUNDS);
    reader.followFromStart(Topic.AGGREGATES);
    writer = new TransactionalWriter(config, "agents", run.id(), Duration.ofMinutes(10));
    writer.begin();

    for (int agent = 0; agent < agents; agent++) {
      writer.sendJoin(serdes, "agent-" + agent, Signatures.encode(keys.getPublic()), _ -> {});
    }
    writer.commit();
  }

  static AggregatorService startAggregator(
      EventLog log, Sizing sizing, Path directory, int threads) {
    AggregatorConfig config =
        new AggregatorConfig(
            log.cluster(),
            "benchmark",
            directory.resolve("streams"),
            threads,
            AggregatorConfig.DEFAULT_COMMIT_INTERVAL,
            0,
            Optional.empty());
    var aggregator = new AggregatorService(config, sizing, log.serdes(), new SimpleMeterRegistry());
    aggregator.start();
    return aggregator;
  }

  /** Defines a dense run whose rounds wait for all agents, and publishes its mask. */
  static RunDefinition define(EventLog log, int agents, String... settings)
      throws InterruptedException {
    Overrides draft = new Overrides().set("agents.deadline=1h").set("pruning.policy=none");
    draft.set("agents.expected=" + agents).set("agents.quorum=" + agents);
    List.of(settings).forEach(draft::set);
    RunDefinition run =
        log.define(draft.complete().setRunId("benchmark").setCreatedAt(Instant.now()).build());
    try (TransactionalWriter writer = new TransactionalWriter(log.cluster(), "mask", run.id())) {
      writer.begin();
      writer.sendByRun(Topic.MASKS, log.serdes().masks, run.id(), fullMask(run));
      writer.commit();
    }
    return run;
  }

  private static MaskPublished fullMask(RunDefinition run) {
    Mask full = Mask.full(run.layout());
    MaskPublished mask =
        MaskPublished.newBuilder()
            .setRunId(run.id())
            .setVersion(0)
            .setEffectiveRound(0)
            .setOrigin(MaskOrigin.INITIAL)
            .setLayers(LogTensors.toLog(full))
            .setActiveParameters(full.activeParameters())
            .setDensity(1)
            .setDigest(ByteBuffer.allocate(0))
            .build();
    mask.setDigest(ContentDigest.of(mask));
    return mask;
  }

  /** Writes all updates of the next round. They stay invisible until the commit. */
  @Setup(Level.Iteration)
  public void write() {
    round++;
    while (basis.getFirstRound() < round) {
      poll();
    }
    aggregates = 0;
    float[] delta = run.initialParameters();
    writer.begin();
    for (int agent = 0; agent < agents; agent++) {
      update(run, basis, "agent-" + agent, delta, keys).send(writer, serdes);
    }
    writer.flush();
  }

  static UpdateRecords update(
      RunDefinition run, Basis basis, String agent, float[] delta, KeyPair key) {
    Encoding encoding = LogTensors.encoding(run.definition().getEncoding().getDelta());
    UpdateSubmitted submission = submission(run, basis.getFirstRound(), agent);
    submission.setBasis(basis);
    return UpdateRecords.of(
        run,
        new UpdateShape(run.shards(), delta.length, 0),
        submission,
        (kind, shard, from, count) -> encoding.encode(delta, from, count),
        Optional.of(key.getPrivate()));
  }

  static UpdateSubmitted submission(RunDefinition run, int round, String agent) {
    return UpdateRecords.statement(run, round, agent).setMaskVersion(0).setWeight(1).build();
  }

  @Benchmark
  public void round() {
    writer.commit();
    while (aggregates < run.shards().count(run.layout().size())) {
      poll();
    }
  }

  private void poll() {
    for (LogReader.Entry entry : reader.poll(Duration.ofMillis(20))) {
      aggregates += entry.topic() == Topic.AGGREGATES ? 1 : 0;
      follow(basis, entry, serdes);
    }
  }

  /** The basis of updates before any round is open. */
  static Basis basis(RunDefinition run) {
    ByteBuffer none = ByteBuffer.allocate(0);
    return new Basis(
        ContentDigest.of(run.definition()), none, fullMask(run).getDigest(), none, -1, none);
  }

  /** Moves a basis to the round that is open after an entry. A rejection ends the benchmark. */
  static void follow(Basis basis, LogReader.Entry entry, LogSerdes serdes) {
    if (entry.topic() == Topic.ROUNDS) {
      switch (serdes.rounds.deserialize("", entry.value()).getEvent()) {
        case UpdateRejected rejected -> throw new IllegalStateException(rejected.getDetail());
        case RoundClosed closed -> basis.setClosed(closed.getDigest());
        case RoundOpened opened -> basis.setFirstRound(opened.getRound());
        default -> {}
      }
    }
  }

  @TearDown
  public void stop() throws IOException {
    reader.close();
    writer.close();
    aggregator.close();
    cluster.close();
    Utils.delete(directory.toFile());
  }
}
