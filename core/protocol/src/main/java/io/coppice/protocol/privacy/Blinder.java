package io.coppice.protocol.privacy;

import io.coppice.common.aggregation.IntegerSum;
import io.coppice.common.random.SplitMix64;
import io.coppice.protocol.RunDefinition;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.ShardKind;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Blinds one update for secure aggregation. To every shard it adds one <em>pad</em> per keeper:
 * pseudorandom numbers that only the agent and that keeper can derive. Every update gets new pads,
 * because otherwise anybody could read the difference of two updates.
 */
public final class Blinder {

  private static volatile boolean roundsRepeatably;

  private final RunDefinition run;
  private final int round;

  /**
   * Seeds stochastic rounding. It is fixed for this update, so that one pad never hides two
   * different roundings of a shard.
   */
  private final long roundingSeed;

  private final List<PadSecret> secrets = new ArrayList<>();
  private final List<ByteBuffer> encapsulations = new ArrayList<>();

  /**
   * @param keepers the keys of the round's keepers, by name
   * @param agentId the update's sender
   */
  public Blinder(RunDefinition run, Map<String, KeeperKeys> keepers, int round, String agentId) {
    this.run = run;
    this.round = round;
    roundingSeed =
        roundsRepeatably
            ? SplitMix64.seed(SplitMix64.seed(agentId), round)
            : new SecureRandom().nextLong();
    ByteBuffer definition = run.digestBytes();
    try {
      for (String keeper : run.definition().getPrivacy().getKeepers()) {
        if (run.mayLackKeepers() && !keepers.containsKey(keeper)) {
          encapsulations.add(ByteBuffer.allocate(0));
          continue;
        }
        PadSecret.Fresh fresh =
            PadSecret.create(
                new PadSecret.Context(definition, round, agentId, keeper, keepers.get(keeper)));
        secrets.add(fresh.secret());
        encapsulations.add(fresh.encapsulation());
      }
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("The update cannot be blinded: " + e.getMessage(), e);
    }
  }

  /**
   * Makes all agents of this process round an update in the same way in every run. Pads stay
   * secret. Only a process without real partners may call this, because equal rounding would make
   * the difference of two runs' sums more exact.
   */
  public static void roundRepeatably() {
    roundsRepeatably = true;
  }

  /** Whether bytes have the length of an encapsulated secret. */
  public static boolean isEncapsulation(ByteBuffer bytes) {
    return bytes.remaining() == HybridKem.ENCAPSULATION_BYTES;
  }

  /**
   * The encapsulated secrets of the pads, one for each keeper in the order of the definition. That
   * of an absent keeper is empty.
   */
  public List<ByteBuffer> encapsulations() {
    return encapsulations;
  }

  /**
   * Converts one shard to fixed point, and adds the pads.
   *
   * @param values the whole vector
   * @param from index of the shard's first value
   */
  public ByteBuffer blind(ShardKind kind, int shard, float[] values, int from, int count) {
    return blind(
        kind,
        shard,
        FixedPoint.of(run, round, kind, shard)
            .encode(run, values, from, count, roundingSeed + shard));
  }

  /** Adds the pads to a shard that is already encoded as the run's fixed-point integers. */
  public ByteBuffer blind(ShardKind kind, int shard, ByteBuffer numbers) {
    int bytesPerValue = FixedPoint.of(run, round, kind, shard).bytesPerValue();
    IntegerSum sum =
        new IntegerSum(numbers.remaining() / bytesPerValue, bytesPerValue).add(numbers);
    try {
      for (PadSecret secret : secrets) {
        sum.add(secret.pad(kind, shard, numbers.remaining()));
      }
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("The update cannot be blinded: " + e.getMessage(), e);
    }
    return sum.toBytes();
  }
}
