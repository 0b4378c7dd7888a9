package io.coppice.protocol.log;

import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.SchemaRegistry;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;

/** The way to brokers that can be reached directly. */
record KafkaTransport(ClusterConfig cluster) implements Transport {

  @Override
  public RecordSource source() {
    return SharedReader.source(cluster).orElseGet(() -> new KafkaSource(cluster));
  }

  /** The client properties may set another time ({@code transaction.timeout.ms}). */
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
