package io.coppice.protocol.privacy;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.aggregation.IntegerSum;
import io.coppice.common.model.Shards;
import io.coppice.protocol.RunDefinition;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.IntStream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;

/**
 * The sum equals that of the plain updates to the last bit, whoever drops out and however vectors
 * are cut.
 */
class BlindedRoundPropertyTest {

  private static final List<String> KEEPERS = List.of("east", "north", "south", "west");

  @Property(tries = 40)
  void sumMatchesTheContributorsNumbers(
      @ForAll @IntRange(min = 2, max = 4) int keepers,
      @ForAll @IntRange(min = 1, max = 7) int agents,
      @ForAll @IntRange(min = 1, max = 50) int values,
      @ForAll @IntRange(min = 1, max = 60) int perShard,
      @ForAll ShardKind kind,
      @ForAll long seed) {
    Random random = new Random(seed);
    List<String> names = KEEPERS.subList(0, keepers);
    Partners partners = new Partners(names.toArray(String[]::new));
    TreeMap<String, ByteBuffer> trusted = new TreeMap<>();
    IntStream.range(0, agents)
        .forEach(
            a -> trusted.put("agent-" + a, Signatures.encode(Signatures.newKeyPair().getPublic())));
    RunDefinition run =
        RunDefinition.stated(partners.makePrivate(Definitions.run("run"), trusted).build(), 0);
    Map<String, RunKeys> keys = new HashMap<>();
    Map<String, KeeperKeys> published = new HashMap<>();
    for (String keeper : names) {
      keys.put(keeper, RunKeys.create());
      published.put(
          keeper, keys.get(keeper).publish(run, keeper, partners.key(keeper).getPrivate()));
    }

    Map<String, Blinder> blinders = new TreeMap<>();
    Map<String, float[]> updates = new HashMap<>();
    for (String agent : trusted.keySet()) {
      if (random.nextInt(4) > 0) { // the others have dropped out
        blinders.put(agent, new Blinder(run, published, 3, agent));
        float[] update = new float[values];
        for (int i = 0; i < values; i++) {
          update[i] = (float) random.nextGaussian();
        }
        updates.put(agent, update);
      }
    }
    Shards shards = new Shards(perShard);
    FixedPoint numbers = FixedPoint.of(run, 3, kind);
    for (int s = 0; s < shards.count(values); s++) {
      int count = shards.length(values, s);
      IntegerSum sum = new IntegerSum(count, numbers.bytesPerValue());
      IntegerSum plain = new IntegerSum(count, numbers.bytesPerValue());
      for (var blinder : blinders.entrySet()) {
        float[] update = updates.get(blinder.getKey());
        sum.add(blinder.getValue().blind(kind, s, update, shards.from(s), count));
        plain.add(numbers.encode(run, update, shards.from(s), count, 0));
      }
      for (int k = 0; k < keepers; k++) {
        String keeper = names.get(k);
        Unblinder unblinder =
            new Unblinder(
                run, 3, keeper, keys.get(keeper), published.get(keeper), ByteBuffer.allocate(32));
        int own = k;
        blinders.forEach(
            (agent, blinder) -> unblinder.add(agent, blinder.encapsulations().get(own)));
        sum.add(unblinder.part(kind, s, count));
      }
      assertThat(sum.toBytes()).isEqualTo(plain.toBytes());
      assertThat(sum.isWithin(numbers.limit())).isTrue();
    }
  }
}
