package io.coppice.protocol.log;

import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.SchemaRegistry;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;

/** Connects to the log directly at Kafka's brokers, without a relay. */
record KafkaTransport(ClusterConfig cluster) implements Transport {

  @Override
  public RecordSource source() {
    return SharedReader.source(cluster).orElseGet(() -> new KafkaSource(cluster));
  }

  @Override
  public RecordSource followingSource() {
    return new KafkaTransport(cluster.forFollowing()).source();
  }

  /**
   * Opens a transactional producer. {@code transaction.timeout.ms} in the client properties
   * overrides {@code longest}.
   */
  @Override
  public RecordSink sink(String id, Optional<Duration> longest) {
    Map<String, Object> settings = cluster.writer(id);
    longest.ifPresent(
        time -> settings.putIfAbsent("transaction.timeout.ms", Math.toIntExact(time.toMillis())));
    return new KafkaSink(cluster, settings);
  }

  @Override
  public SchemaRegistry registry() {
    return cluster.newRegistry();
  }
}
