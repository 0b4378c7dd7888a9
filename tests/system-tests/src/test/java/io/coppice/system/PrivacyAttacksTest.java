package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.data.source.Split;
import io.coppice.engine.nn.Architecture;
import io.coppice.learning.training.LocalTrainer;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.privacy.Blinder;
import io.coppice.protocol.privacy.RunKeys;
import io.coppice.protocol.privacy.Unblinder;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.schemas.AgentRound;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.Participation;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateShard;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.IntBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.avro.Schema;
import org.apache.avro.generic.IndexedRecord;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tries to find out about an agent's data from the log. Attacks that work on an open run must fail
 * on a private one.
 */
@Tag("slow")
@ExtendWith(SharedCluster.class)
class PrivacyAttacksTest {

  private static final String[] ALL = {"agent-0", "agent-1", "agent-2", "agent-3"};
  private static final String VICTIM = "agent-3";

  private static final Partners PARTNERS = new Partners("east", "north", "west");
  @TempDir private static Path memory;
  private static LocalCluster cluster;
  private static RunLog open;
  private static RunLog secret;

  @BeforeAll
  static void runBoth(LocalCluster shared) throws Exception {
    cluster = shared;
    cluster.startKeepers(PARTNERS, memory);
    open = play("attacked-open", false, ALL);
    secret = play("attacked-private", true, ALL);
    cluster.finish(secret.run());
  }

  private static RunLog play(String id, boolean isPrivate, String... agents) throws Exception {
    TrainingPlan run = define(id, isPrivate, agents);
    for (String agent : agents) {
      cluster.startAgent(run, agent);
    }
    RunLog log = cluster.await(run, "the run is complete", RunLog::isComplete);
    log.readOn();
    return log;
  }

  private static TrainingPlan define(String id, boolean isPrivate, String... agents)
      throws Exception {
    int count = agents.length;
    TrainingRun.Builder definition =
        TestRuns.small(id, 1, new Participation(count, count, Definitions.NO_DEADLINE, null));
    definition.getPruning().setPolicy("none");
    definition.getTraining().setServerMomentum(0);
    definition.getTraining().setServerOptimiser(ServerOptimiser.PLAIN); // small checkpoints
    definition.getTraining().setServerLearningRate(1);
    return cluster.define(
        isPrivate ? cluster.makePrivate(definition, PARTNERS, ALL) : definition.build());
  }

  private static long images(float[] update) {
    return DivisionAttack.imagesIn(update, open.run(), cluster.share(VICTIM));
  }

  @Test
  void divisionRevealsImagesOnlyInAnOpenRun() {
    assertThat(images(DivisionAttack.update(open, VICTIM, 0))).isGreaterThanOrEqualTo(3);
    assertThat(images(DivisionAttack.update(secret, VICTIM, 0))).isZero();
  }

  /** Repeats the run without one agent. The difference of the sums is its update. */
  @Test
  void twinOfAnOpenRunRevealsAMissingAgent() throws Exception {
    RunLog twin = play("twin-open", false, Arrays.copyOf(ALL, 3));
    assertThat(images(minus(sum(open), sum(twin)))).isGreaterThanOrEqualTo(3);
  }

  /**
   * In a private run, agents draw other samples each time. So no difference is the update of one
   * agent.
   */
  @Test
  void privateRunHasNoTwin() throws Exception {
    float[] sum = sum(secret);
    float[] ofTwin = sum(play("twin-private", true, ALL));
    assertThat(norm(minus(sum, ofTwin))).isGreaterThan(norm(sum) / 10);
  }

  private static double norm(float[] values) {
    double squares = 0;
    for (float value : values) {
      squares += (double) value * value;
    }
    return Math.sqrt(squares);
  }

  private static float[] sum(RunLog log) {
    float[] sum = new float[log.run().layout().size()];
    for (AggregateShard shard : log.aggregates()) {
      if (shard.getKind() == ShardKind.DELTA) {
        LogTensors.encoding(shard.getEncoding())
            .decode(
                shard.getValues(),
                sum,
                log.run().shards().from(shard.getShard()),
                shard.getValueCount());
      }
    }
    int contributors = log.closed().getFirst().getContributors().size();
    for (int i = 0; i < sum.length; i++) {
      sum[i] *= contributors;
    }
    return sum;
  }

  /**
   * In an open run, such records reveal images like any update. In a private run, not even the
   * difference to a counted update does.
   */
  @Test
  void uncommittedAndLateUpdatesStayBlinded() throws Exception {
    float[] update = DivisionAttack.update(open, VICTIM, 0);
    TrainingPlan run = define("attacked-leftovers", true, ALL);
    for (String agent : ALL) {
      if (!agent.equals(VICTIM)) {
        cluster.startAgent(run, agent);
      }
    }
    try (PrivateAgent victim = new PrivateAgent(cluster, run, VICTIM)) {
      ByteBuffer uncommitted = victim.abandon(0, update);
      ByteBuffer counted = victim.answer(0);
      cluster.await(run, "round 0 is closed", log -> log.hasClosed(0));
      ByteBuffer late = victim.answer(0, update);
      cluster.finish(run);
      try (RunLog everything = cluster.uncommitted(run)) {
        everything.readOn();
        int[] base = numbers(everything, counted);
        for (ByteBuffer leftover : List.of(uncommitted, late)) {
          int[] found = numbers(everything, leftover);
          assertThat(images(floats(found))).isZero();
          for (int i = 0; i < found.length; i++) {
            found[i] -= base[i];
          }
          assertThat(images(floats(found))).isZero();
        }
      }
    }
  }

  /** The values of a blinded update. */
  private static int[] numbers(RunLog log, ByteBuffer submission) {
    int[] numbers = new int[log.run().layout().size()];
    for (UpdateShard shard : log.updates()) {
      if (shard.getSubmission().equals(submission) && shard.getKind() == ShardKind.DELTA) {
        shard
            .getValues()
            .duplicate()
            .order(ByteOrder.LITTLE_ENDIAN)
            .asIntBuffer()
            .get(numbers, log.run().shards().from(shard.getShard()), shard.getValueCount());
      }
    }
    assertThat(numbers).isNotEqualTo(new int[numbers.length]);
    return numbers;
  }

  private static float[] floats(int[] numbers) {
    float[] values = new float[numbers.length];
    for (int i = 0; i < values.length; i++) {
      values[i] = numbers[i];
    }
    return values;
  }

  /** For this reason, agents of private runs use many samples in a round. */
  @Test
  void sumsOfFewSamplesRevealImages() {
    assertThat(imagesInSum(1)).isEqualTo(ALL.length);
    assertThat(imagesInSum(DisclosureLimits.MIN_SAMPLES))
        .as("of 200 images")
        .isLessThanOrEqualTo(1);
  }

  /** Counts the images in the sum of one step of all agents, with so many samples each. */
  private static long imagesInSum(int samples) {
    return imagesIn(sumOfStep(open.run().initialParameters(), samples, ALL), samples);
  }

  /**
   * Each neuron of a crafted first layer answers to images that are brighter than a bound. Two
   * neighbours differ by the images between their bounds. So private runs start from weights that
   * nobody chose, or that every partner has accepted.
   */
  @Test
  void craftedNetworkRevealsImagesInTheSum() {
    int samples = DisclosureLimits.MIN_SAMPLES;
    List<ParameterTensor> tensors = open.run().layout().tensors();
    ParameterTensor weight = tensors.get(0);
    ParameterTensor bias = tensors.get(1);
    ParameterTensor next = tensors.get(2);
    int neurons = bias.size();
    int pixels = weight.size() / neurons;
    double[] bounds = brightness(SharedCluster.first(900, Split.TEST)); // public digits
    float[] model = open.run().initialParameters().clone();
    Arrays.fill(model, weight.offset(), weight.offset() + weight.size(), 1f / pixels);
    for (int neuron = 0; neuron < neurons; neuron++) {
      model[bias.offset() + neuron] = (float) -bounds[neuron * bounds.length / neurons];
    }
    for (int i = 0; i < next.size(); i++) {
      model[next.offset() + i] = model[next.offset() + i / neurons * neurons];
    }
    float[] sum = sumOfStep(model, samples, ALL);
    for (int neuron = 0; neuron < neurons - 1; neuron++) {
      sum[bias.offset() + neuron] -= sum[bias.offset() + neuron + 1];
      for (int i = 0; i < pixels; i++) {
        int at = weight.offset() + neuron * pixels + i;
        sum[at] -= sum[at + pixels];
      }
    }
    assertThat(imagesIn(sum, samples)).as("of 200 images").isGreaterThan(50);
  }

  /**
   * Rounds with and without an agent show the classes of its data, even if the model moves. So
   * private runs ask all agents in every round.
   */
  @Test
  void roundsWithoutAnAgentShowItsClasses() {
    Dataset share = cluster.share(VICTIM);
    Dataset zerosAndOnes =
        share.subset(IntStream.range(0, share.size()).filter(i -> share.label(i) < 2).toArray());
    ParameterTensor bias = open.run().layout().tensors().getLast();
    float[] model = open.run().initialParameters().clone();
    double[] added = new double[bias.size()];
    for (int round = 0; round < 10; round++) {
      boolean asked = round % 2 == 0;
      float[] sum = sumOfStep(model, DisclosureLimits.MIN_SAMPLES, Arrays.copyOf(ALL, 3));
      if (asked) {
        add(sum, step(model, zerosAndOnes, zerosAndOnes.size()));
      }
      for (int i = 0; i < added.length; i++) {
        added[i] += asked ? sum[bias.offset() + i] : -sum[bias.offset() + i];
      }
      for (int i = 0; i < sum.length; i++) {
        model[i] += 0.1f * sum[i] / ALL.length;
      }
    }
    assertThat(IntStream.range(0, added.length).filter(i -> added[i] > 0)).containsExactly(0, 1);
  }

  private static double[] brightness(Dataset images) {
    float[] image = new float[images.channels() * images.height() * images.width()];
    return IntStream.range(0, images.size())
        .mapToDouble(
            i -> {
              images.copySample(i, image, 0);
              return mean(image);
            })
        .sorted()
        .toArray();
  }

  private static double mean(float[] values) {
    return IntStream.range(0, values.length).mapToDouble(i -> values[i]).average().orElseThrow();
  }

  /** The sum of one step of some agents, with the first samples of each. */
  private static float[] sumOfStep(float[] model, int samples, String... agents) {
    float[] sum = new float[model.length];
    for (String agent : agents) {
      add(sum, step(model, cluster.share(agent), samples));
    }
    return sum;
  }

  private static float[] step(float[] model, Dataset data, int samples) {
    Architecture network = open.run().architecture();
    int[] first = IntStream.range(0, samples).toArray();
    LocalTrainer trainer = new LocalTrainer(network, open.run().loss(), samples);
    return trainer
        .train(data, first, 1, Weights.full(network.layout(), model), 1, null)
        .activeDelta();
  }

  private static void add(float[] sum, float[] update) {
    for (int i = 0; i < sum.length; i++) {
      sum[i] += update[i];
    }
  }

  private static long imagesIn(float[] sum, int samples) {
    return Stream.of(ALL)
        .mapToLong(
            agent ->
                DivisionAttack.imagesIn(
                    sum,
                    open.run(),
                    cluster.share(agent).subset(IntStream.range(0, samples).toArray())))
        .sum();
  }

  @Test
  void allKeepersButOneCannotReadAnUpdate() {
    KeysOfAll round = new KeysOfAll();
    List<String> victim = List.of(VICTIM);
    assertThat(images(round.sum(victim, Map.of("east", victim, "north", victim)))).isZero();
    assertThat(images(round.sum(victim, Map.of("east", victim, "north", victim, "west", victim))))
        .isGreaterThanOrEqualTo(3);
  }

  /**
   * The operator asks one keeper for the sum of all agents, and the others for the sum without the
   * victim.
   */
  @Test
  void differentListsForKeepersRevealNothing() {
    KeysOfAll round = new KeysOfAll();
    List<String> all = List.of(ALL);
    List<String> others = all.subList(0, 3);
    Map<String, List<String>> mixed = Map.of("east", all, "north", others, "west", others);
    Map<String, List<String>> same = Map.of("east", all, "north", all, "west", all);
    Map<String, List<String>> without = Map.of("east", others, "north", others, "west", others);
    float[] sum = round.sum(all, same);
    assertThat(images(minus(sum, round.sum(others, mixed)))).isZero();
    assertThat(images(minus(sum, round.sum(all, mixed)))).isZero();
    // For this reason, no keeper answers two lists for a round.
    assertThat(images(minus(sum, round.sum(others, without)))).isGreaterThanOrEqualTo(3);
  }

  private static float[] minus(float[] sum, float[] other) {
    float[] difference = new float[sum.length];
    for (int i = 0; i < sum.length; i++) {
      difference[i] = sum[i] - other[i];
    }
    return difference;
  }

  /** The updates of the open run, blinded for keepers whose keys the attacker knows. */
  private static final class KeysOfAll {
    private final TrainingPlan run = secret.run();
    private final int size = run.layout().size();
    private final Map<String, RunKeys> keys = new HashMap<>();
    private final Map<String, KeeperKeys> published = new HashMap<>();
    private final Map<String, Blinder> blinders = new HashMap<>();

    KeysOfAll() {
      for (String keeper : PARTNERS.names()) {
        RunKeys fresh = RunKeys.create();
        keys.put(keeper, fresh);
        published.put(keeper, fresh.publish(run, keeper, PARTNERS.key(keeper).getPrivate()));
      }
      for (String agent : ALL) {
        blinders.put(agent, new Blinder(run, published, 0, agent));
      }
    }

    /**
     * Adds up blinded updates and the keepers' answers.
     *
     * @param lists the contributors that each keeper gets to see
     */
    float[] sum(List<String> agents, Map<String, List<String>> lists) {
      int[] sum = new int[size];
      for (String agent : agents) {
        float[] update = DivisionAttack.update(open, agent, 0);
        add(sum, blinders.get(agent).blind(ShardKind.DELTA, 0, update, 0, size));
      }
      lists.forEach(
          (keeper, contributors) -> {
            Unblinder unblinder =
                new Unblinder(
                    run,
                    0,
                    keeper,
                    keys.get(keeper),
                    published.get(keeper),
                    ByteBuffer.allocate(32));
            int index = PARTNERS.names().indexOf(keeper);
            for (String agent : contributors) {
              unblinder.add(agent, blinders.get(agent).encapsulations().get(index));
            }
            add(sum, unblinder.part(ShardKind.DELTA, 0, size));
          });
      return floats(sum);
    }

    private static void add(int[] sum, ByteBuffer part) {
      IntBuffer numbers = part.duplicate().order(ByteOrder.LITTLE_ENDIAN).asIntBuffer();
      for (int i = 0; i < sum.length; i++) {
        sum[i] += numbers.get(i);
      }
    }
  }

  /** What a field of an agent's records reveals in a private run. */
  private enum Field {
    /** Equal for all agents of a round. */
    SAME,
    /** The agent's identity, and facts that the log shows anyway. */
    PUBLIC,
    /** Random for everybody without a key, or computed from such fields. */
    RANDOM,
    /** Never set. */
    NEVER
  }

  private static final Map<String, Field> FIELDS =
      Map.ofEntries(
          Map.entry("AgentJoined.runId", Field.SAME),
          Map.entry("AgentJoined.agentId", Field.PUBLIC),
          Map.entry("AgentJoined.joinedAt", Field.PUBLIC),
          Map.entry("AgentJoined.sampleCount", Field.SAME),
          Map.entry("AgentJoined.maxWeight", Field.SAME),
          Map.entry("AgentJoined.publicKey", Field.PUBLIC),
          Map.entry("AgentJoined.keeperKeys", Field.NEVER),
          Map.entry("UpdateSubmitted.runId", Field.SAME),
          Map.entry("UpdateSubmitted.round", Field.SAME),
          Map.entry("UpdateSubmitted.agentId", Field.PUBLIC),
          Map.entry("UpdateSubmitted.maskVersion", Field.SAME),
          Map.entry("UpdateSubmitted.weight", Field.SAME),
          Map.entry("UpdateSubmitted.trainLoss", Field.SAME),
          Map.entry("UpdateSubmitted.trainSeconds", Field.SAME),
          Map.entry("UpdateSubmitted.payloadBytes", Field.SAME),
          Map.entry("UpdateSubmitted.shards", Field.RANDOM), // the mask determines the lengths
          Map.entry("UpdateSubmitted.costProfile", Field.NEVER),
          Map.entry("UpdateSubmitted.blinding", Field.RANDOM), // keepers compare the start
          Map.entry("UpdateSubmitted.unblinds", Field.NEVER),
          Map.entry("UpdateSubmitted.basis", Field.SAME),
          Map.entry("UpdateSubmitted.signature", Field.RANDOM),
          Map.entry("UpdateShard.runId", Field.SAME),
          Map.entry("UpdateShard.round", Field.SAME),
          Map.entry("UpdateShard.agentId", Field.PUBLIC),
          Map.entry("UpdateShard.submission", Field.RANDOM),
          Map.entry("UpdateShard.maskVersion", Field.SAME),
          Map.entry("UpdateShard.kind", Field.PUBLIC),
          Map.entry("UpdateShard.shard", Field.PUBLIC),
          Map.entry("UpdateShard.deltaShards", Field.SAME),
          Map.entry("UpdateShard.importanceShards", Field.SAME),
          Map.entry("UpdateShard.weight", Field.SAME),
          Map.entry("UpdateShard.encoding", Field.SAME),
          Map.entry("UpdateShard.valueCount", Field.PUBLIC),
          // Large rounds repeat the key and the signature here, which are public anyway.
          Map.entry("UpdateShard.signed", Field.NEVER),
          Map.entry("UpdateShard.values", Field.RANDOM),
          Map.entry("AgentRound.round", Field.SAME),
          Map.entry("AgentRound.agentId", Field.PUBLIC),
          Map.entry("AgentRound.trainSeconds", Field.SAME),
          Map.entry("AgentRound.bytesUp", Field.PUBLIC),
          Map.entry("AgentRound.bytesDown", Field.PUBLIC));

  /** Every new field must be classified. Otherwise, it could reveal what the others hide. */
  @Test
  void noFieldFromAgentsRevealsTheirData() {
    Set<String> keepers = Set.copyOf(PARTNERS.names());
    List<IndexedRecord> written = new ArrayList<>(secret.joins());
    written.addAll(secret.submissions());
    written.addAll(secret.updates());
    for (RunLog.At<?> metric : secret.records(Topic.METRICS)) {
      if (((MetricEntry) metric.value()).getEvent() instanceof AgentRound round) {
        written.add(round);
      }
    }
    written.removeIf(record -> keepers.contains(record.get(index(record, "agentId"))));
    Map<String, Set<Object>> values = new TreeMap<>();
    for (IndexedRecord record : written) {
      for (Schema.Field field : record.getSchema().getFields()) {
        values
            .computeIfAbsent(
                record.getSchema().getName() + "." + field.name(), name -> new HashSet<>())
            .add(Optional.ofNullable(record.get(field.pos())));
      }
    }
    assertThat(values.keySet()).isEqualTo(new TreeSet<>(FIELDS.keySet()));
    values.forEach(
        (name, found) -> {
          switch (FIELDS.get(name)) {
            case SAME -> assertThat(found).as(name).hasSize(1);
            case NEVER ->
                assertThat(found)
                    .as(name)
                    .isSubsetOf(Optional.empty(), Optional.of(ByteBuffer.allocate(0)));
            case PUBLIC, RANDOM -> {}
          }
        });
  }

  private static int index(IndexedRecord record, String field) {
    return record.getSchema().getField(field).pos();
  }
}
