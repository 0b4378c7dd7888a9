package io.coppice.run.ledger;

import io.coppice.learning.aggregation.IntegerSum;
import io.coppice.learning.aggregation.WeightedSum;
import io.coppice.run.privacy.FixedPoint;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.ShardKind;

/**
 * The sum of one shard over the updates of a round. Add them in the order of their offsets: the
 * result then has the same bits everywhere.
 */
public sealed interface ShardSum {

  /**
   * An empty sum.
   *
   * @param values length of the shard
   * @param blinded whether it is of a private run
   */
  static ShardSum of(ShardKind kind, int values, boolean blinded) {
    return blinded
        ? new OfNumbers(
            kind, new IntegerSum(values, kind == ShardKind.DELTA ? Integer.BYTES : Long.BYTES))
        : new OfFloats(kind, new WeightedSum(values));
  }

  /** Number of values. */
  int size();

  /** Adds an update: deltas by weight, uploads as they are. */
  void add(ShardValues values, long weight);

  /** The mean of deltas, or the sum of uploads. Each value is rounded to float once. */
  float[] result(RoundClosed closed);

  /** Whether the sum is out of range, so that its result is zero. Only in private runs. */
  default boolean isVoid(RoundClosed closed) {
    return false;
  }

  /** The sum of an open run. */
  record OfFloats(ShardKind kind, WeightedSum sum) implements ShardSum {

    @Override
    public int size() {
      return sum.size();
    }

    @Override
    public void add(ShardValues values, long weight) {
      sum.add(values.floats(), kind == ShardKind.DELTA ? weight : 1);
    }

    @Override
    public float[] result(RoundClosed closed) {
      return sum.dividedBy(kind == ShardKind.DELTA ? totalWeight(closed) : 1);
    }

    private static long totalWeight(RoundClosed closed) {
      return closed.getContributors().stream().mapToLong(Contributor::getWeight).sum();
    }
  }

  /** The sum of a private run, in which all updates weigh the same. */
  record OfNumbers(ShardKind kind, IntegerSum sum) implements ShardSum {

    @Override
    public int size() {
      return sum.size();
    }

    @Override
    public void add(ShardValues values, long weight) {
      sum.add(values.numbers());
    }

    @Override
    public float[] result(RoundClosed closed) {
      return isVoid(closed)
          ? new float[size()]
          : sum.times(
              FixedPoint.of(closed, kind).unit(),
              kind == ShardKind.DELTA ? closed.getContributors().size() : 1);
    }

    @Override
    public boolean isVoid(RoundClosed closed) {
      return !sum.isWithin(FixedPoint.of(closed, kind).limit());
    }
  }
}
