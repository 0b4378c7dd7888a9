package io.coppice.service;

import io.coppice.common.user.UserError;
import io.coppice.schemas.TopicCatalogue.Sizing;
import java.util.Optional;
import picocli.CommandLine.Option;

/** Options for topics that do not exist yet. Shared by all commands that may create them. */
public final class TopicOptions {

  @Option(
      names = "--shard-partitions",
      paramLabel = "N",
      defaultValue = "${COPPICE_SHARD_PARTITIONS:-12}")
  private int shardPartitions;

  @Option(
      names = "--run-partitions",
      paramLabel = "N",
      defaultValue = "${COPPICE_RUN_PARTITIONS:-4}")
  private int runPartitions;

  @Option(names = "--replication", paramLabel = "N", defaultValue = "${COPPICE_REPLICATION}")
  private Short replication;

  /**
   * @throws UserError if one is below 1
   */
  public Sizing sizing() {
    if (shardPartitions < 1 || runPartitions < 1 || (replication != null && replication < 1)) {
      throw UserError.badInput(
          "--shard-partitions, --run-partitions and --replication must be at least 1.");
    }
    return new Sizing(shardPartitions, runPartitions, Optional.ofNullable(replication));
  }
}
