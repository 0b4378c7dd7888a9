package io.coppice.system;

import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogPosition;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contribution;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RejectedRecord;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.SumReceipt;
import io.coppice.schemas.Summands;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateShard;
import io.coppice.schemas.UpdateSubmitted;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.SerializationException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * All records of one run that have been read, in the order of each partition. Reads with a plain
 * consumer instead of the product's own reader.
 */
final class RunLog implements AutoCloseable {

  /** A record with its position. */
  record At<T>(LogPosition place, long timestamp, String key, byte[] bytes, T value) {}

  private static final Duration POLL = Duration.ofMillis(50);

  private final TrainingPlan run;
  private final LogSerdes serdes;
  private final KafkaConsumer<String, byte[]> consumer;
  private final Map<String, Topic> topics = new HashMap<>();
  private final Map<Topic, List<At<? extends SpecificRecord>>> records = new EnumMap<>(Topic.class);
  private final List<At<byte[]>> unreadable = new ArrayList<>();
  private Predicate<LogPosition> leftOut = place -> false;

  /**
   * @param isolation {@code read_committed} or {@code read_uncommitted}
   */
  RunLog(EventLog kafka, TrainingPlan run, String isolation) {
    this.run = run;
    this.serdes = kafka.serdes();
    Map<String, Object> settings = kafka.cluster().kafka();
    settings.put("isolation.level", isolation);
    settings.put("auto.offset.reset", "earliest");
    settings.put("enable.auto.commit", false);
    settings.put("fetch.max.wait.ms", 50);
    settings.put("max.partition.fetch.bytes", Topic.MAX_RECORD_BYTES);
    this.consumer =
        new KafkaConsumer<>(settings, new StringDeserializer(), new ByteArrayDeserializer());
    List<TopicPartition> all = new ArrayList<>();
    for (Topic topic : Topic.values()) {
      if (!topic.isInternal()) {
        topics.put(kafka.cluster().name(topic), topic);
        records.put(topic, new ArrayList<>());
        consumer
            .partitionsFor(kafka.cluster().name(topic))
            .forEach(p -> all.add(new TopicPartition(p.topic(), p.partition())));
      }
    }
    consumer.assign(all);
  }

  /** From now on, leaves out records that do not come from the cluster. */
  void leaveOut(Predicate<LogPosition> strange) {
    leftOut = strange;
  }

  TrainingPlan run() {
    return run;
  }

  /** Reads up to the current end of the log. */
  void readOn() {
    Map<TopicPartition, Long> ends = consumer.endOffsets(consumer.assignment());
    while (ends.entrySet().stream().anyMatch(e -> consumer.position(e.getKey()) < e.getValue())) {
      consumer.poll(POLL).forEach(this::take);
    }
  }

  private void take(ConsumerRecord<String, byte[]> found) {
    Topic topic = topics.get(found.topic());
    LogPosition place = new LogPosition(topic, found.partition(), found.offset());
    if (!LogKeys.isOfRun(found.key(), run.id()) || leftOut.test(place)) {
      return;
    }
    try {
      records
          .get(topic)
          .add(at(found, place, serdes.of(topic).deserialize(found.topic(), found.value())));
    } catch (SerializationException e) {
      unreadable.add(at(found, place, found.value()));
    }
  }

  private static <T> At<T> at(ConsumerRecord<String, byte[]> found, LogPosition place, T value) {
    return new At<>(place, found.timestamp(), found.key(), found.value(), value);
  }

  /** The records of a topic that can be decoded. */
  List<At<? extends SpecificRecord>> records(Topic topic) {
    return records.get(topic);
  }

  private <T> List<T> values(Topic topic, Class<T> type) {
    return records.get(topic).stream().map(at -> type.cast(at.value())).toList();
  }

  /** Records that are not Avro, or not of their topic's schema. */
  List<At<byte[]>> unreadable() {
    return unreadable;
  }

  List<AgentJoined> joins() {
    return values(Topic.AGENTS, AgentJoined.class);
  }

  List<RejectedRecord> rejects() {
    return values(Topic.REJECTS, RejectedRecord.class);
  }

  List<UpdateShard> updates() {
    return values(Topic.UPDATES, UpdateShard.class);
  }

  List<UpdateSubmitted> submissions() {
    return values(Topic.SUBMISSIONS, UpdateSubmitted.class);
  }

  /** Aggregates of deltas and of importance. */
  List<AggregateShard> aggregates() {
    List<AggregateShard> both = new ArrayList<>(values(Topic.AGGREGATES, AggregateShard.class));
    both.addAll(values(Topic.IMPORTANCE, AggregateShard.class));
    return both;
  }

  /** The updates in an aggregate, wherever the run lists them. */
  List<Contribution> contributions(AggregateShard aggregate) {
    return values(Topic.SUMMANDS, Summands.class).stream()
        .filter(list -> ContentDigest.of(list).equals(aggregate.getSummandsDigest()))
        .map(Summands::getContributions)
        .findFirst()
        .orElse(aggregate.getContributions());
  }

  List<MaskPublished> masks() {
    return values(Topic.MASKS, MaskPublished.class);
  }

  List<CheckpointShard> checkpoints() {
    return values(Topic.CHECKPOINTS, CheckpointShard.class);
  }

  /** The initial weights that came with the definition. */
  List<CheckpointShard> models() {
    return values(Topic.MODELS, CheckpointShard.class);
  }

  /** Events of the ledger of one type, in order. */
  <E> List<E> events(Class<E> type) {
    return values(run.ledger(), LedgerEntry.class).stream()
        .map(LedgerEntry::getEvent)
        .filter(type::isInstance)
        .map(type::cast)
        .toList();
  }

  /** The last event of the ledger. */
  Object lastEvent() {
    List<LedgerEntry> ledger = values(run.ledger(), LedgerEntry.class);
    return ledger.isEmpty() ? "none" : ledger.getLast().getEvent();
  }

  List<RoundClosed> closed() {
    return events(RoundClosed.class);
  }

  boolean hasClosed(int round) {
    return closed().stream().anyMatch(c -> c.getRound() == round);
  }

  /** Number of the round closed last; -2 if none is. */
  int lastClosed() {
    List<RoundClosed> closed = closed();
    return closed.isEmpty() ? -2 : closed.getLast().getRound();
  }

  /** The round that is open now. */
  Optional<RoundOpened> open() {
    List<RoundOpened> opened = events(RoundOpened.class);
    return opened.isEmpty() || hasClosed(opened.getLast().getRound())
        ? Optional.empty()
        : Optional.of(opened.getLast());
  }

  /** Whether an agent has submitted for a round. */
  boolean hasSubmitted(String agent, int round) {
    return submissions().stream()
        .anyMatch(s -> s.getAgentId().equals(agent) && s.getRound() == round);
  }

  boolean hasReceipt(String keeper, int round) {
    return records(Topic.METRICS).stream()
        .anyMatch(
            record ->
                record.value() instanceof MetricEntry entry
                    && entry.getEvent() instanceof SumReceipt receipt
                    && receipt.getKeeper().equals(keeper)
                    && receipt.getRound() == round);
  }

  /** Rounds in which an agent's update counts. */
  List<Integer> roundsOf(String agent) {
    return closed().stream()
        .filter(c -> c.getContributors().stream().anyMatch(a -> a.getAgentId().equals(agent)))
        .map(RoundClosed::getRound)
        .toList();
  }

  /** Rejections of an agent's updates. */
  List<UpdateRejected> rejectionsOf(String agent) {
    return events(UpdateRejected.class).stream().filter(r -> r.getAgentId().equals(agent)).toList();
  }

  /** Whether the ledger has ended and the pruning service has written its last records. */
  boolean isComplete() {
    List<RunFinished> end = events(RunFinished.class);
    return !end.isEmpty()
        && (end.getFirst().getRounds() == 0
            ? !masks().isEmpty()
            : checkpoints().stream().anyMatch(c -> c.getRound() == end.getFirst().getRounds()));
  }

  @Override
  public void close() {
    consumer.close();
  }
}
