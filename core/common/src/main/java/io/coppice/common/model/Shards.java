package io.coppice.common.model;

import static io.coppice.common.Preconditions.checkArgument;

/**
 * Cuts a vector into blocks. A block's record stays far below Kafka's usual limit of 1 MB, and
 * blocks are aggregated in parallel.
 *
 * @param valuesPerShard the most values in a block, at least 1
 * @param leadingValues how many of the first values get blocks of their own, so that they can have
 *     another encoding
 */
public record Shards(int valuesPerShard, int leadingValues) {
  public Shards {
    checkArgument(valuesPerShard >= 1, "A shard needs at least 1 value, not %d.", valuesPerShard);
  }

  /** Cuts a vector evenly: only its last block may be shorter. */
  public Shards(int valuesPerShard) {
    this(valuesPerShard, 0);
  }

  /** Number of blocks that hold the leading values. */
  public int leading() {
    return Math.ceilDiv(leadingValues, valuesPerShard);
  }

  /** Number of blocks of a vector. */
  public int count(int values) {
    return leading() + Math.ceilDiv(values - leadingValues, valuesPerShard);
  }

  /** Index of the first value of a block. */
  public int from(int shard) {
    return shard < leading()
        ? shard * valuesPerShard
        : leadingValues + (shard - leading()) * valuesPerShard;
  }

  /** Number of values in a block of a vector. */
  public int length(int values, int shard) {
    return Math.min(valuesPerShard, (shard < leading() ? leadingValues : values) - from(shard));
  }
}
