package io.coppice.serving;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.Backoff;
import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.data.table.prediction.RowWindows;
import io.coppice.schemas.SchemaRegistry.RegistryException;
import io.coppice.service.StopSignal;
import io.coppice.serving.RecordPredictor.Answer;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.InvalidRecordException;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Writes a prediction ("answer") for each record of one topic to another topic, exactly once.
 *
 * <p>Answers and the offsets of their records are committed in one transaction, which the consumer
 * group fences (KIP-447). After any failure, new clients resume at the committed offsets. If those
 * are lost or went back, the {@link AnswerHistory} tells which records to skip.
 */
public final class TopicPrediction implements ConsumerRebalanceListener {

  private static final Duration POLL = Duration.ofMillis(200);
  private static final Duration CLOSING = Duration.ofSeconds(1);

  /**
   * An idle consumer probes its brokers this often, because it would not otherwise report that they
   * are gone.
   */
  private static final Duration PROBE = Duration.ofSeconds(10);

  /**
   * The timeout of sessions and transactions. After it, other instances take over a killed
   * instance's partitions.
   */
  private static final int TAKEOVER_MILLIS = 10_000;

  /**
   * To rebuild the windows of a time series, a partition's new owner rereads at most this many old
   * records.
   */
  private static final long MAX_REPLAYED = 100_000;

  /**
   * If a topic starts with this many records that all lack the model's columns, the user has
   * probably given a wrong option.
   */
  private static final int SUSPICIOUS = 10;

  /** An answer of more bytes than this leaves out the fields that it would copy from its record. */
  private static final int MAX_COPIED_BYTES = 100_000;

  /**
   * If the output topic refuses even answers of this size, its limit is wrong, and shortening them
   * further cannot help.
   */
  private static final int SMALL_BYTES = 500;

  /** The most bytes that Kafka needs for the lengths of a header's key and value. */
  private static final int HEADER_OVERHEAD = 10;

  /**
   * @param resumeAt records before this offset already have an answer, and are read only to refill
   *     the windows of a time series
   */
  private record Partition(RowWindows windows, long resumeAt) {}

  /**
   * @param bytes of key, value and headers
   */
  private record Reply(Answer answer, ProducerRecord<byte[], byte[]> record, int bytes) {}

  private final RecordPredictor predictor;
  private final OwnTopic input;
  private final OwnTopic output;
  private final String group;
  private final RecordDecoder decoder;
  private final UUID instance = UUID.randomUUID();
  private final Backoff backoff = new Backoff();
  private final Map<TopicPartition, Partition> owned = new HashMap<>();
  private KafkaConsumer<byte[], byte[]> consumer;
  private OwnTopic.Description source;
  private int outputPartitions;
  private boolean hasRead;
  private boolean hasCommits;

  /**
   * The size limit for answers, because one that the broker refuses aborts the whole transaction.
   * It starts just below Kafka's default limit, and shrinks after a refusal.
   */
  private int maxReplyBytes = 1_000_000;

  /** The size of the largest reply in the last transaction. */
  private int sentBytes;

  /** Whether the output topic has refused an answer without a key, as compacted topics do. */
  private boolean needsKeys;

  /**
   * @throws UserError unless these are two topics of the same brokers
   */
  public TopicPrediction(RecordPredictor predictor, OwnTopic input, OwnTopic output) {
    if (!input.brokers().equals(output.brokers()) || input.name().equals(output.name())) {
      throw UserError.badInput(
          "--predictions must be another topic of the same brokers, such as kafka://%s/%s-predictions.",
          input.brokers(), input.name());
    }
    this.predictor = predictor;
    this.input = input;
    this.output = output;
    group =
        input
            .config()
            .kafka()
            .getOrDefault("group.id", "coppice-predict." + input.name() + "." + output.name());
    decoder = new RecordDecoder(input, this::withoutRegistry);
  }

  /**
   * Predicts until the stop signal comes. It waits out outages of the brokers and the schema
   * registry.
   *
   * @throws UserError if trying again cannot help
   */
  public void run(StopSignal stop) throws Exception {
    predictor.metrics.setFault(Optional.of("Connecting to " + input.brokers() + "."));
    source = stop.untilThere(predictor.err, input::describe);
    int wanted = source.partitions();
    outputPartitions =
        stop.untilThere(predictor.err, () -> output.create(wanted, predictor.err)).partitions();
    predictor.metrics.setFault(Optional.empty());
    predictor.err.printf(
        "Answering the topic %s in %s, as a member of the consumer group %s. Ctrl-C ends it.%n",
        input.name(), output.name(), group);
    do {
      try {
        serve(stop);
      } catch (KafkaException | RegistryException e) {
        if (!adaptsTo(Failures.root(e)) && isLasting(e)) {
          throw output.refusal(e);
        }
        String why = UserError.sentence(e instanceof KafkaException ? Failures.root(e) : e);
        if (predictor.metrics.setFault(Optional.of(why))) {
          predictor.err.println(
              Diagnostic.warning(
                  "answers-paused", "Answers are paused, but no record is lost. " + why));
        }
      }
    } while (!stop.await(backoff.nextPause()));
    predictor.checkDrift();
  }

  /** Learns the output topic's limits from a refusal. Returns whether a retry can succeed. */
  private boolean adaptsTo(Throwable refusal) {
    if (refusal instanceof RecordTooLargeException && sentBytes > SMALL_BYTES) {
      maxReplyBytes = Math.max(SMALL_BYTES, Math.min(maxReplyBytes, sentBytes) / 2);
      return true;
    }
    if (refusal instanceof InvalidRecordException && !needsKeys) {
      needsKeys = true;
      return true;
    }
    return false;
  }

  /**
   * Whether retrying cannot help. Kafka reports missing rights and wrong passwords as an invalid
   * configuration, too.
   */
  private static boolean isLasting(Throwable failure) {
    return Stream.iterate(failure, Objects::nonNull, Throwable::getCause)
        .anyMatch(
            cause ->
                cause instanceof InvalidConfigurationException
                    || cause instanceof ConfigException
                    || cause instanceof RecordTooLargeException);
  }

  private void serve(StopSignal stop) throws IOException {
    owned.clear();
    KafkaProducer<byte[], byte[]> producer = newProducer();
    try (KafkaConsumer<byte[], byte[]> member = newConsumer()) {
      consumer = member;
      producer.initTransactions();
      member.subscribe(List.of(input.name()), this);
      long heardAt = System.nanoTime();
      while (!stop.isGiven()) {
        ConsumerRecords<byte[], byte[]> records = member.poll(POLL);
        predictor.current.refresh();
        boolean hasProgressed = true;
        if (!records.isEmpty()) {
          hasProgressed = answer(records, producer);
        } else if (System.nanoTime() - heardAt > PROBE.toNanos()) {
          probe();
        } else {
          continue;
        }
        heardAt = System.nanoTime();
        predictor.metrics.setLag(
            owned.keySet().stream()
                .mapToLong(partition -> member.currentLag(partition).orElse(0))
                .sum());
        if (hasProgressed && predictor.metrics.setFault(Optional.empty())) {
          backoff.reset();
          predictor.err.println("Answering again.");
        }
      }
    } finally {
      producer.close(CLOSING); // aborts an open transaction
    }
  }

  /** Throws if the brokers do not answer. */
  private void probe() {
    if (owned.isEmpty()) {
      consumer.committed(Set.of(new TopicPartition(input.name(), 0)), PROBE);
    } else {
      consumer.endOffsets(owned.keySet(), PROBE);
    }
  }

  private KafkaProducer<byte[], byte[]> newProducer() {
    Map<String, Object> settings =
        output.settings(
            Map.of(
                "transaction.timeout.ms",
                TAKEOVER_MILLIS,
                "max.block.ms",
                2 * TAKEOVER_MILLIS,
                "batch.size",
                1 << 17));
    // Each instance needs its own transactional id, because equal ids would fence each other.
    // Instances may share one properties file.
    settings.put(
        "transactional.id", settings.getOrDefault("transactional.id", group) + "-" + instance);
    return new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
  }

  private KafkaConsumer<byte[], byte[]> newConsumer() {
    Map<String, Object> settings =
        input.settings(Map.of("auto.offset.reset", "earliest", "max.poll.records", 2000));
    settings.putIfAbsent("session.timeout.ms", TAKEOVER_MILLIS);
    settings.putAll(
        Map.of(
            "group.id", group, "enable.auto.commit", false, "isolation.level", "read_committed"));
    settings.putIfAbsent("allow.auto.create.topics", false);
    return new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
  }

  /**
   * Resumes each partition. For time series, the committed offset's metadata hold the offset of the
   * oldest row in any window, and reading restarts there to refill the windows.
   */
  @Override
  public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
    Map<TopicPartition, OffsetAndMetadata> commits = consumer.committed(Set.copyOf(partitions));
    Map<TopicPartition, Long> answered = answered(partitions);
    for (TopicPartition partition : partitions) {
      OffsetAndMetadata commit = commits.get(partition);
      long resumeAt = commit == null ? 0 : commit.offset();
      if (answered.getOrDefault(partition, 0L) > resumeAt) {
        resumeAt = answered.get(partition);
        predictor.err.println(
            Diagnostic.warning(
                "offsets-lost",
                "The offsets of the group %s were lost or reset. The records of %s before offset %d"
                    + " are skipped, because they have answers. To answer them again, choose another"
                    + " group.id.",
                group,
                partition,
                resumeAt));
      }
      boolean replays = commit != null && commit.metadata().matches("\\d{1,18}");
      owned.put(partition, new Partition(predictor.newWindows(), resumeAt));
      hasCommits |= commit != null || resumeAt > 0;
      if (replays) { // retention may have deleted that row
        long first = consumer.beginningOffsets(List.of(partition)).get(partition);
        consumer.seek(
            partition,
            Math.min(commit.offset(), Math.max(first, Long.parseLong(commit.metadata()))));
      } else if (commit == null && skipsOldRecords()) { // or a retry would skip even more
        consumer.commitSync(Map.of(partition, new OffsetAndMetadata(consumer.position(partition))));
      }
    }
  }

  /** The offset after the last answered record of each partition, as far as it can be found. */
  private Map<TopicPartition, Long> answered(Collection<TopicPartition> partitions) {
    Map<TopicPartition, Long> answered = new HashMap<>();
    try (AnswerHistory history = new AnswerHistory(output)) {
      for (TopicPartition partition : partitions) {
        int number = partition.partition();
        var target = new TopicPartition(output.name(), number % outputPartitions);
        answered.put(partition, history.answered(target, sourcePrefix(number)));
      }
    } catch (TopicAuthorizationException _) {
      predictor.warnOnce(
          "answers-unreadable",
          "Without the right to read %s, records are answered twice if the group's offsets are lost.",
          output.name());
    }
    return answered;
  }

  private String sourcePrefix(int partition) {
    return group + "/" + source.id() + "/" + partition + "/";
  }

  private boolean skipsOldRecords() {
    return !input.config().kafka().getOrDefault("auto.offset.reset", "earliest").equals("earliest");
  }

  @Override
  public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
    partitions.forEach(owned::remove);
  }

  /**
   * Predicts a batch, and commits its answers and offsets in one transaction. Returns false if all
   * the records had an answer already.
   */
  private boolean answer(
      ConsumerRecords<byte[], byte[]> records, KafkaProducer<byte[], byte[]> producer)
      throws IOException {
    List<Reply> replies = new ArrayList<>();
    Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
    for (TopicPartition id : records.partitions()) {
      Partition partition = owned.get(id);
      for (ConsumerRecord<byte[], byte[]> record : records.records(id)) {
        Answer answer = answer(record, partition.windows);
        if (record.offset() >= partition.resumeAt) {
          replies.add(reply(record, answer));
        }
      }
      long next = records.nextOffsets().get(id).offset();
      if (next > partition.resumeAt) {
        long oldest = Math.max(partition.windows.oldest().orElse(next), next - MAX_REPLAYED);
        offsets.put(id, new OffsetAndMetadata(next, oldest == next ? "" : "" + oldest));
      }
    }
    List<Answer> answers = replies.stream().map(Reply::answer).toList();
    if (!hasCommits
        && answers.size() >= SUSPICIOUS
        && answers.stream().allMatch(Answer::isForeign)) {
      throw UserError.badInput(
          "None of the first %d records of %s can be used: the first %s. Nothing was committed. To"
              + " skip old records, write auto.offset.reset=latest in the file of --kafka-config.",
          answers.size(), input.name(), answers.getFirst().prediction().warnings().getFirst());
    }
    sentBytes = replies.stream().mapToInt(Reply::bytes).max().orElse(0);
    producer.beginTransaction();
    for (Reply reply : replies) {
      var _ = producer.send(reply.record); // the commit reports any failure of a send
    }
    producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
    producer.commitTransaction();
    hasCommits = true;
    answers.forEach(answer -> predictor.metrics.add(answer.prediction()));
    return !offsets.isEmpty();
  }

  private Answer answer(ConsumerRecord<byte[], byte[]> record, RowWindows windows) {
    byte[] value = record.value();
    try {
      if (value == null || value.length == 0) {
        throw new DataFormatException("has no value");
      }
      int window = predictor.current.model().window();
      if (window == 0) {
        return new Answer(Map.of(), predictor.current.model().predict(value), false);
      }
      Map<String, Object> fields = decoder.value(value);
      hasRead = true;
      Optional<String> key = Optional.empty();
      if (record.key() != null) {
        key = Optional.of(window == 1 ? "" : Arrays.toString(record.key()));
      } else if (source.partitions() == 1) {
        key = Optional.of("");
      }
      return predictor.answer(
          predictor.reader.unwrap(fields, () -> keyFields(record)), windows, key, record.offset());
    } catch (DataFormatException e) {
      return reject(record, e.getMessage());
    } catch (RegistryException | UserError e) {
      throw e; // the record is not at fault, so it must not be marked as broken
    } catch (RuntimeException | StackOverflowError e) {
      return reject(record, "has caused an unexpected " + e.getClass().getSimpleName());
    }
  }

  /**
   * The fields of a record's key; empty if it is unreadable. Most models need none of them, and the
   * others warn about a missing column.
   */
  private Map<String, Object> keyFields(ConsumerRecord<byte[], byte[]> record) {
    try {
      return record.key() == null ? Map.of() : decoder.key(record.key());
    } catch (DataFormatException _) {
      return Map.of();
    }
  }

  private Answer reject(ConsumerRecord<byte[], byte[]> record, String reason) {
    predictor.warnOnce(
        "broken-record",
        "The record at offset %d of %s-%d gets no prediction: %s. Further such records are only marked.",
        record.offset(),
        record.topic(),
        record.partition(),
        reason);
    return Answer.broken(reason);
  }

  private RuntimeException withoutRegistry(String why) {
    return hasRead || hasCommits
        ? new DataFormatException(why)
        : UserError.badInput("The topic %s %s. No record is lost.", input.name(), why);
  }

  /**
   * Builds a reply that fits the output topic. If needed, it drops the copied fields, and then
   * replaces the prediction by an error.
   */
  private Reply reply(ConsumerRecord<byte[], byte[]> record, Answer answer) throws IOException {
    Reply reply = reply(record, answer, record.key(), record.headers());
    if (reply.bytes > Math.min(MAX_COPIED_BYTES, maxReplyBytes) && !answer.copied().isEmpty()) {
      predictor.warnOnce("large-record", "Large records get answers without their fields.");
      return reply(record, new Answer(Map.of(), answer.prediction(), false));
    }
    if (reply.bytes > maxReplyBytes) {
      return reply(record, reject(record, "its answer is too large"), null, List.of());
    }
    return reply;
  }

  /**
   * Builds the output record. All answers to one input partition go to the same output partition,
   * so they keep their order.
   */
  private Reply reply(
      ConsumerRecord<byte[], byte[]> record, Answer answer, byte[] key, Iterable<Header> headers)
      throws IOException {
    Map<String, Object> place = new LinkedHashMap<>();
    place.put("partition", record.partition());
    place.put("offset", record.offset());
    CurrentModel model = predictor.current;
    byte[] json =
        PredictionWriter.json(
            PredictionWriter.row(place, answer, model.data(), Optional.of(model.name())));
    byte[] origin = (sourcePrefix(record.partition()) + record.offset()).getBytes(UTF_8);
    List<Header> copied = new ArrayList<>();
    int bytes = json.length + (key == null ? 0 : key.length);
    for (Header header : headers) {
      copied.add(header);
      bytes += HEADER_OVERHEAD + header.key().getBytes(UTF_8).length;
      bytes += header.value() == null ? 0 : header.value().length;
    }
    var reply =
        new ProducerRecord<>(
            output.name(),
            record.partition() % outputPartitions,
            key == null && needsKeys ? origin : key,
            json,
            copied);
    reply.headers().add(AnswerHistory.HEADER, origin);
    return new Reply(answer, reply, bytes);
  }
}
