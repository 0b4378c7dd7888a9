package io.coppice.protocol.ledger;

import static io.coppice.protocol.Fault.fault;

import io.coppice.protocol.Fault;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.UpdateShape;
import io.coppice.protocol.privacy.Blinder;
import io.coppice.schemas.Basis;
import io.coppice.schemas.Blinding;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.ShardDigest;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.UpdateChecked;
import io.coppice.schemas.UpdateSubmitted;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * Decides whether an update counts in its round. Its submission must fit the run, the mask, and
 * what the agent declared when it joined. Every partition of {@code updates} must hold exactly the
 * shards that the submission lists.
 */
public final class Admission {

  private final RunDefinition run;
  private final MaskPublished mask;
  private final int round;
  private final UpdateShape shape;

  /**
   * @param mask the round's mask; its bitmaps are not read
   */
  public Admission(RunDefinition run, MaskPublished mask, int round) {
    this.run = run;
    this.mask = mask;
    this.round = round;
    this.shape = run.shape(round, mask);
  }

  /**
   * Checks a submission against the run and the round's mask. The caller checks its signature,
   * round and sender.
   *
   * @param maxWeight the largest weight that the agent has declared ({@code
   *     AgentAccepted.maxWeight})
   * @return the first fault
   */
  public Optional<Fault> statement(UpdateSubmitted submission, long maxWeight) {
    if (submission.getMaskVersion() != mask.getVersion()) {
      return fault(
          RejectReason.WRONG_MASK,
          "The round has mask %d, not %d.",
          mask.getVersion(),
          submission.getMaskVersion());
    }
    return weight(submission, maxWeight)
        .or(() -> blinding(submission))
        .or(() -> basis(submission))
        .or(() -> shards(submission.getShards()))
        .or(
            () ->
                FleetCost.fault(run, run.statesCostIn(round), submission.getCostProfile())
                    .map(Fault::malformed));
  }

  /**
   * Checks an update's weight against the run's limit, and the limit that the agent declared when
   * it joined. In a private run all updates weigh the same, because a weight would reveal how much
   * data the agent has.
   */
  private Optional<Fault> weight(UpdateSubmitted submission, long maxWeight) {
    long weight = submission.getWeight();
    long limit = run.maxWeight();
    if (run.isPrivate()) {
      // The declared maxWeight is ignored, because an agent may change it while keepers unblind.
      long due = run.keepers().contains(submission.getAgentId()) ? 1 : limit;
      return weight == due
          ? Optional.empty()
          : fault(
              RejectReason.BAD_WEIGHT,
              "In a private run the weight must be %d, not %d.",
              due,
              weight);
    }
    long most = Math.min(maxWeight, limit);
    return weight >= 1 && weight <= most
        ? Optional.empty()
        : fault(
            RejectReason.BAD_WEIGHT,
            "The agent may claim a weight of 1 to %d, not %d.",
            most,
            weight);
  }

  /**
   * Checks that a private run's update has what keepers need to unblind the sum. Submissions of
   * keepers, and those of open runs, must have no blinding.
   */
  private Optional<Fault> blinding(UpdateSubmitted submission) {
    Blinding blinding = submission.getBlinding();
    boolean expected = run.isPrivate() && !run.keepers().contains(submission.getAgentId());
    if ((blinding != null) != expected) {
      return fault(
          RejectReason.MALFORMED,
          expected
              ? "The run is private, but the update is not blinded."
              : "The update is blinded, but the run does not ask for it.");
    }
    boolean complete =
        blinding == null
            || (blinding.getStart().remaining() == ContentDigest.BYTES
                && blinding.getEncapsulations().size() == run.keepers().size()
                && blinding.getEncapsulations().stream().allMatch(this::isEncapsulation));
    return complete
        ? Optional.empty()
        : fault(
            RejectReason.MALFORMED,
            "The update must have an encapsulated secret for each of the %d keepers.",
            run.keepers().size());
  }

  /** Whether the bytes can be a key encapsulation, which is empty for an absent keeper. */
  private boolean isEncapsulation(ByteBuffer bytes) {
    return Blinder.isEncapsulation(bytes) || (run.mayLackKeepers() && !bytes.hasRemaining());
  }

  /**
   * Checks that an agent's submission states its basis: what the agent trained from. Keepers sign
   * the list of contributors instead.
   */
  private Optional<Fault> basis(UpdateSubmitted submission) {
    Basis basis = submission.getBasis();
    if (basis == null) {
      return run.keepers().contains(submission.getAgentId())
          ? Optional.empty()
          : fault(RejectReason.MALFORMED, "The update does not say what it was trained from.");
    }
    boolean isComplete =
        basis.getFirstRound() <= round
            && basis.getDeltas().hasRemaining() == (basis.getFirstRound() < round);
    return isComplete
        ? Optional.empty()
        : fault(
            RejectReason.MALFORMED,
            "An update after round %d must name the deltas of the round before.",
            basis.getFirstRound());
  }

  /**
   * Checks that an agent has trained from the right definition, earlier rounds and mask, by the
   * digests that it signed. The digest of the last round's deltas is compared later.
   *
   * @param closed digest of the last closed round; empty in the first round
   * @return a fault that names the first part that differs
   */
  public Optional<Fault> start(Basis basis, ByteBuffer closed) {
    String other =
        !basis.getDefinition().equals(run.digestBytes())
            ? "another definition of the run"
            : !basis.getClosed().equals(closed)
                ? "other rounds before it"
                : !basis.getMask().equals(mask.getDigest()) ? "another mask" : null;
    return other == null
        ? Optional.empty()
        : fault(RejectReason.OTHER_START, "The agent has signed %s.", other);
  }

  private Optional<Fault> shards(List<ShardDigest> shards) {
    int expected = shape.deltaShards() + shape.importanceShards();
    if (shards.size() != expected) {
      return fault(
          RejectReason.WRONG_SHAPE,
          "The update has %d shards, but %d of delta and %d of importance are expected.",
          shards.size(),
          shape.deltaShards(),
          shape.importanceShards());
    }
    for (int i = 0; i < expected; i++) {
      boolean delta = i < shape.deltaShards();
      ShardKind kind = delta ? ShardKind.DELTA : ShardKind.IMPORTANCE;
      int index = delta ? i : i - shape.deltaShards();
      int values = shape.shards(kind).length(shape.values(kind), index);
      ShardDigest shard = shards.get(i);
      if (shard.getKind() != kind || shard.getShard() != index || shard.getValueCount() != values) {
        return fault(
            RejectReason.WRONG_SHAPE,
            "Entry %d is %s shard %d with %d values; it must be %s shard %d with %d values.",
            i,
            shard.getKind(),
            shard.getShard(),
            shard.getValueCount(),
            kind,
            index,
            values);
      }
    }
    return Optional.empty();
  }

  /**
   * Compares a submission with what the shard aggregator found in one partition.
   *
   * @param check the report for one partition of {@code updates}
   * @param partitions number of partitions of {@code updates}
   */
  public Optional<Fault> disagreement(
      UpdateSubmitted submission, UpdateChecked check, int partitions) {
    if (check.getFault() != null) {
      return Optional.of(new Fault(check.getFault(), check.getDetail()));
    }
    if (check.getExact() != run.hasExactSums()) {
      return fault(
          RejectReason.MALFORMED, "The values must be in %s.", run.encoding(ShardKind.DELTA));
    }
    if (!check.getExact() && check.getBlinded() != run.isPrivate()) {
      return fault(
          RejectReason.MALFORMED,
          "The values are %s, but the run is %s.",
          check.getBlinded() ? "blinded" : "not blinded",
          run.isPrivate() ? "private" : "open");
    }
    List<TensorEncoding> due =
        check.getShards().stream().map(s -> run.encoding(s.getKind(), s.getShard())).toList();
    if (run.isPrivate() && !check.getEncodings().equals(due)) { // only equal widths add up
      String names = due.stream().distinct().map(Enum::name).collect(Collectors.joining(", then "));
      return fault(RejectReason.MALFORMED, "The values must be in %s.", names);
    }
    if (check.getMaskVersion() != submission.getMaskVersion()) {
      return fault(
          RejectReason.WRONG_MASK,
          "The shards name mask version %d, the submission %d.",
          check.getMaskVersion(),
          submission.getMaskVersion());
    }
    if (check.getWeight() != submission.getWeight()) {
      return fault(
          RejectReason.BAD_WEIGHT,
          "The shards name a weight of %d, the submission %d.",
          check.getWeight(),
          submission.getWeight());
    }
    if (check.getDeltaShards() != shape.deltaShards()
        || check.getImportanceShards() != shape.importanceShards()) {
      return fault(
          RejectReason.WRONG_SHAPE,
          "The shards name %d delta and %d importance shards instead of %d and %d.",
          check.getDeltaShards(),
          check.getImportanceShards(),
          shape.deltaShards(),
          shape.importanceShards());
    }
    List<ShardDigest> submitted =
        submission.getShards().stream()
            .filter(s -> run.partitionOf(s.getShard(), partitions) == check.getPartition())
            .toList();
    if (!submitted.equals(check.getShards())) {
      return fault(
          RejectReason.DIGEST_MISMATCH,
          "The shards in partition %d differ from those in the submission.",
          check.getPartition());
    }
    return Optional.empty();
  }

  /** The number of partitions that hold shards of an update, and so must report on it. */
  public int partitionsInvolved(int partitions) {
    return PartitionShards.involved(shape.deltaShards(), shape.importanceShards(), partitions);
  }
}
