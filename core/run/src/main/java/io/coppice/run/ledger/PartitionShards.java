package io.coppice.run.ledger;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.schemas.LogKeys;
import java.util.stream.IntStream;

/**
 * The shards of one partition: all k with k mod {@code partitions} = {@code partition}.
 *
 * @param partitions number of partitions of the topics by shard
 */
public record PartitionShards(int partition, int partitions) {

  public PartitionShards {
    checkArgument(
        partition >= 0 && partition < partitions,
        "There is no partition %d of %d.",
        partition,
        partitions);
  }

  public boolean holds(int shard) {
    return LogKeys.shardPartition(shard, partitions) == partition;
  }

  /** The shards of this partition in ascending order, if there are {@code shards} in all. */
  public IntStream of(int shards) {
    return IntStream.iterate(partition, k -> k < shards, k -> k + partitions);
  }

  /** Number of shards in this partition, if there are {@code shards} in all. */
  public int count(int shards) {
    return shards <= partition ? 0 : (shards - partition - 1) / partitions + 1;
  }

  /** Number of partitions that hold shards of an update. These are always the first ones. */
  public static int involved(int deltaShards, int importanceShards, int partitions) {
    return Math.min(partitions, Math.max(deltaShards, importanceShards));
  }
}
