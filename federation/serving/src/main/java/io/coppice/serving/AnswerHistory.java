package io.coppice.serving;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.header.Header;

/**
 * Searches the output topic to find which input records already have a prediction ("answer"). The
 * offsets of a consumer group are not enough, because Kafka deletes them after seven idle days, and
 * tools can reset them.
 */
final class AnswerHistory implements AutoCloseable {

  /**
   * Each answer has this header. Its value is a prefix that identifies the consumer group and the
   * input partition, followed by the input record's offset.
   */
  static final String HEADER = "coppice-source";

  /**
   * Limits the backward search, because an output partition may hold no answer with the prefix at
   * all.
   */
  private static final int MAX_SEARCHED = 100_000;

  private static final Duration POLL = Duration.ofMillis(200);
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  private final KafkaConsumer<byte[], byte[]> reader;

  AnswerHistory(OwnTopic output) {
    reader = output.newReader(Map.of("auto.offset.reset", "earliest"));
  }

  /** The offset after the last answered record of an input partition; 0 if none is found. */
  long answered(TopicPartition output, String prefix) {
    List<TopicPartition> only = List.of(output);
    reader.assign(only);
    long first = reader.beginningOffsets(only).get(output);
    long end = reader.endOffsets(only).get(output);
    long answered = 0;
    for (int count = 100; answered == 0 && end > first && count <= MAX_SEARCHED; count *= 10) {
      long from = Math.max(first, end - count);
      reader.seek(output, from);
      long giveUp = System.nanoTime() + PATIENCE.toNanos();
      while (reader.position(output) < end) {
        if (System.nanoTime() - giveUp > 0) {
          throw new TimeoutException("The brokers do not send the answers in " + output + ".");
        }
        for (ConsumerRecord<byte[], byte[]> answer : reader.poll(POLL)) {
          answered = Math.max(answered, offset(answer.headers().lastHeader(HEADER), prefix) + 1);
        }
      }
      end = from;
    }
    return answered;
  }

  /** The input offset in a header; -1 if the header is missing, or has another prefix. */
  private static long offset(Header header, String prefix) {
    String text = header == null || header.value() == null ? "" : new String(header.value(), UTF_8);
    String rest = text.startsWith(prefix) ? text.substring(prefix.length()) : "";
    return rest.matches("\\d{1,18}") ? Long.parseLong(rest) : -1;
  }

  @Override
  public void close() {
    reader.close();
  }
}
