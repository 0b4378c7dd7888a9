package io.coppice.relay;

import io.coppice.common.PlainText;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.Place;
import io.coppice.protocol.privacy.RunKeys;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.protocol.relay.Wire.Written;
import io.coppice.relay.Partners.Partner;
import io.coppice.relay.WriteQuotas.Writer;
import io.coppice.schemas.AgentAbsent;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.AgentPresent;
import io.coppice.schemas.AgentRound;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.LinkProbe;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RoundEvaluated;
import io.coppice.schemas.SignatureCopy;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.SumReceipt;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateShard;
import io.coppice.schemas.UpdateSubmitted;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.common.errors.SerializationException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks that a partner writes only records of its own agents and its keeper, each with the right
 * Kafka key and partition. Public keys and signatures must be well-formed, because without them
 * only the relay can tell who sent a record. The aggregator checks everything else, as it does for
 * agents that write to Kafka directly.
 */
final class WriteChecks {

  static final Set<Topic> TOPICS =
      EnumSet.of(Topic.AGENTS, Topic.UPDATES, Topic.SUBMISSIONS, Topic.METRICS);

  private static final Logger LOG = LoggerFactory.getLogger(WriteChecks.class);

  /** The least time between two logged refusals of the same partner. */
  private static final long QUIET_NANOS = Duration.ofMinutes(1).toNanos();

  /** Room for a record's key and headers, which also count towards the brokers' size limit. */
  private static final int OVERHEAD_BYTES = 4096;

  /** The most bytes that one shard's digest takes in a submission. */
  private static final long SHARD_DIGEST_BYTES = 48;

  /** The bytes that a transaction may have in addition to the values of an update. */
  private static final long ENVELOPES_BYTES = 4 << 20;

  /**
   * The least time between two reads of the topic of runs. Otherwise every request for an unknown
   * run would read the whole topic.
   */
  private static final long REFRESH_NANOS = Duration.ofSeconds(1).toNanos();

  /**
   * The run and the agent that a record claims to come from.
   *
   * @param key the Kafka key that the record must have
   * @param shard the shard's number, or -1 in a topic that is partitioned by run
   */
  private record Sender(String run, String agent, String key, int shard) {}

  private final EventLog log;
  private final ToIntFunction<Topic> partitions;
  private final Map<String, Long> loggedAt = new ConcurrentHashMap<>();
  private volatile Map<String, RunDefinition> runs = Map.of();
  private long refreshed = System.nanoTime() - REFRESH_NANOS;

  WriteChecks(EventLog log, ToIntFunction<Topic> partitions) {
    this.log = log;
    this.partitions = partitions;
  }

  /**
   * Checks all records of a transaction.
   *
   * @return the bytes to charge to each writer's quota in {@link WriteQuotas}
   * @throws Refusal if the partner may not write one of the records
   */
  Map<Writer, Long> check(Partner partner, List<Written> records) {
    if (records.isEmpty()) {
      throw Refusal.of(422, "A transaction needs a record.");
    }
    Map<Writer, Long> bytes = new HashMap<>();
    try {
      for (Written record : records) {
        bytes.merge(
            check(partner, record), record.value().length + WriteQuotas.RECORD_BYTES, Long::sum);
      }
    } catch (Refusal refusal) {
      if (refusal.status() < 500) {
        tellOperator(partner, refusal);
      }
      throw refusal;
    }
    // The operator's evaluator has no quota, because it may have to catch up with all rounds of a
    // finished run.
    return partner.name().equals(Partners.EVALUATOR) ? Map.of() : bytes;
  }

  private void tellOperator(Partner partner, Refusal refusal) {
    long now = System.nanoTime();
    if (now - loggedAt.getOrDefault(partner.name(), now - QUIET_NANOS) >= QUIET_NANOS) {
      loggedAt.put(partner.name(), now);
      // The reason may quote the record.
      String reason = PlainText.line("%.200s".formatted(refusal.getMessage()));
      LOG.warn("a record of partner {} was refused: {}", partner.name(), reason);
    }
  }

  private Writer check(Partner partner, Written record) {
    Topic topic = record.place().topic();
    if (!TOPICS.contains(topic)) {
      throw Refusal.of(422, "Partners do not write topic %s.", topic.suffix());
    }
    SpecificRecord value = decode(record);
    Sender sender = sender(value);
    RunDefinition run = run(sender.run());
    if (record.value().length > largestRecord(run)) {
      throw Refusal.of(
          413, "A record of run %s must have at most %d bytes.", run.id(), largestRecord(run));
    }
    if (!isAgentOf(partner, sender.agent(), run)) {
      throw Refusal.of(
          422,
          "Partner %s may not write for %s in run %s.",
          partner.name(),
          sender.agent(),
          run.id());
    }
    int count = partitions.applyAsInt(topic);
    int partition =
        sender.shard() < 0
            ? LogKeys.runPartition(run.id(), count)
            : run.partitionOf(sender.shard(), count);
    if (!record.key().equals(sender.key()) || !record.place().equals(new Place(topic, partition))) {
      throw Refusal.of(422, "A record for %s has the wrong key or partition.", record.place());
    }
    checkKeys(value);
    return Writer.of(run, sender.agent());
  }

  /**
   * The size limit for a record of this run, in bytes. The brokers may be configured to accept no
   * more than the run needs, and a larger record would fail the transaction that all partners
   * share.
   */
  private static long largestRecord(RunDefinition run) {
    long digests = 2 * SHARD_DIGEST_BYTES * run.mostShards();
    return Math.clamp(run.largestRecord() + digests, Topic.MIN_RECORD_BYTES, Topic.MAX_RECORD_BYTES)
        - OVERHEAD_BYTES;
  }

  private static void checkKeys(SpecificRecord value) {
    switch (value) {
      case AgentJoined joined -> {
        checkKey(joined.getPublicKey());
        if (joined.getKeeperKeys() instanceof KeeperKeys keys) {
          checkLength("A signature", keys.getSignature(), Signatures.BYTES);
          if (!RunKeys.isUsable(keys)) {
            throw Refusal.of(422, "A keeper needs a valid X25519 key and a valid ML-KEM-768 key.");
          }
        }
      }
      case UpdateSubmitted submitted ->
          checkLength("A signature", submitted.getSignature(), Signatures.BYTES);
      case UpdateShard shard -> {
        checkLength("A submission's digest", shard.getSubmission(), ContentDigest.BYTES);
        if (shard.getSigned() instanceof SignatureCopy copy) {
          checkKey(copy.getPublicKey());
          checkLength("A signature", copy.getSignature(), Signatures.BYTES);
        }
      }
      default -> {}
    }
  }

  private static void checkKey(ByteBuffer key) {
    if (!Signatures.isKey(key)) {
      throw Refusal.of(422, Signatures.NOT_A_KEY);
    }
  }

  private static void checkLength(String what, ByteBuffer bytes, int length) {
    if (bytes.remaining() != length) {
      throw Refusal.of(422, "%s must have %d bytes, not %d.", what, length, bytes.remaining());
    }
  }

  private SpecificRecord decode(Written record) {
    Topic topic = record.place().topic();
    try {
      return log.serdes().of(topic).deserialize(topic.suffix(), record.value());
    } catch (SerializationException e) {
      throw Refusal.of(422, "A record for %s is %s.", record.place(), e.getMessage());
    }
  }

  private Sender sender(SpecificRecord value) {
    return switch (value) {
      case AgentJoined joined ->
          new Sender(
              joined.getRunId(),
              joined.getAgentId(),
              LogKeys.agent(joined.getRunId(), joined.getAgentId()),
              -1);
      case UpdateSubmitted submitted ->
          new Sender(submitted.getRunId(), submitted.getAgentId(), submitted.getRunId(), -1);
      case UpdateShard shard ->
          new Sender(
              shard.getRunId(),
              shard.getAgentId(),
              LogKeys.shard(shard.getRunId(), shard.getKind(), shard.getShard()),
              Math.max(0, shard.getShard()));
      case MetricEntry metric ->
          new Sender(metric.getRunId(), observer(metric), metric.getRunId(), -1);
      default -> throw new IllegalStateException("not for partners: " + value.getClass());
    };
  }

  private String observer(MetricEntry metric) {
    return switch (metric.getEvent()) {
      case AgentRound round -> round.getAgentId();
      case RoundEvaluated evaluated ->
          run(metric.getRunId()).definition().getEvaluation().getMode() == EvaluationMode.FEDERATED
              ? evaluated.getEvaluator()
              : Partners.EVALUATOR;
      case AgentAbsent absent -> absent.getAgentId();
      case AgentPresent present -> present.getAgentId();
      case SumReceipt receipt -> receipt.getKeeper();
      case LinkProbe probe -> probe.getAgentId();
      default -> "the operator"; // no partner can have this name
    };
  }

  private static boolean isAgentOf(Partner partner, String agent, RunDefinition run) {
    return agent.equals(partner.name())
        || agent.equals(Voucher.agentOf(partner.name()))
        || run.trusted(agent)
            .filter(trusted -> trusted.getPartner().equals(partner.name()))
            .isPresent();
  }

  /** Whether any run can need a transaction of this size. */
  boolean isUseful(long bytes) {
    if (bytes > mostBytes()) {
      refresh();
    }
    return bytes <= mostBytes();
  }

  private long mostBytes() {
    return ENVELOPES_BYTES
        + runs.values().stream()
            .mapToLong(run -> 2L * run.mostValues() * Long.BYTES)
            .max()
            .orElse(0);
  }

  private RunDefinition run(String id) {
    boolean isSure = runs.containsKey(id) || refresh();
    RunDefinition run = runs.get(id);
    if (run == null) {
      throw Refusal.of(isSure ? 422 : 503, "There is no run %s.", id);
    }
    return run;
  }

  /**
   * Reloads the runs unless that was just done, and returns whether it did. Writes for known runs
   * do not wait for this lock.
   */
  private synchronized boolean refresh() {
    boolean isDue = System.nanoTime() - refreshed >= REFRESH_NANOS;
    if (isDue) {
      runs = log.runs().stream().collect(Collectors.toMap(RunDefinition::id, run -> run));
      refreshed = System.nanoTime();
    }
    return isDue;
  }
}
