package io.coppice.system;

import io.coppice.protocol.log.LogPosition;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateSubmitted;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * An agent that may take part and signs its updates, but spoils one in every round. It sends values
 * that are not finite, shards of the wrong length, content that differs from the signed one, and
 * records that are not Avro. When an update is rejected, it sends a valid one.
 */
final class Saboteur implements AutoCloseable {

  static final String ID = "saboteur";

  /** Far longer than any shard, but not too long for a broker. */
  private static final int OVERSIZED_VALUES = 3_000_000;

  /** Its deeds, in this order. */
  private enum Deed {
    NOT_A_NUMBER,
    INFINITE,
    TOO_LONG,
    TOO_SHORT,
    OVERSIZED,
    CORRUPTED,
    ROTTEN_SHARD,
    ROTTEN_SUBMISSION
  }

  private final TestCluster cluster;
  private final TrainingPlan run;
  private final HandmadeAgent agent;
  private final KafkaProducer<String, byte[]> producer;
  private final Map<ByteBuffer, Set<RejectReason>> invalid = new HashMap<>();
  private final Set<LogPosition> undecodable = new HashSet<>();
  private int answered = Integer.MIN_VALUE;
  private int deeds;
  private ByteBuffer refused;

  Saboteur(TestCluster cluster, TrainingPlan run) {
    this.cluster = cluster;
    this.run = run;
    this.agent = new HandmadeAgent(cluster, run, ID);
    this.producer =
        new KafkaProducer<>(
            cluster.config().kafka(), new StringSerializer(), new ByteArraySerializer());
  }

  /** Updates that must be rejected, by submission, with the possible reasons. */
  Map<ByteBuffer, Set<RejectReason>> invalid() {
    return invalid;
  }

  /** Positions of records that nobody can decode. */
  Set<LogPosition> undecodable() {
    return undecodable;
  }

  /** Whether it has done everything once. */
  boolean isDone() {
    return deeds >= Deed.values().length;
  }

  /** Answers the open round if it is asked, and has not answered yet or was rejected. */
  void answer(RunLog log) {
    RoundOpened open = log.open().orElse(null);
    if (open == null || !open.getParticipants().contains(ID)) {
      return;
    }
    if (open.getRound() > answered) {
      answered = open.getRound();
      refused = null;
      if (isDone()) {
        agent.send(agent.sign(agent.update(open)));
      } else {
        spoil(Deed.values()[deeds], agent.update(open));
        deeds++;
      }
    } else if (refused != null && isRejected(refused, log)) {
      refused = null;
      agent.send(agent.sign(agent.update(open)));
    }
  }

  private static boolean isRejected(ByteBuffer submission, RunLog log) {
    return log.rejectionsOf(ID).stream().anyMatch(r -> r.getSubmissionDigest().equals(submission));
  }

  private void spoil(Deed deed, HandmadeUpdate update) {
    switch (deed) {
      case NOT_A_NUMBER -> sendSpoilt(update.with(1, Float.NaN), true, RejectReason.NON_FINITE);
      case INFINITE ->
          sendSpoilt(update.with(2, Float.NEGATIVE_INFINITY), true, RejectReason.NON_FINITE);
      case TOO_LONG ->
          sendSpoilt(
              update.resized(0, run.definition().getShardValues() + 1),
              true,
              RejectReason.WRONG_SHAPE,
              RejectReason.MALFORMED);
      case TOO_SHORT ->
          sendSpoilt(
              update.resized(1, run.definition().getShardValues() - 1),
              true,
              RejectReason.WRONG_SHAPE,
              RejectReason.MALFORMED);
      case OVERSIZED ->
          sendSpoilt(
              update.resized(0, OVERSIZED_VALUES),
              true,
              RejectReason.WRONG_SHAPE,
              RejectReason.MALFORMED);
      case CORRUPTED -> {
        agent.sign(update).with(3, 0.5f);
        sendSpoilt(update, false, RejectReason.DIGEST_MISMATCH);
      }
      case ROTTEN_SHARD -> {
        truncate(Topic.UPDATES, LogKeys.shard(run.id(), ShardKind.DELTA, 0), 0);
        agent.send(agent.sign(update));
      }
      case ROTTEN_SUBMISSION -> {
        agent.send(agent.sign(update));
        truncate(
            Topic.SUBMISSIONS,
            run.id(),
            LogKeys.runPartition(run.id(), agent.writer().partitions(Topic.SUBMISSIONS)),
            update.submission());
      }
    }
  }

  private void sendSpoilt(HandmadeUpdate update, boolean sign, RejectReason... reasons) {
    if (sign) {
      agent.sign(update);
    }
    agent.send(update);
    refused = ContentDigest.of(update.submission());
    invalid.put(refused, Set.of(reasons));
  }

  private void truncate(Topic topic, String key, int partition) {
    send(topic, key, partition, new byte[] {0, 0, 0, 0, 1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1});
  }

  /** Writes the first half of a genuine record. */
  private void truncate(Topic topic, String key, int partition, UpdateSubmitted submission) {
    byte[] whole = cluster.serdes().submissions.serialize(cluster.config().name(topic), submission);
    send(topic, key, partition, Arrays.copyOf(whole, whole.length / 2));
  }

  private void send(Topic topic, String key, int partition, byte[] value) {
    try {
      RecordMetadata at =
          producer
              .send(new ProducerRecord<>(cluster.config().name(topic), partition, key, value))
              .get();
      undecodable.add(new LogPosition(topic, at.partition(), at.offset()));
    } catch (InterruptedException | ExecutionException e) {
      throw new AssertionError(e);
    }
  }

  @Override
  public void close() {
    agent.close();
    producer.close();
  }
}
