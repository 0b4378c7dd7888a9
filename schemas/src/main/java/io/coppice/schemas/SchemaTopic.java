package io.coppice.schemas;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.common.Failures;
import io.coppice.schemas.SchemaRegistry.UnreachableException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.apache.avro.Schema;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * The topic that lists a log's schemas with their ids. Each version of Coppice appends one record
 * to partition 0. It is JSON, because it must be readable without a registry. If the brokers fail
 * or refuse, all methods throw an {@link UnreachableException}.
 */
record SchemaTopic(ClusterConfig cluster) {

  static final String SUFFIX = "schemas";

  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Duration POLL = Duration.ofMillis(10);
  private static final Duration READ_TIMEOUT = Duration.ofSeconds(60);

  /** A schema in a registry, with the fields of Confluent's API. */
  record Registration(String subject, int id, String schema) {

    Registration {
      Objects.requireNonNull(subject);
      Objects.requireNonNull(schema);
    }

    boolean isOf(String otherSubject, String otherSchema) {
      return subject.equals(otherSubject) && schema.equals(otherSchema);
    }

    boolean contradicts(Registration other) {
      return isOf(other.subject, other.schema) && id != other.id;
    }

    Schema parse() {
      return new Schema.Parser().parse(schema);
    }
  }

  /**
   * Returns the listed schemas, oldest first; none if the topic is missing. A record that
   * contradicts an earlier one does not count, because its writer had another registry. Subjects of
   * other topics than this log's are ignored.
   */
  List<Registration> read() {
    List<Registration> all = new ArrayList<>();
    for (var record : records(name(), part -> part.partition() == 0, Integer.MAX_VALUE)) {
      List<Registration> added = decode(record.value()).stream().filter(this::isOfThisLog).toList();
      if (added.stream().noneMatch(entry -> all.stream().anyMatch(entry::contradicts))) {
        all.addAll(added);
      }
    }
    return all.stream().distinct().toList();
  }

  /** A mirror puts its source's name before each topic, but copies the list unchanged. */
  private boolean isOfThisLog(Registration entry) {
    return Stream.of(Topic.values())
        .map(this::subject)
        .anyMatch(
            own ->
                own.equals(entry.subject)
                    || (entry.subject.contains(".") && own.endsWith("." + entry.subject)));
  }

  /** Returns nothing for a record that is not a list of valid schemas. */
  private static List<Registration> decode(byte[] value) {
    try {
      List<Registration> all = List.of(JSON.readValue(value, Registration[].class));
      all.forEach(Registration::parse);
      return all;
    } catch (IOException | RuntimeException _) {
      return List.of(); // a stray record must not stop the log
    }
  }

  /** The schema id of a ledger entry that an aggregator has written; empty if there is none. */
  Optional<Integer> ledgerId() {
    Predicate<ConsumerRecord<byte[], byte[]>> isEntry =
        record ->
            record.value() != null && record.headers().lastHeader(Topic.SEQUENCE_HEADER) != null;
    return records(cluster.name(Topic.ROUNDS), isEntry, 1).stream()
        .map(record -> LogFormat.schemaId(ByteBuffer.wrap(record.value())))
        .findFirst();
  }

  /** Reads the wanted records from a topic's start, until it has enough or the topic ends. */
  private List<ConsumerRecord<byte[], byte[]>> records(
      String topic, Predicate<ConsumerRecord<byte[], byte[]>> isWanted, int enough) {
    Map<String, Object> settings = cluster.withFetchWait((int) POLL.toMillis()).reader();
    settings.put("isolation.level", "read_uncommitted"); // an open transaction must hide nothing
    try (var consumer =
        new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      List<TopicPartition> partitions =
          consumer.partitionsFor(topic).stream()
              .map(partition -> new TopicPartition(topic, partition.partition()))
              .toList();
      consumer.assign(partitions);
      consumer.seekToBeginning(partitions);
      Map<TopicPartition, Long> ends = consumer.endOffsets(partitions);
      List<ConsumerRecord<byte[], byte[]>> found = new ArrayList<>();
      long giveUp = System.nanoTime() + READ_TIMEOUT.toNanos();
      while (found.size() < enough
          && partitions.stream().anyMatch(part -> consumer.position(part) < ends.get(part))) {
        if (System.nanoTime() - giveUp > 0) {
          throw new TimeoutException("the brokers do not answer");
        }
        consumer.poll(POLL).forEach(found::add);
        found.removeIf(isWanted.negate());
      }
      return found;
    } catch (InterruptException e) {
      throw e;
    } catch (KafkaException e) {
      throw new UnreachableException(
          "Topic %s cannot be read: %s".formatted(topic, Failures.rootMessage(e)), e);
    }
  }

  /** Writes one record, and waits until the brokers have it. */
  void append(List<Registration> schemas) {
    String key = UUID.randomUUID().toString(); // so that compaction keeps every record
    try (var producer =
        new KafkaProducer<>(cluster.kafka(), new StringSerializer(), new StringSerializer())) {
      producer
          .send(new ProducerRecord<>(name(), 0, key, JSON.valueToTree(schemas).toString()))
          .get();
    } catch (InterruptedException e) {
      throw new InterruptException(e);
    } catch (ExecutionException e) {
      throw new UnreachableException(
          ("Topic %s lacks this version's schemas, and this client cannot add them (%s): start an"
                  + " aggregator of this version that may")
              .formatted(name(), Failures.rootMessage(e)),
          e);
    }
  }

  /** The registry's subject for the values of one of the log's topics. */
  String subject(Topic topic) {
    return cluster.name(topic) + "-value";
  }

  private String name() {
    return cluster.topicPrefix() + SUFFIX;
  }
}
