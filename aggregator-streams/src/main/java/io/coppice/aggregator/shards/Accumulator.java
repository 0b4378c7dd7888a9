package io.coppice.aggregator.shards;

import io.coppice.aggregator.state.Reference;
import io.coppice.run.ledger.ShardSum;
import io.coppice.run.ledger.ShardValues;
import io.coppice.schemas.RoundClosed;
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

  private final Reference like;
  private final ShardSum sum;
  private final List<Long> offsets = new ArrayList<>();
  private final Set<String> agents = new HashSet<>();

  /** A sum of records like this one. */
  Accumulator(Summand first) {
    this.like = first.reference();
    this.sum =
        like.getExact()
            ? ShardSum.exact(like.getValueCount())
            : ShardSum.of(first.shard().kind(), like.getValueCount(), like.getBlinded());
  }

  /** Whether a summand fits the others, and is the first of its sender. */
  boolean takes(Summand summand) {
    return sum.size() == summand.reference().getValueCount()
        && like.getExact() == summand.reference().getExact()
        && like.getBlinded() == summand.reference().getBlinded()
        && !agents.contains(summand.reference().getAgentId());
  }

  /** Whether the sum has exactly these summands in this order. */
  boolean holdsExactly(List<Summand> summands) {
    return offsets.equals(summands.stream().map(Summand::offset).toList());
  }

  void add(Summand summand, ShardValues values, double factor) {
    sum.add(values, factor * summand.reference().getWeight());
    offsets.add(summand.offset());
    agents.add(summand.reference().getAgentId());
  }

  int size() {
    return sum.size();
  }

  ByteBuffer result(RoundClosed closed) {
    return sum.result(closed);
  }

  boolean isVoid(RoundClosed closed) {
    return sum.isVoid(closed);
  }
}
