package io.coppice.common.model;

import static io.coppice.common.Preconditions.checkArgument;

/**
 * Cuts a vector into blocks. A block's record stays far below Kafka's usual limit of 1 MB, and
 * blocks are aggregated in parallel.
 *
 * @param valuesPerShard values in every block but the last, at least 1
 */
public record Shards(int valuesPerShard) {

  public Shards {
    checkArgument(valuesPerShard >= 1, "A shard needs at least 1 value, not %d.", valuesPerShard);
  }

  /** Number of blocks of a vector. */
  public int count(int values) {
    return Math.ceilDiv(values, valuesPerShard);
  }

  /** Index of the first value of a block. */
  public int from(int shard) {
    return shard * valuesPerShard;
  }

  /** Number of values in a block of a vector. */
  public int length(int values, int shard) {
    return Math.min(valuesPerShard, values - from(shard));
  }
}
