package io.coppice.aggregator.shards;

import static io.coppice.common.Preconditions.unless;
import static io.coppice.protocol.Fault.fault;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.encoding.Encoding;
import io.coppice.protocol.Fault;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.ShardValues;
import io.coppice.protocol.ledger.ShortLedger;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.DroppedSum;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateShard;
import java.util.Arrays;
import java.util.Optional;
import java.util.OptionalInt;

/**
 * Checks one shard of an update alone. A shard is valid if {@link #sender}, {@link #key}, {@link
 * #fields} and {@link #values} find no fault, in this order.
 */
public final class ShardChecks {

  /**
   * Far more than any model needs (65,536 shards of 65,536 values are 16 GiB). Limits how much one
   * record can make us expect.
   */
  static final int MAX_SHARDS = 1 << 16;

  /**
   * Updates are accepted for this many rounds after the last closed one: the open round, and one
   * more in case its close is slow.
   */
  private static final int ROUNDS_AHEAD = 2;

  /** The "last closed round" of a run that has closed none. */
  static final int BEFORE_ALL_ROUNDS = -1;

  /** The "last closed round" of a finished run. */
  static final int AFTER_ALL_ROUNDS = Integer.MAX_VALUE;

  private ShardChecks() {}

  /**
   * Checks that run id and agent id are valid names, and that the submission's digest has 32 bytes.
   * Without them, there is nobody to report to.
   */
  public static Optional<Fault> sender(UpdateShard shard) {
    Optional<Fault> name =
        Fault.ofName("Run id", shard.getRunId())
            .or(() -> Fault.ofName("Agent id", shard.getAgentId()));
    int bytes = shard.getSubmission().remaining();
    return name.isPresent() || bytes == ContentDigest.BYTES
        ? name
        : fault(
            RejectReason.MALFORMED,
            "The submission's digest has %d bytes instead of %d.",
            bytes,
            ContentDigest.BYTES);
  }

  /** Checks that updates for this round are accepted now. */
  static Optional<Fault> round(UpdateShard shard, OptionalInt closed) {
    int last = closed.orElse(BEFORE_ALL_ROUNDS);
    int most = last + ROUNDS_AHEAD;
    if (shard.getRound() < 0) {
      return fault(RejectReason.MALFORMED, "The first round is 0, not %d.", shard.getRound());
    }
    if (shard.getRound() <= last) {
      return fault(RejectReason.LATE, "Round %d is closed.", shard.getRound());
    }
    if (shard.getRound() > most) {
      return fault(
          RejectReason.EARLY,
          "Updates are accepted up to round %d, not yet for round %d.",
          most,
          shard.getRound());
    }
    return Optional.empty();
  }

  /**
   * Checks that the key is that of {@link LogKeys#shard}, because readers of one run filter by key.
   *
   * @param key in UTF-8; null is a fault
   */
  public static Optional<Fault> key(UpdateShard shard, byte[] key) {
    String due = LogKeys.shard(shard.getRunId(), shard.getKind(), shard.getShard());
    return Arrays.equals(due.getBytes(UTF_8), key)
        ? Optional.empty()
        : fault(RejectReason.MALFORMED, "The key of this shard must be %s.", due);
  }

  /**
   * Checks that a shard's fields fit each other and the partition. The run's definition is unknown
   * here, so the coordinator compares the update with it.
   */
  public static Optional<Fault> fields(UpdateShard shard, int partition, int partitions) {
    Optional<Fault> counts =
        counts("An update", shard.getDeltaShards(), shard.getImportanceShards());
    if (counts.isPresent()) {
      return counts;
    }
    int count =
        shard.getKind() == ShardKind.DELTA ? shard.getDeltaShards() : shard.getImportanceShards();
    if (shard.getShard() < 0 || shard.getShard() >= count) {
      return fault(
          RejectReason.MALFORMED,
          "There is no %s shard %d of %d.",
          shard.getKind(),
          shard.getShard(),
          count);
    }
    if (partition != LogKeys.shardPartition(shard.getRunId(), shard.getShard(), partitions)) {
      return fault(
          RejectReason.MALFORMED,
          "Shard %d does not belong in partition %d.",
          shard.getShard(),
          partition);
    }
    if (shard.getWeight() < 1) {
      return fault(
          RejectReason.BAD_WEIGHT, "The weight must be at least 1, not %d.", shard.getWeight());
    }
    if (Signatures.hasWrongCopy(shard)) {
      return fault(RejectReason.MALFORMED, "The shard's copy of the signature is not valid.");
    }
    return encoded(shard);
  }

  private static Optional<Fault> encoded(UpdateShard shard) {
    if (shard.getKind() == ShardKind.IMPORTANCE
        && ShardValues.isBlinded(shard.getEncoding())
        && shard.getEncoding() != TensorEncoding.INT64) {
      return fault(
          RejectReason.MALFORMED, "Blinded importance is in INT64, not %s.", shard.getEncoding());
    }
    int count = shard.getValueCount();
    Encoding encoding = LogTensors.encoding(shard.getEncoding());
    if (count < 1 || !encoding.fits(shard.getValues(), count)) {
      return fault(
          RejectReason.WRONG_SHAPE,
          "%d bytes are not %d values in %s.",
          shard.getValues().remaining(),
          count,
          encoding);
    }
    return encoding.fault(shard.getValues(), count).map(Fault::malformed);
  }

  /**
   * Checks that no value is NaN or infinite. The fault names the first such value.
   *
   * @param values must have read this shard
   */
  public static Optional<Fault> values(UpdateShard shard, ShardValues values) {
    OptionalInt wrong = values.notFinite();
    return wrong.isEmpty()
        ? Optional.empty()
        : fault(
            RejectReason.NON_FINITE,
            "Value %d of %s shard %d is %s.",
            wrong.getAsInt(),
            shard.getKind(),
            shard.getShard(),
            values.value(wrong.getAsInt()));
  }

  /** Checks a closed round before it is aggregated. */
  static Optional<Fault> close(String runId, RoundClosed closed) {
    if (!ShortLedger.digest(runId, closed).equals(closed.getDigest())
        || (closed.getSummary() != null
            && !closed.getSummary().equals(ShortLedger.summary(closed)))) {
      return fault(RejectReason.DIGEST_MISMATCH, "The digest does not match the content.");
    }
    return counts("A round", closed.getDeltaShards(), closed.getImportanceShards())
        .or(() -> contributors(closed));
  }

  private static Optional<Fault> contributors(RoundClosed closed) {
    if (closed.getDropped() != null) {
      return dropped(closed);
    }
    if (closed.getContributors().isEmpty()
        || closed.getContributors().stream().anyMatch(agent -> agent.getWeight() < 1)) {
      return fault(
          RejectReason.MALFORMED,
          "A closed round needs contributors, each with a weight of at least 1.");
    }
    return Optional.empty();
  }

  private static Optional<Fault> dropped(RoundClosed closed) {
    DroppedSum sum = closed.getDropped();
    boolean fits =
        closed.getContributors().isEmpty()
            && closed.getImportanceShards() == 0
            && sum.getValues() <= RunDefinition.MAX_PARAMETERS
            && sum.getShardValues() >= 1
            && sum.getShardValues() <= Topic.MAX_RECORD_BYTES / Float.BYTES
            && Math.ceilDiv(sum.getValues(), sum.getShardValues()) == closed.getDeltaShards();
    return fits
        ? Optional.empty()
        : fault(RejectReason.MALFORMED, "A dropped round has only shards of zeros for its values.");
  }

  private static Optional<Fault> counts(String subject, int delta, int importance) {
    return unless(
            delta >= 1 && delta <= MAX_SHARDS && importance >= 0 && importance <= MAX_SHARDS,
            "%s may have 1 to %d delta shards and at most as many of importance, not %d and %d.",
            subject,
            MAX_SHARDS,
            delta,
            importance)
        .map(Fault::malformed);
  }
}
