package io.coppice.aggregator.task;

import io.coppice.schemas.Topic;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Reads the past of the log, outside the consumer group. Not thread-safe. If the brokers fail, all
 * methods throw a {@link org.apache.kafka.common.KafkaException}.
 */
public interface History extends AutoCloseable {

  /**
   * The offsets of one partition.
   *
   * @param topicId changes if the topic is deleted and created again
   * @param start of the oldest record that is still there
   * @param stable up to here, all transactions have ended
   * @param end of the next record that will be written
   * @param committed where the consumer group resumes; 0 if it has no offset
   */
  record Offsets(String topicId, long start, long stable, long end, long committed) {}

  /** Asks the brokers for the present offsets of one partition number in each of these topics. */
  Map<Topic, Offsets> offsets(Collection<Topic> topics, int partition);

  /** Asks the brokers for the present offsets of one partition. */
  default Offsets offsets(Topic topic, int partition) {
    return offsets(List.of(topic), partition).get(topic);
  }

  /**
   * Returns the offset of the first record that is not older than a time, or {@link Long#MAX_VALUE}
   * if there is none.
   *
   * @param timestamp milliseconds since the epoch, at least 0
   */
  long offsetAt(Topic topic, int partition, long timestamp);

  /**
   * Reads the committed records from offset {@code from} to before {@code to}, as far as the log
   * still has them. It waits for open transactions. The stream is lazy.
   */
  Stream<RawRecord> read(Topic topic, int partition, long from, long to);

  /**
   * Reads the committed records from the first one that is not older than a time, up to the present
   * stable offset. The stream is lazy.
   *
   * @param timestamp milliseconds since the epoch, at least 0
   */
  default Stream<RawRecord> readSince(Topic topic, int partition, long timestamp) {
    long stable = offsets(topic, partition).stable();
    return read(topic, partition, offsetAt(topic, partition, timestamp), stable);
  }

  /** Closes the connection. A later read opens a new one. */
  @Override
  void close();
}
