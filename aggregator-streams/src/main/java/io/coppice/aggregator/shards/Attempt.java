package io.coppice.aggregator.shards;

import io.coppice.aggregator.state.Reference;
import io.coppice.protocol.ledger.PartitionShards;
import io.coppice.schemas.ShardDigest;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.SignatureCopy;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.UpdateChecked;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;

/** The shards of one update in this partition. All must agree about the whole update. */
final class Attempt {

  private final Reference claims;
  private final int expectedShards;
  private final NavigableMap<ShardId, Summand> summands = new TreeMap<>();
  private final NavigableMap<ShardId, TensorEncoding> encodings = new TreeMap<>();

  /**
   * The submission's verified signature, if a shard carried a copy. Null after a restart; the
   * coordinator then checks the signature itself.
   */
  private SignatureCopy signature;

  /**
   * @param first the shard that came first, which says what the update has
   */
  Attempt(Summand first, int partitions) {
    this.claims = first.reference();
    PartitionShards own = PartitionShards.with(first.shard().shard(), partitions);
    this.expectedShards =
        own.count(claims.getDeltaShards()) + own.count(claims.getImportanceShards());
  }

  /** Whether another shard agrees with the first one about the update. */
  boolean agreesWith(Reference other) {
    return claims.getMaskVersion() == other.getMaskVersion()
        && claims.getWeight() == other.getWeight()
        && claims.getDeltaShards() == other.getDeltaShards()
        && claims.getImportanceShards() == other.getImportanceShards()
        && claims.getBlinded() == other.getBlinded()
        && claims.getExact() == other.getExact();
  }

  boolean has(ShardId shard) {
    return summands.containsKey(shard);
  }

  int size() {
    return summands.size();
  }

  /** Adds a summand of a closed round, which needs no {@link #check}. */
  void add(Summand summand) {
    summands.put(summand.shard(), summand);
  }

  void add(Summand summand, TensorEncoding encoding) {
    add(summand);
    encodings.put(summand.shard(), encoding);
  }

  void addValid(SignatureCopy copy) {
    signature = copy;
  }

  Optional<Summand> summand(ShardId shard) {
    return Optional.ofNullable(summands.get(shard));
  }

  /** Whether all shards of this partition are there. */
  boolean isComplete() {
    return summands.size() >= expectedShards;
  }

  /** The report on a complete update, for the coordinator. */
  UpdateChecked check(RoundId round, int partition) {
    return new UpdateChecked(
        round.runId(),
        round.round(),
        claims.getAgentId(),
        claims.getSubmission(),
        partition,
        claims.getMaskVersion(),
        claims.getWeight(),
        claims.getDeltaShards(),
        claims.getImportanceShards(),
        digests(),
        null,
        "",
        claims.getBlinded(),
        squares(),
        claims.getExact(),
        List.copyOf(encodings.values()),
        signature);
  }

  /** Sum of the squares of the delta's values. */
  private double squares() {
    return summands.values().stream()
        .filter(summand -> summand.shard().kind() == ShardKind.DELTA)
        .mapToDouble(summand -> summand.reference().getSquares())
        .sum();
  }

  /** Digests of the shards, by kind and index. */
  private List<ShardDigest> digests() {
    return summands.values().stream()
        .map(
            s ->
                new ShardDigest(
                    s.shard().kind(),
                    s.shard().shard(),
                    s.reference().getValueCount(),
                    s.reference().getSha256()))
        .toList();
  }
}
