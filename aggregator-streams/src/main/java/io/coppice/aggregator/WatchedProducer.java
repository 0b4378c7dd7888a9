package io.coppice.aggregator;

import io.coppice.aggregator.observe.Fences;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The producer of a stream thread. It reports how its transactions end, because Streams handles a
 * fenced producer without telling the application.
 */
final class WatchedProducer extends KafkaProducer<byte[], byte[]> {

  private final Supplier<Allowance> allowance;
  private final Fences fences;
  private final Duration timeout;
  private long beganAt;

  /** Why the brokers refuse the open transaction; null if they do not. */
  private volatile Exception refusal;

  /**
   * @param allowance returns that of the calling thread
   */
  WatchedProducer(Map<String, Object> settings, Supplier<Allowance> allowance, Fences fences) {
    super(settings, new ByteArraySerializer(), new ByteArraySerializer());
    this.allowance = allowance;
    this.fences = fences;
    Object millis = settings.get(ProducerConfig.TRANSACTION_TIMEOUT_CONFIG);
    this.timeout = Duration.ofMillis(Long.parseLong(millis.toString().strip()));
  }

  @Override
  public void beginTransaction() {
    beganAt = System.nanoTime();
    refusal = null;
    super.beginTransaction();
  }

  @Override
  public Future<RecordMetadata> send(ProducerRecord<byte[], byte[]> record, Callback callback) {
    return super.send(
        record,
        (written, failure) -> {
          note(failure);
          callback.onCompletion(written, failure);
        });
  }

  @Override
  public void sendOffsetsToTransaction(
      Map<TopicPartition, OffsetAndMetadata> offsets, ConsumerGroupMetadata group) {
    watch(() -> super.sendOffsetsToTransaction(offsets, group));
  }

  @Override
  public void commitTransaction() {
    watch(super::commitTransaction);
    allowance.get().ended((double) (System.nanoTime() - beganAt) / timeout.toNanos());
    fences.committed();
  }

  @Override
  public void abortTransaction() {
    Duration age = Duration.ofNanos(System.nanoTime() - beganAt);
    allowance.get().ended(Math.max(1, (double) age.toNanos() / timeout.toNanos()));
    if (refusal != null) {
      fences.fenced(age, timeout, refusal);
      refusal = null;
    }
    super.abortTransaction();
  }

  private void watch(Runnable request) {
    try {
      request.run();
    } catch (KafkaException e) {
      note(e);
      throw e;
    }
  }

  private void note(Exception failure) {
    if (refusal == null && !(failure instanceof RetriableException)) {
      refusal = failure;
    }
  }
}
