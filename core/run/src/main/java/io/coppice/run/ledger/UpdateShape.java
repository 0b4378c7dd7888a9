package io.coppice.run.ledger;

import io.coppice.learning.model.Shards;
import io.coppice.run.RunDefinition;
import io.coppice.schemas.MaskPublished;

/**
 * Number of values in an update, and how they are cut into shards.
 *
 * @param deltaValues number of active parameters
 * @param importanceValues number of all parameters; 0 if the round needs no importance
 */
public record UpdateShape(Shards shards, int deltaValues, int importanceValues) {

  /**
   * @param mask the round's mask; its bitmaps are not read
   */
  public static UpdateShape of(RunDefinition run, MaskPublished mask, boolean importance) {
    return new UpdateShape(
        run.shards(), mask.getActiveParameters(), importance ? run.layout().size() : 0);
  }

  public int deltaShards() {
    return shards.count(deltaValues);
  }

  public int importanceShards() {
    return shards.count(importanceValues);
  }
}
