package io.coppice.protocol.log;

import io.coppice.schemas.Topic;

/** One partition of one topic, like Kafka's {@code TopicPartition}. */
public record Place(Topic topic, int partition) {

  public static Place of(LogReader.Entry entry) {
    return new Place(entry.topic(), entry.partition());
  }

  /** Returns topic and partition, such as {@code updates-3}. */
  @Override
  public String toString() {
    return topic.suffix() + "-" + partition;
  }
}
