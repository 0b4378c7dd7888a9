package io.coppice.serving;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.user.UserError;
import java.io.PrintWriter;
import java.io.Writer;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Sends each line as a record. All have the same key, so that they keep their order. While the
 * brokers are away, records wait in memory.
 */
public final class TopicWriter extends Writer {

  private static final Duration LAST_CHANCE = Duration.ofSeconds(5);

  private final OwnTopic topic;
  private final byte[] key;
  private final PrintWriter err;
  private final KafkaProducer<byte[], byte[]> producer;
  private final StringBuilder line = new StringBuilder();
  private final AtomicLong lost = new AtomicLong();

  /**
   * Creates the topic if it is missing.
   *
   * @throws UserError if the brokers refuse or do not answer
   */
  public TopicWriter(OwnTopic topic, String key, PrintWriter err) throws InterruptedException {
    this.topic = topic;
    this.key = key.getBytes(UTF_8);
    this.err = err;
    topic.create(1, err);
    Map<String, Object> settings =
        topic.settings(
            Map.of(
                "delivery.timeout.ms", Integer.MAX_VALUE, "metadata.max.idle.ms", Long.MAX_VALUE));
    settings.remove("transactional.id");
    producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
  }

  @Override
  public void write(char[] text, int offset, int length) {
    line.append(text, offset, length);
    for (int end; (end = line.indexOf("\n")) >= 0; line.delete(0, end + 1)) {
      var _ =
          producer.send(
              new ProducerRecord<>(topic.name(), key, line.substring(0, end).getBytes(UTF_8)),
              (_, failure) -> {
                if (failure != null && lost.getAndIncrement() == 0) {
                  err.println(
                      Diagnostic.warning("write-refused", topic.refusal(failure).getMessage()));
                }
              });
    }
  }

  /** Does not wait for the brokers, because a camera's frames would pile up. */
  @Override
  public void flush() {}

  /**
   * @throws UserError if a record was not delivered
   */
  @Override
  public void close() {
    producer.close(LAST_CHANCE);
    if (lost.get() > 0) {
      throw UserError.failed(
          "%s did not reach the topic %s.", Figures.count(lost.get(), "record"), topic.name());
    }
  }
}
