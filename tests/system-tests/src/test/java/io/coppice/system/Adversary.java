package io.coppice.system;

import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogPosition;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.RecordMutator;
import io.coppice.schemas.RecordMutator.Kind;
import io.coppice.schemas.RecordMutator.Mutant;
import io.coppice.schemas.RecordMutator.Raw;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateShard;
import java.nio.charset.StandardCharsets;
import java.security.KeyPair;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.errors.SerializationException;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Somebody with write access to every topic, who adds mutated copies of records to the log. It
 * leaves out well-formed lies, which nobody can recognise when they arrive ({@link #isLie}).
 */
final class Adversary implements AutoCloseable {

  /**
   * How often each topic is mutated, relative to the others. Topics that all agents read come most
   * often.
   */
  private static final Map<Topic, Integer> SHARES =
      Map.of(
          Topic.ROUNDS, 30,
          Topic.MASKS, 25,
          Topic.AGGREGATES, 35,
          Topic.CHECKPOINTS, 25,
          Topic.IMPORTANCE, 10,
          Topic.SUBMISSIONS, 10,
          Topic.UPDATES, 10,
          Topic.METRICS, 5,
          Topic.AGENTS, 3,
          Topic.RUNS, 2);

  /** A list and not a map, because two mutants may be equal. */
  private record Sent(Mutant mutant, Future<RecordMetadata> acknowledged) {}

  private final EventLog kafka;
  private final TrainingPlan run;
  private final RunLog log;
  private final KafkaProducer<byte[], byte[]> producer;
  private final RecordMutator mutator;
  private final Random random;
  private final List<Topic> topics = new ArrayList<>();
  private final Map<LogPosition, Mutant> written = new HashMap<>();

  /**
   * @param log the genuine records of the run; from now on it leaves out those of the adversary
   * @param keys keys of the run's agents, to sign in their names
   */
  Adversary(EventLog kafka, RunLog log, Map<String, KeyPair> keys, long seed) {
    this.kafka = kafka;
    this.run = log.run();
    this.log = log;
    log.leaveOut(written::containsKey);
    SHARES.keySet().stream()
        .sorted()
        .forEach(
            topic -> {
              for (int i = 0; i < SHARES.get(topic); i++) {
                topics.add(topic);
              }
            });
    this.producer =
        new KafkaProducer<>(
            kafka.cluster().kafka(), new ByteArraySerializer(), new ByteArraySerializer());
    this.mutator =
        new RecordMutator(
            kafka.serdes(), 2, List.of("another-run", "agent-7", "Not_a_name"), keys, seed);
    this.random = new Random(seed);
  }

  /** Ends each partition of the checkpoints with many records of another run. */
  void buryCheckpoints() {
    String topic = kafka.cluster().name(Topic.CHECKPOINTS);
    byte[] key = "another-run/0".getBytes(StandardCharsets.UTF_8);
    for (int partition = 0; partition < producer.partitionsFor(topic).size(); partition++) {
      for (int i = 0; i < 100; i++) {
        producer.send(new ProducerRecord<>(topic, partition, key, new byte[1]));
      }
    }
    producer.flush();
  }

  /** Reads the new records of the log, and writes so many mutants of all that it has read. */
  void write(int mutants) throws InterruptedException {
    log.readOn();
    List<Sent> sent = new ArrayList<>();
    while (sent.size() < mutants) {
      Raw original = original(topics.get(random.nextInt(topics.size())));
      Mutant mutant = mutator.mutate(original);
      if (!mutant.raw().isIdenticalTo(original)
          && isTakenByBroker(mutant.raw())
          && !isLie(mutant, original)) {
        Raw raw = mutant.raw();
        sent.add(
            new Sent(
                mutant,
                producer.send(
                    new ProducerRecord<>(
                        kafka.cluster().name(raw.topic()),
                        raw.partition(),
                        raw.key(),
                        raw.value()))));
      }
    }
    for (Sent one : sent) {
      try {
        RecordMetadata at = one.acknowledged().get();
        written.put(
            new LogPosition(one.mutant().raw().topic(), at.partition(), at.offset()), one.mutant());
      } catch (ExecutionException e) {
        throw new AssertionError(e);
      }
    }
  }

  /** Brokers refuse records without a key in compacted topics. */
  private static boolean isTakenByBroker(Raw raw) {
    return raw.key() != null || raw.topic().retention() != Topic.Retention.COMPACTED;
  }

  private Raw original(Topic topic) {
    var genuine = log.records(topic);
    var record = genuine.get(random.nextInt(genuine.size()));
    return new Raw(
        topic,
        record.place().partition(),
        record.key().getBytes(StandardCharsets.UTF_8),
        record.bytes());
  }

  /**
   * Whether only the audit can find the mutant, and no follower of the run. These are ledger events
   * without a digest of their own, aggregates and checkpoints of later rounds with a matching
   * digest, joins in an agent's name, and everything that an agent signed. A second shard in the
   * open round is no lie, but its update must be rejected: nobody knows which of the two is meant.
   */
  private boolean isLie(Mutant mutant, Raw original) {
    SpecificRecord record = decoded(mutant.raw());
    boolean sealed = mutant.kind() == Kind.SEALED_FIELD;
    return switch (record) {
      case null -> false;
      case LedgerEntry entry ->
          !(entry.getEvent() instanceof RoundClosed)
              && !(entry.getEvent() instanceof RunFinished end && end.getDigest().hasRemaining());
      case AggregateShard shard ->
          sealed && shard.getRound() != ((AggregateShard) decoded(original)).getRound();
      case CheckpointShard shard ->
          sealed && isOtherStart(shard, (CheckpointShard) decoded(original));
      case AgentJoined joined ->
          joined.getRunId().equals(run.id()) && LogKeys.isName(joined.getAgentId());
      case UpdateShard shard -> shard.getRound() > log.lastClosed();
      default -> sealed && mutant.raw().topic() == Topic.SUBMISSIONS;
    };
  }

  /** Whether the shard belongs to another model that a round can start from. */
  private boolean isOtherStart(CheckpointShard shard, CheckpointShard original) {
    int earlierMask = run.maskVersionIn(shard.getRound() - 1);
    return shard.getRound() != original.getRound()
        || (shard.getMaskVersion() != original.getMaskVersion()
            && shard.getMaskVersion() == earlierMask);
  }

  /** Null if there is nothing to decode. */
  private SpecificRecord decoded(Raw raw) {
    try {
      return kafka.serdes().of(raw.topic()).deserialize("", raw.value());
    } catch (SerializationException e) {
      return null;
    }
  }

  /** The mutants by their position. */
  Map<LogPosition, Mutant> written() {
    return written;
  }

  @Override
  public void close() {
    producer.close();
  }
}
