package io.coppice.schemas;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.apache.avro.Schema;
import org.apache.avro.specific.SpecificData;
import org.apache.avro.specific.SpecificRecord;

/**
 * All topics of Avro records: name, type of the values, partitioning and retention.
 *
 * <p>All topics {@link Partitioning#BY_RUN by run} have the same number of partitions. So all
 * records of a run for the coordinator have the same partition number. Topics {@link
 * Partitioning#BY_SHARD by shard} follow {@link LogKeys#shardPartition}.
 */
public enum Topic {
  RUNS("runs", TrainingRun.class, Partitioning.BY_RUN, Retention.FOREVER),
  /** User commands: stop and resume. */
  COMMANDS("commands", RunCommand.class, Partitioning.BY_RUN, Retention.FOREVER),
  AGENTS("agents", AgentJoined.class, Partitioning.BY_RUN, Retention.COMPACTED),
  UPDATES("updates", UpdateShard.class, Partitioning.BY_SHARD, Retention.FOREVER),
  SUBMISSIONS("submissions", UpdateSubmitted.class, Partitioning.BY_RUN, Retention.FOREVER),
  /** The ledger. Of a large open run it has only a short copy, without lists of agents. */
  ROUNDS("rounds", LedgerEntry.class, Partitioning.BY_RUN, Retention.FOREVER),
  /** The ledger of a large open run. Agents do not read it. */
  ROSTERS("rosters", LedgerEntry.class, Partitioning.BY_RUN, Retention.FOREVER),
  AGGREGATES("aggregates", AggregateShard.class, Partitioning.BY_SHARD, Retention.FOREVER),
  /** Aggregated importance. Agents do not read it, which saves traffic. */
  IMPORTANCE("importance", AggregateShard.class, Partitioning.BY_SHARD, Retention.FOREVER),
  /** The updates in each aggregate of a large open run. Agents do not read it. */
  SUMMANDS("summands", Summands.class, Partitioning.BY_SHARD, Retention.FOREVER),
  MASKS("masks", MaskPublished.class, Partitioning.BY_RUN, Retention.FOREVER),
  CHECKPOINTS("checkpoints", CheckpointShard.class, Partitioning.BY_SHARD, Retention.COMPACTED),
  /** Initial weights of networks that are not Coppice's own. */
  MODELS("models", CheckpointShard.class, Partitioning.BY_SHARD, Retention.FOREVER),
  METRICS("metrics", MetricEntry.class, Partitioning.BY_RUN, Retention.FOREVER),
  REJECTS("rejects", RejectedRecord.class, Partitioning.BY_SHARD, Retention.MONTH),

  // Further public topics go here. The digests of bundles depend on the order of those above.

  // Internal topics are kept for longer than any outage, because open rounds need them.

  /** Checks of updates, from shard aggregators to the round coordinator. */
  CHECKS("internal.checks", UpdateChecked.class, Partitioning.BY_RUN, Retention.MONTH),
  /** Closed rounds, from the round coordinator to all shard aggregators. */
  CLOSES("internal.closes", LedgerEntry.class, Partitioning.BY_SHARD, Retention.MONTH),
  /** Digests of aggregates, from shard aggregators to the round coordinator. */
  DIGESTS("internal.digests", AggregateDigests.class, Partitioning.BY_RUN, Retention.MONTH),
  /** Lets time pass in the log, for deadlines. */
  TICKS("internal.ticks", Tick.class, Partitioning.BY_RUN, Retention.DAY);

  /**
   * How records find their partition: {@link LogKeys#runPartition} or {@link
   * LogKeys#shardPartition}.
   */
  public enum Partitioning {
    BY_RUN,
    BY_SHARD
  }

  /** How long the brokers keep a topic's records. */
  public enum Retention {
    /** Evidence: stays until its run is archived. */
    FOREVER(Map.of("cleanup.policy", "delete", "retention.ms", "-1", "retention.bytes", "-1")),
    /** Keeps the last record of each key forever. */
    COMPACTED(Map.of("cleanup.policy", "compact")),
    /** Compacts a changelog. Its timestamps mean nothing to us. */
    STATE(Map.of("cleanup.policy", "compact")),
    MONTH(
        Map.of("cleanup.policy", "delete", "retention.ms", String.valueOf(30L * 24 * 3600 * 1000))),
    DAY(Map.of("cleanup.policy", "delete", "retention.ms", String.valueOf(24L * 3600 * 1000)));

    private final Map<String, String> configs;

    Retention(Map<String, String> configs) {
      this.configs = configs;
    }

    boolean isPermanent() {
      return this != MONTH && this != DAY;
    }

    /**
     * Kafka's settings for a topic, as far as the log depends on them.
     *
     * @param recordBytes size of the largest record
     */
    public Map<String, String> configs(int recordBytes) {
      Map<String, String> all = new TreeMap<>(configs);
      if (this != STATE) {
        all.put("message.timestamp.type", "LogAppendTime");
        all.put(COMPRESSION, "uncompressed");
      }
      all.put(RECORD_BYTES, String.valueOf(recordBytes));
      return all;
    }
  }

  /** Nearly all bytes of a run. Archiving deletes them; its ledger, masks and last model stay. */
  public static final List<Topic> ARCHIVED =
      List.of(UPDATES, AGGREGATES, IMPORTANCE, SUMMANDS, MODELS);

  /** Large enough for masks of large models: one bit per weight. */
  public static final int MAX_RECORD_BYTES = 16 << 20;

  /** Large enough for small models. Every cluster must allow it. */
  public static final int MIN_RECORD_BYTES = 1 << 20;

  /** The header in which an aggregator numbers its ledger entries and aggregates. */
  public static final String SEQUENCE_HEADER = "sequence";

  static final String RECORD_BYTES = "max.message.bytes";

  /**
   * A broker limits the size of a record as it stores it. Stored compressed, a few kilobytes could
   * fill the heap of every reader, again after each restart.
   */
  static final String COMPRESSION = "compression.type";

  private final String suffix;
  private final Class<? extends SpecificRecord> type;
  private final Partitioning partitioning;
  private final Retention retention;

  Topic(
      String suffix,
      Class<? extends SpecificRecord> type,
      Partitioning partitioning,
      Retention retention) {
    this.suffix = suffix;
    this.type = type;
    this.partitioning = partitioning;
    this.retention = retention;
  }

  /**
   * Returns the topic's full name, such as {@code coppice.rounds} for the prefix {@code coppice.}.
   */
  public String name(String prefix) {
    return prefix + suffix;
  }

  /** Returns the name without the prefix, such as {@code rounds} or {@code internal.ticks}. */
  public String suffix() {
    return suffix;
  }

  /** Returns the Avro class of the topic's values. */
  public Class<? extends SpecificRecord> type() {
    return type;
  }

  /** Returns the schema that this version writes the topic's values with. */
  Schema schema() {
    return SpecificData.get().getSchema(type);
  }

  public Partitioning partitioning() {
    return partitioning;
  }

  public Retention retention() {
    return retention;
  }

  /** Whether only the services use it. Internal topics are not evidence. */
  public boolean isInternal() {
    return suffix.startsWith("internal.");
  }

  /** Finds the topic with this {@link #suffix}; empty if there is none. */
  public static Optional<Topic> bySuffix(String suffix) {
    return Arrays.stream(values()).filter(topic -> topic.suffix.equals(suffix)).findFirst();
  }

  /** Kafka's settings for the topic, as far as the log depends on them. */
  public Map<String, String> configs() {
    return retention.configs(MAX_RECORD_BYTES);
  }
}
