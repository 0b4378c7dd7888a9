package io.coppice.planner;

import static io.coppice.run.settings.Settings.SHARD_VALUES;

import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.schemas.Privacy;
import java.util.Objects;

/**
 * Splits the updates of a small network into several blocks ("shards"), so that several aggregators
 * can sum them in parallel, and keepers can divide their checking evenly.
 */
final class ShardDefaults {

  /** The most shards by default: enough that several remain after heavy pruning. */
  private static final int SHARDS = 8;

  /**
   * The most shards in a run with many agents. It is lower, because each shard of each agent's
   * update must be checked.
   */
  private static final int SHARDS_OF_LARGE_RUNS = 4;

  /**
   * The minimum number of values per shard. With fewer, handling the Kafka record takes longer than
   * summing them.
   */
  private static final int MIN_VALUES = 7_680;

  /**
   * Shards are multiples of the quantisation block, so that sharding does not change quantised
   * values.
   */
  private static final int BLOCK_VALUES = 256;

  private static final int MIN_AGENTS = 5;

  private static final int SHARDS_PER_KEEPER = 3;

  /** Limits the shards of the early rounds and checkpoints, which may be far less sparse. */
  private static final int MAX_SHARDS_OF_MODEL = 128;

  private ShardDefaults() {}

  static void choose(RunDraft draft) {
    if (draft.facts().purpose() != Purpose.OPERATOR || draft.content(SHARD_VALUES).isPresent()) {
      return;
    }
    TrainingPlan run;
    try {
      run = TrainingPlan.of(new DefinitionBuilder(draft).unchecked(), 0);
    } catch (IllegalArgumentException _) {
      return; // the validator will say what is wrong with the network
    }
    int forAggregators = forAggregators(draft, run);
    int values = Math.min(forAggregators, forKeepers(run));
    if (values < run.shards().valuesPerShard()) {
      draft.choose(
          SHARD_VALUES,
          values,
          values == forAggregators
              ? "several aggregators can share the sums of a round"
              : "the keepers share the checking of a round");
    }
  }

  private static int forKeepers(TrainingPlan run) {
    Privacy privacy = run.definition().getPrivacy();
    if (!run.hasReceipts() || run.hasExactSums() || privacy.getKeepers() == null) {
      return Integer.MAX_VALUE;
    }
    int size = run.layout().size();
    double density =
        Objects.requireNonNullElse(run.definition().getPruning().getTargetDensity(), 1.0);
    int active = (int) (density * size);
    int shards = Math.min(active / MIN_VALUES, SHARDS_PER_KEEPER * run.keepers().size());
    return Math.max(
        valuesOf(active, shards),
        valuesOf(MaskPolicy.mostActiveParameters(run), MAX_SHARDS_OF_MODEL));
  }

  /** The values per shard that cut a vector into so many; no limit for fewer than two. */
  private static int valuesOf(int length, int shards) {
    return shards > 1
        ? Math.ceilDiv(length, shards * BLOCK_VALUES) * BLOCK_VALUES
        : Integer.MAX_VALUE;
  }

  private static int forAggregators(RunDraft draft, TrainingPlan run) {
    // Small federations on one host have a single aggregator, so more shards would only add
    // traffic.
    boolean isCluster =
        draft.facts().members().isEmpty()
            && run.definition().getParticipation().getExpectedAgents() >= MIN_AGENTS;
    if (run.hasExactSums() || !(isCluster || run.isLarge())) {
      return Integer.MAX_VALUE;
    }
    int shards =
        Math.clamp(
            run.layout().size() / MIN_VALUES, 1, run.isLarge() ? SHARDS_OF_LARGE_RUNS : SHARDS);
    return valuesOf(run.layout().size(), shards);
  }
}
