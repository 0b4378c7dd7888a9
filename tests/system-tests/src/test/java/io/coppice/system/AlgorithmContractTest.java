package io.coppice.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.agent.AgentIdentity;
import io.coppice.agent.AgentKey;
import io.coppice.agent.AgentRunner;
import io.coppice.agent.SharedDevice;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.common.user.UserError;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.Terms;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.learning.solve.Gratings;
import io.coppice.planner.Facts;
import io.coppice.planner.LocalPartners;
import io.coppice.planner.Overrides;
import io.coppice.planner.Plan;
import io.coppice.planner.Purpose;
import io.coppice.planner.RunPlanner;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.privacy.FixedPoint;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.run.AgentData;
import io.coppice.run.Algorithm;
import io.coppice.run.ClientWork;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.Values;
import io.coppice.run.model.FoldDetail;
import io.coppice.run.model.InitialModel;
import io.coppice.run.model.ModelFold;
import io.coppice.run.model.RunFollower;
import io.coppice.run.model.RunModels;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.RunView;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Partners;
import io.coppice.testing.Repository;
import io.coppice.testing.ShownOutput;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** What every registered algorithm must fulfil, in each kind of run that it allows. */
@Tag("search")
@Order(3)
@ExtendWith(SharedCluster.class)
class AlgorithmContractTest {

  private static final List<String> AGENTS = List.of("agent-0", "agent-1", "agent-2");
  private static final int ROWS = 300;

  private enum Kind {
    OPEN("privacy=false"),
    PRIVATE("privacy=true"),
    NOISY("privacy.epsilon=8");

    private final String setting;

    Kind(String setting) {
      this.setting = setting;
    }
  }

  private static final Partners PARTNERS = new Partners(LocalPartners.NAMES.toArray(String[]::new));
  private static final Map<String, Dataset> TABLES = new TreeMap<>();
  private static LocalCluster cluster;
  private static Path pretrained;

  @TempDir private Path memory;

  /** Ages differ between the agents. Their mean is 49.5, and that of the doses is 4.5. */
  @BeforeAll
  static void open(LocalCluster shared, @TempDir Path directory) throws IOException {
    cluster = shared;
    pretrained = Gratings.write(4, directory.resolve("gratings.onnx"));
    for (String agent : AGENTS) {
      List<String> lines = new ArrayList<>(List.of("age,dose,label"));
      for (int row = 0; row < ROWS; row++) {
        int age = 30 + 5 * AGENTS.indexOf(agent) + (row * 7) % 30;
        int dose = row / 30;
        lines.add(age + "," + dose + "," + (age + 3 * dose > 63 ? "ill" : "well"));
      }
      TABLES.put(
          agent, Datasets.open(Files.write(directory.resolve(agent + ".csv"), lines), Split.TRAIN));
    }
  }

  @AfterEach
  void tidyUp() throws InterruptedException {
    cluster.tidyUp();
  }

  static Stream<String> algorithms() {
    return Algorithm.all().stream().map(Algorithm::name);
  }

  /** All but the kinds that an algorithm refuses for having, or for lacking, an epsilon. */
  private static List<Kind> kinds(String algorithm) {
    List<Kind> kinds = new ArrayList<>();
    for (Kind kind : Kind.values()) {
      try {
        definition(algorithm, kind);
        kinds.add(kind);
      } catch (UserError e) {
        assertThat(e).hasMessageContaining("privacy.epsilon");
      }
    }
    return kinds;
  }

  @ParameterizedTest
  @MethodSource("algorithms")
  void contractHolds(String algorithm) throws Exception {
    cluster.startKeepers(PARTNERS, memory);
    Map<Kind, RunLog> logs = new EnumMap<>(Kind.class);
    for (Kind kind : kinds(algorithm)) {
      RunLog log = runThrough(define(algorithm, kind, kind.name().toLowerCase(Locale.ROOT)));
      assertThat(cluster.audit(log.run()).missingNoise()).isEmpty();
      checkReaderRestarts(log);
      checkChangedSum(log.run());
      logs.put(kind, log);
    }
    assertThat(logs).isNotEmpty();

    RunLog restarted = runWithRestarts(define(algorithm, kinds(algorithm).getFirst(), "restarted"));
    cluster.audit(restarted.run());
    if (logs.containsKey(Kind.OPEN)) { // the others have secret randomness
      assertThat(last(restarted).weights()).isEqualTo(last(logs.get(Kind.OPEN)).weights());
    }
    if (logs.containsKey(Kind.PRIVATE)) {
      checkAgreement(logs.get(Kind.OPEN), logs.get(Kind.PRIVATE));
    }
    if (logs.containsKey(Kind.NOISY)) {
      checkNoise(logs.get(Kind.NOISY));
    }
  }

  @Test
  void epsilonNeedsALimitedSensitivity() {
    assertThat(kinds("fedavg")).containsExactly(Kind.OPEN, Kind.PRIVATE);
    assertThat(kinds("histograms")).containsExactly(Kind.OPEN, Kind.NOISY);
    assertThat(kinds("solve")).containsExactly(Kind.OPEN, Kind.PRIVATE);
    assertThat(kinds("dpsgd")).containsExactly(Kind.NOISY);
    assertThat(kinds("column-means")).containsExactly(Kind.values());
  }

  @Test
  void exampleGivesTheMeansInAPrivateRun() throws Exception {
    cluster.startKeepers(PARTNERS, memory);
    RunLog log = runThrough(define("column-means", Kind.PRIVATE, "example"));
    assertThat(log.run().algorithm().outcome(log.run(), last(log)))
        .contains(ShownOutput.in("docs/algorithms.md", "age: ").text() + "dose: 4.50");
    assertThat(RunView.of(cluster.kafka(), log.run()).finished()).isPresent();

    try (RunFollower late =
        new RunFollower(
            cluster.kafka(), log.run(), FoldDetail.MODEL, new RunFollower.Listener() {})) {
      while (!late.isCaughtUp()) {
        late.poll(Duration.ofMillis(100));
      }
      assertThat(late.newestCheckpointRound()).as("its start").isZero();
      assertThat(late.fold().weights()).isEqualTo(last(log).weights());
    }
  }

  @Test
  void guideHasTheCompiledExample() throws IOException {
    String source = Files.readString(Path.of("src/test/java/io/coppice/example/ColumnMeans.java"));
    assertThat(Repository.file("docs/algorithms.md"))
        .content(UTF_8)
        .contains("```java\n" + source.substring(source.indexOf("/**")) + "```");
  }

  private static Overrides draft(String algorithm, Kind kind) {
    Overrides draft =
        new Overrides()
            .set("algorithm=" + algorithm)
            .set(kind.setting)
            .set("agents.expected=3")
            .set("agents.quorum=3")
            .set("agents.deadline=1h");
    if (Algorithm.find(algorithm).orElseThrow().solvesHead()) {
      return draft.set("model.file=" + pretrained);
    }
    draft
        .set("data.label=label")
        .set("data.classes=[ill, well]")
        .set(
            "data.columns=[{name: age, kind: number, mean: 45, deviation: 10},"
                + " {name: dose, kind: number, mean: 4, deviation: 2}]");
    if (Algorithm.find(algorithm).orElseThrow().trainsNetwork()) {
      draft
          .set(
              algorithm.equals(TrainingPlan.TABLE_ALGORITHM)
                  ? "training.batch=240"
                  : "model.network=logistic")
          .set("pruning.policy=none")
          .set("rounds=3");
    }
    // With small steps on all rows, secret batches hardly change the result.
    return algorithm.equals(TrainingPlan.TABLE_ALGORITHM)
        ? draft.set("training.learning-rate=0.05")
        : draft;
  }

  private static Plan plan(String algorithm, Kind kind) {
    return RunPlanner.plan(
        draft(algorithm, kind),
        Facts.of(Purpose.EXPERIMENT)
            .with(
                LocalPartners.of(
                    3, name -> AGENTS.contains(name) ? cluster.keys(name) : PARTNERS.key(name))));
  }

  private static TrainingRun.Builder definition(String algorithm, Kind kind) {
    TrainingRun.Builder run = TrainingRun.newBuilder(plan(algorithm, kind).definition());
    return run.setShardValues(Math.ceilDiv(TrainingPlan.of(run.build(), 0).layout().size(), 5));
  }

  private static TrainingPlan define(String algorithm, Kind kind, String name)
      throws InterruptedException {
    TrainingRun run =
        definition(algorithm, kind)
            .setRunId(algorithm + "-" + name)
            .setCreatedAt(Instant.now())
            .build();
    return TrainingPlans.define(cluster.kafka(), run, plan(algorithm, kind).weights(run));
  }

  private static AgentRunner start(TrainingPlan run, String agent) {
    AgentKey key = AgentKey.inMemory(cluster.keys(agent));
    return cluster.startAgent(
        run,
        new AgentIdentity(agent, key, ConsentPolicy.of(Terms.TRIAL)),
        run.algorithm().solvesHead()
            ? Gratings.images(ROWS, 4, agent.hashCode())
            : TABLES.get(agent));
  }

  private static RunLog runThrough(TrainingPlan run) {
    List<AgentRunner> agents = AGENTS.stream().map(agent -> start(run, agent)).toList();
    return cluster.await(
        run,
        "the run is complete",
        log -> {
          assertThat(agents).filteredOn(AgentRunner::isRefused).map(AgentRunner::fault).isEmpty();
          return log.isComplete();
        });
  }

  /** Agents, aggregator and pruning service restart while round 0 waits for its third update. */
  private static RunLog runWithRestarts(TrainingPlan run) throws InterruptedException {
    try (AgentRunner _ = start(run, "agent-2")) {
      cluster.await(run, "it has joined", log -> !log.events(AgentAccepted.class).isEmpty());
    }
    try (AgentRunner _ = start(run, "agent-0");
        AgentRunner _ = start(run, "agent-1")) {
      cluster.await(run, "two have submitted", log -> log.submissions().size() == 2);
    }
    cluster.stopAggregator();
    cluster.stopPruning();
    cluster.startAggregator();
    cluster.startPruning();
    return runThrough(run);
  }

  private static RunModel last(RunLog log) {
    return RunModels.newest(cluster.kafka(), log.run()).orElseThrow();
  }

  /** A new reader for each round knows only the checkpoint of the one before. */
  private static void checkReaderRestarts(RunLog log) {
    float[] initial =
        InitialModel.checkpoint(
            log.run(), InitialModel.of(cluster.kafka(), log.run()), log.masks().getFirst());
    float[] checkpoint = initial;
    for (RoundClosed closed : log.closed()) {
      ModelFold fold = new ModelFold(log.run(), FoldDetail.MODEL, _ -> {});
      log.masks().forEach(fold::onMask);
      fold.restore(closed.getRound(), closed.getMaskVersion(), checkpoint);
      fold.onClosed(closed);
      aggregates(log, closed.getRound()).forEach(fold::onAggregate);
      checkpoint = fold.checkpoint();
    }
    assertThat(checkpoint).startsWith(last(log).weights().values()).isNotEqualTo(initial);
  }

  private static List<AggregateShard> aggregates(RunLog log, int round) {
    return log.aggregates().stream()
        .filter(shard -> shard.getRound() == round && shard.getKind() == ShardKind.DELTA)
        .toList();
  }

  /** The lowest bit of one value changes, and the record gets the digest that fits. */
  private static void checkChangedSum(TrainingPlan run) throws InterruptedException {
    MemoryEvidence forged = cluster.evidence(run);
    forged.change(
        forged.all(Topic.AGGREGATES).getLast(),
        AggregateShard.class,
        shard -> {
          shard.getValues().put(0, (byte) (shard.getValues().get(0) ^ 1));
          shard.setDigest(ContentDigest.of(shard));
          return shard;
        });
    assertThat(forged.verify().violation().orElseThrow())
        .hasMessageContaining("not the sum of the contributions, from byte 0 on");
  }

  /** Exact sums are equal. Training draws secret batches, so it only moves the same way. */
  private static void checkAgreement(RunLog open, RunLog secret) {
    float[] wanted = last(open).weights().dense();
    double allowed =
        open.run().hasExactSums() ? 0 : distance(wanted, open.run().initialParameters()) / 3;
    assertThat(distance(wanted, last(secret).weights().dense())).isLessThanOrEqualTo(allowed);
  }

  private static double distance(float[] one, float[] other) {
    return Math.sqrt(
        IntStream.range(0, one.length).mapToDouble(i -> Math.pow(one[i] - other[i], 2)).sum());
  }

  /** Round 0 differs from the sum of unblinded updates by the keepers' noise, and no more. */
  private static void checkNoise(RunLog log) throws InterruptedException {
    TrainingPlan run = log.run();
    RunModel first = RunModels.after(-1, cluster.kafka(), run).orElseThrow();
    float[] noise = new float[run.shape(0, first.published()).deltaValues()];
    for (AggregateShard shard : aggregates(log, 0)) {
      LogTensors.encoding(shard.getEncoding())
          .decode(
              shard.getValues(), noise, run.shards().from(shard.getShard()), shard.getValueCount());
    }
    int divisor = run.hasExactSums() ? 1 : AGENTS.size();
    for (String agent : AGENTS) {
      AgentData data = run.algorithm().prepare(run, AgentData.of(TABLES.get(agent)), _ -> {});
      try (ClientWork work = run.algorithm().client(run, agent, data, new SharedDevice(1))) {
        Values own = work.compute(first, null).orElseThrow().values();
        for (int i = 0; i < noise.length; i++) {
          noise[i] -= (run.hasExactSums() ? (float) own.longs()[i] : own.floats()[i]) / divisor;
        }
      }
    }
    double deviation =
        GaussianAccountant.deviation(run, 0)
            * FixedPoint.deltaUnit(run)
            * Math.sqrt(run.keepers().size())
            / divisor;
    assertThat(distance(noise, new float[noise.length]) / Math.sqrt(noise.length))
        .isBetween(deviation / 500, 4 * deviation);
  }
}
