package io.coppice.aggregator;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.aggregator.records.InputRecords;
import io.coppice.aggregator.rounds.RoundCoordinator;
import io.coppice.aggregator.shards.ShardAggregator;
import io.coppice.aggregator.task.TaskProcessor;
import io.coppice.aggregator.task.TaskSetup;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.Summands;
import io.coppice.schemas.Topic;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.Deserializer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.Serializer;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.processor.StreamPartitioner;
import org.apache.kafka.streams.state.StoreBuilder;
import org.apache.kafka.streams.state.Stores;

/**
 * The aggregator's topology: two parts that communicate only through topics.
 *
 * <pre>
 *   updates ----+                                    +--&gt; aggregates, importance, summands
 *               +--&gt; shard aggregator (by shard) ----+
 *   closes -----+                                    +--&gt; checks, digests
 *
 *   runs, commands, agents --+                                +--&gt; rounds, rosters
 *   masks, submissions ------+--&gt; round coordinator (by run) --+--&gt; closes (to all partitions)
 *   checks, digests, ticks --+                                +--&gt; ticks
 * </pre>
 *
 * <p>Processors decode the values, so that invalid ones go to {@code rejects} and do not stop the
 * stream.
 */
public final class AggregatorTopology {

  private AggregatorTopology() {}

  /**
   * Adds both parts to an empty topology, and returns it. Run it with exactly-once processing, or
   * an update may count twice after a failure.
   *
   * @param isOnDisk false to keep the state stores in memory
   */
  public static Topology build(Topology topology, TaskSetup setup, boolean isOnDisk) {
    Deserializer<byte[]> raw = new ByteArrayDeserializer();
    String prefix = setup.prefix();
    LogSerdes serdes = setup.serdes();

    topology
        .addSource("shard-inputs", raw, raw, names(InputRecords.BY_SHARD, prefix))
        .addProcessor(
            "shard-aggregator",
            () -> new ShardAggregator(setup, ShardAggregator.DEFAULT_ROOM),
            "shard-inputs")
        .addStateStore(store(ShardAggregator.STORE, isOnDisk), "shard-aggregator");
    Sinks shards = new Sinks(topology, prefix, "shard-aggregator");
    shards.add(ShardAggregator.AGGREGATES, Topic.AGGREGATES, serdes.aggregates, byShard());
    shards.add(ShardAggregator.IMPORTANCE, Topic.IMPORTANCE, serdes.aggregates, byShard());
    shards.add(ShardAggregator.SUMMANDS, Topic.SUMMANDS, serdes.summands, summandsByShard());
    shards.add(ShardAggregator.CHECKS, Topic.CHECKS, serdes.checks, null);
    shards.add(ShardAggregator.DIGESTS, Topic.DIGESTS, serdes.digests, null);
    shards.add(ShardAggregator.WAKE_UPS, Topic.CLOSES, serdes.closes, toOwnPartition());
    shards.add(ShardAggregator.REJECTS, Topic.REJECTS, serdes.rejects, null);

    topology
        .addSource("run-inputs", raw, raw, names(InputRecords.BY_RUN, prefix))
        .addProcessor("round-coordinator", () -> new RoundCoordinator(setup), "run-inputs")
        .addStateStore(store(RoundCoordinator.STORE, isOnDisk), "round-coordinator");
    Sinks rounds = new Sinks(topology, prefix, "round-coordinator");
    rounds.add(RoundCoordinator.ROUNDS, Topic.ROUNDS, serdes.rounds, null);
    rounds.add(RoundCoordinator.ROSTERS, Topic.ROSTERS, serdes.rounds, null);
    rounds.add(RoundCoordinator.CLOSES, Topic.CLOSES, serdes.closes, toAllPartitions());
    rounds.add(RoundCoordinator.TICKS, Topic.TICKS, serdes.ticks, null);
    rounds.add(RoundCoordinator.WAKE_UPS, Topic.TICKS, serdes.ticks, toOwnPartition());
    rounds.add(RoundCoordinator.REJECTS, Topic.REJECTS, serdes.rejects, null);
    return topology;
  }

  private static String[] names(List<Topic> topics, String prefix) {
    return topics.stream().map(topic -> topic.name(prefix)).toArray(String[]::new);
  }

  /** A state store with a changelog. Its cache writes an entry once per commit. */
  private static StoreBuilder<?> store(String name, boolean isOnDisk) {
    return Stores.keyValueStoreBuilder(
            isOnDisk ? Stores.persistentKeyValueStore(name) : Stores.inMemoryKeyValueStore(name),
            Serdes.String(),
            Serdes.ByteArray())
        .withCachingEnabled();
  }

  /** The outputs of a processor. */
  private record Sinks(Topology topology, String prefix, String processor) {
    /**
     * @param partitioner null to partition by key
     */
    <V> void add(
        String name, Topic topic, Serializer<V> values, StreamPartitioner<byte[], V> partitioner) {
      Serializer<byte[]> keys = new ByteArraySerializer();
      topology.addSink(name, topic.name(prefix), keys, values, partitioner, processor);
    }
  }

  private static StreamPartitioner<byte[], AggregateShard> byShard() {
    return (topic, key, aggregate, partitions) ->
        Optional.of(
            Set.of(LogKeys.shardPartition(aggregate.getRunId(), aggregate.getShard(), partitions)));
  }

  private static StreamPartitioner<byte[], Summands> summandsByShard() {
    return (topic, key, list, partitions) ->
        Optional.of(Set.of(LogKeys.shardPartition(list.getRunId(), list.getShard(), partitions)));
  }

  /** Sends a wake-up record back to its task. */
  private static <V> StreamPartitioner<byte[], V> toOwnPartition() {
    return (topic, key, nothing, partitions) ->
        Optional.of(
            Set.of(
                Integer.valueOf(new String(key, UTF_8).substring(TaskProcessor.WAKE_UP.length()))));
  }

  /** Sends a record to every partition (KIP-837). */
  private static StreamPartitioner<byte[], LedgerEntry> toAllPartitions() {
    return (topic, key, closed, partitions) ->
        Optional.of(IntStream.range(0, partitions).boxed().collect(Collectors.toSet()));
  }
}
