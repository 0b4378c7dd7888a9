package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import com.fasterxml.jackson.databind.JsonNode;
import io.coppice.audit.explain.Explanation;
import io.coppice.audit.explain.Explanation.Contribution;
import io.coppice.audit.explain.Explanation.Facts;
import io.coppice.audit.explain.Explanation.LayerChange;
import io.coppice.audit.explain.Explanation.Outcome;
import io.coppice.audit.explain.Explanation.PruneFlDecision;
import io.coppice.audit.explain.Explanation.Recomputation;
import io.coppice.audit.explain.RoundExplainer;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.user.UserError;
import io.coppice.console.audit.ExplanationText;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.protocol.log.LogRecord;
import io.coppice.protocol.log.RecordCursor;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.LayerMask;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.MaskDecisionFigures;
import io.coppice.schemas.MaskOrigin;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.testing.Definitions;
import io.coppice.testing.Submissions;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.apache.avro.specific.SpecificRecord;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Compares explanations of real runs with their records. */
@Tag("variants")
@ExtendWith(SharedCluster.class)
class ExplainTest {

  private static final int DECIDED = 4;

  private static LocalCluster cluster;

  /** A finished run of prunefl, with masks decided after rounds 2 and 4. */
  private static RunLog prunefl;

  @BeforeAll
  static void open(LocalCluster shared) throws Exception {
    cluster = shared;
    prunefl =
        finish(
            scheduled(
                TestRuns.prunefl(
                        "explained", 5, new Participation(3, 3, Definitions.NO_DEADLINE, null))
                    .setShardValues(32_000)),
            3);
  }

  private static TrainingRun scheduled(TrainingRun.Builder run) {
    MaskPolicy policy = MaskPolicy.named(run.getPruning().getPolicy());
    TrainingRun draft = run.build();
    policy.check(draft);
    run.getPruning().setDecisions(policy.schedule(draft));
    return run.build();
  }

  private static RunLog finish(TrainingRun run, int agents) throws Exception {
    TrainingPlan definition = cluster.define(run);
    for (int a = 0; a < agents; a++) {
      cluster.startAgent(definition, "agent-" + a);
    }
    return cluster.finish(definition);
  }

  /** The log with some records changed or left out. Reading updates fails. */
  private static final class Altered implements EvidenceSource {
    private final EvidenceSource log = new KafkaEvidence(cluster.kafka());
    private final UnaryOperator<SpecificRecord> change;

    /**
     * @param change returns null to leave a record out
     */
    Altered(UnaryOperator<SpecificRecord> change) {
      this.change = change;
    }

    @Override
    public List<RunDefinition> runs() {
      return log.runs();
    }

    @Override
    public int partitions(Topic topic) {
      return log.partitions(topic);
    }

    @Override
    public RecordCursor read(RunDefinition run, Topic topic, int partition) {
      return readFrom(run, topic, partition, 0);
    }

    @Override
    public RecordCursor readFrom(RunDefinition run, Topic topic, int partition, long offset) {
      assertThat(topic).isNotEqualTo(Topic.UPDATES);
      RecordCursor records = log.readFrom(run, topic, partition, offset);
      return new RecordCursor() {
        @Override
        public Optional<LogRecord> next() {
          for (var record = records.next(); record.isPresent(); record = records.next()) {
            LogRecord r = record.get();
            SpecificRecord value = change.apply(r.value());
            if (value != null) {
              return Optional.of(
                  new LogRecord(
                      r.topic(),
                      r.partition(),
                      r.offset(),
                      r.timestamp(),
                      r.key(),
                      value,
                      r.fault(),
                      r.bytes(),
                      null));
            }
          }
          return Optional.empty();
        }

        @Override
        public void close() {
          records.close();
        }
      };
    }

    @Override
    public void close() {
      log.close();
    }
  }

  private static Explanation explain(TrainingPlan run, int round) {
    return explain(run, round, value -> value);
  }

  private static Explanation explain(
      TrainingPlan run, int round, UnaryOperator<SpecificRecord> change) {
    try (EvidenceSource source = new Altered(change)) {
      return new RoundExplainer(source, run).explain(OptionalInt.of(round));
    }
  }

  private static String text(Explanation explanation) {
    StringWriter text = new StringWriter();
    new ExplanationText(new PrintWriter(text)).print(explanation);
    return text.toString().replaceAll(" +", " ");
  }

  private static MaskPublished maskFrom(RunLog log, int effectiveRound) {
    return log.masks().stream()
        .filter(mask -> mask.getEffectiveRound() == effectiveRound)
        .findFirst()
        .orElseThrow();
  }

  private static boolean bit(LayerMask layer, int index) {
    return (layer.getBitmap().get(index / 8) >> index % 8 & 1) == 1;
  }

  /** The aggregated upload of a round, assembled from its shards. */
  private static float[] upload(RunLog log, int round) {
    float[] vector = new float[log.run().layout().size()];
    List<AggregateShard> shards =
        log.aggregates().stream()
            .filter(s -> s.getKind() == ShardKind.IMPORTANCE && s.getRound() == round)
            .sorted(Comparator.comparingInt(AggregateShard::getShard))
            .toList();
    int next = 0;
    for (AggregateShard shard : shards) {
      LogTensors.encoding(shard.getEncoding())
          .decode(shard.getValues(), vector, next, shard.getValueCount());
      next += shard.getValueCount();
    }
    assertThat(next).isEqualTo(vector.length);
    return vector;
  }

  @Test
  void namesContributorsWithTheirShares() {
    Explanation explanation = explain(prunefl.run(), DECIDED);
    RoundClosed closed =
        prunefl.closed().stream().filter(c -> c.getRound() == DECIDED).findFirst().orElseThrow();
    Facts facts = explanation.facts();
    assertThat(facts.asked()).containsExactly("agent-0", "agent-1", "agent-2");
    assertThat(facts.silent()).isEmpty();
    assertThat(facts.rejections()).isEmpty();
    assertThat(facts.openings()).hasSize(1);
    assertThat(facts.closing().reason()).isEqualTo(CloseReason.ALL_REPORTED);
    assertThat(facts.closing().closedAt()).isEqualTo(closed.getClosedAt());
    for (Contribution contribution : facts.contributions()) {
      UpdateSubmitted submission =
          prunefl.submissions().stream()
              .filter(s -> s.getRound() == DECIDED && s.getAgentId().equals(contribution.agent()))
              .findFirst()
              .orElseThrow();
      assertThat(contribution.weight()).isEqualTo(10);
      assertThat(contribution.share()).isCloseTo(1.0 / 3, within(1e-12));
      assertThat(contribution.trainLoss()).isEqualTo(submission.getTrainLoss());
      assertThat(contribution.trainSeconds()).isEqualTo(submission.getTrainSeconds());
      assertThat(contribution.signed()).isTrue();
      assertThat(contribution.payloadBytes()).isEqualTo(submission.getPayloadBytes());
    }
    assertThat(facts.contributions()).hasSize(3);
  }

  @Test
  void repeatsADecisionAndShowsItsImportance() {
    Explanation explanation = explain(prunefl.run(), DECIDED);
    PruneFlDecision decision = explanation.decision();
    MaskPublished published = maskFrom(prunefl, DECIDED + 1);
    MaskDecisionFigures figures = published.getDecision();
    assertThat(decision.recomputation()).isEqualTo(new Recomputation(Outcome.SAME, null));
    assertThat(decision.version()).isEqualTo(published.getVersion());
    assertThat(decision.stopReason()).isEqualTo(figures.getStopReason());
    assertThat(decision.objectiveBefore()).isEqualTo(figures.getObjectiveBefore());
    assertThat(decision.objectiveAfter()).isEqualTo(figures.getObjectiveAfter());
    assertThat(decision.secondsAfter()).isLessThan(decision.secondsBefore());
    assertThat(decision.layers()).anyMatch(layer -> layer.removed() > 0);
    float[] importance = upload(prunefl, DECIDED);
    MaskPublished before = prunefl.masks().get(explanation.mask().version());
    for (int l = 0; l < decision.layers().size(); l++) {
      LayerChange layer = decision.layers().get(l);
      assertThat(layer.removed()).isEqualTo(figures.getRemoved().get(l));
      assertThat(layer.regrown()).isEqualTo(figures.getRegrown().get(l));
      ParameterTensor weight = prunefl.run().layout().prunable().get(l);
      LayerMask was = before.getLayers().get(l);
      LayerMask is = published.getLayers().get(l);
      OptionalDouble mostRemoved =
          IntStream.range(0, weight.size())
              .filter(i -> bit(was, i) && !bit(is, i))
              .mapToDouble(i -> importance[weight.offset() + i] / layer.secondsPerWeight())
              .max();
      if (mostRemoved.isPresent()) {
        assertThat(layer.mostRemoved())
            .isEqualTo(mostRemoved.getAsDouble())
            .isLessThanOrEqualTo(decision.objectiveAfter() * (1 + 1e-9));
      }
      if (layer.regrown() > 0) {
        assertThat(layer.leastRegrown())
            .isGreaterThanOrEqualTo(decision.objectiveAfter() * (1 - 1e-9));
      }
    }
  }

  @Test
  void textHasTheMainFacts() {
    assertThat(text(explain(prunefl.run(), DECIDED)))
        .contains("Round 4 of run explained")
        .contains(": all agents had reported (rounds-")
        .contains("asked 3: agent-0, agent-1, agent-2\nsilent none")
        .contains("33.3 %")
        .contains("After this round, mask 2 was decided (masks-")
        .contains("checked recomputed and equal, bit for bit");
    assertThat(text(explain(prunefl.run(), 3)))
        .contains("mask 1, decided after round 2")
        .contains("No mask was decided after this round.");
  }

  @Test
  void jsonHasTheNamesOfTheRecords() throws Exception {
    JsonNode json = explain(prunefl.run(), DECIDED).json();
    assertThat(json.at("/run").textValue()).isEqualTo("explained");
    assertThat(Instant.parse(json.at("/facts/openings/0/openedAt").textValue()))
        .isBefore(Instant.parse(json.at("/facts/closing/closedAt").textValue()));
    assertThat(json.at("/facts/contributions")).hasSize(3);
    assertThat(json.at("/decision/recomputation/outcome").textValue()).isEqualTo("SAME");
  }

  @Test
  void checksTheFirstMask() {
    Explanation explanation = explain(prunefl.run(), 0);
    assertThat(explanation.mask().origin()).isEqualTo(MaskOrigin.INITIAL);
    assertThat(explanation.mask().recomputation().outcome()).isEqualTo(Outcome.SAME);
    assertThat(explanation.decision()).isNull();
  }

  @Test
  void findsAForgedMask() {
    UnaryOperator<SpecificRecord> flipped =
        value ->
            value instanceof MaskPublished mask && mask.getEffectiveRound() == DECIDED + 1
                ? withOneBitFlipped(mask)
                : value;
    Explanation explanation = explain(prunefl.run(), DECIDED, flipped);
    assertThat(explanation.decision().recomputation().outcome()).isEqualTo(Outcome.DIFFERENT);
    assertThat(explanation.decision().recomputation().reason()).isEqualTo("layers");
    assertThat(text(explanation)).contains("THE MASK IS WRONG: recomputed, it differs in layers");
  }

  private static MaskPublished withOneBitFlipped(MaskPublished mask) {
    LayerMask layer = mask.getLayers().getFirst();
    byte[] bitmap = new byte[layer.getBitmap().remaining()];
    layer.getBitmap().duplicate().get(bitmap);
    int kept = layer.getKept() + ((bitmap[0] & 1) == 1 ? -1 : 1);
    bitmap[0] ^= 1;
    List<LayerMask> layers = new ArrayList<>(mask.getLayers());
    layers.set(
        0, LayerMask.newBuilder(layer).setKept(kept).setBitmap(ByteBuffer.wrap(bitmap)).build());
    return MaskPublished.newBuilder(mask).setLayers(layers).build();
  }

  @Test
  void explainsTheRestIfRecordsAreMissing() {
    UnaryOperator<SpecificRecord> withoutAnAggregate =
        value -> value instanceof AggregateShard shard && shard.getRound() == 1 ? null : value;
    Explanation explanation = explain(prunefl.run(), DECIDED, withoutAnAggregate);
    assertThat(explanation.facts().contributions()).hasSize(3);
    assertThat(explanation.decision().recomputation().outcome()).isEqualTo(Outcome.IMPOSSIBLE);
    assertThat(explanation.decision().layers()).allMatch(layer -> layer.mostRemoved() == null);
    assertThat(text(explanation))
        .contains("cannot be recomputed: the aggregate of round 1 is not complete");
  }

  @Test
  void findsAMaskThatWasNotDue() {
    UnaryOperator<SpecificRecord> early =
        value ->
            value instanceof MaskPublished mask && mask.getEffectiveRound() == DECIDED + 1
                ? MaskPublished.newBuilder(mask).setEffectiveRound(DECIDED).build()
                : value;
    Explanation explanation = explain(prunefl.run(), DECIDED - 1, early);
    assertThat(explanation.decisionDue()).isFalse();
    assertThat(explanation.decision().recomputation().outcome()).isEqualTo(Outcome.DIFFERENT);
    assertThat(explanation.decision().recomputation().reason()).isEqualTo("effectiveRound");
  }

  @Test
  void unknownRoundsNameTheKnownOnes() {
    assertThatThrownBy(() -> explain(prunefl.run(), 5))
        .isInstanceOf(UserError.class)
        .hasMessage("Run explained has closed rounds 0 to 4, but not round 5.");
    assertThatThrownBy(() -> explain(prunefl.run(), -1)).isInstanceOf(UserError.class);
  }

  @Test
  void namesRejectedAndSilentAgents() throws Exception {
    TrainingPlan run =
        cluster.define(
            scheduled(
                TestRuns.tiny("rejecting", 1, new Participation(4, 2, 6000L, null))
                    .setPruning(noPruning())));
    join(run, "agent-2");
    join(run, "agent-3");
    cluster.startAgent(run, "agent-0");
    cluster.startAgent(run, "agent-1");
    cluster.await(run, "round 0", log -> log.open().isPresent());
    UpdateSubmitted greedy = Submissions.of(run.id(), 0, "agent-3");
    greedy.setWeight(1_000_000);
    greedy.setSignature(Signatures.sign(greedy, cluster.keys("agent-3").getPrivate()));
    try (TransactionalWriter writer = cluster.kafka().writer("agent-3", run.id())) {
      writer.begin();
      writer.sendByRun(Topic.SUBMISSIONS, cluster.serdes().submissions, run.id(), greedy);
      writer.commit();
    }
    cluster.finish(run);

    Explanation explanation = explain(run, 0);
    Facts facts = explanation.facts();
    assertThat(facts.asked()).containsExactly("agent-0", "agent-1", "agent-2", "agent-3");
    assertThat(facts.contributions())
        .extracting(Contribution::agent)
        .containsExactly("agent-0", "agent-1");
    assertThat(facts.silent()).containsExactly("agent-2");
    assertThat(facts.closing().reason()).isEqualTo(CloseReason.DEADLINE);
    assertThat(facts.rejections())
        .singleElement()
        .satisfies(
            rejection -> {
              assertThat(rejection.agent()).isEqualTo("agent-3");
              assertThat(rejection.reason()).isEqualTo(RejectReason.BAD_WEIGHT);
              assertThat(rejection.detail()).contains("not 1000000");
            });
    assertThat(text(explanation))
        .contains(": the deadline had passed")
        .contains("silent 1: agent-2")
        .contains("rejected agent-3: BAD_WEIGHT, ");
  }

  private static io.coppice.schemas.PruningPolicy noPruning() {
    var pruning = TestRuns.tiny("x", 3, new Participation(1, 1, 1L, null)).getPruning();
    pruning.setPolicy("none");
    return pruning;
  }

  private static void join(TrainingPlan run, String agent) {
    AgentJoined joined =
        AgentJoined.newBuilder()
            .setRunId(run.id())
            .setAgentId(agent)
            .setJoinedAt(Instant.EPOCH)
            .setSampleCount(100)
            .setMaxWeight(100)
            .setPublicKey(Signatures.encode(cluster.keys(agent).getPublic()))
            .build();
    try (TransactionalWriter writer = cluster.kafka().writer(agent, run.id())) {
      writer.begin();
      writer.sendByRun(
          Topic.AGENTS, cluster.serdes().agents, LogKeys.agent(run.id(), agent), joined);
      writer.commit();
    }
  }

  @ParameterizedTest
  @CsvSource({"magnitude, 0.3, , 6, 0", "units, , 0.3, 8, 2"})
  void explainsPoliciesWithoutImportance(
      String policy, Double density, Double cost, int rounds, int round) throws Exception {
    TrainingRun.Builder run =
        TestRuns.small(
            policy + "-told", rounds, new Participation(2, 2, Definitions.NO_DEADLINE, null));
    run.getPruning().setPolicy(policy);
    run.getPruning().setTargetDensity(density);
    run.getPruning().setTargetCost(cost);
    run.getPruning().setReconfigureEvery(1);
    RunLog log = finish(scheduled(run), 2);
    Explanation explanation = explain(log.run(), round);
    PruneFlDecision decision = explanation.decision();
    MaskPublished published = maskFrom(log, round + 1);
    assertThat(decision.recomputation().outcome()).isEqualTo(Outcome.SAME);
    assertThat(decision.figures()).hasSize(published.getFigures().size());
    assertThat(decision.layers()).allMatch(layer -> layer.mostRemoved() == null);
    assertThat(text(explanation)).contains("policy " + policy + ", stopped by ");
  }
}
