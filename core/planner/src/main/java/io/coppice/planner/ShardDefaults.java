package io.coppice.planner;

import static io.coppice.run.settings.Settings.SHARD_VALUES;

import io.coppice.run.TrainingPlan;

/**
 * Splits the updates of a small network into several blocks ("shards"), so that several aggregators
 * can sum them in parallel.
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
    // Small federations on one host have a single aggregator, so more shards would only add
    // traffic.
    boolean isCluster =
        draft.facts().members().isEmpty()
            && run.definition().getParticipation().getExpectedAgents() >= MIN_AGENTS;
    if (run.hasExactSums() || !(isCluster || run.isLarge())) {
      return;
    }
    int shards =
        Math.clamp(
            run.layout().size() / MIN_VALUES, 1, run.isLarge() ? SHARDS_OF_LARGE_RUNS : SHARDS);
    int values = Math.ceilDiv(run.layout().size(), shards * BLOCK_VALUES) * BLOCK_VALUES;
    if (shards > 1 && values < run.shards().valuesPerShard()) {
      draft.choose(SHARD_VALUES, values, "several aggregators can share the sums of a round");
    }
  }
}
