package io.coppice.protocol.privacy;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.aggregation.IntegerSum;
import io.coppice.protocol.RunDefinition;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.assertj.core.data.Offset;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class BlindingTest {

  private static final int VALUES = 300;
  private static final List<String> AGENTS = List.of("agent-0", "agent-1", "agent-2", "agent-3");

  private final Partners partners = new Partners("east", "north", "west");
  private final Map<String, RunKeys> keys = new HashMap<>();
  private final Map<String, KeeperKeys> published = new HashMap<>();
  private final Map<String, float[]> updates = new HashMap<>();
  private final Map<String, Blinder> blinders = new HashMap<>();
  private RunDefinition run;

  @BeforeEach
  void join() {
    Random random = new Random(1);
    TreeMap<String, ByteBuffer> agents = new TreeMap<>();
    for (String agent : AGENTS) {
      agents.put(agent, Signatures.encode(Signatures.newKeyPair().getPublic()));
      float[] update = new float[VALUES];
      for (int i = 0; i < VALUES; i++) {
        update[i] = (float) random.nextGaussian() / 100;
      }
      updates.put(agent, update);
    }
    TrainingRun definition = partners.makePrivate(Definitions.run("run"), agents).build();
    run = RunDefinition.stated(definition, 0);
    for (String keeper : partners.names()) {
      keys.put(keeper, RunKeys.create());
      published.put(
          keeper, keys.get(keeper).publish(run, keeper, partners.key(keeper).getPrivate()));
    }
    AGENTS.forEach(agent -> blinders.put(agent, new Blinder(run, published, 7, agent)));
  }

  @Test
  void allKeepersTogetherUnblindTheSum() {
    for (ShardKind kind : ShardKind.values()) {
      IntegerSum sum = blinded(kind, AGENTS);
      partners.names().forEach(keeper -> sum.add(part(kind, keeper, AGENTS)));
      assertIsTheSum(sum, kind, AGENTS);
    }
  }

  @Test
  void sixteenBitsAreUnblindedOnlyByAllKeepers() {
    quantise(16, 0.9);
    assertThat(blind(ShardKind.DELTA, "agent-0").remaining()).isEqualTo(2 * VALUES);
    assertThat(blind(ShardKind.DELTA, "agent-0")).isEqualTo(blind(ShardKind.DELTA, "agent-0"));
    allKeepersTogetherUnblindTheSum();
    sumIsNoiseWithoutOneKeeper();
    everyUpdateHasItsOwnPads();
  }

  @Test
  void valuesBelowTheUnitCountOnAverage() {
    quantise(16, 1);
    FixedPoint numbers = numbers(ShardKind.DELTA);
    float[] small = new float[10_000];
    Arrays.fill(small, (float) (-0.1 * numbers.unit()));
    float[] read =
        new IntegerSum(small.length, 2)
            .add(numbers.encode(run, small, 0, small.length, 1))
            .times(1, 1);
    assertThat(IntStream.range(0, read.length).mapToDouble(i -> read[i]).sum())
        .isBetween(-1100.0, -900.0);
  }

  @Test
  void sixteenBitsFollowTheLearningRate() {
    quantise(16, 0.5);

    assertThat(FixedPoint.of(run, 0, ShardKind.DELTA).largest(run)).isBetween(1.6, 3.0);
    assertThat(numbers(ShardKind.DELTA).largest(run)).isBetween(0.01, 0.02);
    assertThat(numbers(ShardKind.DELTA).unit()).isEqualTo(0x1p-18);
  }

  @Test
  void wideRangeCannotMakeTheUnitCoarse() {
    for (int rates : new int[] {1, 128, 129, 1000}) {
      quantise(rates, 1);
      assertThat(numbers(ShardKind.DELTA).unit()).isLessThan(0.1 / 16);
    }
  }

  private void quantise(int rates, double decay) {
    TrainingRun changed = run.definition();
    changed.getEncoding().setBits(8);
    changed.getTraining().setLearningRate(0.1);
    changed.getTraining().setLearningRateDecay(decay);
    changed.getPrivacy().setRange(rates * 0.1);
    run = RunDefinition.stated(changed, 0);
    AGENTS.forEach(agent -> blinders.put(agent, new Blinder(run, published, 7, agent)));
  }

  @Test
  void sumIsNoiseWithoutOneKeeper() {
    IntegerSum sum = blinded(ShardKind.DELTA, AGENTS);
    sum.add(part(ShardKind.DELTA, "east", AGENTS)).add(part(ShardKind.DELTA, "west", AGENTS));
    assertThat(sum.isWithin(numbers(ShardKind.DELTA).limit())).isFalse();
  }

  @Test
  void sumIsNoiseIfKeepersSawDifferentLists() {
    List<String> fewer = AGENTS.subList(0, 3);
    for (List<String> summed : List.of(AGENTS, fewer)) {
      IntegerSum sum = blinded(ShardKind.DELTA, summed);
      sum.add(part(ShardKind.DELTA, "east", AGENTS));
      sum.add(part(ShardKind.DELTA, "north", AGENTS));
      sum.add(part(ShardKind.DELTA, "west", fewer));
      assertThat(sum.isWithin(numbers(ShardKind.DELTA).limit())).isFalse();
    }
  }

  @Test
  void everyUpdateHasItsOwnPads() {
    ByteBuffer first = blind(ShardKind.DELTA, "agent-0");
    blinders.put("agent-0", new Blinder(run, published, 7, "agent-0"));
    assertThat(blind(ShardKind.DELTA, "agent-0")).isNotEqualTo(first);
  }

  @Test
  void clipsValuesOutOfRange() {
    updates.get("agent-1")[5] = 1e9f;
    updates.get("agent-2")[6] = Float.NEGATIVE_INFINITY;
    IntegerSum sum = blinded(ShardKind.DELTA, AGENTS);
    partners.names().forEach(keeper -> sum.add(part(ShardKind.DELTA, keeper, AGENTS)));
    FixedPoint numbers = numbers(ShardKind.DELTA);
    assertThat(sum.isWithin(numbers.limit())).isTrue();
    double range = run.definition().getPrivacy().getRange();
    float[] result = sum.times(numbers.unit(), 1);
    assertThat((double) result[5]).isBetween(0.9 * range, 2.1 * range);
    assertThat((double) result[6]).isBetween(-2.1 * range, -0.9 * range);
  }

  @Test
  void sumIsNoiseWithoutASecret() {
    Unblinder unblinder = unblinder("east");
    unblinder.add("agent-0", ByteBuffer.allocate(HybridKem.ENCAPSULATION_BYTES));
    unblinder.add("agent-1", ByteBuffer.allocate(0)); // as if this keeper were absent
    assertThat(unblinder.part(ShardKind.DELTA, 0, 4)).isNotNull();
  }

  @Test
  void keysAreValidOnlyForTheirRun() {
    assertThat(RunKeys.isGenuine(run, "east", published.get("east"))).isTrue();
    assertThat(RunKeys.isGenuine(run, "west", published.get("east"))).isFalse();
    TrainingRun twin = TrainingRun.newBuilder(run.definition()).setRunId("twin").build();
    assertThat(RunKeys.isGenuine(RunDefinition.stated(twin, 0), "east", published.get("east")))
        .isFalse();
  }

  /** With such keys in the ledger, no agent could blind its update. */
  @Test
  void signedKeysMustBeUsable() {
    ByteBuffer x25519 = published.get("east").getX25519();
    ByteBuffer mlKem = published.get("east").getMlKem();
    ByteBuffer withoutBits = ByteBuffer.wrap(HexFormat.of().parseHex("300a300506032b656e030100"));
    ByteBuffer smallOrder = ByteBuffer.wrap(x25519.array().clone()).put(12, new byte[32]);
    ByteBuffer outOfRange = ByteBuffer.wrap(mlKem.array().clone()).putShort(22, (short) -1);

    assertThat(isGenuineIfSigned(x25519, mlKem)).isTrue();
    assertThat(isGenuineIfSigned(withoutBits, mlKem)).isFalse();
    assertThat(isGenuineIfSigned(smallOrder, mlKem)).isFalse();
    assertThat(isGenuineIfSigned(x25519, outOfRange)).isFalse();
  }

  private boolean isGenuineIfSigned(ByteBuffer x25519, ByteBuffer mlKem) {
    ByteBuffer signature =
        Signatures.sign(
            ContentDigest.ofValues("KeeperKeys", run.digestBytes(), "east", x25519, mlKem),
            partners.key("east").getPrivate());
    return RunKeys.isGenuine(run, "east", new KeeperKeys(x25519, mlKem, signature));
  }

  private FixedPoint numbers(ShardKind kind) {
    return FixedPoint.of(run, 7, kind);
  }

  private ByteBuffer blind(ShardKind kind, String agent) {
    return blinders.get(agent).blind(kind, 0, updates.get(agent), 0, VALUES);
  }

  private IntegerSum blinded(ShardKind kind, List<String> agents) {
    IntegerSum sum = new IntegerSum(VALUES, numbers(kind).bytesPerValue());
    agents.forEach(agent -> sum.add(blind(kind, agent)));
    return sum;
  }

  private Unblinder unblinder(String keeper) {
    return new Unblinder(
        run, 7, keeper, keys.get(keeper), published.get(keeper), ByteBuffer.allocate(32));
  }

  private ByteBuffer part(ShardKind kind, String keeper, List<String> agents) {
    Unblinder unblinder = unblinder(keeper);
    int own = partners.names().indexOf(keeper);
    for (String agent : agents) {
      unblinder.add(agent, blinders.get(agent).encapsulations().get(own));
    }
    return unblinder.part(kind, 0, VALUES);
  }

  private void assertIsTheSum(IntegerSum sum, ShardKind kind, List<String> agents) {
    FixedPoint numbers = numbers(kind);
    assertThat(sum.isWithin(numbers.limit())).isTrue();
    float[] result = sum.times(numbers.unit(), 1);
    for (int i = 0; i < VALUES; i++) {
      double expected = 0;
      for (String agent : agents) {
        expected += updates.get(agent)[i];
      }
      assertThat((double) result[i])
          .isCloseTo(expected, Offset.offset(agents.size() * numbers.unit() + 1e-8));
    }
  }
}
