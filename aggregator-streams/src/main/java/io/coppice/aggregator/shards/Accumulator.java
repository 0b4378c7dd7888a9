package io.coppice.aggregator.shards;

import io.coppice.common.model.Shards;
import io.coppice.protocol.ledger.ShardSum;
import io.coppice.protocol.ledger.ShardValues;
import io.coppice.schemas.DroppedSum;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.TensorEncoding;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * A sum on the heap, with the offsets of its summands. They are added in the order of their
 * offsets.
 */
final class Accumulator {

  private final TensorEncoding encoding;
  private final int size;
  private final ShardSum sum;
  private final List<Long> offsets = new ArrayList<>();
  private final Set<String> agents = new HashSet<>();

  /** Creates an empty sum with the kind and length of {@code first}, which is not added yet. */
  Accumulator(Summand first, TensorEncoding encoding) {
    this(first.shard().kind(), first.reference().getValueCount(), encoding);
  }

  private Accumulator(ShardKind kind, int values, TensorEncoding encoding) {
    this.encoding = encoding;
    this.size = values;
    this.sum = ShardSum.of(kind, values, encoding);
  }

  /**
   * The empty sum of a shard of a dropped round. Such runs have noise, and thus no precise shards.
   */
  static Accumulator of(DroppedSum dropped, int shard) {
    int values = new Shards(dropped.getShardValues()).length(dropped.getValues(), shard);
    return new Accumulator(ShardKind.DELTA, values, TensorEncoding.INT32);
  }

  /** Whether a summand fits the others, and is the first of its sender. */
  boolean takes(Summand summand, TensorEncoding other) {
    return size == summand.reference().getValueCount()
        && encoding == other
        && !agents.contains(summand.reference().getAgentId());
  }

  /** Whether the sum has exactly these summands in this order. */
  boolean holdsExactly(List<Summand> summands) {
    return offsets.equals(summands.stream().map(Summand::offset).toList());
  }

  void add(Summand summand, ShardValues values) {
    sum.add(values, summand.reference().getWeight());
    offsets.add(summand.offset());
    agents.add(summand.reference().getAgentId());
  }

  int size() {
    return size;
  }

  ByteBuffer result(RoundClosed closed, int shard) {
    return sum.result(closed, shard);
  }

  boolean isVoid(RoundClosed closed) {
    return sum.isVoid(closed);
  }
}
