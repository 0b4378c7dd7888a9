package io.coppice.protocol.log;

import io.coppice.protocol.RunDefinition;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.Topic;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.EnumMap;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.apache.avro.specific.SpecificRecord;

/**
 * Writes a run's records in transactions: all become visible, or none. A new writer with the same
 * id fences the old one and aborts its open transaction. Used by one thread.
 */
public final class TransactionalWriter implements AutoCloseable {

  private final ClusterConfig cluster;
  private final String runId;
  private final RecordSink sink;
  private final Map<Topic, Integer> partitions = new EnumMap<>(Topic.class);
  private long bytesWritten;

  TransactionalWriter(ClusterConfig cluster, RecordSink sink, String runId) {
    this.cluster = cluster;
    this.runId = runId;
    this.sink = sink;
  }

  public int partitions(Topic topic) {
    return partitions.computeIfAbsent(topic, sink::partitions);
  }

  public void begin() {
    sink.begin();
  }

  /** See {@link RecordSink#beginUpdate}. */
  public void beginUpdate(int round, BooleanSupplier stopped) {
    sink.beginUpdate(runId, round, stopped);
  }

  /** Adds a record to the transaction, in the run's partition of a topic. */
  public <T extends SpecificRecord> void sendByRun(
      Topic topic, RecordSerde<T> serde, String key, T record) {
    send(topic, LogKeys.runPartition(runId, partitions(topic)), serde, key, record);
  }

  /** Adds an event of the topic {@code metrics} to the transaction. */
  public void sendMetric(LogSerdes serdes, SpecificRecord event) {
    sendByRun(Topic.METRICS, serdes.metrics, runId, new MetricEntry(runId, event));
  }

  /**
   * Adds a request to join the run to the transaction. Sample count and maximum weight default to
   * 1.
   *
   * @param details may override these defaults, and set other fields
   */
  public void sendJoin(
      LogSerdes serdes, String name, ByteBuffer key, Consumer<AgentJoined.Builder> details) {
    AgentJoined.Builder joined =
        AgentJoined.newBuilder().setRunId(runId).setAgentId(name).setJoinedAt(Instant.now());
    details.accept(joined.setPublicKey(key).setSampleCount(1).setMaxWeight(1));
    sendByRun(Topic.AGENTS, serdes.agents, LogKeys.agent(runId, name), joined.build());
  }

  /** Adds a record to the transaction, in a shard's partition of a topic. */
  public <T extends SpecificRecord> void sendByShard(
      RunDefinition run, Topic topic, RecordSerde<T> serde, String key, int shard, T record) {
    if (run.isPrivate()
        && topic == Topic.UPDATES
        && !cluster.isRelayed()
        && shard > 0
        && shard % partitions(topic) == 0) {
      flush(); // brokers deliver whole batches, but a keeper wants only its shards
    }
    send(topic, run.partitionOf(shard, partitions(topic)), serde, key, record);
  }

  private <T extends SpecificRecord> void send(
      Topic topic, int partition, RecordSerde<T> serde, String key, T record) {
    byte[] value = serde.serialize(cluster.name(topic), record);
    bytesWritten += key.length() + value.length;
    sink.send(new Place(topic, partition), key, value);
  }

  /** Waits until the brokers have all records. They stay invisible until the commit. */
  public void flush() {
    sink.flush();
  }

  /** Makes the records visible; returns the timestamp of the last one. */
  public long commit() {
    return sink.commit();
  }

  /** Bytes of all keys and values written so far. */
  public long bytesWritten() {
    return bytesWritten;
  }

  @Override
  public void close() {
    sink.close();
  }
}
