package io.coppice.serving;

import static io.coppice.learning.data.table.TextRecords.HEADER;

import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.table.AvroRows;
import io.coppice.learning.data.table.RowWindows;
import io.coppice.learning.data.table.TextRecords;
import io.coppice.run.user.UserError;
import io.coppice.schemas.ConfluentSchemaRegistry;
import io.coppice.schemas.SchemaRegistry;
import io.coppice.schemas.SchemaRegistry.RegistryException;
import io.coppice.service.StopSignal;
import io.coppice.serving.RecordPredictor.Answer;
import java.io.IOException;
import java.nio.ByteBuffer;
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
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.io.DecoderFactory;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Answers the records of one topic in another one, exactly once.
 *
 * <p>Answers and the offsets of their records are committed in one transaction, which the consumer
 * group fences (KIP-447). After any failure, new clients resume at the committed offsets.
 */
public final class TopicPrediction implements ConsumerRebalanceListener {

  private static final Duration POLL = Duration.ofMillis(200);
  private static final Duration PAUSE = Duration.ofSeconds(1);

  /** A consumer does not report that its brokers are gone, so an idle one asks this often. */
  private static final Duration PROBE = Duration.ofSeconds(10);

  /** A killed instance holds up its partitions this long. */
  private static final int TAKEOVER_MILLIS = 10_000;

  /** To rebuild its windows, a partition's new owner reads at most so many old records. */
  private static final long MAX_REPLAYED = 100_000;

  /** If a topic starts with so many records in another format, an option is wrong. */
  private static final int SUSPICIOUS = 10;

  /** An answer that the brokers refuse would stop all others. */
  private static final int MAX_BYTES = 100_000;

  /**
   * @param resumeAt records before this offset are answered, and only refill the windows
   */
  private record Partition(RowWindows windows, long resumeAt) {}

  private final RecordPredictor predictor;
  private final OwnTopic input;
  private final OwnTopic output;
  private final String group;
  private final Optional<SchemaRegistry> registry;
  private final Map<Integer, GenericDatumReader<GenericRecord>> schemas = new HashMap<>();
  private final Map<TopicPartition, Partition> owned = new HashMap<>();
  private KafkaConsumer<byte[], byte[]> consumer;
  private int inputPartitions;
  private int outputPartitions;
  private int withoutRegistry;
  private boolean hasRead;
  private boolean hasCommits;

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
    Map<String, String> properties = input.config().registry();
    registry =
        Optional.ofNullable(properties.get("schema.registry.url"))
            .map(url -> new ConfluentSchemaRegistry(url, properties));
  }

  /**
   * Answers until the signal comes. It outlasts outages of the brokers and the registry.
   *
   * @throws UserError if trying again cannot help
   */
  public void run(StopSignal stop) throws Exception {
    predictor.metrics.setFault(Optional.of("Connecting to " + input.brokers() + "."));
    inputPartitions =
        stop.untilThere(predictor.err, () -> input.partitions(Optional.empty(), predictor.err));
    outputPartitions =
        stop.untilThere(
            predictor.err, () -> output.partitions(Optional.of(inputPartitions), predictor.err));
    predictor.metrics.setFault(Optional.empty());
    predictor.err.printf(
        "Answering the topic %s in %s, as a member of the consumer group %s. Ctrl-C ends it.%n",
        input.name(), output.name(), group);
    do {
      try {
        serve(stop);
      } catch (KafkaException | RegistryException e) {
        if (isLasting(e)) {
          throw output.refusal(e);
        }
        String why = UserError.sentence(e instanceof KafkaException ? Failures.root(e) : e);
        if (predictor.metrics.setFault(Optional.of(why))) {
          predictor.err.println(
              Diagnostic.warning(
                  "answers-paused", "Answers are paused, but no record is lost. " + why));
        }
      }
    } while (!stop.await(PAUSE));
    predictor.checkDrift();
  }

  /** Kafka counts missing rights and wrong passwords as an invalid configuration. */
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
        if (!records.isEmpty()) {
          answer(records, producer);
        } else if (System.nanoTime() - heardAt > PROBE.toNanos()) {
          member.listTopics(PROBE);
        } else {
          continue;
        }
        heardAt = System.nanoTime();
        predictor.metrics.setLag(
            owned.keySet().stream().mapToLong(own -> member.currentLag(own).orElse(0)).sum());
        if (predictor.metrics.setFault(Optional.empty())) {
          predictor.err.println("Answering again.");
        }
      }
    } finally {
      producer.close(PAUSE); // aborts an open transaction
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
    // Instances share their properties, and equal ids would fence each other.
    settings.put(
        "transactional.id",
        settings.getOrDefault("transactional.id", group) + "-" + UUID.randomUUID());
    return new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
  }

  private KafkaConsumer<byte[], byte[]> newConsumer() {
    Map<String, Object> settings =
        input.settings(Map.of("auto.offset.reset", "earliest", "max.poll.records", 2000));
    settings.putIfAbsent("session.timeout.ms", TAKEOVER_MILLIS);
    settings.putAll(
        Map.of(
            "group.id",
            group,
            "enable.auto.commit",
            false,
            "isolation.level",
            "read_committed",
            "allow.auto.create.topics",
            false));
    return new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
  }

  /** An offset's metadata tell where the oldest row of its windows is. */
  @Override
  public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
    Map<TopicPartition, OffsetAndMetadata> commits = consumer.committed(Set.copyOf(partitions));
    for (TopicPartition partition : partitions) {
      OffsetAndMetadata commit = commits.get(partition);
      boolean replays = commit != null && commit.metadata().matches("\\d{1,18}");
      owned.put(partition, new Partition(predictor.newWindows(), replays ? commit.offset() : 0));
      hasCommits |= commit != null;
      if (replays) { // retention may have deleted that row
        long first = consumer.beginningOffsets(List.of(partition)).get(partition);
        consumer.seek(
            partition,
            Math.min(commit.offset(), Math.max(first, Long.parseLong(commit.metadata()))));
      } else if (commit == null && skipsOldRecords()) { // a retry must not skip further ones
        consumer.commitSync(Map.of(partition, new OffsetAndMetadata(consumer.position(partition))));
      }
    }
  }

  private boolean skipsOldRecords() {
    return !input.config().kafka().getOrDefault("auto.offset.reset", "earliest").equals("earliest");
  }

  @Override
  public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
    partitions.forEach(owned::remove);
  }

  private void answer(
      ConsumerRecords<byte[], byte[]> records, KafkaProducer<byte[], byte[]> producer)
      throws IOException {
    List<Answer> answers = new ArrayList<>();
    List<ProducerRecord<byte[], byte[]>> replies = new ArrayList<>();
    Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
    for (TopicPartition id : records.partitions()) {
      Partition partition = owned.get(id);
      for (ConsumerRecord<byte[], byte[]> record : records.records(id)) {
        Answer answer = answer(record, partition.windows);
        if (record.offset() >= partition.resumeAt) {
          answers.add(answer);
          replies.add(reply(record, answer));
        }
      }
      long next = records.nextOffsets().get(id).offset();
      if (next > partition.resumeAt) {
        long oldest = Math.max(partition.windows.oldest().orElse(next), next - MAX_REPLAYED);
        offsets.put(id, new OffsetAndMetadata(next, oldest == next ? "" : "" + oldest));
      }
    }
    if (!hasCommits
        && answers.size() >= SUSPICIOUS
        && answers.stream().allMatch(Answer::isForeign)) {
      throw UserError.badInput(
          "None of the first %d records of %s can be used: the first %s. Nothing was committed. To"
              + " skip old records, write auto.offset.reset=latest in the file of --kafka-config.",
          answers.size(), input.name(), answers.getFirst().prediction().warnings().getFirst());
    }
    producer.beginTransaction();
    for (ProducerRecord<byte[], byte[]> reply : replies) {
      var _ = producer.send(reply); // the commit reports a failure
    }
    producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
    producer.commitTransaction();
    hasCommits = true;
    answers.forEach(answer -> predictor.metrics.add(answer.prediction()));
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
      Map<String, Object> fields =
          value[0] == 0 && value.length >= HEADER
              ? TextRecords.framedJson(value).orElseGet(() -> avro(value))
              : TextRecords.json(value);
      hasRead = true;
      Optional<String> key =
          record.key() == null
              ? Optional.of("").filter(_ -> inputPartitions == 1)
              : Optional.of(window == 1 ? "" : Arrays.toString(record.key()));
      return predictor.answer(fields, windows, key, record.offset());
    } catch (DataFormatException e) {
      predictor.tellOnce(
          Diagnostic.warning(
              "broken-record",
              "The record at offset %d of %s-%d gets no prediction: %s. Further such records are only marked.",
              record.offset(),
              record.topic(),
              record.partition(),
              e.getMessage()));
      return Answer.broken(e.getMessage());
    }
  }

  private Map<String, Object> avro(byte[] value) {
    if (registry.isEmpty()) {
      String why = "looks like Avro, which needs schema.registry.url in the file of --kafka-config";
      if (!hasRead && (!hasCommits || ++withoutRegistry >= SUSPICIOUS)) {
        throw UserError.badInput("The topic %s %s. No record is lost.", input.name(), why);
      }
      throw new DataFormatException(why);
    }
    int id = ByteBuffer.wrap(value).getInt(1);
    try {
      GenericRecord record =
          schemas
              .computeIfAbsent(id, _ -> new GenericDatumReader<>(registry.get().schemaOf(id)))
              .read(
                  null,
                  DecoderFactory.get().binaryDecoder(value, HEADER, value.length - HEADER, null));
      return AvroRows.cells(record);
    } catch (RegistryException e) {
      throw e; // the record is not at fault, so it waits
    } catch (IOException | RuntimeException e) {
      throw new DataFormatException(e, "is not an Avro record of the registry's schema %d", id);
    }
  }

  /** Answers to one partition go to one partition, so they keep their order. */
  private ProducerRecord<byte[], byte[]> reply(ConsumerRecord<byte[], byte[]> record, Answer answer)
      throws IOException {
    Map<String, Object> place = new LinkedHashMap<>();
    place.put("partition", record.partition());
    place.put("offset", record.offset());
    CurrentModel model = predictor.current;
    byte[] json =
        PredictionWriter.json(
            PredictionWriter.row(place, answer, model.data(), Optional.of(model.name())));
    if (json.length > MAX_BYTES && !answer.copied().isEmpty()) {
      predictor.tellOnce(
          Diagnostic.warning(
              "large-record", "Records above 100 kB get answers without their fields."));
      return reply(record, new Answer(Map.of(), answer.prediction(), false));
    }
    return new ProducerRecord<>(
        output.name(), record.partition() % outputPartitions, record.key(), json, record.headers());
  }
}
