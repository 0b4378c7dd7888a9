package io.coppice.protocol.ledger;

import io.coppice.schemas.LogKeys;
import java.util.stream.IntStream;

/**
 * The shards of a run that share one Kafka partition: all shard numbers k with k mod {@code
 * partitions} = {@code first}.
 *
 * @param partitions number of partitions of the topics that are partitioned by shard
 */
public record PartitionShards(int first, int partitions) {

  /** The shards that a run has in a partition: the inverse of {@link LogKeys#shardPartition}. */
  public static PartitionShards in(String runId, int partition, int partitions) {
    return with(partition - LogKeys.shardPartition(runId, 0, partitions), partitions);
  }

  /** The shards in the same partition as {@code shard}, including {@code shard} itself. */
  public static PartitionShards with(int shard, int partitions) {
    return new PartitionShards(Math.floorMod(shard, partitions), partitions);
  }

  /** The number of the shard that is at this index within the partition. */
  public int get(int index) {
    return first + index * partitions;
  }

  /** The shards of this partition in ascending order, if there are {@code shards} in all. */
  public IntStream of(int shards) {
    return IntStream.range(0, count(shards)).map(this::get);
  }

  /** Number of shards in this partition, if there are {@code shards} in all. */
  public int count(int shards) {
    return shards <= first ? 0 : (shards - first - 1) / partitions + 1;
  }

  /** Number of partitions that hold shards of an update. */
  public static int involved(int deltaShards, int importanceShards, int partitions) {
    return Math.min(partitions, Math.max(deltaShards, importanceShards));
  }
}
