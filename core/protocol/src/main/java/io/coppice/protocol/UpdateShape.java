package io.coppice.protocol;

import io.coppice.common.model.Shards;
import io.coppice.schemas.ShardKind;

/**
 * Number of values in an update, and how they are cut into shards.
 *
 * @param shards how the delta is cut
 * @param deltaValues length of the vector that all readers apply, such as the active parameters
 * @param importanceValues length of the upload (importance, then validation sums); 0 if the round
 *     has none
 */
public record UpdateShape(Shards shards, int deltaValues, int importanceValues) {

  public int deltaShards() {
    return shards.count(deltaValues);
  }

  public int importanceShards() {
    return shards(ShardKind.IMPORTANCE).count(importanceValues);
  }

  /** Length of the whole vector of a kind. */
  public int values(ShardKind kind) {
    return kind == ShardKind.DELTA ? deltaValues : importanceValues;
  }

  /** How the vector of a kind is cut. */
  public Shards shards(ShardKind kind) {
    return kind == ShardKind.DELTA ? shards : new Shards(shards.valuesPerShard());
  }
}
