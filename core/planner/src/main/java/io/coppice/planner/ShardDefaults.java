package io.coppice.planner;

import static io.coppice.run.settings.Settings.SHARD_VALUES;

import io.coppice.run.TrainingPlan;

/** Cuts a small network into several shards, so that several aggregators share its sums. */
final class ShardDefaults {

  /** Enough that several remain when pruning has removed most values. */
  private static final int SHARDS = 8;

  /** Each shard costs the coordinator a check per update. */
  private static final int SHARDS_OF_LARGE_RUNS = 4;

  /** Below this, a record costs more than the sum of its values. */
  private static final int MIN_VALUES = 7_680;

  /** Encodings with few bits have a scale for each block. Whole blocks keep their results. */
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
    // A small coalition has one aggregator, in its host, and its thin links count more.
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
