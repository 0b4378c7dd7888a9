package io.coppice.protocol.log;

import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.Topic;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Writes records directly to Kafka's brokers, with a transactional producer. */
final class KafkaSink implements RecordSink {

  private final ClusterConfig cluster;
  private final KafkaProducer<String, byte[]> producer;

  /** The result of the latest send; null before the first. */
  private Future<RecordMetadata> last;

  KafkaSink(ClusterConfig cluster, Map<String, Object> settings) {
    this.cluster = cluster;
    this.producer =
        new KafkaProducer<>(settings, new StringSerializer(), new ByteArraySerializer());
    try {
      producer.initTransactions();
    } catch (RuntimeException e) {
      producer.close(Duration.ZERO);
      throw e;
    }
  }

  @Override
  public int partitions(Topic topic) {
    return producer.partitionsFor(cluster.name(topic)).size();
  }

  @Override
  public void begin() {
    producer.beginTransaction();
  }

  @Override
  public void send(Place place, String key, byte[] value) {
    last =
        producer.send(
            new ProducerRecord<>(cluster.name(place.topic()), place.partition(), key, value));
  }

  @Override
  public void flush() {
    producer.flush();
  }

  @Override
  public long commit() {
    producer.commitTransaction();
    return last == null ? 0 : last.resultNow().timestamp(); // a commit waits for every record
  }

  @Override
  public void close() {
    producer.close(Duration.ofSeconds(5));
  }
}
